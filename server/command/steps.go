package command

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// Steps is one evaluation of a program.
type Steps struct {
	memory
	p        *Program
	in       *object.Input
	v        *object.View
	m        *object.Mutation
	drafts   []draft // of the union
	elements int     // of p.elements are in the view
	tick     int
	calls    int
	admitted bool // maxmemory refuses nothing from here on
	place    []int32
	pending  *pending
	keyspace *Keyspace
	wanted   object.ReadSet
	within   object.Input
	view     object.View
	own      object.Mutation
	after    []func()
	tracked  *scriptReads // of the script that runs
}

// Pool keeps the buffers of evaluations, which are most of what a short script would allocate. A *sync.Pool is one.
type Pool interface {
	Get() any
	Put(any)
}

func (p *Program) newSteps() *Steps {
	if p.pool != nil {
		if s, ok := p.pool.Get().(*Steps); ok {
			return s
		}
	}
	return new(Steps)
}

// keptItems limits each buffer of idle Steps.
const keptItems = 16

// release makes s idle. It keeps no rows alive.
func (s *Steps) release() {
	pool := s.p.pool
	if pool == nil || max(cap(s.drafts), cap(s.view.Keys), cap(s.place), cap(s.own.Changes)) > keptItems {
		return
	}
	for i := range s.drafts {
		s.drafts[i].release()
	}
	clear(s.view.Keys[:cap(s.view.Keys)])
	s.own.Reset()
	*s = Steps{drafts: s.drafts[:0], place: s.place, view: s.view, own: s.own}
	pool.Put(s)
}

// follow takes over the keys that the view has gained.
func (s *Steps) follow() {
	known, all := len(s.drafts), len(s.v.Keys)
	if all > cap(s.drafts) {
		s.drafts = slices.Grow(s.drafts, max(all-known, known)) // drafts are large, and append would copy them more often
	}
	s.drafts = s.drafts[:all]
	for i := known; i < all; i++ {
		s.drafts[i].copyFrom(&s.v.Keys[i])
	}
}

// Now returns the program's time in ms since the Unix epoch, the same in all its evaluations.
func (s *Steps) Now() int64 { return s.p.now }

// Rand returns random bits, the same in all evaluations.
func (s *Steps) Rand() uint64 { return s.p.rand }

// ErrSlots refuses a key to a script.
const ErrSlots resp.Error = "ERR Script attempted to access keys that do not hash to the same slot"

// ErrManyWrites ends a script that writes more often than a node can stamp.
const ErrManyWrites resp.Error = "ERR Script makes more changes than one operation may have"

// Call runs one operation and returns its reply. It does not return where the view has too little for it.
func (s *Steps) Call(op Op) resp.Value {
	s.calls++
	for seen := -1; ; {
		reads := op.Reads()
		if bad := s.see(&reads); bad != "" {
			return bad.Value()
		}
		if OverLimit(op) { // after see, so that a script without declared keys has come to the node of its keys
			if bad := s.RefuseOverLimit(); bad != "" {
				return bad.Value()
			}
			op = admit(op)
		}
		if s.elements == seen { // it has all that it asks for, and asks again
			s.seeAll()
		}
		seen = s.elements
		reply, done := s.step(op)
		if !done {
			continue
		}
		s.p.events = append(s.p.events, eventsOf(op)...)
		return reply
	}
}

// see makes sure that the view has what an operation reads.
func (s *Steps) see(reads *object.ReadSet) resp.Error {
	p := s.p
	if p.reach != ReachAny {
		for _, k := range reads.Keys {
			if len(p.union.keys) == 0 {
				p.touch(k)
				continue
			}
			if p.layout.Slot(k) == p.layout.Slot(p.union.keys[0]) {
				continue
			}
			if p.reach == ReachMore {
				p.touch(k)
				panic(more{})
			}
			return ErrSlots
		}
	}
	s.place = s.place[:0]
	for _, k := range reads.Keys {
		s.place = append(s.place, p.touch(k))
	}
	named := make([]bool, 0, 8)
	if !reads.Blind {
		named = append(named, make([]bool, len(reads.Keys))...)
	}
	for _, e := range reads.Elements {
		if !reads.Blind {
			named[e.Key] = true
		}
		e.Key, e.Long = int(s.place[e.Key]), false // the program needs the reply itself, not a description
		if s.readsMost(&e) {
			e = object.ElementRef{Key: e.Key}
		}
		p.need(e)
	}
	for i, n := range named {
		if !n {
			p.touched[s.place[i]].asWhole = true
		}
	}
	for _, i := range s.place {
		// Replicas that are asked for single elements of a key agree on these alone.
		if t := &p.touched[i]; t.asWhole && t.subs > 0 && !t.counted && !t.whole {
			p.need(object.ElementRef{Key: int(i), Count: true})
		}
	}
	s.countLoaded()
	if len(p.union.keys) > len(s.v.Keys) || len(p.elements) > s.elements {
		s.load()
		s.countLoaded()
	}
	return ""
}

