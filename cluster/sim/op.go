package sim

import (
	"encoding/binary"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/stream"
	"github.com/rondokv/rondo/internal/jsonvalue"
)

// op is an operation as the core gets it: the one that its client sent, or what a peer made of its body.
type op struct {
	w       *world
	rec     *record
	results []result // of the last evaluation
	script  scripted
	stream  streamOp
	json    documentOp
	filter  filterOp
	more    int  // how much more it reads than it seemed to need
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
	length   int              // of the roster
}

// Reads implements dynamo.Op.
func (o *op) Reads() (rs object.ReadSet) {
	if o.rec.commands[0].verb == verbFlush {
		return object.ReadSet{Flush: object.DBSetOf(0)}
	}
	if o.rec.script {
		return o.reads()
	}
	rs.Blind, rs.Heads = o.rec.blind(), o.rec.id%3 != 0 // heads must be right for any command
	for i := range o.rec.commands {
		o.readsOf(&rs, i, i)
	}
	if o.rec.multi {
		rs.Ticks = len(o.rec.commands)
	}
	return rs
}

// readsOf adds what command i reads. Its key comes at a place of the view.
func (o *op) readsOf(rs *object.ReadSet, at, i int) {
	c := &o.rec.commands[i]
	k := &o.w.plan.keys[c.key]
	rs.Keys = append(rs.Keys, k.ref())
	rs.Strings = rs.Strings || c.needsString() && o.rec.id%2 == 0
	switch {
	case k.class == classQueue || k.class == classBoard:
		rs.Elements = append(rs.Elements, o.lineReads(at, c)...)
	case k.class == classStream:
		rs.Elements = o.stream.reads(at, c)
	case k.class == classFilter:
		rs.Elements = o.filter.reads(o, c)
	case k.class == classRoster:
		rs.Elements = rosterReads(c)
	case k.class == classDocument:
		rs.Elements = o.json.selected(c).Reads(at)
	case k.class != classHash && k.class != classTally || !c.verb.looksInside() || c.readsText():
	case c.field != 0:
		rs.Elements = append(rs.Elements, object.ElementRef{Key: at, Sub: subOf(c)})
		if o.rec.id%2 == 0 && !c.verb.blind() {
			rs.Elements = append(rs.Elements, object.ElementRef{Key: at, Count: true}) // replicas must agree on all
		}
	default:
		rs.Elements = append(rs.Elements, object.ElementRef{Key: at})
	}
}

// subOf names an element. Every other key has fields of a hash beside members of a set or of a sorted set, as after a split.
func subOf(c *command) []byte {
	if c.paged {
		return object.Generation{}.Sub(int(c.field - 'a'))
	}
	if c.key%2 == 1 && c.field > 'b' {
		if c.key%4 == 1 {
			return []byte{object.SubZSetMember, c.field}
		}
		return []byte{object.SubSetMember, c.field}
	}
	return []byte{object.SubHashField, c.field}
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
	c, res := &o.rec.commands[i], &o.results[i]
	k := &v.Keys[at]
	res.stamp = in.Stamp
	if o.rec.multi && in.Stamp.Node != 0 {
		res.stamp = in.Stamp.Tick(i)
		k.Look(res.stamp.HLC)
	}
	from := len(m.Changes)
	switch o.w.plan.keys[c.key].class {
	case classQueue, classBoard:
		res.looked = true
		o.runLine(at, c, res, k, m)
	case classStream:
		res.looked = true
		o.stream.eval(o, in, v, m)
	case classFilter:
		res.looked = true
		o.filter.eval(o, in, k, m)
	case classRoster:
		res.looked = true
		runRoster(c, res, k, m)
	case classDocument:
		res.looked = true
		o.json.eval(o, k, m)
	default:
		if !o.rec.blind() {
			res.looked, res.saw = true, o.w.lookAtString(k, c, m)
		}
		o.run(at, c, res, k, m)
	}
	if m.WantsMore() {
		return
	}
	if !o.batched {
		o.w.counted(c.key, k)
	}
	res.applied = len(m.Changes) > from
	if o.rec.multi {
		for j := from; j < len(m.Changes); j++ {
			m.Changes[j].Tick = i
		}
	}
}

// run is the command's own meaning; i is the place of its key. k is looked at by commands that are not blind only.
func (o *op) run(i int, c *command, res *result, k *object.KeyState, m *object.Mutation) {
	now := res.stamp.HLC.UnixMilli()
	switch c.verb {
	case verbSet:
		m.Set(i, o.value(c), 0)
	case verbSetEx:
		res.at = now + c.n
		m.Set(i, o.value(c), res.at)
	case verbSetKeepTTL:
		m.SetKeepTTL(i, o.value(c))
	case verbGetSet:
		m.Set(i, o.value(c), 0)
	case verbSetNX:
		if !k.Exists() {
			if c.n > 0 {
				res.at = now + c.n
			}
			m.Set(i, o.value(c), res.at)
		}
	case verbAppend:
		value := o.value(c)
		if len(res.saw.text) < 300 && !res.saw.isNumber {
			value = append(res.saw.text[:len(res.saw.text):len(res.saw.text)], value...)
		}
		m.Write(i, value)
	case verbDel:
		if k.Exists() {
			m.Delete(i)
		}
	case verbExpire:
		if k.Exists() {
			res.at = now + c.n
			m.Expire(i, res.at)
		}
	case verbPersist:
		if k.Exists() && k.ExpireAt() != 0 {
			m.Expire(i, 0)
		}
	case verbSweep:
		new(dynamo.ExpiryOp).Eval(nil, &object.View{Keys: []object.KeyState{*k}}, m)
	case verbIncr:
		if !res.saw.present || res.saw.isNumber {
			m.Add(i, c.n)
		}
	default:
		o.runElements(i, c, res, k, m)
	}
}

func (o *op) runElements(i int, c *command, res *result, k *object.KeyState, m *object.Mutation) {
	switch c.verb {
	case verbHIncr, verbHExpire, verbHPersist:
		o.runTally(i, c, res, k, m)
	case verbHSweep:
		runSweep(c, res, k, m)
	case verbHSetBlind:
		m.SetElement(i, subOf(c), o.value(c))
	case verbHSet:
		if k.Type() != object.TypeString || object.Paged(k) {
			m.SetElement(i, subOf(c), o.value(c))
		}
	case verbHDel:
		if _, ok := k.Element(subOf(c)); ok && k.Type() != object.TypeString {
			m.DropElement(i, subOf(c))
		}
	case verbPut, verbPutBlind, verbDrop:
		o.runSiblings(i, c, res, k, m)
	}
}

// value is what a command writes; a counter's is a number, so that increments add to it.
func (o *op) value(c *command) []byte {
	if o.w.plan.keys[c.key].class == classCounter {
		return appendInt(c.token * tokenBase)
	}
	return c.value(o.w.plan.padded)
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
