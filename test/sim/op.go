package sim

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/datatype/jsonvalue"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/datatype/stream"
	"github.com/rondokv/rondo/resp"
	product "github.com/rondokv/rondo/server/command"
)

// op is an operation as the core gets it: the one that its client sent, or what a peer made of its body.
type op struct {
	w       *world
	rec     *record
	real    product.Op // runs the actions: see form
	actions []action   // by command: see op.action
	member  product.MemberState
	stream  streamOp
	json    documentOp
	// lacksStamps makes the next evaluation end at once, like that of a script which has used up its stamps.
	lacksStamps bool

	pass    *pass      // the evaluation under way; nil: none
	results []result   // of the last evaluation
	reply   resp.Value // likewise
}

var _ request.Op = (*op)(nil)

// result is what one command of an operation came to.
type result struct {
	stamp   object.Stamp // of the evaluation, this command's tick; a read's has no node
	applied bool         // it changed something
	swept   object.Stamp // of the tombstone that it wrote for an expired field
	skipped bool         // the script went past it
	batched bool         // it ran in a batch
	fast    bool         // it ran on the fast path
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

// newOp returns the operation of a record at its client's node.
func (w *world) newOp(rec *record) *op {
	o := w.emptyOp(rec)
	o.real = o.build()
	if p := o.program(); p != nil && rec.spans {
		p.Span(0)
	}
	return o
}

func (w *world) emptyOp(rec *record) *op {
	return &op{w: w, rec: rec, member: product.MemberState{Spans: rec.spans}, lacksStamps: rec.script && rec.id%3 == 0}
}

// program returns nil if the operation has no script.
func (o *op) program() *product.Program {
	p, _ := o.real.(*product.Program)
	return p
}

// Needs implements request.Op. As on a real node, a sweep cannot be forwarded: a Forward does not carry Request.Aside.
func (o *op) Needs() request.Needs {
	needs := request.Needs{Forward: o, Recovery: o, Compound: o, Events: o}
	if o.rec.commands[0].verb.sweeps() {
		needs.Forward = nil
	}
	if p := o.program(); p != nil && o.rec.spans {
		needs.Guess, needs.Discovery = p, p
	}
	return needs
}

// IsCompound implements request.Compounder.
func (o *op) IsCompound() bool { return product.Compound(o.real) }

// Outcome implements request.Op.
func (*op) Outcome() request.Outcome { return request.Outcome{} }

// SlotOf implements home.Op.
func (*op) SlotOf(ref object.KeyRef) object.Slot { return layout.Slot(ref) }

// Reads implements request.Op.
func (o *op) Reads() object.ReadSet {
	rs := o.real.Reads()
	if o.lacksStamps {
		rs.Ticks = 1
	} else if o.w.clocks != nil && o.rec.script && o.rec.id%5 == 0 {
		rs.Ticks = max(rs.Ticks, longScriptTicks)
	}
	return rs
}

// Eval implements request.Op.
func (o *op) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	if o.lacksStamps {
		o.lacksStamps = false
		m.ReadMore()
		return
	}
	o.beginEval(&pass{view: v})
	o.pass.run(in, func(in *object.Input) { o.reply = o.real.Eval(in, v, m) })
	o.endEval(!m.WantsMore())
}

func (o *op) beginEval(p *pass) { o.pass, o.results = p, make([]result, len(o.rec.commands)) }

// endEval records an evaluation if it is complete. It also checks that each command's reply has reached the operation's reply.
func (o *op) endEval(complete bool) {
	if complete {
		replies := o.reply.Elems
		if o.rec.form() == formCommand {
			replies = []resp.Value{o.reply}
		}
		same := func(got resp.Value, a action) bool { return sameReply(got, a.reply) }
		if o.rec.form() != formFlush && !slices.EqualFunc(replies, o.actions, same) {
			o.w.fail("I65 command", o.rec.commands[0].key, "%.200q is not what its commands have replied: %v", o.reply.AppendTo(nil, 3), o.rec)
		}
		o.w.evaluated(o)
	}
	o.pass = nil
}

// drafted reports whether the core's view may lack the keys of a command, or the earlier writes to them. The checks then record the draft that
// the product shows to the command, and so they judge the draft too.
func (o *op) drafted() bool { return o.rec.script || o.rec.shared || o.pass != nil && o.pass.batched }

// pass is one evaluation of an operation or of a batch.
type pass struct {
	view    *object.View // of the core; nil in a batch
	batched bool
	guessed bool // a load has returned object.ErrGuessed, so the counts of the view are wrong
}

