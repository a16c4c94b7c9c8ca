package dynamo

import (
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/invariants"
)

// FastPath runs plain reads and overwrites of one small key at QUORUM without steps, while their partition is calm. It sends the same
// messages and stores the same rows as the steps would. See docs/design/operation.md#the-fast-path.
//
// A driver may offer any input to a FastPath first, with the partition's mutex held. If the method returns false, the driver runs the
// usual step. In both cases, Holds and NextTimer may have changed.
//
// A FastPath has only scratch memory, and serves any number of partitions in turn.
type FastPath struct {
	Driver FastDriver
	// CopiedBytes is the wire.Size up to which Driver.Send and ReceiptLog.Keep keep no part of a message, so that its memory can be
	// reused. With 0, every message belongs to the driver for good.
	CopiedBytes int

	writes   spares[fastWrite]
	reads    spares[fastRead]
	forwards spares[fastForward]
	replies  spares[fastReply]

	step    local.Memory
	request request.Request    // evaluates overwrites, because their own requests are not in the processor's caches
	theirs  [1]object.KeyState // a peer's row
	key     [1]object.KeyRef
	ready   Ready
}

// FastDriver carries out the effects of a FastPath at once. No method may wait for a sync or call a step.
type FastDriver interface {
	// Store stores r.Writes as one batch, and notifies r.Stored. It must not use the reserve of a full disk.
	Store(r *Ready) error
	// Send returns false if the link has not taken the message.
	Send(local.Envelope) bool
	// Done is called for a request that has finished. The request needs no more waiting.
	Done(*request.Request)
}

// maxFastBytes limits the arguments of an operation. Large work needs more time, which only a step can grant.
const maxFastBytes = 16 << 10

// Begin offers a client's operation. The request is pending if the result is true.
func (f *FastPath) Begin(p *Partition, now timing.Time, req *request.Request) bool {
	level := req.ReadLevel
	if req.Write {
		level = req.WriteLevel
	}
	if level != fastLevel() || req.Atomic || req.Aside || req.AvoidsSelf || req.Bytes > maxFastBytes || !p.fast.admits(p) {
		return false
	}
	r := p.beginTry(req)
	reads := r.Op.Reads()
	r.EnsureRoute(p.en.Cluster(), &reads)
	if r.InRegister() || !ofOneKey(&reads) {
		return false
	}
	switch {
	case !r.Write:
		return beginRead(f, p, now, r, &reads)
	case p.en.Place.Self != 0:
		return beginForward(f, p, now, r, &reads)
	case !mayOverwrite(p, &reads), !leadsWrites(p):
		return false
	}
	w := f.writes.take()
	w.req, w.op, w.deadline = r, r.Op, r.Deadline
	return w.begin(f, p, now, &reads)
}

func fastLevel() quorum.Choice { return quorum.Choice{Level: quorum.Quorum} }

func ofOneKey(reads *object.ReadSet) bool {
	return len(reads.Keys) == 1 && len(reads.Elements) < timing.LargeRows-1 && reads.Flush == nil &&
		!reads.Open && !reads.Frequency
}

// Receive offers a peer's message.
func (f *FastPath) Receive(p *Partition, now timing.Time, from object.NodeID, m wire.Message) bool {
	switch m := m.(type) {
	case *wire.Forward:
		return !m.Register && admitsRequest(p, &m.Header, m.Slot) && serveForward(f, p, now, from, m)
	case *wire.Write:
		return m.Commit == nil && admitsRequest(p, &m.Header, m.Slot) && serveWrite(f, p, from, m)
	case *wire.Read:
		return m.Guard == wire.GuardEntries && admitsRequest(p, &m.Header, m.Slot) && serveRead(f, p, from, m)
	case *wire.WriteReply:
		w, ok := awaiting(p, &m.Header, m.Status).(*fastWrite)
		return ok && w.receive(f, p, from)
	case *wire.ReadReply:
		r, ok := awaiting(p, &m.Header, m.Status).(*fastRead)
		return ok && local.IsSame(m, 0) && r.receive(f, p, now, from)
	case *wire.ForwardReply:
		fw, ok := awaiting(p, &m.Header, m.Status).(*fastForward)
		return ok && fw.receive(f, p, from, m)
	}
	return false
}

// admitsRequest reports whether this node is a calm replica for a peer's request.
func admitsRequest(p *Partition, h *wire.Header, slot object.Slot) bool {
	pl := &p.en.Place
	return ring.Epoch(h.Epoch) == pl.Ring.Epoch() && pl.Since <= pl.Ring.Epoch() && pl.Ring.PartitionOf(ring.Slot(slot)) == pl.Number &&
		pl.Leads() && p.fast.admits(p) && p.en.Host.Observe(h.HLC) == nil
}

