package dynamo

import (
	"math/bits"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/coord"
	"github.com/rondokv/rondo/cluster/dynamo/eval"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/route"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// fastWrite is a tentative write that its primary has offered. The primary stores it at the first ack. It ends when it is answered, and all
// replicas have acked.
type fastWrite struct {
	fastEntry
	acks inflight.NodeSet // of the peers
	op   request.Op       // nil once it is answered

	// Its client:
	req      *request.Call // of this node; nil if a peer has forwarded the write
	from     object.NodeID
	forward  *wire.Forward
	deadline timing.Time

	sent    wire.Write
	row     [1]wire.Row
	receipt wire.Receipt
	answer  wire.ForwardReply
	bytes   []byte // of the row

	receiptRoom, answerRoom [8]byte // the usual reply is OK or a small number
}

// serveForward runs a peer's write.
func serveForward(f *FastPath, p *Partition, now timing.Time, from object.NodeID, m *wire.Forward) bool {
	plain := m.Write && quorum.Level(m.WriteLevel) == quorum.Quorum && m.Sloppy == 0 && m.Try.Number == 0
	plain = plain && (m.Origin.Node == 0 || m.Try.Born != 0 && !p.en.Receipts.Searched(m.Try.Born))
	if !plain || len(m.Body) > maxFastBytes || p.en.Host.Now() > m.Limit || !leadsWrites(p) || p.en.Opts.GuessesTime() {
		return false
	}
	op, err := request.ParseForwarded(p.en.Host, m)
	if err != nil {
		return false
	}
	reads := op.Reads()
	if !ofOneKey(&reads) || !mayOverwrite(p, &reads) {
		keepParsed(p, m, op)
		return false
	}
	w := f.writes.take()
	w.op, w.from, w.forward, w.deadline = op, from, m, now+timing.Time(m.Budget)*timing.Millisecond
	return w.begin(f, p, now, &reads)
}

func mayOverwrite(p *Partition, reads *object.ReadSet) bool {
	if !reads.Blind || reads.Local || reads.Ticks > 1 || len(reads.Elements) > 0 {
		return false
	}
	for w := range p.fast.offers {
		if local.SameRef(w.row[0].Ref, reads.Keys[0]) {
			return false
		}
	}
	return true
}

// offers yields the writes that no follower has acknowledged.
func (l *fastList) offers(yield func(*fastWrite) bool) {
	for e := l.first; e != nil; e = e.next {
		if w, ok := e.op.(*fastWrite); ok && w.acks == 0 && !yield(w) {
			return
		}
	}
}

// leadsWrites reports whether this node is the undisputed primary, and would send a write to all replicas at once.
func leadsWrites(p *Partition) bool {
	offers := p.en.Place.Self == 0 && p.fast.state == permitted && p.en.Place.TwoDecide()
	paused := p.voter.Paused() || p.en.Out.Embargoed()
	return offers && !paused && allFit(&p.en)
}

// begin evaluates and offers the write. It returns false if nothing was sent.
func (w *fastWrite) begin(f *FastPath, p *Partition, now timing.Time, reads *object.ReadSet) bool {
	r := request.CallOf(&f.request)
	r.NeedMemory()
	r.Op, r.Write, r.WriteLevel, r.Taken.Path = w.op, true, fastLevel(), route.Quorum
	var try request.Try
	if m := w.forward; m != nil {
		r.Slot = m.Slot
		try = request.Try{Origin: m.Origin, Try: m.Try}
	} else {
		r.Slot = w.req.Slot
	}
	former := f.lend(p)
	evaluated := w.evaluate(&p.en, r, reads)
	f.takeBack(p, former)
	r.Release(local.MaxWorkspaceScratch)
	r.Op, r.Pages = nil, nil
	if !evaluated {
		w.recycle(f)
		return false
	}
	w.offer(f, p, now, try)
	return true
}

// evaluate puts the new row into the message.
func (w *fastWrite) evaluate(en *local.Env, r *request.Call, reads *object.ReadSet) bool {
	r.Steps.Overwritten = en.Overwritten(reads)
	k := loadRow(en, &r.Exec, &r.Steps, r.Slot, reads)
	r.Steps.Overwritten = 0
	if k == nil {
		return false
	}
	stamp, err := eval.Run(r, en, reads)
	if err != nil || stamp.Node == 0 || r.Exec.Mutation.Applied || !k.Dirty() || !isSmall(en, k) || k.Row.Value.Unloaded != 0 {
		return false
	}
	m := &w.sent
	m.Slot, m.Stamp, m.Last = r.Slot, stamp, stamp.HLC
	m.Record, m.Frees = r.Exec.Record, !r.Exec.AddsData()
	w.bytes = k.Row.AppendWireRow(slices.Grow(w.bytes, k.Row.EncodedLen()))
	m.Rows = local.AppendKeyRow(w.row[:0], reads.Keys[0], k, w.bytes)
	return true
}

func (w *fastWrite) offer(f *FastPath, p *Partition, now timing.Time, try request.Try) {
	en, m := &p.en, &w.sent
	w.fastEntry = fastEntry{op: w, id: en.Out.NextID(), due: timing.GroupStart(w.deadline)}
	m.Header = en.Out.Header(w.id, timing.Budget(w.deadline-now))
	w.receipt.Reply = w.receiptRoom[:0]
	coord.MakeTentative(m, en, try, &w.receipt, w.op)
	p.dispatch.begun++
	p.fast.add(&w.fastEntry)
	for _, id := range en.Place.IDs[1:] {
		f.Driver.Send(local.Envelope{To: id, Message: m})
	}
}

// receive counts an ack. A write that this node fails to store needs a step, which tries again.
func (w *fastWrite) receive(f *FastPath, p *Partition, from object.NodeID) bool {
	en := &p.en
	i := slices.Index(en.Place.IDs, from)
	if i <= 0 {
		return false
	}
	if w.acks == 0 {
		en.Opts.Outbox.Replicating(w.sent.Record)
		stored := f.storeRow(p, &w.sent, w.op)
		if !stored {
			return false
		}
		w.batch = en.Out.Applied
		en.KeepReceipt(&w.sent)
	}
	w.acks |= 1 << i
	w.advance(f, p)
	return true
}

// advance answers the write once a majority has it.
func (w *fastWrite) advance(f *FastPath, p *Partition) {
	replicas, peers := p.en.Place.Lead, bits.OnesCount64(uint64(w.acks))
	holders := peers
	if w.acks != 0 && w.durable(p) {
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
	f.Driver.Send(local.Envelope{To: w.from, Message: &w.answer})
}

func (w *fastWrite) promote(p *Partition) {
	dp, m := &p.dispatch, &w.sent
	op := dp.ops.CreateAs(w.id, m.Slot, w.deadline)
	op.Role, op.Phase, op.Write, op.Blind = plain{dp}, inflight.Lingering, true, true
	op.Replicate.Stamp, op.Replicate.Ticks = m.Stamp, 1
	startTally(op, w.acks)
	if w.op != nil {
		r := w.req
		if r == nil {
			r = dp.forwarder.accept(w.from, w.forward, w.op, w.deadline)
		}
		op.Req, op.Phase, op.Reads = r, inflight.Awaiting, r.Reads()
		r.EnsureRoute(dp.Cluster(), &op.Reads)
		r.NeedMemory()
	}
	if w.acks == 0 {
		dp.coord.BeginOffer(op, m, (1<<op.Replicas-1)&^(1<<op.Self))
	} else {
		op.Tentative.Try = coord.TryOf(m)
		op.Replicate.Sent, op.Replicate.Covered = coord.Decided(m), w.acks|1<<op.Self
		w.countOwn(p, op)
	}
	dp.ops.List(op)
}
