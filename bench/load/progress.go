package load

import (
	"fmt"
	"io"
	"time"
)

// Second is what ended in one second of a run.
type Second struct {
	Throughput float64       `json:"throughput"` // answered commands/s
	P50        time.Duration `json:"p50_ns"`
	P99        time.Duration `json:"p99_ns"`
	Max        time.Duration `json:"max_ns"`
	Errors     int64         `json:"errors,omitempty"`
}

// watch prints a line a second until done is closed, draining rec into total. It returns the whole seconds.
func watch(w io.Writer, done <-chan struct{}, begin time.Time, rec *recorder, total *tally) (seconds []Second) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	last := begin
	for {
		select {
		case <-done:
			return seconds
		case now := <-tick.C:
			step := newTally()
			rec.drain(step)
			l := Summarize(step.all())
			s := Second{Throughput: float64(l.Count) / now.Sub(last).Seconds(), P50: l.P50, P99: l.P99, Max: l.Max, Errors: Report{Errors: step.errors}.ErrorCount()}
			seconds = append(seconds, s)
			if w != nil {
				fmt.Fprintf(w, "%4.0fs  %9.0f ops/s  p50 %s  p99 %s  max %s ms  errors %d\n",
					now.Sub(begin).Seconds(), s.Throughput, Millis(s.P50), Millis(s.P99), Millis(s.Max), s.Errors)
			}
			last = now
			step.drainInto(total)
		}
	}
}
