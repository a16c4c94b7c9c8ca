package dynamo

import (
	"bytes"
	"fmt"

	"github.com/rondokv/rondo/cluster/elementcache"
	"github.com/rondokv/rondo/engine/object"
)

// Element rows follow their key row in the store. An operation sees those that it names. What it knows of the others, their number and
// type, is in the summaries of the key row, which putKey keeps in step.

// evidence is how many element rows a replica sends of a key when it disagrees about its type, and a living one if there is any. With them
// the asker sees what lives here, and of a small collection also what is dead.
const evidence = 128

// loadElements reads the elements that the operation looks at.
func (p *Partition) loadElements(x *Execution, s *scratch, slot object.Slot, rs *object.ReadSet, from source) error {
	for _, e := range rs.Elements {
		k := &x.View.Keys[e.Key]
		switch {
		case e.Count, e.Long:
			k.Scope = object.ScopeCount
		case k.Scope != object.ScopeCount:
			k.Scope = object.ScopeElements
		}
		if (e.Whole() || e.Long) && !k.AllElements {
			if err := p.loadLong(k, s, slot, rs.Keys[e.Key], from, e); err != nil {
				return err
			}
		}
	}
	for _, e := range rs.Elements {
		k := &x.View.Keys[e.Key]
		if k.AllElements {
			continue
		}
		var err error
		switch {
		case e.Run != nil && from == fromHints:
			err = p.loadWhole(k, slot, rs.Keys[e.Key], from)
		case e.Run != nil && e.Run.ByScore():
			err = p.loadByScore(k, slot, rs.Keys[e.Key], e.Run)
		case e.Run != nil && e.Run.Skip > 0:
			err = p.loadPlaces(k, slot, rs.Keys[e.Key], e.Run)
		case e.Run != nil:
			err = p.loadRun(k, slot, rs.Keys[e.Key], e.Run)
		case len(e.Sub) > 0:
			err = p.loadElement(k, s, slot, rs.Keys[e.Key], e.Sub, from)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// readyElements makes a loaded key ready for its elements to be changed. It counts them where the key row does not know how many there
// are, and reads all where more than one type is alive.
func (p *Partition) readyElements(k *object.KeyState, slot object.Slot, ref object.KeyRef) error {
	k.Secret = &p.opts.Secret
	if !k.Row.HasElements {
		return nil
	}
	if err := p.countElements(k, slot, ref); err != nil {
		return err
	}
	if k.Mixed() && !k.AllElements {
		if err := p.loadWhole(k, slot, ref, fromData); err != nil {
			return err
		}
	}
	k.Settle()
	many := k.Alive() >= p.opts.Limits.TellRecent || len(k.Row.Dead) > 0 // a queue is short, and has a tombstone for each job that was done
	k.Track = !p.single && k.Row.Packed == nil && many
	return nil
}

// countElements counts the elements of a key where its summaries do not know how many there are: a clear that came from another replica
// may fall among them.
func (p *Partition) countElements(k *object.KeyState, slot object.Slot, ref object.KeyRef) error {
	k.Look(p.host.Now())
	switch {
	case k.Uncounted():
		return p.recount(k, slot, ref)
	case k.Stale():
		return p.countExpired(k, slot, ref)
	}
	return nil
}

// recount makes the summaries of a key anew.
func (p *Partition) recount(k *object.KeyState, slot object.Slot, ref object.KeyRef) error {
	k.Secret = &p.opts.Secret
	var err error
	k.Recount(func(yield func([]byte, *object.ElementRow) bool) {
		err = p.eachElement(k, slot, ref, false, yield)
	})
	return err
}

// eachElement calls fn with the stored elements of a key until it returns false. sub and what the row points to are valid during the call;
// with keep for as long as the key row.
func (p *Partition) eachElement(k *object.KeyState, slot object.Slot, ref object.KeyRef, keep bool, fn func(sub []byte, e *object.ElementRow) bool) error {
	if k.Row.Packed == nil {
		return p.scanElements(nil, slot, ref, keep, fn)
	}
	for sub, e := range k.Row.Packed.All() {
		if !fn(sub, e) {
			break
		}
	}
	return nil
}

// scanElements jumps over the index by score, which lies among the elements.
func (p *Partition) scanElements(prefix []byte, slot object.Slot, ref object.KeyRef, keep bool, fn func(sub []byte, e *object.ElementRow) bool) error {
	in := elementcache.Range{Owner: object.AppendRowKey(prefix, p.opts.Secret, slot, ref, nil), From: []byte{0}, To: []byte{0xff}, Keep: keep, Fill: keep}
	indexed := false
	each := func(sub []byte, e *object.ElementRow) bool {
		indexed = sub[0] == object.SubZSetScore
		return !indexed && fn(sub, e)
	}
	err := p.scanSubs(in, each)
	if indexed && err == nil {
		in.From = []byte{object.SubZSetScore + 1}
		err = p.scanSubs(in, each)
	}
	return err
}

// scanSubs calls fn with the element rows of a range until it returns false. e is valid during the call.
func (p *Partition) scanSubs(in elementcache.Range, fn func(sub []byte, e *object.ElementRow) bool) error {
	in.Fill = in.Fill && !p.step.batch // else the store lacks what this step writes
	var bad error
	var e object.ElementRow
	err := p.opts.Elements.Scan(p.host, in, func(sub, row []byte) bool {
		if bad = e.DecodeRow(row); bad != nil {
			return false
		}
		return fn(sub, &e)
	})
	if err == nil {
		err = bad
	}
	if err != nil {
		return fmt.Errorf("read elements: %w", err)
	}
	return nil
}

// addStored appends a stored element to the view, which the caller sorts. REQUIRES: sub and what the row points to stay valid.
func addStored(k *object.KeyState, sub []byte, e *object.ElementRow) {
	k.Elements = append(roomForOne(k.Elements), object.ElementState{})
	last := &k.Elements[len(k.Elements)-1]
	last.Sub, last.Row = sub, *e
}

func holdsElement(sorted []object.ElementState, sub []byte) bool {
	_, known := object.FindElement(sorted, sub)
	return known
}

func sortElements(k *object.KeyState) { object.SortElements(k.Elements, object.BySub) }

// loadElement reads one element into the view.
func (p *Partition) loadElement(k *object.KeyState, s *scratch, slot object.Slot, ref object.KeyRef, sub []byte, from source) error {
	if from == fromHints {
		return p.loadElementHints(k, s, slot, ref, sub)
	}
	at, known := k.FindElement(sub)
	if !k.Row.HasElements || known {
		return nil
	}
	if k.Row.Packed != nil {
		if e, ok := k.Row.Packed.Find(sub); ok {
			k.InsertElement(at, sub).Row = e
		}
		return nil
	}
	s.key = append(object.AppendHashedKey(s.key[:0], slot, ref, k.KeyHash(&p.opts.Secret, ref.Name)), sub...)
	row, known := p.opts.Elements.Get(s.key)
	var err error
	if !known {
		row, err = p.host.Get(nil, s.key)
	}
	var e object.ElementRow
	if err == nil && row != nil {
		err = e.DecodeRow(row)
	}
	if err != nil {
		return fmt.Errorf("read element: %w", err)
	}
	if row != nil {
		k.Elements = roomForOne(k.Elements)
		k.InsertElement(at, sub).Row = e
	}
	return nil
}

func (p *Partition) loadElementHints(k *object.KeyState, s *scratch, slot object.Slot, ref object.KeyRef, sub []byte) error {
	for _, id := range p.ids {
		s.key = object.AppendRowKey(object.AppendHintPrefix(s.key[:0], id), p.opts.Secret, slot, ref, sub)
		var e object.ElementRow
		err := p.loadHint(&e, s.key)
		if err == nil {
			_, err = k.MergeElement(sub, &e)
		}
		if err != nil {
			return fmt.Errorf("read hint: %w", err)
		}
	}
	return nil
}

// loadWhole reads all elements of a key.
func (p *Partition) loadWhole(k *object.KeyState, slot object.Slot, ref object.KeyRef, from source) error {
	k.AllElements = true
	if from == fromData {
		if !k.Row.HasElements {
			return nil
		}
		if k.Row.Packed != nil && len(k.Elements) == 0 {
			k.Elements = k.Row.Packed.AppendElements(elementcache.TakeRoom())
			return nil
		}
		return p.loadSome(k, slot, ref, false)
	}
	for _, id := range p.ids {
		var bad error
		err := p.scanElements(object.AppendHintPrefix(nil, id), slot, ref, false, func(sub []byte, e *object.ElementRow) bool {
			row := e.Clone()
			_, bad = k.MergeElement(bytes.Clone(sub), &row)
			return bad == nil
		})
		if err == nil {
			err = bad
		}
		if err != nil {
			return fmt.Errorf("read hint: %w", err)
		}
	}
	return nil
}

// loadSome reads elements of a key beside those that the view has: all, or as evidence a few of those above the clear.
func (p *Partition) loadSome(k *object.KeyState, slot object.Slot, ref object.KeyRef, few bool) error {
	have := k.Elements
	k.Elements = elementcache.TakeRoom()
	seen, lacks := 0, k.ShowsElements()
	err := p.eachElement(k, slot, ref, true, func(sub []byte, e *object.ElementRow) bool {
		if few {
			if !k.Clear.Before(e.Stamp) {
				return true
			}
			alive := k.Shows(e)
			if seen++; seen > evidence && !(lacks && alive) {
				return lacks
			}
			lacks = lacks && !alive
		}
		if !holdsElement(have, sub) {
			addStored(k, sub, e)
		}
		return true
	})
	k.Elements = append(k.Elements, have...)
	sortElements(k)
	return err
}

// disagree reads what the asker needs to see of a key's elements when its digest is another, beside the elements that it named.
func (p *Partition) disagree(k *object.KeyState, slot object.Slot, ref object.KeyRef) error {
	switch {
	case !k.Row.HasElements || k.AllElements || k.Scope == object.ScopeElements:
		return nil
	case k.Scope == object.ScopeType:
		return p.loadSome(k, slot, ref, true)
	}
	return p.loadWhole(k, slot, ref, fromData)
}

// meetElements reads, before rows of other replicas are merged into a key of this node's, what it has stored of the same elements.
func (p *Partition) meetElements(k, in *object.KeyState, s *scratch, slot object.Slot, ref object.KeyRef) error {
	if !k.Row.HasElements {
		return nil
	}
	if in.Scope != object.ScopeElements { // else all that differs is in it, or k is of that scope, too
		if err := p.disagree(k, slot, ref); err != nil || k.AllElements {
			return err
		}
	}
	for i := range in.Elements {
		if err := p.loadElement(k, s, slot, ref, in.Elements[i].Sub, fromData); err != nil {
			return err
		}
	}
	return nil
}

// sumElements makes the summaries of a key fit to be stored with its elements. On a node that is alone, up to g, it also removes the
// elements that are dead: no other replica could bring them back.
func (p *Partition) sumElements(w *keyWrite, g object.HLC) {
	k := w.k
	if k.Uncounted() || k.Stale() && p.countsAlong(k, w.slot, w.ref) {
		if err := p.recount(k, w.slot, w.ref); err != nil {
			p.event(Event{Kind: EventCorrupt, Ref: w.ref, Err: err}) // the next to look at the key tries again
			return
		}
	}
	if g == 0 {
		return
	}
	alive := k.ShowsElements()
	if !alive || k.Bare() {
		if k.Row.Packed == nil {
			p.dropElements(object.AppendRowKey(nil, p.opts.Secret, w.slot, w.ref, nil))
		}
		k.Row.Packed, k.Row.Indexed = object.Pack{}, false
	}
	if alive {
		k.DropDead(g)
		return
	}
	k.ForgetElements()
}

// fewElements is up to how many element rows are removed one by one. For more one removal of a range costs less, though it makes reads
// near by slower until it is compacted.
const fewElements = 256

// dropElements removes all element rows of a key. row is the engine key of its key row.
func (p *Partition) dropElements(row []byte) {
	for _, w := range RemoveElements(p.host.Scan, row) {
		p.remove(w.Key, w.End)
	}
}

// RemoveElements returns the writes that remove all element rows of a key from a store. row is the engine key of its key row.
func RemoveElements(scan func(lo, hi []byte, fn func(key, row []byte) bool) error, row []byte) (ws []object.Write) {
	lo, hi := object.ElementRange(row)
	err := scan(lo, hi, func(key, _ []byte) bool {
		ws = append(ws, object.Write{Key: bytes.Clone(key)})
		return len(ws) <= fewElements
	})
	if err != nil || len(ws) > fewElements {
		return []object.Write{{Key: lo, End: hi}}
	}
	return ws
}
