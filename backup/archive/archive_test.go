package archive

import (
	"fmt"
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/datatype/object"
)

// run lets some nodes see the same members and vouch, during a period.
func run(p Period, members []object.NodeID, nodes ...*Report) {
	for _, r := range nodes {
		if !r.Open {
			r.Begin(p.From - 1)
		}
		r.Observe(p.From, members, 3)
		r.Observe(p.To, members, 3)
		r.Advance(p.To)
	}
}

func TestCompletePeriods(t *testing.T) {
	three, four, later := []object.NodeID{1, 2, 3}, []object.NodeID{1, 2, 3, 4}, Period{201, 300}
	for name, test := range map[string]struct {
		story func(a, b, c, d *Report)
		want  []Period
	}{
		"one node is lost":             {func(a, b, _, _ *Report) { run(later, three, a, b) }, []Period{{100, 300}}},
		"two nodes are lost":           {func(a, _, _, _ *Report) { run(later, three, a) }, []Period{{100, 200}}},
		"a join beside a lost node":    {func(a, b, _, d *Report) { run(later, four, a, b, d) }, []Period{{100, 300}}},
		"the new node is silent too":   {func(a, b, _, _ *Report) { run(later, four, a, b) }, []Period{{100, 200}}},
		"a leave beside a lost node":   {func(a, _, c, d *Report) { c.Retired = true; run(later, four, a, d) }, []Period{{100, 300}}},
		"a removal beside a lost node": {func(a, _, _, d *Report) { run(later, []object.NodeID{1, 2, 4}, a, d) }, []Period{{100, 300}}},
		"one node drops records":       {func(a, b, c, _ *Report) { a.Drop(Period{201, 250}); run(later, three, a, b, c) }, []Period{{100, 300}}},
		"two nodes drop records": {func(a, b, c, _ *Report) {
			a.Drop(Period{150, 250})
			b.Drop(Period{180, 260})
			run(later, three, a, b, c)
		}, []Period{{100, 179}, {251, 300}}},
	} {
		r := []*Report{NewReport("", 1), NewReport("", 2), NewReport("", 3), NewReport("", 4)}
		run(Period{100, 200}, three, r[:3]...)
		test.story(r[0], r[1], r[2], r[3])
		if got := NewTimeline(r).Complete; !slices.Equal(got, test.want) {
			t.Errorf("%s: %v; want %v", name, got, test.want)
		}
	}
}

func second(era object.Era, n int64) object.HLC { return era.At(1000 * n) }

func TestRangesOfABackup(t *testing.T) {
	r := NewReport("", 1)
	run(Period{second(0, 100), second(0, 900)}, []object.NodeID{1}, r)
	run(Period{second(1, 300), second(1, 400) + 7}, []object.NodeID{1}, r)
	line, taken := NewTimeline([]*Report{r}), Period{second(0, 200), second(0, 201)}
	p, ok := line.Extends(taken)
	want := []Period{{taken.To.Add(1), second(0, 900)}, {second(1, 300).Add(1), second(1, 400)}}
	if got := line.Ranges(taken, p.To); !ok || p.From != second(0, 140) || !slices.Equal(got, want) {
		t.Errorf("the replay is %v, and the ranges are %v; want %v", p, got, want)
	}
	for taken, mayGrow := range map[Period]bool{{}: false, {second(0, 99), second(0, 101)}: false, {second(1, 399), second(1, 401)}: true} {
		if _, ok := line.Extends(taken); ok || line.MayGrow(taken) != mayGrow {
			t.Errorf("the backup %v is continued: %v, or may be later: %v", taken, ok, line.MayGrow(taken))
		}
	}
}

func TestChoose(t *testing.T) {
	for _, test := range []struct {
		listed   []uint64 // segment n has the cuts from 10n+1 to 10n+10
		replayed Period
		want     string
	}{
		{[]uint64{5, 4, 3, 2, 1}, Period{21, 40}, "[2 3] <nil>"},
		{[]uint64{1, 2, 3, 4, 5}, Period{20, 41}, "[1 2 3 4] <nil>"},
		{[]uint64{2, 3, 3, 4}, Period{21, 40}, "[2 3 3] <nil>"},
		{[]uint64{4, 5, 6}, Period{41, 99}, "[4 5] <nil>"},
		{[]uint64{1, 2, 4, 5}, Period{21, 40}, "[] segment 3 of node 0000000000000001 is missing"},
		{[]uint64{1, 2, 3, 4}, Period{21, 99}, "[] segment 5 of node 0000000000000001 is missing"},
		{[]uint64{3, 4, 5}, Period{21, 99}, "[] segment 1 of node 0000000000000001 is missing"},
		{nil, Period{21, 99}, "[] segment 1 of node 0000000000000001 is missing"},
	} {
		listed, numbers := []Segment{{Node: 2, Number: 3}}, []uint64{}
		for _, n := range test.listed {
			listed = append(listed, Segment{Node: 1, Number: n, Earlier: object.HLC(10 * n), Until: object.HLC(10 * n)})
		}
		chosen, err := Choose(listed, map[object.NodeID]uint64{1: 5}, test.replayed)
		for _, s := range chosen {
			numbers = append(numbers, s.Number)
		}
		if got := fmt.Sprint(numbers, err); got != test.want {
			t.Errorf("%+v: %s", test, got)
		}
	}
}

func TestSelectionLeavesOutPartialTransactions(t *testing.T) {
	chosen := []Segment{{Number: 1}, {Number: 2, Earlier: second(0, 500)}, {Number: 3, Earlier: second(0, 990)}}
	for _, end := range []object.HLC{second(0, 1000), second(1, 700)} {
		s := Selection{Period: Period{second(0, 100), end}}
		if late := s.Late(chosen); !slices.Equal(late, chosen[1:]) {
			t.Errorf("the late segments are %v", late)
		}
		for _, test := range []struct {
			cut    object.HLC
			stamps []object.HLC
			want   bool
		}{
			{s.From - 1, nil, false},
			{s.From, nil, true},
			{second(0, 998), []object.HLC{1, 1}, false},
			{second(0, 999), []object.HLC{2, 1, 2}, true},
			{end, []object.HLC{1, 2}, true},
			{end + 1, []object.HLC{1, 2}, false},
		} {
			rows := outbox.Rows{Cut: test.cut, Parts: 2}
			s.Count(outbox.ID{HLC: 3, Node: 9}, rows)
			for _, stamp := range test.stamps {
				s.Count(outbox.ID{HLC: stamp}, rows)
			}
			if s.Takes(outbox.ID{HLC: 1}, rows) != test.want {
				t.Errorf("up to %d: %+v", end, test)
			}
		}
	}
}
