package node

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// greedyLoan takes every step that it is offered.
type greedyLoan struct {
	step  int64
	bytes atomic.Int64
}

func (g *greedyLoan) Grow() bool   { return g.bytes.Add(g.step) > 0 }
func (g *greedyLoan) Shrink() bool { return g.Bytes() > 0 && g.bytes.Add(-g.step) >= 0 }
func (g *greedyLoan) Bytes() int64 { return g.bytes.Load() }

func TestLender(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g greedyLoan
		var others atomic.Int64
		others.Store(250 * mib)
		l := newLender(400*mib, 150*mib, func() int64 { return others.Load() + g.Bytes() }, func() {})
		g.step = l.step
		stop := l.start(&g)
		wait := func(d time.Duration) func() { return func() { time.Sleep(d) } }
		for _, c := range []struct {
			name   string
			others int64
			event  func()
			want   int64
		}{
			{"memory is free", 250, wait(time.Minute + lendEvery/2), 102},
			{"the heap grows", 280, l.collected, 78},
			{"the block cache grows", 300, wait(lendEvery), 60},
			{"a large command", 300, func() { l.makeRoom(40 * mib) }, 18},
			{"just after a burst", 100, wait(time.Second), 18},
			{"cache.rows is reached", 100, wait(time.Minute), 150},
			{"the store closes", 100, stop, 0},
		} {
			others.Store(c.others * mib)
			c.event()
			if got := g.Bytes() / mib; got != c.want {
				t.Errorf("%s: the loan is %d MiB, want %d", c.name, got, c.want)
			}
		}
	})
}
