package server

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// This file makes the reports for people: LATENCY DOCTOR and MEMORY DOCTOR.

// report is LATENCY DOCTOR. It has the same figures as in Redis.
func (m *latencyMonitor) report(threshold time.Duration, now time.Time) string {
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
			event, n, ratio(now.Unix()-s.samples[0].unix, n), sum/n, deviation/n, s.worst)
	}
	b.WriteString("\nSLOWLOG GET lists the commands that took longer than slowlog-log-slower-than.\n" +
		"To check for a slow disk, see store_sync_longest_seconds in INFO rondo.\n")
	return b.String()
}

// memoryReport is MEMORY DOCTOR, with Redis's thresholds.
func (s *Server) memoryReport() string {
	const enough = 5 << 20
	m, clients := s.memory(), s.clientFigures()
	var found []string
	note := func(bad bool, format string, args ...any) {
		if bad {
			found = append(found, fmt.Sprintf(format, args...))
		}
	}
	note(ratio(m.peak, m.used) > 1.5, "The peak was %s, %s are in use now: what the process keeps for reuse may look like a leak.", humanBytes(m.peak), humanBytes(m.used))
	note(ratio(m.used+m.heapFree, m.used) > 1.4 && m.heapFree > 10<<20,
		"Of the allocator's memory %s are in use and %s free. MEMORY PURGE gives the free back to the system.", humanBytes(m.used), humanBytes(m.heapFree))
	if n := int64(s.sessions.count()); n > 0 {
		note(clients.memory/n > 200<<10, "Clients hold %s each on average: CLIENT LIST shows which in tot-mem.", humanBytes(clients.memory/n))
	}
	switch {
	case m.used < enough:
		return "The process uses too little memory to tell anything.\n"
	case len(found) == 0:
		return "No memory problem was found.\n"
	}
	return "- " + strings.Join(found, "\n- ") + "\n"
}
