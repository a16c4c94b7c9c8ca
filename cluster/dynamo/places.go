package dynamo

import (
	"bytes"

	"github.com/rondokv/rondo/cluster/elementcache"
	"github.com/rondokv/rondo/engine/object"
)

// An element in the middle of a long list is found by counts of the elements before it: see ranks. Which one it is depends on all others. So
// replicas compare the digest of all, and where they differ the operation reads the whole list.

// loadPlaces reads the elements of a list from one place on, counted from an end, and notes in k.Runs which range that is.
func (p *Partition) loadPlaces(k *object.KeyState, slot object.Slot, ref object.KeyRef, r *object.Run) error {
	k.Look(p.host.Now())
	if !k.Row.HasElements || k.Row.Packed != nil {
		return p.loadWhole(k, slot, ref, fromData)
	}
	if k.Uncounted() {
		if err := p.recount(k, slot, ref); err != nil {
			return err
		}
	}
	all := k.Count(object.SubListElement)
	covered, first, n := *r, r.Skip, max(all-r.Skip, 0)
	if r.Most > 0 {
		n = min(n, r.Most)
	}
	if covered.To = covered.From; n == 0 {
		k.Runs = append(k.Runs, covered)
		return nil
	}
	if r.Last {
		first = all - r.Skip - n
	}
	row := object.AppendRowKey(nil, p.opts.Secret, slot, ref, nil)
	each := func(lo, hi []byte, fn func(sub []byte, e *object.ElementRow) bool) error {
		return p.scanSubs(elementcache.Range{Owner: row, From: lo, To: hi}, func(sub []byte, e *object.ElementRow) bool {
			return !k.Shows(e) || fn(sub, e)
		})
	}
	walk := func(lo, hi []byte, fn func(sub []byte) bool) error {
		return each(lo, hi, func(sub []byte, _ *object.ElementRow) bool { return fn(sub) })
	}
	known := p.ranksOf(row, k, object.SubListElement)
	if known == nil {
		known = p.newRanks(row, k, object.SubListElement)
	}
	if err := known.count(all, walk); err != nil {
		return err
	}
	from, skip, err := known.seek(first, walk)
	if err != nil {
		return err
	}
	have := k.Elements
	err = each(from, []byte{object.SubListElement + 1}, func(sub []byte, e *object.ElementRow) bool {
		if skip > 0 {
			skip--
			return true
		}
		sub = bytes.Clone(sub)
		if bytes.Equal(covered.From, covered.To) {
			covered.From = sub
		}
		covered.To = append(bytes.Clone(sub), 0)
		if !holdsElement(have, sub) {
			row := e.Clone()
			addStored(k, sub, &row)
		}
		n--
		return n > 0
	})
	sortElements(k)
	k.Runs = append(k.Runs, covered)
	return err
}

// countPlaces keeps what is remembered of a list's places in step with its elements.
func (p *Partition) countPlaces(w *keyWrite) {
	if len(p.ranks) == 0 {
		return
	}
	row := object.AppendRowKey(nil, p.opts.Secret, w.slot, w.ref, nil)
	known := p.ranksOf(row, w.k, object.SubListElement)
	if known == nil {
		return
	}
	for i := range w.k.Elements {
		e := &w.k.Elements[i]
		if !e.Dirty() || e.Sub[0] != object.SubListElement {
			continue
		}
		switch lives := w.k.Shows(&e.Row); {
		case lives && !e.Lived():
			known.add(e.Sub)
		case !lives && e.Lived():
			known.remove(e.Sub)
		}
	}
	known.digest, _ = w.k.RankedDigest(object.SubListElement)
}

// fixPlaces lets replicas compare all elements of a list that is read from one place on.
func (op *operation) fixPlaces(key int, k *object.KeyState) {
	for _, e := range op.reads.Elements {
		if e.Key == key && e.Run != nil && e.Run.Skip > 0 && !e.Run.ByScore() && !k.AllElements {
			k.Scope = object.ScopeCount
			op.reads.Elements = append(op.reads.Elements, object.ElementRef{Key: key, Count: true})
			return
		}
	}
}
