package dynamo

import (
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// fastForward is a client's write that waits for the reply of its primary.
type fastForward struct {
	fastEntry
	req             *request.Call
	sentAt, limitAt timing.Time
	unsent          bool
	sent            wire.Forward
}

func beginForward(f *FastPath, p *Partition, now timing.Time, r *request.Call, reads *object.ReadSet) bool {
	en := &p.en
	needsRegister := reads.Blind && !en.Place.TwoDecide()
	if r.StaysHere() || !isFit(en, en.Place.IDs[0]) || needsRegister {
		return false
	}
	fw := f.forwards.take()
	fw.req, fw.sentAt = r, now
	fw.fastEntry = fastEntry{op: fw, id: en.Out.NextID(), due: timing.GroupStart(r.Deadline)}
	fw.sent.Header = en.Out.Header(fw.id, timing.Budget(r.Deadline-now))
	describeRequest(&fw.sent, r)
	fw.limitAt = now + setLimit(r, &fw.sent, en)
	p.dispatch.begun++
	en.Stats.Passed++
	p.fast.add(&fw.fastEntry)
	fw.unsent = !f.Driver.Send(local.Envelope{To: en.Place.IDs[0], Message: &fw.sent})
	return true
}

func (fw *fastForward) receive(f *FastPath, p *Partition, from object.NodeID, m *wire.ForwardReply) bool {
	if from != p.en.Place.IDs[0] || len(m.Body) > maxFastBytes {
		return false
	}
	p.fast.remove(&fw.fastEntry)
	fw.req.Op.Needs().Forward.TakeReply(m.Body)
	f.finish(fw.req, nil)
	if body := fw.sent.Body; f.copies(len(body)) {
		*fw = fastForward{}
		fw.sent.Body = body[:0]
		f.forwards.keep(fw)
	}
	return true
}

func (fw *fastForward) promote(p *Partition) {
	op := p.dispatch.ops.CreateAs(fw.id, fw.sent.Slot, 0)
	op.Phase, op.Req, op.Write, op.Self = inflight.Forwarding, fw.req, true, -1
	fw.req.NeedMemory()
	op.Forward.NoteNode(op.IDs[0], p.en.Place.Ring.Epoch())
	op.Forward.NoteWrite(&fw.sent, fw.sentAt, fw.limitAt)
	op.Forward.Unsent = fw.unsent
	p.dispatch.ops.List(op)
}

// parsedForward is a peer's operation that the fast path has parsed and declined. The step that follows at once takes it over.
type parsedForward struct {
	fastEntry
	message   *wire.Forward
	operation request.ForwardedOp
}

// keepParsed saves the next step from parsing a message again. REQUIRES: op was not evaluated.
func keepParsed(p *Partition, m *wire.Forward, op request.ForwardedOp) {
	pf := &parsedForward{message: m, operation: op}
	pf.op = pf
	p.fast.add(&pf.fastEntry)
}

func (pf *parsedForward) promote(p *Partition) { p.mem.parsed = pf }

// parse is ParseForwarded. pf may be nil.
func (pf *parsedForward) parse(host request.Parser, m *wire.Forward) (request.ForwardedOp, error) {
	if pf != nil && pf.message == m {
		return pf.operation, nil
	}
	return request.ParseForwarded(host, m)
}