// countLoaded counts the keys at place that a script uses for the first time.
func (s *Steps) countLoaded() {
	for _, i := range s.place {
		if int(i) < len(s.drafts) && s.drafts[i].loaded == 0 && s.limiter != nil {
			s.setLoaded(&s.drafts[i], loadedSize(&s.v.Keys[i]))
		}
	}
}

// seeAll makes sure that the view has all elements of the keys at place.
func (s *Steps) seeAll() {
	for _, i := range s.place {
		s.p.need(object.ElementRef{Key: int(i)})
	}
	if len(s.p.elements) > s.elements {
		s.load()
	}
}

// load adds to the view what the program has come to need, or ends the evaluation.
func (s *Steps) load() {
	p := s.p
	if s.in.Load == nil {
		panic(more{again: true})
	}
	wanted := p.elements[s.elements:]
	s.checkCollections(wanted)
	s.loadRows(wanted)
	known := len(s.drafts)
	s.follow()
	last := -1
	for _, e := range wanted {
		d, from := &s.drafts[e.Key], &s.v.Keys[e.Key]
		switch {
		case e.Key >= known || e.Key == last:
			continue
		case d.recounted(from):
			s.redraft(e.Key)
		case len(e.Sub) > 0 && (d.AllElements || !from.AllElements):
			s.setLoaded(d, d.loaded+d.addElement(from, e.Sub))
			continue
		default:
			d.addElements(from)
		}
		s.setLoaded(d, loadedSize(from))
		last = e.Key
	}
	s.elements = len(p.elements)
}

// loadRows adds the program's new keys and some elements to the view, or ends the evaluation.
func (s *Steps) loadRows(elements []object.ElementRef) {
	s.wanted = object.ReadSet{Keys: s.p.union.keys, Elements: elements}
	if err := s.in.Load(&s.wanted); err != nil {
		panic(more{again: !errors.Is(err, object.ErrElsewhere)})
	}
}

// checkCollections ends a script before it loads whole collections that are too large for it. Their key rows have the sizes.
func (s *Steps) checkCollections(wanted []object.ElementRef) {
	n := 0
	for i := range wanted {
		if e := &wanted[i]; e.Whole() && s.limiter != nil {
			if e.Key >= len(s.v.Keys) {
				s.loadRows(nil)
			}
			k := &s.v.Keys[e.Key]
			n += int(k.Row.Size(k.Database).Bytes)
		}
	}
	s.checkLoad(n)
}

// redraft makes the draft of a key again from the view and the program's changes.
func (s *Steps) redraft(key int) {
	d := &s.drafts[key]
	d.copyFrom(&s.v.Keys[key])
	for i := range s.m.Changes {
		if c := &s.m.Changes[i]; c.Key == key {
			stamp := s.in.Stamp.Tick(c.Tick)
			d.Look(stamp.HLC)
			d.Apply(c, stamp)
		}
	}
}

// step evaluates an operation whose keys are at place. done is false if it has to see more.
func (s *Steps) step(op Op) (reply resp.Value, done bool) {
	stamp := s.in.Stamp.Tick(s.tick)
	s.view.Keys = slices.Grow(s.view.Keys[:0], len(s.place))[:len(s.place)]
	for at, i := range s.place {
		s.drafts[i].show(&s.view.Keys[at], stamp.HLC)
	}
	s.own.Reset()
	if s.limiter != nil {
		s.own.Limit = s.limiter.MaxMemory()
	}
	s.within = inputWithin(s.in, stamp, draw(s.p.rand, s.calls))
	reply = op.Eval(&s.within, &s.view, &s.own)
	if s.own.WantsMore() {
		return reply, false
	}
	s.checkSize(s.own.Refused())
	object.PrepareChanges(s.own.Changes, func(key int) *object.KeyState { return &s.drafts[s.place[key]].KeyState })
	for _, c := range s.own.Changes {
		c.Key, c.Tick = int(s.place[c.Key]), s.tick
		s.drafts[c.Key].Apply(&c, stamp)
		s.m.Changes = append(s.m.Changes, c)
		if s.limiter != nil {
			s.holdLast(&s.drafts[c.Key], s.m.Changes)
		}
	}
	if len(s.own.Changes) > 0 {
		s.Admit()
		s.nextTick()
	}
	return reply, true
}

func (s *Steps) nextTick() {
	if s.tick++; s.tick < s.p.ticks {
		return
	}
	if s.p.ticks >= maxTicks {
		panic(ErrManyWrites)
	}
	s.p.ticks = max(16*s.p.ticks, min(2*s.p.listed, maxTicks/4)) // a script that lists keys tends to write each, and every rerun lists them again
	panic(more{again: true})
}
