package adminapi

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
)

func TestTextSurvivesJSON(t *testing.T) {
	every := Text(`\x41`)
	for c := range 256 {
		every = append(every, byte(c))
	}
	var back Text
	b, err := json.Marshal(every)
	if err == nil {
		err = json.Unmarshal(b, &back)
	}
	if err != nil || !bytes.Equal(back, every) || strings.ContainsFunc(every.String(), func(r rune) bool { return r < ' ' || r > '~' }) {
		t.Errorf("%v: %s", err, b)
	}
	if got, want := Text("a \"\\\n\xff").String(), `a \"\\\n\xff`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for _, bad := range []string{`\`, `\q`, `\x4`, `\x+4`, `\xzz`} {
		if text, err := ParseText(bad); err == nil {
			t.Errorf("%s is read as %q", bad, []byte(text))
		}
	}
}

func TestRatesBetween(t *testing.T) {
	limits := []int64{1e6, 2e6, 4e6}
	before := NodeStats{ID: "a", Incarnation: 1, UptimeSeconds: 60, Commands: 1000, CPUSeconds: 1, Latency: Latency{limits, []int64{0, 0, 1000}}}
	after := NodeStats{ID: "a", Incarnation: 1, UptimeSeconds: 62, Commands: 1100, Errors: 4, CPUSeconds: 2, Latency: Latency{limits, []int64{0, 100, 1000}}}
	if got, ok := RatesBetween(before, after); !ok || got != (Rates{Commands: 50, Errors: 2, P50Ms: 1.5, P99Ms: 1.99, CPU: 0.5}) {
		t.Errorf("%v: %+v", ok, got)
	}
	for what, change := range map[string]func(*NodeStats){
		"the same sample":     func(n *NodeStats) { *n = before },
		"a reset just now":    func(n *NodeStats) { n.CountedFromSeconds = 61.99 },
		"a restart long ago":  func(n *NodeStats) { n.Incarnation++ },
		"fewer commands":      func(n *NodeStats) { n.Commands = 5 },
		"a reset of a bucket": func(n *NodeStats) { n.Latency.Counts = []int64{0, 2000, 0} },
		"other buckets":       func(n *NodeStats) { n.Latency = Latency{} },
	} {
		changed := after
		change(&changed)
		if got, ok := RatesBetween(before, changed); ok {
			t.Errorf("%s gives %+v", what, got)
		}
	}
}

func TestRatesOfCountersThatBeganAgain(t *testing.T) {
	limits := []int64{1e6, 2e6}
	before := NodeStats{ID: "a", Incarnation: 1, UptimeSeconds: 60, Commands: 10, CPUSeconds: 9, Latency: Latency{limits, []int64{0, 10}}}
	restarted := NodeStats{ID: "a", Incarnation: 2, UptimeSeconds: 3, CountedFromSeconds: 1, Commands: 100, CPUSeconds: 1, Latency: Latency{limits, []int64{0, 100}}}
	reset := restarted // its counts have overtaken the earlier counts
	reset.Incarnation = 1
	reset.UptimeSeconds, reset.CountedFromSeconds = 63, 61
	for what, samples := range map[string][2]NodeStats{
		"a restart": {before, restarted}, "a start": {{ID: "a", Incarnation: 2, Starting: true}, restarted}, "a return": {{}, restarted}, "a reset": {before, reset},
	} {
		if got, ok := RatesBetween(samples[0], samples[1]); !ok || got != (Rates{Commands: 50, P50Ms: 1.5, P99Ms: 1.99, CPU: 0.5}) {
			t.Errorf("%s gives %+v, %v", what, got, ok)
		}
	}
}
