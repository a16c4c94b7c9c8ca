package queue

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Job is what a producer pushes.
type Job struct {
	Number int
	Pushed time.Time // when it was sent first
}

// String is what the list holds.
func (j Job) String() string { return fmt.Sprintf("%d@%d", j.Number, j.Pushed.UnixNano()) }

// ParseJob reads what String writes.
func ParseJob(text string) (Job, error) {
	number, at, _ := strings.Cut(text, "@")
	n, err := strconv.Atoi(number)
	nanos, bad := strconv.ParseInt(at, 10, 64)
	if err != nil || bad != nil {
		return Job{}, fmt.Errorf("%q is no job", text)
	}
	return Job{n, time.Unix(0, nanos)}, nil
}

// Ledger says what has become of each job. Any goroutine may call its methods.
type Ledger struct {
	mu    sync.Mutex
	acked map[int]bool
	done  map[int]int
	took  []Took
}

// Took is how long something took that began at a time.
type Took struct {
	Began time.Time
	Time  time.Duration
}

// NewLedger returns an empty one.
func NewLedger() *Ledger { return &Ledger{acked: map[int]bool{}, done: map[int]int{}} }

// Acked notes that a push of a job was acknowledged.
func (l *Ledger) Acked(j Job) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.acked[j.Number] = true
}

// Done notes that a worker has done a job, and how long that was after its push if it is the first time.
func (l *Ledger) Done(j Job, at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.done[j.Number]++; l.done[j.Number] == 1 {
		l.took = append(l.took, Took{j.Pushed, at.Sub(j.Pushed)})
	}
}

// Outcome is what a ledger comes to.
type Outcome struct {
	Acked, Done int
	Again       int // done more than once
	Open        []int
	Took        []Took // from push to pop
}

// Outcome counts.
func (l *Ledger) Outcome() (o Outcome) {
	l.mu.Lock()
	defer l.mu.Unlock()
	o.Acked, o.Done, o.Took = len(l.acked), len(l.done), slices.Clone(l.took)
	for _, times := range l.done {
		if times > 1 {
			o.Again++
		}
	}
	for number := range l.acked {
		if l.done[number] == 0 {
			o.Open = append(o.Open, number)
		}
	}
	slices.Sort(o.Open)
	return o
}

// Percentile returns what a share of the times that began within [from, to) did not exceed; 0 for none.
func Percentile(all []Took, share float64, from, to time.Time) time.Duration {
	var in []time.Duration
	for _, t := range all {
		if !t.Began.Before(from) && t.Began.Before(to) {
			in = append(in, t.Time)
		}
	}
	if len(in) == 0 {
		return 0
	}
	slices.Sort(in)
	return in[min(int(share*float64(len(in))), len(in)-1)]
}
