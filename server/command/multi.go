package command

import (
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// Multi is the operation of EXEC: operations of one slot run as one. Operation i has the stamp i ticks above the
// transaction's and sees what those before it did. An operation that fails is an error among the replies; the others
// stand, as in Redis.
type Multi struct {
	Defaults
	footprint
	Ops     []Op
	blind   bool
	local   bool    // see object.ReadSet.Local
	open    bool    // its commands read runs that depend on the commands before them
	strings bool    // a command has object.ReadSet.Strings
	heads   bool    // heads suffice for all commands
	sets    bool    // all commands have object.ReadSet.Overwrites
	keeps   bool    // no command needs a string
	exec    bool    // a client has sent it as MULTI and EXEC
	refused bool    // by maxmemory
	place   []int32 // of the keys of the ops, one op after the other, in union.keys
	pool    Pool    // may be nil
	watched []Watched
	guards  []int32 // of the watched keys, in union.keys
	// evaluated says that the commands may name elements that the footprint lacks. A command keeps what it has learned about its key, also
	// if the elements came from the footprint of a batch, or from a view that happened to have the whole key.
	evaluated bool
	messages  []Message // see MessagesOf
}

// NewMulti returns the transaction of ops, each made by a Parser, none of them a Multi. When a watched key's
// version is another by then nothing is done and the reply is the nil array. All keys, the watched ones too, are of one
// slot.
func NewMulti(ops []Op, watched []Watched) *Multi {
	t := &Multi{Ops: ops, blind: len(watched) == 0, heads: true, sets: true, keeps: true, watched: watched, place: make([]int32, 0, len(ops))}
	t.init()
	if len(ops) > 2 { // such a transaction usually has a key for each command
		t.union.Keys, t.touched = make([]object.KeyRef, 0, len(ops)), make([]touched, 0, len(ops))
	}
	for _, op := range ops {
		r, first := op.Reads(), len(t.place)
		t.blind, t.local, t.open = t.blind && r.Blind, t.local || r.Local || notesFormerState(op), t.open || r.Open
		t.strings, t.heads, t.keeps = t.strings || r.Strings, t.heads && r.HeadsSuffice(), t.keeps && r.NeedsNoStrings()
		t.sets = t.sets && r.Overwrites
		for _, k := range r.Keys {
			t.place = append(t.place, t.touch(k))
		}
		t.look(&r, t.place[first:])
		for _, e := range r.Elements {
			e.Key = int(t.place[first+e.Key])
			t.declare(e)
		}
	}
	for i := range watched {
		t.guards = append(t.guards, t.touch(watched[i].Key))
	}
	for i, key := range t.guards {
		t.declare(object.ElementRef{Key: int(key), Count: true})
		if rows := watched[i].Type.WatchedRows(); rows != nil { // no command loads them later
			t.add(object.ElementRef{Key: int(key), Run: rows})
		}
	}
	for key := range t.touched {
		if t.touched[key].lacksCount() {
			t.declare(object.ElementRef{Key: key, Count: true})
		}
	}
	return t
}

// declare adds what is known before the transaction runs. Random picks and runs that begin at one end of a list are added up, since a
// command may take what the next one would have seen. Other runs are loaded when their commands run.
func (t *Multi) declare(e object.ElementRef) {
	switch r := e.Run; {
	case e.Sample != nil:
		more := *e.Sample
		if had := t.touched[e.Key].samples[idOf(&more)]; had != nil && more.Pick {
			more.Most += had.Most
		}
		t.add(object.ElementRef{Key: e.Key, Sample: &more})
	case r == nil:
		if len(e.Sub) > 0 || !t.has(&e) {
			t.add(e)
		}
	case !fromListEnd(r):
		t.open = true
	case t.touched[e.Key].runLike(r) != nil:
		t.touched[e.Key].runLike(r).Most += r.Most
	default:
		t.add(object.ElementRef{Key: e.Key, Run: new(*r)})
	}
}

// fromListEnd reports whether a run begins at one end of a list.
func fromListEnd(r *object.Run) bool {
	return len(r.From) == 1 && r.From[0] == object.SubListElement && r.Most > 0 && r.Skip == 0
}

// Joins reports whether an operation costs no more within a transaction than alone.
func Joins(op Op) bool {
	inner := Inner(op)
	switch inner.(type) {
	case *Multi, *Program:
		return false
	}
	if inner.Traits().SharesRows {
		return len(op.Reads().Keys) == 1
	}
	r := op.Reads()
	return len(r.Keys) == 1 && !r.Open && r.Flush == nil && !slices.ContainsFunc(r.Elements, func(e object.ElementRef) bool {
		return e.Whole() || e.Sample != nil || e.Run != nil && !fromListEnd(e.Run)
	})
}

// Reads implements Op: the union of what its operations and its watches touch. It is blind when all its operations are.
func (t *Multi) Reads() object.ReadSet {
	r := t.readSet()
	r.Blind, r.Local, r.Ticks, r.Open = t.blind, t.local, len(t.Ops), t.open
	r.Confined, r.Heads, r.KeepsStrings = true, t.heads, t.keeps
	r.Overwrites = t.sets
	r.Strings = t.strings && len(r.Keys) == 1 // it would load the strings of the other keys too
	return r
}

// Eval implements Op.
func (t *Multi) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	t.messages = nil
	if t.refused {
		return ErrTransactionOOM.Value()
	}
	for i, g := range t.guards {
		if t.watched[i].changed(&v.Keys[g]) {
			return resp.NilArray()
		}
	}
	replies := make([]resp.Value, len(t.Ops))
	if t.blind && !t.local {
		t.evalBlind(in, m, replies)
		t.noteMessages()
		return resp.Array(replies...)
	}
	x := fromPool[evaluation](t.pool)
	x.reads, x.in, x.v, x.m, x.declared = &t.footprint, in, v, m, !t.evaluated
	t.evaluated = true
	x.follow()
	place := t.place
	for i, op := range t.Ops {
		reads := op.Reads()
		x.place, place = place[:len(reads.Keys):len(reads.Keys)], place[len(reads.Keys):]
		var err error
		if replies[i], err = x.run(op, &reads, i, draw(in.Rand, i)); err != nil {
			t.open = true
			m.Reset()
			m.ReadMore()
			t.recycle(x)
			return resp.Value{}
		}
	}
	x.commit()
	t.noteMessages()
	t.recycle(x)
	return resp.Array(replies...)
}

// recycle keeps the buffers of an evaluation for the next one.
func (t *Multi) recycle(x *evaluation) {
	if t.pool != nil && x.release() {
		x.place = nil
		t.pool.Put(x)
	}
}

// Using gives the transaction a pool for the buffers of its evaluation. Only transactions may share it.
func (t *Multi) Using(pool Pool) *Multi {
	t.pool = pool
	return t
}

// evalBlind evaluates operations that do not look at the view.
func (t *Multi) evalBlind(in *object.Input, m *object.Mutation, replies []resp.Value) {
	within, none, place := new(object.Input), new(object.View), t.place
	for i, op := range t.Ops {
		first := len(m.Changes)
		*within = inputWithin(in, in.Stamp.Tick(i), draw(in.Rand, i))
		replies[i] = op.Eval(within, none, m)
		for j := first; j < len(m.Changes); j++ {
			c := &m.Changes[j]
			c.Key, c.Tick = int(place[c.Key]), i
		}
		place = place[len(op.Reads().Keys):]
	}
}

// draw is object.Draw.
func draw(seed uint64, i int) uint64 { return object.Draw(seed, i) }
