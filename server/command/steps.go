package command

import (
	"errors"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// Steps is one evaluation of a program, or of a batch.
type Steps struct {
	evaluation
	p        *Program // in a batch, of the member that runs; nil for other members
	part     *Program // the script of a transaction that runs
	ticks    *int     // how many stamps the operation takes
	tick     int
	calls    int
	scripts  int        // how many scripts of the program have begun
	latest   object.HLC // of the keys, and of the TIME of the scripts so far; 0 until a script calls TIME
	admitted bool       // maxmemory refuses nothing from here on
	pending  *pending
	keyspace *Keyspace
	ran      int64 // the time of the scripts since the last Services.Busy, in ns
	messages []Message
	tracked  *scriptReads // of the script that runs
}

// Pool keeps the buffers of evaluations, which are most of what a short script would allocate. A *sync.Pool is one.
type Pool interface {
	Get() any
	Put(any)
}

// fromPool returns an idle T of pool, which may be nil, or else a new T.
func fromPool[T any](pool Pool) *T {
	if pool != nil {
		if idle, ok := pool.Get().(*T); ok {
			return idle
		}
	}
	return new(T)
}

// release returns s to a pool, which may be nil.
func (s *Steps) release(pool Pool) {
	if pool != nil && s.evaluation.release() {
		*s = Steps{evaluation: s.evaluation}
		pool.Put(s)
	}
}

// Now returns the program's time in ms since the Unix epoch. It does not change during an evaluation.
func (s *Steps) Now() int64 { return s.p.now }

// Rand returns random bits. They are the same in all evaluations, and differ for each script of a transaction.
func (s *Steps) Rand() uint64 { return draw(s.p.rand, -s.scripts) } // commands draw with positive numbers

// runsAlone is the value of a panic that dissolves a batch.
type runsAlone struct{}

// LeaveBatch ends the evaluation if it is that of a batch or of a copy. The program then runs alone.
func (s *Steps) LeaveBatch() {
	if s.reads != &s.p.footprint || s.p.copied {
		panic(runsAlone{})
	}
}

// ErrManyWrites ends a script that writes more often than a node can stamp.
const ErrManyWrites resp.Error = "ERR Script makes more changes than one operation may have"

// Call runs one operation and returns its reply. It does not return where the view has too little for it.
func (s *Steps) Call(op Op) resp.Value {
	if p, is := op.(*publication); is {
		s.noteMessage(p.message)
		return resp.OK()
	}
	s.calls++
	reads := op.Reads()
	if bad := s.locate(&reads); bad != "" {
		return bad.Value()
	}
	if OverLimit(op) {
		// A script without declared keys first has to come to the node of its keys.
		s.end(s.show(&object.ReadSet{}, s.in.Stamp.Tick(s.tick).HLC))
		if bad := s.RefuseOverLimit(); bad != "" {
			return bad.Value()
		}
		op = admit(op)
	}
	if reads.Open && programOf(op) != nil { // a command that is a program itself
		return programOf(op).main(s)
	}
	reply := s.step(op, &reads, draw(s.p.rand, s.calls))
	s.p.events = append(s.p.events, op.Events()...)
	return reply
}

// step runs the command whose keys are at place. A command that changes something takes a stamp.
func (s *Steps) step(op Op, reads *object.ReadSet, random uint64) resp.Value {
	if s.idTime = 0; s.p != nil && !s.in.Alone && s.p.reruns.idTime < s.in.Now() {
		s.idTime = s.p.reruns.idTime
	}
	s.reads.look(reads, s.place)
	reply, err := s.run(op, reads, s.tick, random)
	s.end(err)
	if len(s.own.Changes) > 0 {
		s.Admit()
		s.nextTick()
	}
	return reply
}

// end ends the evaluation if rows could not be loaded.
func (s *Steps) end(err error) {
	if err != nil {
		leaves := errors.Is(err, object.ErrElsewhere) || errors.Is(err, object.ErrColdKey) && s.p != nil && s.p.reach == ReachTry
		panic(more{again: !leaves})
	}
}

func (s *Steps) setPlace(reads *object.ReadSet) {
	s.place = s.place[:0]
	for _, k := range reads.Keys {
		s.place = append(s.place, s.reads.touch(k))
	}
}

func (s *Steps) nextTick() {
	if s.tick++; s.tick < *s.ticks {
		return
	}
	if *s.ticks >= maxTicks {
		panic(ErrManyWrites)
	}
	if *s.ticks *= ticksGrowth; s.p != nil {
		*s.ticks = ticksFor(*s.ticks, max(s.p.listed, s.calls))
	}
	panic(more{again: true})
}

// ticksFor raises a supply of stamps for a script that was given, has listed or has looked up so many items. Such a script tends to write
// each item, and it runs again from the start whenever its stamps run out.
func ticksFor(ticks, items int) int {
	for ticks < min(2*items, maxTicks/4) {
		ticks *= ticksGrowth
	}
	return ticks
}