// run calls eval, and watches its loads. A load over several slots waits, and panics if its node crashes meanwhile. Programs and batches
// recover from panics, so run raises that panic again after them.
func (p *pass) run(in *object.Input, eval func(*object.Input)) {
	if in.Load == nil {
		eval(in)
		return
	}
	var cause any
	own := *in
	own.Load = func(more *object.ReadSet) (err error) {
		defer func() {
			cause = recover()
			if cause != nil {
				err = errBroken
			}
		}()
		err = in.Load(more)
		p.guessed = p.guessed || errors.Is(err, object.ErrGuessed)
		return err
	}
	eval(&own)
	if cause != nil {
		panic(cause)
	}
}

// batchOp runs operations in the product's Batch.
type batchOp struct {
	*product.Batch
	members []*op
}

// batchOf is local.Options.Batch. By the batch's clock some members are slow, so the batch leaves the later members out.
func (n *node) batchOf(ops []request.Op) (request.Op, int) {
	b := new(batchOp)
	var members []product.Member
	for _, each := range ops {
		o, ok := each.(*op)
		if !ok {
			break
		}
		b.members, members = append(b.members, o), append(members, product.Member{Op: o.real, Reply: &o.reply, State: &o.member})
	}
	var clock Time
	b.Batch = product.NewBatch(members, nil, func() int64 {
		if n.random.chance(0.1) {
			clock += 30 * millisecond
		}
		return int64(clock)
	})
	if b.Batch == nil {
		return nil, 0
	}
	return b, b.Len()
}

// Needs implements request.Op.
func (b *batchOp) Needs() request.Needs {
	return request.Needs{Guess: b, Discovery: b, Compound: b, Events: b}
}

// Outcome implements request.Op.
func (b *batchOp) Outcome() request.Outcome { return request.Outcome{Batch: true, Members: b.Len()} }

// Eval implements request.Op.
func (b *batchOp) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	p, members := &pass{batched: true}, b.members[:b.Len()]
	for _, o := range members {
		o.beginEval(p)
	}
	p.run(in, func(in *object.Input) { b.Batch.Eval(in, v, m) })
	for i, o := range members {
		o.endEval(i < b.Len() && !m.WantsMore())
		if o.member.Alone && !o.rec.leavesBatches() && !o.w.plan.padded { // a batch hides the panic of a member in this way
			o.w.fail("I65 command", o.rec.commands[0].key, "it has dissolved a small batch: %v", o.rec)
		}
		if o.rec.spans {
			o.rec.batchKeys = b.Reads().Keys
		}
	}
}

// A script is an operation that names one key and goes on to others of the slot, depending on what it has seen. What it has to see is known
// only once it has run (object.ReadSet.Open). Each of its commands either runs or does not; the checks take one that did not for none.

// drawScript returns a script in place of a command, if it is time for one and there are other keys in the slot.
func (c *client) drawScript(commands []command) ([]command, bool) {
	p := c.w.plan
	if first := commands[0]; !c.scripts.chance(p.scripts) || first.verb == verbFlush || first.verb.blind() {
		return commands, false
	}
	for k := range p.common {
		has := false
		for i := range commands {
			has = has || commands[i].key == k
		}
		if !has && p.keys[k].slot == p.keys[commands[0].key].slot && len(commands) < 4 {
			commands = append(commands, c.drawCommand(k))
		}
	}
	return commands, len(commands) > 1
}

// declaredKeys returns the keys that a script declares. Over several slots, it may touch other keys and need not touch these.
func (o *op) declaredKeys() []object.KeyRef {
	p := o.w.plan
	first := &p.keys[o.rec.commands[0].key]
	keys := []object.KeyRef{first.ref()}
	if !o.rec.spans || o.rec.id%2 == 0 {
		return keys
	}
	r := p.rng("declared keys", int(o.rec.id))
	for i := range p.keys {
		if k := &p.keys[i]; k.group == first.group && r.chance(0.7) {
			keys = append(keys, k.ref())
		}
	}
	return keys
}

// leavesBatches reports whether the operation is a script that dissolves its batch.
func (r *record) leavesBatches() bool { return r.script && r.id%7 < 2 }

// runScript is the main function of a script's Program. What a command sees decides whether the next command is skipped.
func (o *op) runScript(s *product.Steps) resp.Value {
	if o.rec.leavesBatches() {
		s.LeaveBatch()
	}
	replies := make([]resp.Value, len(o.results))
	for i := range replies {
		a := o.action(i)
		if i == 0 || o.results[i-1].skipped || o.results[i-1].saw.odd() {
			replies[i] = s.Call(a)
			continue
		}
		o.results[i] = result{stamp: o.results[i-1].stamp, skipped: true}
		replies[i], a.reply = resp.Nil(), resp.Nil()
	}
	return resp.Array(replies...)
}

// odd is what a script decides by: something about what shows, which half of all writes change.
func (s *seen) odd() bool {
	odd := s.number
	for _, b := range s.text {
		odd += int64(b)
	}
	for f := range s.elements {
		if e := &s.elements[f]; e.alive {
			odd += int64(e.token>>3) + e.number
		}
	}
	return odd%2 != 0
}
