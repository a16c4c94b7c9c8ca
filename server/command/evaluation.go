package command

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/rows/draft"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// evaluation runs the commands of a transaction or a script, one after the other. Each command gets the view that it would get alone,
// from the drafts of its keys. What a draft lacks is loaded, and added to the footprint.
type evaluation struct {
	memory
	reads *footprint
	in    *object.Input
	v     *object.View
	m     *object.Mutation
	keys  []*draftKey // of the footprint, as far as the view has them
	// declared says that the footprint has every element that the commands name, except for commands that are Open.
	declared bool
	// remote says that Input.Load waits for other nodes, and tiered that it may wait for a storage tier.
	remote, tiered bool

	guesses guesses
	page    transientPage
	waits   *waitClock // of a batch; else nil
	idTime  int64      // see object.Input.IDTime

	// Buffers, for one command at a time.
	place  []int32 // the index of each of its keys
	wanted object.ReadSet
	within object.Input
	view   object.View // of several keys
	single object.View // of one key: it points into the draft
	own    object.Mutation
}

// draftKey is a key of an evaluation.
type draftKey struct {
	draft.Key
	values
}

// errNotInView ends an evaluation that cannot load what it lacks. The operation runs again, on a view of its whole footprint.
var errNotInView = errors.New("command: the view has too little")

// follow opens drafts of the keys that the view has gained.
func (x *evaluation) follow() {
	for i := len(x.keys); i < len(x.v.Keys); i++ {
		if x.keys = slices.Grow(x.keys, 1)[:i+1]; x.keys[i] == nil { // else release has kept it
			x.keys[i] = new(draftKey)
		}
		x.keys[i].Open(&x.v.Keys[i])
	}
}

// keptItems limits each buffer of an idle evaluation.
const keptItems = 16

// release makes x idle, and reports whether it is small enough to be used again. It keeps no rows alive.
func (x *evaluation) release() bool {
	if max(cap(x.keys), cap(x.view.Keys), cap(x.place), cap(x.own.Changes), cap(x.wanted.Elements)) > keptItems {
		return false
	}
	for _, k := range x.keys {
		k.Release()
		k.values = values{}
	}
	clear(x.view.Keys[:cap(x.view.Keys)])
	clear(x.wanted.Elements[:cap(x.wanted.Elements)])
	x.own.Reset()
	*x = evaluation{keys: x.keys[:0], place: x.place, wanted: object.ReadSet{Elements: x.wanted.Elements}, view: x.view, own: x.own}
	return true
}

// run evaluates the command whose keys are at place, and adds its changes to the operation's. reads are those of op. The error is
// errNotInView, object.ErrMemory, or that of Input.Load.
func (x *evaluation) run(op Op, reads *object.ReadSet, tick int, random uint64) (resp.Value, error) {
	stamp := x.in.Stamp.Tick(tick)
	x.within = inputWithin(x.in, stamp, random)
	x.within.IDTime = x.idTime
	var pages []object.ElementRef // of the strings that the command has tried to read
	var tries object.ProgressGuard
	for try := 0; ; try++ {
		if x.guesses.stalled(try) {
			return resp.Value{}, errNotInView
		}
		if err := x.show(reads, stamp.HLC); err != nil {
			return resp.Value{}, err
		}
		for _, e := range pages { // a string may be far longer than its pages
			_, n := object.PagedLen(&x.keys[x.place[e.Key]].View()[0])
			x.CheckLoad(n)
		}
		reply, had := x.eval(op), len(pages)
		x.m.Budget.Take(len(reply.Str) + len(reply.Elems)*replyCost + len(x.own.Changes)*draftCost)
		if err := x.m.Budget.Err(); err != nil {
			return resp.Value{}, err
		}
		if pages = object.LackingPages(object.LackingPages(pages, x.single.Keys), x.view.Keys); len(pages) == had && !x.own.WantsMore() {
			x.apply(tick)
			return reply, nil
		}
		var err error
		if pages, err = x.loadStrings(pages); err != nil {
			return resp.Value{}, err
		}
		*reads, x.declared = op.Reads(), false
		if pages != nil {
			reads.Elements = slices.Concat(pages, reads.Elements)
		}
		if tries.Stuck(reads) {
			return stuckReply(), nil
		}
		if x.mayDropPage(reads) {
			if reply, done, err := x.runOnPage(op, reads, tick); done || err != nil {
				return reply, err
			}
		}
	}
}

