package dynamo

import (
	"testing"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

func TestReadSlotRefusals(t *testing.T) {
	s := newScene(t, 3, 3)
	leader, m := s.nodes[0].id, s.nodes[1]
	keys := []object.KeyRef{{Name: []byte("k")}}
	read := wire.MultiRead{Header: m.p.en.Out.Header(1, 0), Guarded: true, Slots: []wire.SlotRead{{Slot: m.p.en.Place.FirstSlot, Keys: keys}}}
	want := func(answered bool, when string) {
		t.Helper()
		digest, _ := new(SlotReader).Read(m.p, nil, &read, 0)
		if answered != (digest != 0) {
			t.Errorf("%s: the digest is %x", when, digest)
		}
	}
	accept := func(number uint64, entries ...*wire.Entry) {
		version := wire.RegisterVersion{Ballot: wire.Ballot{Counter: 1, Node: leader, Inc: 1}, Number: number}
		s.step(m, "accepts", func(p *Partition) {
			p.Receive(0, leader, &wire.Accept{Header: read.Header, Version: version, Entries: entries})
		})
	}
	want(true, "at first")
	accept(1, &wire.Entry{Stamp: object.Stamp{HLC: read.HLC, Node: leader, Inc: 1}, Last: read.HLC, Slot: m.p.en.Place.FirstSlot, Keys: keys})
	want(false, "with an open entry")
	accept(2)
	want(false, "after a missed entry")
	read.HLC += 1000
	want(true, "for a later read")
	read.Epoch--
	want(false, "for an earlier epoch")
}
