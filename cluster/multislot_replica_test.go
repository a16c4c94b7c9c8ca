package cluster

import (
	"bytes"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// interruptedStore runs a function once, before it reads the row of a key.
type interruptedStore struct {
	*heldStore
	key    string
	before func()
}

func (s *interruptedStore) Get(dst, key []byte) ([]byte, error) {
	if before := s.before; before != nil && bytes.Contains(key, []byte(s.key)) {
		s.before = nil
		before()
	}
	return s.heldStore.Get(dst, key)
}

// A replica reads one slot after the other, and a write comes before the last slot. The reply must have the rows of one instant.
func TestMultiReadDeclinesChangedSlots(t *testing.T) {
	const first, neighbor, last = "first", "fiRst", "the last key" // slotOf puts the neighbor into the slot of the first key
	for written, want := range map[string][]bool{first: {false, true}, neighbor: {true, true}} {
		synctest.Test(t, func(t *testing.T) {
			store := &interruptedStore{heldStore: newHeldStore(), key: last}
			n, err := newTestNode(Options{Store: store, ID: 1, Inc: 2, SlotsPerPartition: 128, RaiseCeiling: func(object.HLC) error { return nil }})
			if err != nil {
				t.Fatal(err)
			}
			defer n.Close()
			b, m := &bench{t: t, node: n}, &wire.MultiRead{Guarded: true}
			for _, name := range []string{first, last} {
				b.set(0, name, "old", 0)
				m.Slots = append(m.Slots, wire.SlotRead{Slot: slotOf(name), States: true, Keys: []object.KeyRef{{Name: []byte(name)}}})
			}
			m.Header = n.view.Header(1)
			store.before = func() { b.set(0, written, "new", 0) }
			slots, _ := n.replica.Read(m)
			answered := []bool{slots[0].Digest != 0, slots[1].Digest != 0}
			if store.before != nil || !slices.Equal(answered, want) {
				t.Errorf("with a write of %q, the answered slots are %v", written, answered)
			}
		})
	}
}
