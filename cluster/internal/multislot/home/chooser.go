package home

import (
	"cmp"
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/batch"
	"github.com/rondokv/rondo/cluster/span"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// chooser chooses the home of a client's transaction, by the keys that it declares and by the keys that it finds while it runs.
type chooser struct {
	c      *Coordinator
	slotOf func(object.KeyRef) object.Slot
	keys   []key     // they count as running in the directory
	home   wire.Home // zero: no key is hot
}

// ErrHot is the error of Coordinator.Transact for a transaction that is about to lock a hot key. It has stored nothing, and goes to its home.
var ErrHot = errors.New("home: the transaction has found a hot key")

// begin looks up the declared keys, and follows the transaction from then on.
func (ch *chooser) begin(t *span.Transaction) {
	keys, few := ch.c.declared(t.Op, t.SlotOf)
	if few {
		t.Finds = ch.finds
		ch.lookUp(keys)
	}
}

// finds is span.Transaction.Finds.
func (ch *chooser) finds(refs []object.KeyRef) error {
	if max(len(ch.keys), len(refs)) > maxMemberKeys {
		return nil
	}
	ch.lookUp(distinct(ch.c.appendKeys(ch.keys, refs, ch.slotOf)))
	if ch.home != 0 {
		return ErrHot
	}
	return nil
}

func (ch *chooser) lookUp(keys []key) {
	ch.keys = keys
	ch.c.Directory(func(d *Directory) { ch.home = d.begin(ch.c.Host.Time(), keys) })
}

func (ch *chooser) end() { ch.c.Directory(func(d *Directory) { d.end(ch.keys) }) }

// declared returns the different keys that an operation is known or likely to touch; false if they are too many.
func (c *Coordinator) declared(op dynamo.Op, slotOf func(object.KeyRef) object.Slot) (keys []key, few bool) {
	known := op.Reads().Keys
	var likely []object.KeyRef
	if g := dynamo.NeedsOf(op).Guess; g != nil {
		likely = g.Likely()
	}
	if max(len(known), len(likely)) > maxMemberKeys {
		return nil, false
	}
	keys = make([]key, 0, len(known)+len(likely))
	return distinct(c.appendKeys(c.appendKeys(keys, known, slotOf), likely, slotOf)), true
}

func (c *Coordinator) appendKeys(dst []key, refs []object.KeyRef, slotOf func(object.KeyRef) object.Slot) []key {
	for _, ref := range refs {
		dst = append(dst, key{id: batch.KeyOf(c.Options.Secret, ref), slot: slotOf(ref)})
	}
	return dst
}

// distinct sorts keys, and keeps the first of equal keys, which is the one that may be running.
func distinct(keys []key) []key {
	slices.SortStableFunc(keys, func(a, b key) int { return cmp.Compare(a.id, b.id) })
	return slices.CompactFunc(keys, func(a, b key) bool { return a.id == b.id })
}
