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
