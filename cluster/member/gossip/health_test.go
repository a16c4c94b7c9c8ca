package gossip

import (
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster/sickness"
)

func TestSicknessAndHoldDown(t *testing.T) {
	for _, c := range []struct {
		own, other sickness.State
		held       bool
	}{{own: sickness.DiskHanging, held: true}, {own: sickness.CatchingUp}, {other: sickness.DiskFull}} {
		now := time.Now()
		flapping, other := &entry{id: 1, up: true, link: linkUp, falls: []time.Time{now, now, now}}, &entry{id: 2, up: true, link: linkUp}
		flapping.told.Sickness, other.told.Sickness = c.own, c.other
		members := table{hold: DefaultHoldDown(), sorted: []*entry{flapping, other}}
		members.holdDown()
		if held := flapping.held.After(now); held != c.held {
			t.Errorf("a %v member beside a %v member: held down is %v", c.own, c.other, held)
		}
	}
}
