package command

import (
	"slices"
	"unsafe"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// Program is an operation that runs others one after the other, and learns from the reply to one which the next is: a script, SORT with
// patterns, SWAPDB, or a transaction with one of these in it.
//
// What it has to see is known only once it has run. Where it cannot load rows on the way, nothing that
// it has changed counts, and it runs again from the start with the same time and the same random numbers. For TIME, see scriptTime.
// With ReachRing each evaluation has its own time, since other clients may have changed the keys in between.
type Program struct {
	Defaults
	footprint
	main    func(s *Steps) resp.Value
	reach   Reach
	layout  Layout
	options Options
	pool    Pool      // may be nil
	caller  *Caller   // of a script
	parts   []Op      // of a transaction
	watched []Watched // of a transaction

	likely   []object.KeyRef   // see Likely
	disputed object.OneSlotDBs // see Span

	ticks int

	passed Invocation // see PassAs
	source string
	events []Event // of what the last evaluation has run

	tracked *scriptReads // nil: the client keeps no copies

	copied    bool // see MarkCopy
	began     bool
	now       int64 // of the first evaluation, in ms
	rand      uint64
	elsewhere bool
	reruns    reruns
	needsAll  bool       // see NeedsAll
	listing   *listing   // nil until the program lists the keys of a cluster
	listed    int        // how many keys the last evaluation has scanned
	refused   resp.Error // the program was ended: it would be again
	messages  []Message  // of the last evaluation, if it came to its end
}

// more ends an evaluation whose view has too little. It is the value of a panic, since a script in the middle of a function has to end too.
type more struct{ again bool }

const (
	firstTicks = 64
	// ticksGrowth is the factor by which a program raises its supply of stamps.
	ticksGrowth = 16
	// ticksOfPart is how many writes a transaction expects of each of its operations. It runs again if they make more.
	ticksOfPart = 16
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
	p.main, p.ticks, p.likely = main, firstTicks, keys
	p.footprint.init()
	for _, k := range keys {
		p.touch(k)
	}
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
	return AppendTouched(dst, p.union.Keys, new(p.Passed()))
}

// Events implements Op: those of all that it ran, in their order.
func (p *Program) Events() []Event { return p.events }

// Reads implements Op: all that was touched so far.
func (p *Program) Reads() object.ReadSet {
	r := p.readSet()
	r.Ticks, r.Open = p.ticks, true
	r.Confined = p.reach == ReachSlot && p.Confined()
	return r
}

// begin forgets the previous evaluation. The first evaluation fixes the time and the random bits.
func (p *Program) begin(now int64, random uint64) {
	if !p.began {
		p.began, p.now, p.rand = true, now, random
	}
	if p.reach == ReachRing {
		p.now = p.reruns.time(p.now, now, len(p.union.Keys))
		p.reruns.idTime = p.now
	} else {
		p.reruns.beginInSlot(now)
	}
	p.elsewhere, p.events, p.listed, p.messages = p.left(), p.events[:0], 0, nil
}

// Eval implements Op.
func (p *Program) Eval(in *object.Input, v *object.View, m *object.Mutation) (reply resp.Value) {
	p.begin(in.Now(), in.Rand)
	switch {
	case p.left():
		return resp.Value{}
	case p.refused != "":
		return p.refused.Value()
	}
	s := fromPool[Steps](p.pool)
	s.p, s.reads, s.ticks, s.in, s.v, s.m = p, &p.footprint, &p.ticks, in, v, m
	s.remote = p.reach == ReachRing
	defer func() {
		cause := s.guesses.excuse(recover())
		s.release(p.pool)
		switch cause := cause.(type) {
		case nil:
		case resp.Error: // the program goes beyond a limit, or the node has failed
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
	s.commit()
	p.end(s)
	return reply
}

// end is called when an evaluation has come to its end.
func (p *Program) end(s *Steps) {
	p.messages = s.messages
	if p.reach == ReachRing && len(p.union.Keys) > p.reruns.keys {
		p.reruns.grown++
	}
}

// NewTransaction is NewMulti for operations of which some may be Programs.
func NewTransaction(ops []Op, watched []Watched) Op {
	if !slices.ContainsFunc(ops, func(op Op) bool { return programOf(op) != nil }) {
		return NewMulti(ops, watched)
	}
	var keys, likely []object.KeyRef
	var layout Layout
	needsAll := false
	for _, op := range ops {
		keys = append(keys, op.Reads().Keys...)
		if script := programOf(op); script != nil {
			layout, needsAll = script.layout, needsAll || script.needsAll
			likely = append(likely, script.likely...)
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
			if script := programOf(op); script != nil && !OverLimit(op) {
				s.part = script
				replies[i] = script.main(s)
				s.part = nil
			} else {
				replies[i] = s.Call(op)
			}
		}
		return resp.Array(replies...)
	})
	p.ticks = min(max(p.ticks, ticksOfPart*len(ops)), maxTicks/16)
	p.parts, p.watched, p.likely, p.needsAll, p.layout = ops, watched, likely, needsAll, layout
	return p
}

// changed reports whether a watched key has another version by now.
func (s *Steps) changed(watched []Watched) bool {
	return len(watched) > 0 && s.Call(watchOf(watched)).Int == 1
}

// programOf returns the program that an operation is, also where another type notes something about it; nil: it is none.
func programOf(op Op) *Program {
	p, _ := Inner(op).(*Program)
	return p
}
