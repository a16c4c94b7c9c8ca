package chaos

import (
	"maps"
	"strings"
	"testing"
	"time"
)

func TestHistoryEnds(t *testing.T) {
	at := func(ms int) time.Time { return time.UnixMilli(1000 + int64(ms)) }
	set := func(value string, from, to int) Change {
		return Change{From: at(from), To: at(to), Makes: Shown{There: true, Value: value}}
	}
	gone := func(from, to int) Change { return Change{From: at(from), To: at(to)} }
	unknown := func(c Change) Change {
		c.Unknown = true
		return c
	}
	none, a, b := Shown{}, Shown{There: true, Value: "a"}, Shown{There: true, Value: "b"}
	for name, c := range map[string]struct {
		history History
		ends    []Shown
	}{
		"nothing":                       {nil, []Shown{none}},
		"one write":                     {History{set("a", 0, 5)}, []Shown{a}},
		"the newer stays":               {History{set("b", 20, 25), set("a", 0, 5)}, []Shown{b}},
		"two that crossed":              {History{set("a", 0, 20), set("b", 10, 15)}, []Shown{a, b}},
		"within what clocks are apart":  {History{set("a", 0, 5), set("b", 6, 8)}, []Shown{a, b}},
		"removed":                       {History{set("a", 0, 5), gone(20, 25)}, []Shown{none}},
		"written after a removal":       {History{gone(0, 5), set("a", 20, 25)}, []Shown{a}},
		"only one of unknown outcome":   {History{unknown(set("a", 0, 5))}, []Shown{none, a}},
		"an unknown one may come later": {History{unknown(set("a", 0, 5)), set("b", 20, 25)}, []Shown{a, b}},
		"and overrules nothing":         {History{set("a", 0, 5), unknown(gone(20, 25))}, []Shown{none, a}},
	} {
		want := map[Shown]bool{}
		for _, s := range c.ends {
			want[s] = true
		}
		if got := c.history.Ends(); !maps.Equal(got, want) {
			t.Errorf("%s: %+v, expected %+v", name, got, want)
		}
	}
}

func TestRivals(t *testing.T) {
	now := time.UnixMilli(1000)
	r := &Rivals{Name: "HSET"}
	there := History{{From: now, To: now, Makes: Shown{There: true, Value: "a"}}}
	if err := r.Judge(there, Shown{There: true, Value: "a"}); err != nil {
		t.Error(err)
	}
	for _, lost := range []Shown{{}, {There: true, Value: "b"}} {
		if r.Judge(there, lost) == nil {
			t.Errorf("%+v after a was written", lost)
		}
	}
	if r.Judge(nil, Shown{There: true}) == nil {
		t.Error("an element shows that was refused")
	}
	for seen, good := range map[int]bool{7: false, 8: true, 9: true, 10: false} {
		if err := r.JudgeSum([2]int{3, 5}, 1, seen); (err == nil) != good {
			t.Errorf("%d seen: %v", seen, err)
		}
	}
	if want := "HSET 0 0 0 0 | 3 there, 1 gone, sum 32 to 36 | 3 there, 1 gone, sum 34 | 5"; !strings.Contains(strings.Join(strings.Fields(TableOfRivals([]*Rivals{r})), " "), want) {
		t.Errorf("%s\nhas no %s", TableOfRivals([]*Rivals{r}), want)
	}
}
