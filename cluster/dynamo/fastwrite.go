package dynamo

import (
	"errors"
	"math/bits"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/internal/eval"
	"github.com/rondokv/rondo/cluster/dynamo/internal/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/internal/local"
	"github.com/rondokv/rondo/cluster/dynamo/internal/request"
	"github.com/rondokv/rondo/cluster/dynamo/internal/timing"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/route"
)

// fastWrite is a blind write that its primary has stored and sent. It ends when it is answered, and all replicas have acked.
type fastWrite struct {
	fastEntry
	acks inflight.NodeSet // of the peers
	op   Op               // nil once it is answered

	// Its client:
	req      *request.Call // of this node; nil if a peer has forwarded the write
	from     object.NodeID
	forward  *wire.Forward
	deadline Time

	sent    wire.Write
	row     [1]wire.Row
	receipt wire.Receipt
	changes []object.Change // for a restamp
	change  [1]object.Change
	answer  wire.ForwardReply
	bytes   []byte // of the stored row

	receiptRoom, answerRoom [8]byte // the usual reply is OK or a small number
}

// serveForward runs a peer's write.
func serveForward(f *FastPath, p *Partition, now Time, from object.NodeID, m *wire.Forward) bool {
	plain := m.Write && quorum.Level(m.WriteLevel) == quorum.Quorum && m.Sloppy == 0 && m.Try == wire.Try{}
	if !plain || len(m.Body) > maxFastBytes || p.en.Host.Now() > m.Limit || !leadsWrites(p) || p.en.Opts.GuessesTime() {
		return false
	}
	op, err := ParseForwarded(p.en.Host, m)
	if err != nil {
		return false
	}
	reads := op.Reads()
	if !ofOneKey(&reads) || !mayOverwrite(p, &reads) {
		keepParsed(p, m, op)
		return false
	}
	w := f.writes.take()
	w.op, w.from, w.forward, w.deadline = op, from, m, now+Time(m.Budget)*Millisecond
	return w.begin(f, p, now, &reads)
}

func mayOverwrite(p *Partition, reads *object.ReadSet) bool {
	if !reads.Blind || reads.Local || reads.Ticks > 1 || len(reads.Elements) > 0 {
		return false
	}
	for e := p.fast.first; e != nil; e = e.next {
		// The earlier write must learn that it is overtaken: see coord/restamp.go.
		if w, ok := e.op.(*fastWrite); ok && w.op != nil && local.SameRef(w.row[0].Ref, reads.Keys[0]) {
			return false
		}
	}
	return true
}

// leadsWrites reports whether this node is the undisputed primary, and would send a write to all replicas at once.
func leadsWrites(p *Partition) bool {
	return p.en.Place.Self == 0 && p.fast.state == permitted && !p.en.Out.Embargoed() && allFit(&p.en)
}

// begin evaluates, stores and sends the write. It returns false if nothing was stored.
func (w *fastWrite) begin(f *FastPath, p *Partition, now Time, reads *object.ReadSet) bool {
	r := request.CallOf(&f.request)
	r.NeedMemory()
	r.Op, r.Write, r.WriteLevel, r.From.Origin, r.Taken.Path = w.op, true, fastLevel(), wire.Origin{}, route.Quorum
	if m := w.forward; m != nil {
		r.Slot, r.From.Origin, r.From.Limit = m.Slot, m.Origin, m.Limit
	} else {
		r.Slot = w.req.Slot
	}
	former := f.lend(p)
	var err error
	evaluated := w.evaluate(&p.en, r, reads)
	if evaluated {
		err = f.store(p)
	}
	if err != nil {
		p.en.Opts.Outbox.Abandoned(w.sent.Record)
	}
	f.takeBack(p, former)
	r.Release(local.MaxWorkspaceScratch)
	r.Op, r.Pages = nil, nil
	switch {
	case evaluated && err == nil:
		w.send(f, p, now)
	case !errors.Is(err, object.ErrMayBeStored):
		w.recycle(f)
		return false
	default:
		w.fail(f, p, err)
	}
	return true
}

// fail answers a write that a failing store may have taken. No step may run it again.
func (w *fastWrite) fail(f *FastPath, p *Partition, err error) {
	p.permission.storeRefused(&request.StoreError{Err: err})
	ops := &p.dispatch.ops
	if w.req != nil {
		f.finish(w.req, ops.StoreFailure(w.req, err))
		return
	}
	r := forwardedCall(w.from, w.forward, w.op)
	r.Err = ops.StoreFailure(r, err)
	f.Driver.Send(ops.ForwardReply(r))
}