// loadStrings loads the detached strings among the results of object.LackingPages into their drafts, and returns the other results.
func (x *evaluation) loadStrings(lacking []object.ElementRef) ([]object.ElementRef, error) {
	x.wanted.Elements = x.wanted.Elements[:0]
	pages, size := lacking[:0], 0
	for _, e := range lacking {
		if !e.IsString() {
			pages = append(pages, e)
			continue
		}
		e.Key = int(x.place[e.Key])
		k := x.keys[e.Key]
		size, k.rowBytes = size+k.State().Row.Value.Len(), 0 // countLoaded counts the row again
		x.wanted.Elements = append(x.wanted.Elements, x.reads.add(e))
	}
	if len(x.wanted.Elements) == 0 {
		return pages, nil
	}
	x.CheckLoad(size)
	return pages, x.load()
}

// stuckReply is the reply of a command that an object.ProgressGuard has ended.
func stuckReply() resp.Value { return resp.Error("ERR " + object.ErrStuck.Error()).Value() }

// eval evaluates a command on what the drafts at place show.
func (x *evaluation) eval(op Op) resp.Value {
	if x.own.Reset(); x.limiter != nil {
		x.own.Limit = x.limiter.MaxMemory()
	}
	x.own.Budget, x.own.MayFill = x.m.Budget, x.m.MayFill
	x.own.Budget.Evaluating()
	if len(x.place) == 1 { // a state is much to copy
		k := x.keys[x.place[0]]
		x.own.Buffer, x.single.Keys = k.buffer, k.View()
		return op.Eval(&x.within, &x.single, &x.own)
	}
	x.view.Keys = x.view.Keys[:0]
	for _, i := range x.place {
		x.view.Keys = append(x.view.Keys, x.keys[i].View()...)
	}
	return op.Eval(&x.within, &x.view, &x.own)
}

// inputWithin returns what an operation within another may know: what that one does, with a stamp and random bits of its own.
func inputWithin(outer *object.Input, stamp object.Stamp, random uint64) object.Input {
	in := *outer
	in.Stamp, in.Rand, in.Load = stamp, random, nil
	return in
}

// apply makes the changes of a command on the drafts.
func (x *evaluation) apply(tick int) {
	x.checkSize(x.own.Refused())
	stamp := x.in.Stamp.Tick(tick)
	for i := range x.own.Changes {
		c := &x.own.Changes[i]
		c.Key, c.Tick = int(x.place[c.Key]), tick
		k := x.keys[c.Key]
		k.Apply(c, stamp)
		if len(x.m.Changes) == cap(x.m.Changes) { // changes are large too
			x.m.Changes = slices.Grow(x.m.Changes, max(len(x.m.Changes), len(x.own.Changes)-i))
		}
		x.m.Changes = append(x.m.Changes, *c)
		if x.holdLast(&k.values, x.m.Changes); c.SetValue {
			k.buffer = x.own.Buffer
		}
	}
}

// commit applies all changes to the view.
func (x *evaluation) commit() {
	for i := range x.keys {
		x.keys[i].Commit(&x.v.Keys[i])
	}
	x.m.Applied = true
}

// maxLoads is after how many loads for one command its key is read whole. Each load at least doubles a run, so none should come near.
const maxLoads = 40

// show makes the drafts at place show what a command reads.
func (x *evaluation) show(reads *object.ReadSet, now object.HLC) error {
	for loads := 0; ; loads++ {
		x.wanted.Elements = x.wanted.Elements[:0]
		x.needKnown(reads)
		if len(x.wanted.Elements) == 0 && len(x.reads.union.Keys) == len(x.keys) {
			for _, i := range x.place {
				x.keys[i].Look(now)
				x.countLoaded(x.keys[i])
			}
			for i := range reads.Elements {
				e := reads.Elements[i]
				e.Key = int(x.place[e.Key])
				if err := x.keys[e.Key].Unfold(&e, x.m.Budget); err != nil {
					return err
				}
				if !x.showPart(&e) {
					x.needPart(e, loads >= maxLoads)
				}
			}
			if len(x.wanted.Elements) == 0 {
				return nil
			}
		}
		if err := x.load(); err != nil {
			return err
		}
	}
}

