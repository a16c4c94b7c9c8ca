package keyspace

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

// slowRegisters has an open entry in the first partition until a time. If it stalls, it answers only then.
type slowRegisters struct {
	until  time.Time
	stalls bool
}

func (r slowRegisters) OpenEntries(slot object.Slot, _ object.HLC) ([]object.Stamp, bool) {
	if r.stalls {
		<-time.After(time.Until(r.until))
	}
	if slot == 0 && time.Now().Before(r.until) {
		return []object.Stamp{{HLC: 1}}, false
	}
	return nil, false
}

func TestListingWaitsForALargeTransaction(t *testing.T) {
	commands := map[string]func(Reader) error{
		"DBSIZE": func(r Reader) error { _, err := r.Size(All, 0); return err },
		"KEYS":   func(r Reader) error { return r.Keys(All, 0, func([]byte) bool { return true }) },
	}
	for name, run := range commands {
		for _, c := range []struct{ stalls, busy bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
			t.Run(fmt.Sprintf("%s %+v", name, c), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					all, until := newNodes(t, 3), time.Now().Add(18*time.Second)
					all.store("a", 10, true, spread)
					for _, n := range all[1:] {
						n.o.Registers = slowRegisters{until, c.stalls}
					}
					all[0].o.Busy = func(time.Duration) bool { return c.busy }
					if err := run(all[0].atQuorum(new(client))); (err == nil) != c.busy {
						t.Errorf("got %v; it must succeed exactly if a node is busy", err)
					}
					<-time.After(time.Minute) // the replicas end their answers
				})
			})
		}
	}
}
