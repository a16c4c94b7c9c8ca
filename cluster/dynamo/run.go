package dynamo

import (
	"bytes"
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/elementcache"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// An operation that reads a run of elements, such as a pop, asks for the first few that live. Replicas must agree on which these are. So the
// coordinator finds on its own rows where the run ends, and asks others for their digest of just that range, whatever lives there. Where
// they differ it merges their rows of the range into its own. Too few may live then, or other operations have removed some meanwhile: the
// operation sees that and wants to read more, and begins again.

// errReadMore says that an operation has to see more than it has read: see object.Mutation.ReadMore.
var errReadMore = errors.New("dynamo: the operation reads more")

// spare returns how many elements of a key an operation reads beyond those that it asks for: others that read a run of it are under way, and may
// remove as many before it runs.
func (p *Partition) spare(ref object.KeyRef) (n int) {
	latest := p.ops.entries[max(len(p.ops.entries)-maxLooked, 0):]
	for i := range latest {
		if op := latest[i].op; op != nil && op.phase == gathering && op.write && n < maxSpare && op.takesFrom(ref) {
			n += op.gather.takes
		}
	}
	return min(n, maxSpare)
}

// maxSpare bounds them, and maxLooked how many operations are looked at: most that have begun before are past it.
const maxSpare, maxLooked = 1024, 512

// takesFrom reports whether the operation reads a run of a key.
func (op *operation) takesFrom(ref object.KeyRef) bool {
	return slices.ContainsFunc(op.reads.Elements, func(e object.ElementRef) bool {
		at := &op.reads.Keys[e.Key]
		return e.Run != nil && at.DB == ref.DB && bytes.Equal(at.Name, ref.Name)
	})
}

// loadRun reads a run of elements, beside those that the view has, and notes in k.Runs which range that is.
func (p *Partition) loadRun(k *object.KeyState, slot object.Slot, ref object.KeyRef, r *object.Run) error {
	k.Look(p.host.Now())
	covered, read := p.withinEdges(k, ref, r)
	most := r.Most
	if most > 0 {
		most += p.spare(ref)
	}
	have := k.Elements
	k.Elements = elementcache.TakeRoom()
	live := 0
	var near, far []byte // the living elements that came first and last
	take := func(sub []byte, e *object.ElementRow) bool {
		shows := k.Shows(e)
		if !shows && covered.Bare(sub) {
			return true
		}
		if len(have) == 0 || !holdsElement(have, sub) {
			addStored(k, sub, e)
		}
		if shows {
			if live++; live == 1 {
				near = sub
			}
			far = sub
		}
		if live < most || most == 0 {
			return true
		}
		if r.Last {
			covered.From = bytes.Clone(sub)
		} else {
			covered.To = append(bytes.Clone(sub), 0)
		}
		return false
	}
	err := p.eachOfRun(k, slot, ref, &read, take)
	if err == nil && k.Row.HasElements && k.Row.Packed == nil {
		p.rememberEdges(k, ref, &covered, near, far, r.Last)
	}
	if r.Last {
		slices.Reverse(k.Elements)
	}
	if len(have) > 0 {
		k.Elements = append(k.Elements, have...)
		sortElements(k)
	}
	k.Runs = append(k.Runs, covered)
	return err
}

// eachOfRun calls fn with the stored elements between the bounds of a run, from its end on where Last is set, until it returns false. sub and
// what the row points to stay valid as long as the key row.
func (p *Partition) eachOfRun(k *object.KeyState, slot object.Slot, ref object.KeyRef, r *object.Run, fn func(sub []byte, e *object.ElementRow) bool) error {
	if !k.Row.HasElements {
		return nil
	}
	if k.Row.Packed != nil {
		eachPacked(k.Row.Packed, r, fn)
		return nil
	}
	owner := object.AppendHashedKey(make([]byte, 0, object.RowKeyLen(ref)), slot, ref, k.KeyHash(&p.opts.Secret, ref.Name))
	edge := r.Last && r.High != nil || !r.Last && r.Low != nil
	return p.scanSubs(elementcache.Range{Owner: owner, From: r.From, To: r.To, Back: r.Last, Keep: true, Fill: true, Edge: edge, Dense: p.alone}, fn)
}

func eachPacked(p object.Pack, r *object.Run, fn func(sub []byte, e *object.ElementRow) bool) {
	all := p.AppendElements(elementcache.TakeRoom())
	defer elementcache.GiveRoom(all)
	for i := range all {
		e := &all[i]
		if r.Last {
			e = &all[len(all)-1-i]
		}
		if r.Holds(e.Sub) && !fn(e.Sub, &e.Row) {
			return
		}
	}
}

// fixRuns makes the operation read, from now on, the ranges that the runs which it has read turned out to be: the same are asked of others.
func (op *operation) fixRuns(keys []object.KeyState) {
	if !slices.ContainsFunc(op.reads.Elements, func(e object.ElementRef) bool { return e.Run != nil }) {
		return
	}
	for _, e := range op.reads.Elements {
		if e.Run != nil {
			op.gather.takes = max(op.gather.takes, min(e.Run.Most, maxSpare), 1)
		}
	}
	op.reads.Elements = slices.Clone(op.reads.Elements)
	for i := range keys {
		op.fixScores(i, &keys[i])
		op.fixPlaces(i, &keys[i])
	}
	next := make([]int, len(keys)) // by key: which of its Runs belongs to its next reference
	for i := range op.reads.Elements {
		e := &op.reads.Elements[i]
		if e.Run == nil || keys[e.Key].AllElements {
			continue
		}
		if at := next[e.Key]; !e.Run.ByScore() || keys[e.Key].Scope != object.ScopeCount {
			e.Run = &keys[e.Key].Runs[at]
		}
		next[e.Key]++
	}
}

// cameLate reports whether a run that the operation reads has a living element that was stored here after the others were asked, though it is older than
// the question. They may have removed it before, and did not say so: of a part where nothing lived here, and of members by score, they tell only what
// lives there.
func (op *operation) cameLate() bool {
	for i := range op.reads.Elements {
		run, key := op.reads.Elements[i].Run, op.reads.Elements[i].Key
		k := &op.req.exec.View.Keys[key]
		if run == nil || k.AllElements || run.ByScore() && k.Scope == object.ScopeCount || !run.ByScore() && run.Low == nil && run.High == nil {
			continue // they have told of all
		}
		for j := range k.Elements {
			e := &k.Elements[j]
			untold := run.Holds(e.Sub) && run.Bare(e.Sub)
			if run.ByScore() {
				untold = e.Sub[0] == object.SubZSetMember && !op.names(key, e.Sub)
			}
			if untold && e.Row.Stamp.HLC <= op.gather.read.HLC && k.Shows(&e.Row) && !op.told(key, e.Sub) {
				return true
			}
		}
	}
	return false
}

// names reports whether the others were asked for an element by its name.
func (op *operation) names(key int, sub []byte) bool {
	return slices.ContainsFunc(op.reads.Elements, func(e object.ElementRef) bool { return e.Key == key && bytes.Equal(e.Sub, sub) })
}

// told reports whether another node has sent a version of an element.
func (op *operation) told(key int, sub []byte) bool {
	if op.gather.rows == nil {
		return false
	}
	_, told := op.gather.rows[key].FindElement(sub)
	return told
}

// readMore begins an operation again that has to see more.
func (p *Partition) readMore(now Time, op *operation) {
	if now >= op.deadline && !p.waitsForBusy(now, op) {
		p.expire(now, op)
		return
	}
	p.beginAgain(now, op)
}

// runsOf returns the runs of a key that a Read asks for.
func runsOf(k *wire.KeyRead, key int) (refs []object.ElementRef) {
	for i := range k.Runs {
		refs = append(refs, object.ElementRef{Key: key, Run: &object.Run{From: k.Runs[i].From, To: k.Runs[i].To, Low: k.Runs[i].Low, High: k.Runs[i].High}})
	}
	return refs
}

// sentAfterWrite reports whether an element is sent with a write. Of the runs that were read, or of a whole collection, only the changed elements
// are. The replicas that were asked have the rest, and a pop or LREM reads more than it takes.
func sentAfterWrite(k *object.KeyState, e *object.ElementState) bool {
	compared := k.AllElements && k.Scope != object.ScopeType
	return e.Dirty() || !compared && !slices.ContainsFunc(k.Runs, func(r object.Run) bool { return r.Holds(e.Sub) })
}

// appendChangedRows is appendKeyRows for the elements that are sentAfterWrite.
func appendChangedRows(dst []wire.Row, ref object.KeyRef, k *object.KeyState, encoded []byte) []wire.Row {
	dst = appendKeyRow(dst, ref, k, encoded)
	for i := range k.Elements {
		if e := &k.Elements[i]; sentAfterWrite(k, e) {
			dst = appendElementRow(dst, ref, e)
		}
	}
	return dst
}