// showPart makes a draft show the elements of e. If it lacks some, it changes e to what has to be loaded.
func (x *evaluation) showPart(e *object.ElementRef) (ok bool) {
	k, checked := x.keys[e.Key], x.covers(e)
	s := e.Sample
	if s == nil {
		e.Run, ok = k.Show(e, checked)
		return ok
	}
	most := k.ShowSample(s, x.reads.touched[e.Key].samples[idOf(s)], checked, draw(x.within.Rand, -1))
	if most > 0 {
		e.Sample = &object.Sample{Kind: s.Kind, Pick: s.Pick, Cursor: s.Cursor, Most: most}
	}
	return most == 0
}

// needKnown asks for the single elements and the counts that a command reads. They do not depend on pending writes.
func (x *evaluation) needKnown(reads *object.ReadSet) {
	for i := range reads.Elements {
		switch e := &reads.Elements[i]; {
		case len(e.Sub) > 0 && (reads.Open || !x.declared && x.wrote(e)):
			x.needFound(object.ElementRef{Key: int(x.place[e.Key]), Sub: e.Sub})
		case len(e.Sub) > 0 && !x.declared:
			x.need(object.ElementRef{Key: int(x.place[e.Key]), Sub: e.Sub})
		case e.Count, e.Run != nil && e.Run.OfAll():
			x.need(object.ElementRef{Key: int(x.place[e.Key]), Count: true})
		}
	}
	for _, i := range x.place {
		if x.reads.touched[i].lacksCount() {
			x.need(object.ElementRef{Key: int(i), Count: true})
		}
	}
}

// wrote reports whether an earlier command of this evaluation has written an element that a command names.
func (x *evaluation) wrote(e *object.ElementRef) bool {
	key := int(x.place[e.Key])
	return key < len(x.keys) && x.keys[key].WroteSince(e.Sub, x.in.Stamp.HLC)
}

// needFound asks for an element whose name a command has found in other rows. The name may differ in each evaluation, as the id of an
// entry that the operation has added does. So the footprint cannot be relied on to have it the next time.
func (x *evaluation) needFound(e object.ElementRef) {
	if e.Key < len(x.keys) && x.keys[e.Key].Knows(e.Sub) || x.covers(&e) || x.reads.has(&e) {
		return
	}
	if x.missesTooOften(e.Key) {
		e.Sub = nil
	}
	x.need(e)
}

// maxMisses is how often replicas compare parts of a key that then turn out too few, because other clients keep changing it. After that
// the key is read whole.
const maxMisses = 8

// missesTooOften counts a miss, once for each evaluation that must begin again. It reports whether the key has had more than maxMisses.
func (x *evaluation) missesTooOften(key int) bool {
	t := &x.reads.touched[key]
	if x.in.Load == nil && len(x.wanted.Elements) == 0 {
		t.misses++
	}
	return t.misses > maxMisses
}

// needPart asks for a run or a sample that a draft lacks, or for all elements.
func (x *evaluation) needPart(e object.ElementRef, stuck bool) {
	if x.missesTooOften(e.Key) || stuck || x.v.Keys[e.Key].AllElements { // a node loads no parts of a key that it has loaded whole
		e.Run, e.Sample = nil, nil
	}
	x.need(e)
}

const (
	// manyReads is from which cost of its parts on a key may be read whole.
	manyReads = 256 * elementCost
	// smallKey is the most elements of a key that is always read whole after manyReads.
	smallKey = maxBatchRows / 4
)

// need adds elements to the footprint and to the next load. Once the parts of a key have cost as much as all of it, it asks for all.
// Each load into a view of all live elements costs as much as these elements, so their number is no reason to wait.
func (x *evaluation) need(e object.ElementRef) {
	if x.covers(&e) || x.reads.has(&e) {
		return
	}
	t := &x.reads.touched[e.Key]
	if t.cost >= manyReads && e.Key < len(x.keys) {
		if k := &x.v.Keys[e.Key]; k.LiveOnly || k.Alive() <= x.worthReading(t) && x.mayLoad(WholeSize(k)) {
			e = object.ElementRef{Key: e.Key}
		}
	}
	names := t.names
	x.wanted.Elements = append(x.wanted.Elements, x.reads.add(e))
	if x.remote && !x.guesses.made { // after a guess, one round trip fetches all further elements
		t.names = names
	}
}

