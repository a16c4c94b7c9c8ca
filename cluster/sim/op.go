package sim

import (
	"encoding/binary"
	"slices"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/stream"
	"github.com/rondokv/rondo/internal/jsonvalue"
)

// op is an operation as the core gets it: the one that its client sent, or what a peer made of its body.
type op struct {
	w       *world
	rec     *record
	actions []action     // by command: see op.action
	results []result     // of the last evaluation
	exec    *transaction // see op.transaction
	script  scripted
	stream  streamOp
	json    documentOp
	batched bool // it is being evaluated on the changes of others, for which counts are not up to date

	viewKeys []int // the keys of the view, while a spanBatch evaluates it
}

// result is what one command of an operation came to.
type result struct {
	stamp   object.Stamp // of the evaluation, this command's tick; a read's has no node
	applied bool         // it changed something
	swept   object.Stamp // of the tombstone that it wrote for an expired field
	skipped bool         // the script went past it
	looked  bool         // saw holds what it saw
	saw     seen
	at      int64    // the expiry that it wrote
	until   int64    // the expiry of a field that it wrote
	gone    []uint64 // siblings that it superseded; the element that it popped
	list    []uint64 // all elements, in order
	added   stream.ID
	entries []stream.ID // of the stream

	document *jsonvalue.Value // as it was read
	edit     int64            // its index in world.edits, if it was applied
	members  []bool           // by item: whether the filter has it
	keyType  object.Type      // of the roster
	length   int              // of the roster, or of a list after a push
}

// Reads implements dynamo.Op.
func (o *op) Reads() (rs object.ReadSet) {
	if o.rec.commands[0].verb == verbFlush {
		return object.ReadSet{Flush: object.DBSetOf(0)}
	}
	if o.rec.script {
		return o.reads()
	}
	if t := o.transaction(); t != nil {
		return t.multi.Reads()
	}
	if len(o.rec.commands) == 1 {
		return o.action(0).Reads()
	}
	rs.Blind, rs.Heads = true, true
	for i := range o.rec.commands {
		o.readsOf(&rs, i, i)
	}
	return rs
}

// readsOf adds what command i reads. Its key comes at a place of the view.
func (o *op) readsOf(rs *object.ReadSet, at, i int) {
	own := o.action(i).Reads()
	rs.Keys = append(rs.Keys, own.Keys...)
	rs.Blind, rs.Heads = rs.Blind && own.Blind, rs.Heads && own.Heads
	rs.Local, rs.Strings = rs.Local || own.Local, rs.Strings || own.Strings
	for _, e := range own.Elements {
		e.Key = at
		rs.Elements = append(rs.Elements, e)
	}
}

// Eval implements dynamo.Op.
func (o *op) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	o.results = make([]result, len(o.rec.commands))
	if o.rec.commands[0].verb == verbFlush {
		for i := range o.results {
			o.results[i] = result{stamp: in.Stamp, applied: true}
		}
		o.w.evaluated(o, in.Stamp)
		return
	}
	if o.rec.script {
		o.evalScript(in, v, m)
		return
	}
	if t := o.transaction(); t != nil {
		t.eval(o, in, v, m)
		return
	}
	for i := range o.rec.commands {
		at := i
		if o.viewKeys != nil {
			at = slices.Index(o.viewKeys, o.rec.commands[i].key)
		}
		o.runOne(in, v, m, at, i)
		if m.WantsMore() {
			return
		}
	}
	o.w.evaluated(o, in.Stamp)
}

// runOne runs command i, whose key is at a place of the view.
func (o *op) runOne(in *object.Input, v *object.View, m *object.Mutation, at, i int) {
	own, tick, from := *in, 0, len(m.Changes)
	if len(v.Keys) > 1 {
		v, own.Load = &object.View{Keys: v.Keys[at : at+1]}, nil
	}
	if o.rec.multi {
		tick = i
	}
	if o.rec.multi && in.Stamp.Node != 0 {
		own.Stamp = in.Stamp.Tick(tick)
		v.Keys[0].Look(own.Stamp.HLC)
	}
	o.action(i).Eval(&own, v, m)
	for j := from; j < len(m.Changes); j++ {
		m.Changes[j].Key, m.Changes[j].Tick = at, tick
	}
}

// AppendBody implements dynamo.ForwardedOp: a body is the number of the record.
func (o *op) AppendBody(dst []byte) []byte { return binary.AppendUvarint(dst, uint64(o.rec.id)) }

// AppendReply implements dynamo.ForwardedOp: a reply is the number of the evaluation.
func (o *op) AppendReply(dst []byte) []byte {
	o.w.replies = append(o.w.replies, o.results)
	return binary.AppendUvarint(dst, uint64(len(o.w.replies)-1))
}

// TakeReply implements dynamo.ForwardedOp.
func (o *op) TakeReply(reply []byte) {
	i, n := binary.Uvarint(reply)
	if n != len(reply) || i >= uint64(len(o.w.replies)) {
		o.w.fail("I12 answers", -1, "a passed operation came back with a reply of %d bytes", len(reply))
		return
	}
	o.results = o.w.replies[i]
}