// evaluate puts the new row into the batch and into the message. If it returns false, the batch is empty.
func (w *fastWrite) evaluate(en *local.Env, r *request.Call, reads *object.ReadSet) bool {
	k, ref := loadRow(en, &r.Exec, &r.Steps, r.Slot, reads), reads.Keys[0]
	if k == nil {
		return false
	}
	stamp, err := eval.Run(r, en, reads)
	mutation := &r.Exec.Mutation
	if err != nil || stamp.Node == 0 || r.PastLimit(stamp) || mutation.Applied || !k.Dirty() || !isSmall(en, k) || k.Row.Value.Unloaded != 0 {
		return false
	}
	en.Out.Stored(r.Op)
	m := &w.sent
	m.Slot, m.Reason, m.Stamp, m.Last, m.Record = r.Slot, wire.ReasonClient, stamp, stamp.HLC, r.Exec.Record
	en.Opts.Outbox.Replicating(m.Record)
	c := local.Change{Slot: r.Slot, Refs: reads.Keys, Keys: r.Exec.View.Keys, Write: rows.Write{Scratch: &r.Steps}}
	w.bytes, _ = en.StoreChange(&c, m, w.bytes, func(_ int, stored []byte) { m.Rows = local.AppendKeyRow(w.row[:0], ref, k, stored) })
	m.Tell, m.Guarded, m.Frees = true, true, !r.Exec.AddsData()
	w.changes = append(w.change[:0], mutation.Changes...)
	return true
}

func (w *fastWrite) send(f *FastPath, p *Partition, now Time) {
	en, m := &p.en, &w.sent
	w.fastEntry = fastEntry{op: w, id: en.Out.NextID(), batch: en.Out.Applied, due: timing.GroupStart(w.deadline)}
	m.Header = en.Out.Header(w.id, timing.Budget(w.deadline-now))
	if w.forward != nil && w.forward.Origin.Node != 0 {
		w.receipt = wire.Receipt{Origin: w.forward.Origin, Reply: NeedsOf(w.op).Forward.AppendReply(w.receiptRoom[:0])}
		m.Receipt = &w.receipt
	}
	en.NoteOwnWrite(m)
	p.dispatch.begun++
	p.fast.add(&w.fastEntry)
	for _, id := range en.Place.IDs[1:] {
		f.Driver.Send(Envelope{To: id, Message: m}) // a lost message gives a hint at the deadline
	}
}

// receive counts an ack.
func (w *fastWrite) receive(f *FastPath, p *Partition, from object.NodeID) bool {
	i := slices.Index(p.en.Place.IDs, from)
	if i <= 0 {
		return false
	}
	w.acks |= 1 << i
	w.advance(f, p)
	return true
}

// advance answers the write once a majority has it.
func (w *fastWrite) advance(f *FastPath, p *Partition) {
	replicas, peers := p.en.Place.Lead, bits.OnesCount64(uint64(w.acks))
	holders := peers
	if w.durable(p) {
		holders++
	}
	if w.op != nil && holders >= quorum.Majority(replicas) {
		p.en.Opts.Outbox.Replicated(w.sent.Record)
		if w.req != nil {
			f.finish(w.req, nil)
		} else {
			w.reply(f, p)
		}
		w.op, w.req = nil, nil
	}
	if w.op == nil && peers == replicas-1 {
		p.fast.remove(&w.fastEntry)
		w.recycle(f)
	}
}

func (w *fastWrite) recycle(f *FastPath) {
	payload := len(w.bytes) + len(w.receipt.Reply) + len(w.answer.Body)
	if w.sent.Record != nil {
		payload += len(w.sent.Record.Events)
	}
	if bytes := w.bytes; f.copies(payload) {
		*w = fastWrite{}
		w.bytes = bytes[:0]
		f.writes.keep(w)
	}
}

func (w *fastWrite) reply(f *FastPath, p *Partition) {
	w.answer.Body = request.Conclude(w.answerRoom[:0], w.op)
	w.answer.Header = p.en.Out.Reply(&w.forward.Header)
	f.Driver.Send(Envelope{To: w.from, Message: &w.answer})
}

func (w *fastWrite) promote(p *Partition) {
	dp, m := &p.dispatch, &w.sent
	op := dp.ops.CreateAs(w.id, m.Slot, w.deadline)
	op.Role, op.Phase, op.Write, op.Blind = plain{dp}, inflight.Lingering, true, true
	op.Replicate.Stamp, op.Restamp.First, op.Replicate.Ticks = m.Stamp, m.Stamp, 1
	op.Replicate.Sent, op.Replicate.Covered = m, w.acks|1<<op.Self
	startTally(op, w.acks)
	w.countOwn(p, op)
	if w.op != nil {
		r := w.req
		if r == nil {
			r = dp.forwarder.accept(w.from, w.forward, w.op, w.deadline)
		}
		op.Req, op.Phase, op.Reads = r, inflight.Awaiting, r.Reads()
		r.EnsureRoute(dp.Cluster(), &op.Reads)
		r.NeedMemory()
		r.Exec.Restore(w.changes)
		dp.ops.Blind = append(dp.ops.Blind, op)
	}
	dp.ops.List(op)
}
