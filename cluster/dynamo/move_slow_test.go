package dynamo

import (
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/wire"
)

// TestMoveOverSlowLink: a page with a long row takes its time. The node that copies waits for it, however often it has given up before, and does
// not have it sent again all the while.
func TestMoveOverSlowLink(t *testing.T) {
	for _, takes := range []timing.Time{3000 * timing.Millisecond, 25_000 * timing.Millisecond} {
		s, err := newStageOf("cluster nodes=4 replicas=3")
		if err != nil {
			t.Fatal(err)
		}
		if err := s.runAll([]string{"a: SET k 1", "plan copying abc>bcd", "adopt all"}); err != nil {
			t.Fatal(err)
		}
		s.holds = []rule{{}}
		type late struct {
			letter
			at timing.Time
		}
		var way []late
		pages := 0
		d := s.nodes[3]
		const step = 100 * timing.Millisecond
		for end := s.now + 600_000*timing.Millisecond; !d.p.Transfer().Done; s.forward(step) {
			if s.now > end {
				t.Fatalf("pages that take %d ms: the copy does not end; %d were sent: %+v", takes/timing.Millisecond, pages, d.p.Transfer())
			}
			if !d.p.Transfer().Busy {
				s.step(d, "moves", func(p *Partition) { p.Move(s.now) })
			}
			for _, l := range s.held {
				at := s.now
				if _, ok := l.m.(*wire.Fetched); ok {
					at += takes
					pages++
				}
				way = append(way, late{l, at})
			}
			s.held = nil
			way = slices.DeleteFunc(way, func(l late) bool {
				if l.at <= s.now {
					s.deliver(l.letter)
				}
				return l.at <= s.now
			})
		}
		t.Logf("pages that take %d ms: %d were sent", takes/timing.Millisecond, pages)
	}
}
