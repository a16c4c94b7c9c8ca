package stats

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rondokv/rondo/resp"
)

// Events of the latency monitor, with Redis's names.
const (
	EventCommand     = "command"
	EventFastCommand = "fast-command" // commands that should never take long
)

// latencySamples is how many samples are kept for each event, at most one a second, as in Redis.
const latencySamples = 160

// LatencyMonitor records the commands that took at least a threshold, for LATENCY.
type LatencyMonitor struct {
	mu     sync.Mutex
	events map[string]*latencySeries
}

type latencySample struct{ unix, ms int64 }

// latencySeries holds the latest samples of one event, oldest first.
type latencySeries struct {
	samples []latencySample
	worst   int64 // ms, since the start or the last reset
}

// Add records a sample. Only the worst sample of each second is kept.
func (m *LatencyMonitor) Add(event string, now time.Time, d time.Duration) {
	ms := d.Milliseconds()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.events == nil {
		m.events = make(map[string]*latencySeries)
	}
	s := m.events[event]
	if s == nil {
		s = new(latencySeries)
		m.events[event] = s
	}
	s.worst = max(s.worst, ms)
	if n := len(s.samples); n > 0 && s.samples[n-1].unix == now.Unix() {
		s.samples[n-1].ms = max(s.samples[n-1].ms, ms)
		return
	}
	if len(s.samples) == latencySamples {
		s.samples = s.samples[:copy(s.samples, s.samples[1:])]
	}
	s.samples = append(s.samples, latencySample{now.Unix(), ms})
}

// Latest is LATENCY LATEST: for each event, by name, the time and ms of its latest sample, and the worst ms.
func (m *LatencyMonitor) Latest() resp.Value {
	m.mu.Lock()
	defer m.mu.Unlock()
	var rows []resp.Value
	for _, event := range slices.Sorted(maps.Keys(m.events)) {
		s := m.events[event]
		last := s.samples[len(s.samples)-1]
		rows = append(rows, resp.Array(resp.BulkString(event), resp.Int(last.unix), resp.Int(last.ms), resp.Int(s.worst)))
	}
	return resp.Array(rows...)
}

// History is LATENCY HISTORY: the time and ms of each sample of an event.
func (m *LatencyMonitor) History(event string) resp.Value {
	m.mu.Lock()
	defer m.mu.Unlock()
	var rows []resp.Value
	if s := m.events[event]; s != nil {
		for _, p := range s.samples {
			rows = append(rows, resp.Array(resp.Int(p.unix), resp.Int(p.ms)))
		}
	}
	return resp.Array(rows...)
}

// Reset removes the named events, or all if none is named, and returns how many it removed.
func (m *LatencyMonitor) Reset(events [][]byte) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	before := len(m.events)
	if len(events) == 0 {
		clear(m.events)
	}
	for _, e := range events {
		delete(m.events, string(e))
	}
	return before - len(m.events)
}

// Report is LATENCY DOCTOR. It has the same figures as in Redis.
func (m *LatencyMonitor) Report(threshold time.Duration, now time.Time) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.events) == 0 {
		if threshold <= 0 {
			return "Rondo records no latency samples while latency-monitor-threshold is 0. To record commands of 100 ms or longer, run CONFIG SET latency-monitor-threshold 100.\n"
		}
		return fmt.Sprintf("No command took %d ms or longer since latency monitoring began.\n", threshold.Milliseconds())
	}
	var b strings.Builder
	b.WriteString("These events reached latency-monitor-threshold:\n\n")
	for _, event := range slices.Sorted(maps.Keys(m.events)) {
		s := m.events[event]
		n := int64(len(s.samples))
		var sum, deviation int64
		for _, p := range s.samples {
			sum += p.ms
		}
		for _, p := range s.samples {
			deviation += max(p.ms-sum/n, sum/n-p.ms)
		}
		fmt.Fprintf(&b, "- %s: %d samples, one every %.2f s. They took %d ms on average, give or take %d ms. The highest since the last reset took %d ms.\n",
			event, n, float64(now.Unix()-s.samples[0].unix)/float64(n), sum/n, deviation/n, s.worst)
	}
	b.WriteString("\nSLOWLOG GET lists the commands that took longer than slowlog-log-slower-than.\n" +
		"To check for a slow disk, see store_sync_longest_seconds in INFO rondo.\n")
	return b.String()
}
