package command

import (
	"errors"
	"slices"
	"unsafe"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// Program is an operation that runs others one after the other, and learns from the reply to one which the next is: a script, or a
// transaction with a script in it. What it has to see is known only once it has run. Until its view holds all of that, nothing that it
// changes counts, and it runs again from the start with the same time and the same random numbers.
type Program struct {
	main    func(s *Steps) resp.Value
	reach   Reach
	union   union
	layout  Layout
	options Options
	pool    Pool    // may be nil
	caller  *Caller // of a script
	parts   []Op    // of a transaction

	touched  []touched // by key
	elements []object.ElementRef
	ticks    int
	// Most programs have one key, which needs no allocation.
	oneKey     [1]object.KeyRef
	oneTouched [1]touched

	passed Invocation // see PassAs
	source string
	events []Event // of what the last evaluation has run

	tracked *scriptReads // nil: the client keeps no copies

	began     bool
	now       int64 // of the first evaluation, in ms
	rand      uint64
	elsewhere bool
	needsAll  bool       // see NeedsAll
	listed    int        // how many keys the last evaluation has scanned
	refused   resp.Error // the program was ended: it would be again
	after     []func()   // of the last evaluation, if it came to its end
}

// Reach is which keys a program may touch.
type Reach uint8

const (
	ReachSlot Reach = iota // those of one slot
	ReachMore              // the same, but it may be run again with ReachAny: the node is alone on its ring
	ReachAny               // all that Input.Load gives
)

// touched is what a program has read of a key.
type touched struct {
	subs           int                 // how many single elements
	index          map[string]struct{} // see addSub
	whole, counted bool
	asWhole        bool // an operation looked at the key that names no element of it
}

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

// more ends an evaluation whose view has too little. It is the value of a panic, since a script in the middle of a function has to end too.
type more struct{ again bool }

const (
	firstTicks = 64
	// maxTicks bounds the writes of a program: each takes a reading of the clock.
	maxTicks = 1 << 20
)

// NewProgram returns the operation that main is. It is known to touch keys, each of which may be named more than once. main may be called
// several times, on any goroutine but one at a time. It may end the whole operation by a panic with a resp.Error: then nothing is changed.
func NewProgram(keys []object.KeyRef, main func(s *Steps) resp.Value) *Program {
	p := new(Program)
	p.init(keys, main)
	return p
}

func (p *Program) init(keys []object.KeyRef, main func(s *Steps) resp.Value) {
	p.main, p.ticks = main, firstTicks
	p.union.keys, p.touched = p.oneKey[:0], p.oneTouched[:0]
	for _, k := range keys {
		p.touch(k)
	}
}

// In says where keys lie, before the program runs; else they lie by their names.
func (p *Program) In(l Layout) *Program {
	p.layout = l
	return p
}

// PassAs says as which command the program is forwarded: name, with source as the first argument and args behind it.
func (p *Program) PassAs(name, source string, args [][]byte, db uint8) {
	p.passed, p.source = Invocation{Name: name, Args: args, DB: db}, source
}

// Passed returns the command as which the program is forwarded.
func (p *Program) Passed() Invocation {
	c := p.passed
	c.Args = append([][]byte{nil, unsafe.Slice(unsafe.StringData(p.source), len(p.source))}, c.Args...) // nobody changes arguments
	return c
}

// AppendBody appends the operation as a Table reads it. The other node is told of a key, which the arguments may not name.
func (p *Program) AppendBody(dst []byte) []byte {
	return AppendTouched(dst, p.union.keys, new(p.Passed()))
}

// Events implements Eventful: those of all that it ran, in their order.
func (p *Program) Events() []Event { return p.events }

// SetReach says which keys the program may touch.
func (p *Program) SetReach(r Reach) { p.reach, p.elsewhere = r, false }

// Elsewhere reports whether the last evaluation ended at a key that it did not reach. Nothing was changed.
func (p *Program) Elsewhere() bool { return p.elsewhere }

func (p *Program) touch(k object.KeyRef) int32 {
	i := p.union.add(k)
	if int(i) == len(p.touched) {
		p.touched = append(p.touched, touched{})
	}
	return i
}

// Reads implements Op: all that was touched so far.
func (p *Program) Reads() object.ReadSet {
	return object.ReadSet{Keys: p.union.keys, Elements: p.elements, Ticks: p.ticks, Open: true}
}

// Eval implements Op.
func (p *Program) Eval(in *object.Input, v *object.View, m *object.Mutation) (reply resp.Value) {
	if !p.began {
		p.began, p.now, p.rand = true, in.Now(), in.Rand
	}
	p.elsewhere, p.events, p.listed = false, p.events[:0], 0
	if p.refused != "" {
		return p.refused.Value()
	}
	s := p.newSteps()
	s.p, s.in, s.v, s.m, s.elements = p, in, v, m, len(p.elements)
	p.after = nil
	defer func() {
		s.release()
		switch cause := recover().(type) {
		case nil:
		case resp.Error: // the program goes beyond a limit
			m.Reset()
			p.refused, reply = cause, cause.Value()
		case more:
			m.Reset()
			if cause.again {
				m.ReadMore()
			} else {
				p.elsewhere = true
			}
		default:
			panic(cause)
		}
	}()
	s.follow()
	reply = p.main(s)
	p.after = s.after
	return reply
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

// NewTransaction is NewMulti for operations of which some may be Programs.
func NewTransaction(ops []Op, watched []Watched) Op {
	if !slices.ContainsFunc(ops, func(op Op) bool { return programOf(op) != nil }) {
		return NewMulti(ops, watched)
	}
	var keys []object.KeyRef
	var layout Layout
	needsAll := false
	for _, op := range ops {
		keys = append(keys, op.Reads().Keys...)
		if script := programOf(op); script != nil {
			layout, needsAll = script.layout, needsAll || script.needsAll
		}
	}
	for i := range watched {
		keys = append(keys, watched[i].Key)
	}
	p := NewProgram(keys, func(s *Steps) resp.Value {
		if slices.ContainsFunc(ops, OverLimit) {
			_ = s.RefuseOverLimit() // it ends a transaction that is refused as a whole; else each command is judged
		}
		if s.changed(watched) {
			return resp.NilArray()
		}
		replies := make([]resp.Value, len(ops))
		for i, op := range ops {
			if script := programOf(op); script != nil {
				replies[i] = script.main(s)
			} else {
				replies[i] = s.Call(op)
			}
		}
		return resp.Array(replies...)
	})
	p.parts, p.needsAll = ops, needsAll
	return p.In(layout)
}

// changed reports whether a watched key has another version by now.
func (s *Steps) changed(watched []Watched) bool {
	if len(watched) == 0 {
		return false
	}
	keys := make([]object.KeyRef, len(watched))
	for i := range watched {
		keys[i] = watched[i].Key
	}
	w := NewWatch(keys)
	now, ok := w.Versions(s.Call(w))
	return ok && slices.ContainsFunc(watched, func(was Watched) bool {
		i, _ := w.union.find(was.Key)
		return now[i].Version != was.Version
	})
}
