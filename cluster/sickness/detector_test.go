package sickness

import (
	"strings"
	"testing"
	"time"
)

// play steps a detector with one sample for each letter, and returns one letter for each state.
func play(samples string) string {
	const ms = time.Millisecond
	well, full := Vitals{Sync: 2 * ms, Lag: ms}, Vitals{Full: true}
	slow, hangs, starved := Vitals{Sync: 200 * ms}, Vitals{Sync: 3000 * ms}, Vitals{Sync: 300 * ms, Lag: 200 * ms}
	up, down, old := Vitals{Tier: TierUp}, Vitals{Tier: TierDown}, Vitals{}
	among := func(own Vitals, peers ...Vitals) Sample { return Sample{Vitals: own, Peers: peers} }
	meaning := map[rune]Sample{
		'.': among(well, well, well), 'b': {Vitals: well, Behind: true},
		'f': among(full, well, well), 's': among(slow, well, well), 'h': among(hangs, well, well), 'c': among(starved, well, well),
		'F': among(full, well, full), 'S': among(slow, well, slow), 'H': among(hangs, hangs, hangs), 'C': among(starved, starved, starved),
		'5': among(slow, well, slow, well, well), 'm': among(Vitals{Sync: 30 * ms}, well, well), '?': among(slow), '!': among(hangs),
		't': among(down, up, old), 'T': among(down, up, down), 'O': among(down, old, old), 'l': {Vitals: down, Peers: []Vitals{up}, Busy: true},
		'q': {Vitals: slow, Peers: []Vitals{well, well}, Queue: 20 * ms},
		'o': {Vitals: starved, Peers: []Vitals{well, well}, CPU: 0.6},
		'w': among(Vitals{Sync: 200 * ms, Log: 100 * ms}, slow, slow),
		'p': among(Vitals{Sync: 9000 * ms, Lag: 3000 * ms}, well, well), 'L': {Vitals: hangs, Peers: []Vitals{well, well}, Busy: true},
	}
	var d Detector
	var states []byte
	for _, s := range samples {
		states = append(states, ".fshcut"[d.Step(meaning[s])])
	}
	return string(states)
}

func TestDetector(t *testing.T) {
	for _, c := range []struct{ name, samples, want string }{
		{"a full disk", "fff.......", ".ffffffu.."},
		{"a slow disk", "ss.ss", "....s"},
		{"a disk that begins to hang", "shh", "..h"},
		{"too little CPU also delays syncs", "cccc", "...c"},
		{"an unreachable tier, also during large operations", "ttllt......", "....tttttu."},
		{"the peers notice a shared outage late", "ttttTTTTT", "........."},
		{"the peers lose their tiers later", "tttttTTTTTT", "....tttttu."},
		{"no peer reports its tier", "OOOOOO", "......"},
		{"a short outage and a slow sync", "ttts", "...."},
		{"hiccups", "sss..ccc..h.f", "............."},
		{"pauses of the process", "pp...", "....."},
		{"half of the peers are no better", "fFFFSSSSHHHHCCCC", "................"},
		{"two of five are slow", "5555", "...s"},
		{"the peers fill up later", "ffFFFFFFF", ".ffffffff"},
		{"the peers slow down later", "ssssSSSSSS", "...sssssu."},
		{"large operations", "LLLLLLs", "......."},
		{"more work than the peers have", "oooooo", "......"},
		{"many clients", "qqqqqq", "......"},
		{"all sync slowly, but only this log stalls", "wwww", "...s"},
		{"silent peers", "?????!!", "......h"},
		{"a mild delay changes no state", "mmmmssssmmmmmm", ".......sssssss"},
		{"missed writes come first", "ffbbbbbbbb.", ".fffffuuuu."},
		{"a relapse doubles the wait", "ff......ff...........", ".fffffu..ffffffffffu."},
	} {
		if got := play(c.samples); got != c.want {
			t.Errorf("%s: %s gives %s, want %s", c.name, c.samples, got, c.want)
		}
	}
}

func TestWaitsAreLimited(t *testing.T) {
	if got := play("ff" + strings.Repeat("b", 1000)); strings.Count(got, "u") != longestCatchUp {
		t.Errorf("catching up does not end: %s", got)
	}
	relapses := strings.Repeat("ff"+strings.Repeat(".", longestCalm+1), 20)
	if got := play(relapses); strings.Count(got, "u.") != 20 {
		t.Errorf("a return takes too long: %s", got)
	}
	if got := play(relapses + strings.Repeat(".", relapseWithin) + "ff......"); !strings.HasSuffix(got, ".fffffu.") {
		t.Error("old relapses still count")
	}
}
