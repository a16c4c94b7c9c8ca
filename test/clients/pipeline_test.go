package clients

import (
	"strings"
	"testing"
)

func TestCheck(t *testing.T) {
	type faults struct{ lost, reordered, repeated int }
	hot := func(replies ...int64) []Pipeline {
		return []Pipeline{{Number: 1, Replies: replies}, {Number: 2, Replies: []int64{3, 4, 4}}}
	}
	fresh := func(replies ...int64) []Pipeline { return []Pipeline{{Number: 1, Fresh: true, Replies: replies}} }
	for _, c := range []struct {
		name      string
		pipelines []Pipeline
		list      string
		want      faults
	}{
		{"in order", hot(1, 2, 2), "1a 1b 2a 2b", faults{}},
		{"first item lost", hot(1, 2, 2), "1b 2a 2b", faults{lost: 1}},
		{"last item lost", hot(1, 2, 2), "1a 1b 2a", faults{lost: 1}},
		{"items swapped", hot(2, 1, 1), "1b 1a 2a 2b", faults{reordered: 1}},
		{"pipelines swapped", hot(1, 2, 2), "2a 2b 1a 1b", faults{reordered: 1}},
		{"read before a push", hot(1, 2, 1), "1a 1b 2a 2b", faults{reordered: 1}},
		{"resent", hot(3, 4, 4), "1a 1b 1a 1b 2a 2b", faults{repeated: 1}},
		{"resent after a swap", hot(2, 3, 3), "1b 1a 1b 2a 2b", faults{reordered: 1, repeated: 1}},
		{"failed and absent", hot(), "2a 2b", faults{}},
		{"failed and late", hot(), "2a 2b 1a", faults{}},
		{"fresh", fresh(0, 1, 2, 2), "1a 1b", faults{}},
		{"fresh and resent", fresh(1, 1, 2, 2), "1a 1b", faults{repeated: 1}},
		{"fresh and deleted last", fresh(1, 1, 2, 2), "", faults{lost: 1}},
		{"fresh and failed", fresh(), "", faults{}},
	} {
		var ledger Ledger
		Check(c.pipelines, strings.Fields(c.list), &ledger)
		r := ledger.Of("")
		if got := (faults{len(r.Lost), len(r.Reordered), r.Repeated}); got != c.want {
			t.Errorf("%s: %+v, want %+v", c.name, got, c.want)
		}
	}
}
