package dynamo

import (
	"bytes"
	"fmt"

	"github.com/rondokv/rondo/engine/object"
)

// forgetSome removes some of what a round has let go: keys of which nothing is alive, and the tombstones of elements.
func (p *Partition) forgetSome(now Time, t *transfer) {
	lo, hi := p.bounds()
	if t.next != nil {
		lo = t.next
	}
	rows, size := 0, 0
	t.next = nil
	s := sweep{leftovers: leftovers{p: p}}
	var bad error
	err := p.host.Scan(lo, hi, func(key, row []byte) bool {
		if rows == stepRows || size >= stepBytes {
			t.next = bytes.Clone(key)
			return false
		}
		rows++
		size += len(key) + len(row)
		bad = s.forget(bytes.Clone(key), row)
		return bad == nil
	})
	if err == nil {
		err = bad
	}
	if err != nil {
		p.unmerge()
		p.event(Event{Kind: EventCorrupt, Err: fmt.Errorf("remove dead rows: %w", err)})
		p.transfer = nil // the next round tries again
		return
	}
	if t.next == nil {
		p.transfer = nil
	}
}

// sweep is a walk over rows that removes what may go.
type sweep struct {
	leftovers
	dropped []byte // the key whose elements all go in this batch
}

func (s *sweep) forget(key, row []byte) error {
	k, err := object.ParseRowKey(key)
	switch {
	case err != nil || k.Database:
		return err
	case len(k.Sub) == 0:
		return s.forgetKey(key, &k, row)
	}
	p, owner := s.p, key[:len(key)-len(k.Sub)]
	if bytes.Equal(owner, s.dropped) {
		return nil
	}
	if err := s.pass(owner, p.tombstones[k.Ref.DB]); err != nil {
		return err
	}
	var e object.ElementRow
	if err := e.DecodeRow(row); err != nil {
		return err
	}
	if e.Forgotten(s.clear, p.forgottenOf(k.Ref.Name)) {
		p.put(key, nil)
		p.stats.Forgotten++
	}
	return nil
}

// forgetKey removes what may go of a key row, and of packed elements.
func (s *sweep) forgetKey(key []byte, at *object.RowKey, row []byte) error {
	p := s.p
	k := object.KeyState{Database: p.tombstones[at.Ref.DB], Secret: &p.opts.Secret}
	if err := k.Row.DecodeRow(row); err != nil {
		return err
	}
	s.key, s.clear = append(s.key[:0], key...), object.MaxOf(k.Database, k.Row.Tombstone)
	p.tellWindows(&k, at.Ref.Name)
	k.Look(0) // no expiry has passed: that is for operations to decide
	before, changed := presenceOf(&k), false
	if k.Row.HasElements {
		var err error
		if changed, err = s.forgetElements(key, at, &k); err != nil {
			return err
		}
	}
	left := k.Row.Left(k.Database, k.Forgotten)
	switch {
	case left.IsZero() && !k.Row.HasElements:
		p.put(key, nil)
	case changed:
		p.put(key, k.Row.AppendRow(nil))
	default:
		return nil
	}
	if after := presenceOf(&k); after != before {
		p.ready.Counts = append(p.ready.Counts, Count{Slot: at.Slot, DB: at.Ref.DB, Key: key, Before: before, After: after})
	}
	p.stats.Forgotten++
	return nil
}

// forgetElements removes what may go of a key's elements as far as its row tells. It reports whether the row has changed.
func (s *sweep) forgetElements(key []byte, at *object.RowKey, k *object.KeyState) (changed bool, err error) {
	p := s.p
	if k.Uncounted() || k.Row.Packed == nil && k.Row.Dead == nil { // from before the node told tombstones apart
		err := p.recount(k, at.Slot, at.Ref)
		if err == nil {
			err = p.reindex(&keyWrite{slot: at.Slot, ref: at.Ref, k: k})
		}
		if err != nil {
			return false, err
		}
		changed = true
	}
	switch {
	case k.OnlyForgotten():
		if k.Row.Packed == nil {
			p.dropElements(key)
			s.dropped = key
		}
		k.ForgetElements()
		return true, nil
	case k.Row.Packed != nil:
		for sub, e := range k.Row.Packed.All() {
			addStored(k, sub, e)
		}
		k.AllElements = true
		if !k.Forget(k.Forgotten) {
			return changed, nil
		}
		var room []byte
		return k.Pack(max(p.opts.Limits.PackBytes, len(k.Row.Packed)), &room), nil
	}
	_, less := p.around(k.Forgotten)
	return k.DropWindows(less) || changed, nil
}
