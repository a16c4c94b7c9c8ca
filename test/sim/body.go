package sim

import (
	"bytes"
	"encoding/binary"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/operation/home"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	product "github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
)

// Operations and replies travel between nodes in the product's encodings. A header tells the checks what the bytes stand for:
//
//	body  = id of the record | after | the product's body    after is that of a renewal, else 0
//	reply = index in history.replies | the product's reply
//
// I65 judges the commands that a node has parsed from a body. I66: a reply arrives as it was sent.

// ownCommand stands in a body for a script, and for any other operation that is not one real command. Like GET, it names one key.
const ownCommand = "sim"

// encoder adapts a function to the product's encoders of nested bodies.
type encoder func(dst []byte) []byte

func (e encoder) AppendBody(dst []byte) []byte { return e(dst) }

func (r *record) appendHeader(dst []byte, after object.HLC) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(dst, uint64(r.id)), uint64(after))
}

// AppendBody implements request.ForwardedOp.
func (o *op) AppendBody(dst []byte) []byte {
	dst = o.rec.appendHeader(dst, 0)
	switch o.rec.form() {
	case formFlush:
		return dst
	case formMulti:
		return execOptions().AppendBody(dst, encoder(func(dst []byte) []byte { return product.AppendMultiBody(dst, o.invocations(), nil) }))
	case formShared:
		if o.program() != nil {
			return product.AppendPipelineBody(dst, o.invocations())
		}
		return product.AppendMultiBody(dst, o.invocations(), nil)
	case formCommand:
		return o.invocations()[0].AppendBody(dst)
	}
	return o.action(0).speller.call(ownCommand)[0].AppendBody(dst)
}

func (o *op) invocations() []product.Invocation {
	all := make([]product.Invocation, len(o.rec.commands))
	for i := range all {
		if a := o.action(i); len(a.calls) == 1 {
			all[i] = a.calls[0]
		} else {
			all[i] = a.speller.call(ownCommand)[0]
		}
	}
	return all
}

// Parse implements local.Host.
func (n *node) Parse(slot object.Slot, body []byte) (request.ForwardedOp, error) {
	if id, rest := cutUvarint(body); id == sinkID {
		return n.w.parseSinkOp(slot, rest)
	}
	o, after, rest := n.w.openBody(body)
	var err error
	switch {
	case after != 0:
		o.real = o.build()
		c := &renewalOp{op: o, after: after, body: rest}
		c.renewal, err = corecmd.NewDecoder(n.w.table).ParseBody(layout, slot, rest)
		return c, o.mustDecode(err)
	case o.rec.form() == formFlush:
		o.real = o.build()
	default:
		o.real, err = corecmd.NewDecoder(o.table()).ParseBody(layout, slot, rest)
	}
	return o, o.mustDecode(err)
}

// parseSpanning is home.Coordinator.Parse.
func (w *world) parseSpanning(body []byte) (_ home.Op, err error) {
	o, _, rest := w.openBody(body)
	o.real, err = corecmd.NewDecoder(o.table()).ParseSpanning(rest)
	return o, o.mustDecode(err)
}

// openBody reads the header of a body. The operation still lacks op.real.
func (w *world) openBody(body []byte) (o *op, after object.HLC, rest []byte) {
	id, rest := cutUvarint(body)
	hlc, rest := cutUvarint(rest)
	return w.emptyOp(w.records[id]), object.HLC(hlc), rest
}

func cutUvarint(b []byte) (uint64, []byte) {
	x, n := binary.Uvarint(b)
	return x, b[n:]
}

// table returns the parsers for the operation's body. They wrap each parsed command in the operation's next action.
func (o *op) table() product.Table {
	next := 0
	parse := func(args [][]byte, db uint8) (_ product.Op, refusal resp.Value) {
		if form := o.rec.form(); form == formScript || form == formKeys {
			return o.build(), refusal
		}
		a := o.action(next)
		next++
		if row := o.w.table[string(args[0])]; row != nil {
			a.real, refusal = row.Parse(args, db)
		}
		if refusal.IsError() {
			return nil, refusal
		}
		return a.part(), refusal
	}
	table := product.Table{ownCommand: {Parse: parse, Facts: o.w.table["get"].Facts}}
	for i := range o.rec.commands {
		for _, c := range o.action(i).calls {
			table[c.Name] = &product.Command{Parse: parse, Facts: o.w.table[c.Name].Facts}
		}
	}
	return table
}

func (o *op) mustDecode(err error) error {
	if err != nil {
		o.w.fail("I66 forward", o.rec.commands[0].key, "%v: %v", err, o.rec)
	}
	return err
}

// sentReply is a reply that a node has sent, or has kept in a receipt.
type sentReply struct {
	rec     *record
	results []result
	text    []byte // in RESP3
}

// AppendReply implements request.ForwardedOp.
func (o *op) AppendReply(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(o.w.replies)))
	o.w.replies = append(o.w.replies, sentReply{o.rec, o.results, o.reply.AppendTo(nil, 3)})
	return product.AppendReply(dst, o.real, &o.reply)
}

// decode returns the reply in a result of AppendReply.
func (o *op) decode(b []byte) resp.Value {
	_, rest := cutUvarint(b)
	reply, err := product.TakeReply(o.real, rest)
	if o.mustDecode(err) != nil {
		return resp.Nil()
	}
	return reply
}

// TakeReply implements request.ForwardedOp.
func (o *op) TakeReply(b []byte) {
	i, _ := cutUvarint(b)
	reply := o.decode(b)
	if o.w.violation != nil {
		return
	}
	sent := &o.w.replies[i]
	o.w.totals.Checks[checkForward]++
	if text := reply.AppendTo(nil, 3); sent.rec != o.rec || !bytes.Equal(text, sent.text) {
		o.w.fail("I66 forward", o.rec.commands[0].key, "the reply %.200q to #%d arrives as %.200q: %v", sent.text, sent.rec.id, text, o.rec)
	}
	o.reply, o.results = reply, sent.results
}
