package stats

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// graphWidth is the length of the longest bar of LATENCY GRAPH. With its labels, a line fits in 80 columns.
const graphWidth = 50

// Graph is LATENCY GRAPH. It returns false if the event has no samples.
func (m *LatencyMonitor) Graph(event string, now time.Time) (string, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.events[event]
	if s == nil {
		return "", false
	}
	return s.graph(event, now), true
}

// graph draws a bar chart with a line for each sample, oldest first. Bars start at zero, so their lengths are proportional to the
// latencies. Lengths are rounded up, so a small sample stays visible beside a large one.
func (s *latencySeries) graph(event string, now time.Time) string {
	low, high := s.samples[0].ms, s.samples[0].ms
	ages, ageWidth := make([]string, len(s.samples)), 0
	for i, p := range s.samples {
		low, high = min(low, p.ms), max(high, p.ms)
		ages[i] = (time.Duration(max(now.Unix()-p.unix, 0)) * time.Second).String()
		ageWidth = max(ageWidth, len(ages[i]))
	}
	msWidth, scale := len(strconv.FormatInt(high, 10)), max(high, 1)
	var b strings.Builder
	fmt.Fprintf(&b, "%s - high %d ms, low %d ms (highest since the last reset: %d ms)\n", event, high, low, s.worst)
	for i, p := range s.samples {
		bar := strings.Repeat("=", int((p.ms*graphWidth+scale-1)/scale))
		fmt.Fprintf(&b, "%*s ago  %*d ms |%s\n", ageWidth, ages[i], msWidth, p.ms, bar)
	}
	return b.String()
}