// awaiting returns the operation that a successful reply is for; nil if the reply needs a step.
func awaiting(p *Partition, h *wire.Header, s wire.Status) fastOp {
	if s != wire.StatusOK || h.Asker != p.en.Opts.Inc {
		return nil
	}
	for e := p.fast.first; e != nil; e = e.next {
		if e.id == h.ID && p.en.Host.Observe(h.HLC) == nil {
			return e.op
		}
	}
	return nil
}

// Durable offers the news that all batches up to one are durable.
func (f *FastPath) Durable(p *Partition, batch uint64) bool {
	if p.en.Out.Holds() {
		return false
	}
	for e := p.fast.first; e != nil; e = e.next {
		if r, ok := e.op.(*fastRead); ok && r.same == r.asked {
			return false // its evaluation may need a step
		}
	}
	p.en.Out.Durable = max(p.en.Out.Durable, batch)
	for next := p.fast.first; next != nil; {
		e := next
		next = e.next // advance may reuse e
		switch op := e.op.(type) {
		case *fastWrite:
			op.advance(f, p)
		case *fastReply:
			op.advance(f, p)
		}
	}
	return true
}

// loadRow loads the only key of an operation into a view. It returns nil if the key has more than a small key row, or cannot be read.
func loadRow(en *local.Env, x *request.Execution, s *rows.Scratch, slot object.Slot, reads *object.ReadSet) *object.KeyState {
	x.Begin(1)
	s.Begin(&object.ReadSet{Keys: reads.Keys, Heads: reads.HeadsSuffice()})
	k := &x.View.Keys[0]
	k.Scope = object.ScopeType
	key := en.Store.Key(k, slot, reads.Keys[0])
	_, err := key.LoadRow(s, s.Rows[:0], true)
	if err != nil || !isSmall(en, k) || reads.Strings && k.Row.Value.Unloaded != 0 || key.Ready() != nil {
		return nil
	}
	return k
}

func isSmall(en *local.Env, k *object.KeyState) bool {
	return !k.Row.HasElements && len(k.Elements) == 0 && !k.KeepsSiblings && k.Row.Siblings == nil && k.Row.Value.Len() <= en.Opts.Limits.StringBytes
}

// lend lets a partition make a batch in the memory of f, until takeBack.
func (f *FastPath) lend(p *Partition) (former *local.Memory) {
	p.Release()
	if !f.step.Shared {
		f.step.Shared = true
		f.step.Local.Share()
	}
	former, p.en.Memory, p.en.Out.Memory = p.en.Memory, &f.step, &f.step
	return former
}

func (f *FastPath) takeBack(p *Partition, former *local.Memory) {
	p.en.Out.Reset()
	p.en.Memory, p.en.Out.Memory = former, former
}

// store stores the batch, if there is one. After an error, the partition is as before the batch.
func (f *FastPath) store(p *Partition) error {
	e, r := &f.step.Ready, &f.ready
	if invariants.Enabled {
		invariants.Assert(f.step.Undo.Unread == nil && !e.Sync && len(e.Events) == 0, "dynamo: a batch of the fast path needs a step")
	}
	if len(e.Writes) == 0 {
		return nil
	}
	r.Writes, r.Counts, r.Batch, r.Stored = e.Writes, e.Counts, e.Batch, e.Stored
	err := f.Driver.Store(r)
	if err != nil {
		p.en.Out.DropBatch() // a key row and its journal entries change no state that Env.RollBack would reload
	}
	return err
}

func (f *FastPath) finish(r *request.Call, err error) {
	r.Finished, r.Err = true, err
	f.Driver.Done(r.Request)
}

// isFit reports whether a replica is alive, healthy, not cut off and not full. Only then do the steps use the replicas in the order of the list.
func isFit(en *local.Env, id object.NodeID) bool {
	p := en.PeerState(id)
	return p.Alive && !p.Avoided(quorum.Quorum) && !en.Opts.Disks.Full(id)
}

func allFit(en *local.Env) bool {
	for _, id := range en.Place.IDs {
		if !isFit(en, id) {
			return false
		}
	}
	return true
}

// spares keeps the records of ended fast operations. Fresh memory is never in the processor's caches, and must be collected later.
type spares[T any] []*T

const (
	// maxSpares is about how many operations of one kind a busy link brings at once.
	maxSpares = 256
	// messageBytes is more than a message of the fast path takes beside its key, row, body and reply.
	messageBytes = 512
)

func (s *spares[T]) take() *T {
	last := len(*s) - 1
	if last < 0 {
		return new(T)
	}
	spare := (*s)[last]
	(*s)[last], *s = nil, (*s)[:last]
	return spare
}

func (s *spares[T]) keep(spare *T) {
	if len(*s) < maxSpares {
		*s = append(*s, spare)
	}
}

// copies reports whether the driver keeps nothing of a message with so many bytes of payload.
func (f *FastPath) copies(payload int) bool { return payload+messageBytes <= f.CopiedBytes }