// worthReading returns up to how many elements a key is read whole after many of its parts.
func (x *evaluation) worthReading(t *touched) int {
	switch {
	case x.waits != nil: // too many rows would dissolve the batch
		return smallKey
	case x.in.Load == nil: // each load takes a round trip
		return t.cost
	}
	// A node reads an element by name almost as fast as in a scan.
	return max(t.cost-t.names*elementCost, smallKey)
}

// covers reports whether a key that was read whole needs no load for e. A command that names a deleted element needs its tombstone.
func (x *evaluation) covers(e *object.ElementRef) bool {
	switch {
	case !x.checked(e.Key):
		return false
	case !x.v.Keys[e.Key].LiveOnly:
		return true
	case len(e.Sub) > 0:
		return x.keys[e.Key].Has(e.Sub)
	}
	return e.Long || !e.Whole()
}

// checked reports whether the view has all elements of a key, and the replicas are asked about all of them.
func (x *evaluation) checked(key int) bool {
	if key >= len(x.keys) {
		return false
	}
	k, t := &x.v.Keys[key], &x.reads.touched[key]
	return k.AllElements && (t.whole || t.live || t.bulk || k.Scope == object.ScopeCount)
}

// load adds the new keys of the footprint and the wanted elements to the drafts.
func (x *evaluation) load() error {
	if x.in.Load == nil {
		return errNotInView
	}
	size := 0
	for i := range x.wanted.Elements {
		if e := &x.wanted.Elements[i]; e.Whole() && e.Key < len(x.keys) && !x.v.Keys[e.Key].AllElements {
			size += WholeSize(&x.v.Keys[e.Key])
		}
	}
	x.CheckLoad(size)
	known := len(x.keys)
	if err := x.loadWanted(); err != nil {
		return err
	}
	x.follow()
	for _, i := range x.place {
		switch k, from := x.keys[i], &x.v.Keys[i]; {
		case int(i) >= known:
		case k.Recounted(from):
			if err := x.reopen(int(i)); err != nil {
				return err
			}
		default:
			k.Add(from)
		}
	}
	return nil
}

// loadWanted loads into the view. The drafts have the elements of earlier loads, so the view drops these first: a load then costs the same
// however much was loaded before.
func (x *evaluation) loadWanted() error {
	for _, i := range x.place {
		if int(i) < len(x.keys) && !x.v.Keys[i].AllElements {
			k := &x.v.Keys[i]
			clear(k.Elements)
			k.Elements, k.Runs = k.Elements[:0], k.Runs[:0]
		}
	}
	x.wanted.Keys = x.reads.union.Keys
	return x.fetch(&x.wanted)
}

// fetch is Input.Load. A wait for other nodes does not count as the time of a script or a batch. A wait for the tier counts only for a
// batch, which then leaves out its later members and so unlocks the partition sooner.
func (x *evaluation) fetch(reads *object.ReadSet) error {
	if !x.remote && !x.tiered {
		return x.in.Load(reads)
	}
	if w := x.waits; w != nil && x.remote {
		began := w.nanos()
		defer func() { w.waited += w.nanos() - began }()
	}
	var err error
	if x.limiter == nil {
		err = x.in.Load(reads)
	} else {
		x.limiter.Wait(func() { err = x.in.Load(reads) })
	}
	if errors.Is(err, object.ErrGuessed) {
		x.guesses, err = guesses{made: true}, nil
	}
	x.checkStopped() // also after an error: the next evaluation would not know of a SCRIPT KILL
	return err
}

// reopen makes the draft of a key again, from its whole footprint and the changes so far.
func (x *evaluation) reopen(key int) error {
	all := object.ReadSet{Keys: x.reads.union.Keys}
	for _, e := range x.reads.readSet().Elements {
		if e.Key == key {
			all.Elements = append(all.Elements, e)
		}
	}
	if err := x.fetch(&all); err != nil {
		return err
	}
	k := x.keys[key]
	k.Release()
	k.Open(&x.v.Keys[key])
	for i := range x.m.Changes {
		if c := &x.m.Changes[i]; c.Key == key {
			stamp := x.in.Stamp.Tick(c.Tick)
			k.Look(stamp.HLC)
			k.Apply(c, stamp)
		}
	}
	return nil
}
