package local

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/prefetch"
)

// Output collects what the roles produce in a step: the batch, messages, answers and events. It holds back whatever must not leave the node
// before a batch is durable.
type Output struct {
	Current Current
	Step    Step
	Applied uint64 // the number of the latest batch
	*Memory

	Opts *Options

	Durable uint64 // batches up to this number are durable
	Held    Queue  // what waits for later batches
	LastID  uint64 // of operations and other requests to peers
	en      *Env
	Order   *Sequencer // nil unless a long write is under way
	embargo *embargo   // nil until this node has cast a decisive vote

	Removals *Removals // nil unless the receipt of a pop may be at this node only
}

// Step is how far the present step is.
type Step struct {
	Open  bool // Ready was not called yet
	Kept  bool // Release was not called yet
	Batch bool // it makes a batch
	rows  bool // the batch has more than the node's own state

	messages int32 // how many there were before the batch
}

// Current is the request that this step executes.
type Current struct {
	Req   *request.Call // that Begin was called with; nil in any other step
	Alone *request.Call // that runs without an operation, as all do on a ring of one; it may be a peer's
}

// Undo is what else the present step has done, so that Refused can take it back.
type Undo struct {
	// A transfer has made the batch. If repairs is set, the transfer is no move.
	Moves, Repairs bool

	Write   *wire.Write
	Reply   *wire.WriteReply
	ReplyTo object.NodeID
	Vote    *wire.Accept     // that has got a decisive vote; ReplyTo has sent it
	Result  *wire.SlotResult // of a SlotStep that has made the batch
	Unread  error            // of a read that the batch needed for a count or an index, so it must not be stored
	Audit   bool             // the batch is that of AuditRecord.PutAlone
	Adds    bool             // the register has got an entry
	// Receipted is a tentative write whose rows the step has merged. Its receipt is kept after the step, unless the store refuses the rows.
	Receipted *wire.Write
	Decided   *wire.Write // the offer of this node's tentative write, which a follower has stored
	// The step has evaluated a write that adds no data, or a write that does.
	Frees, Grows bool
	// The time of a step that begins a round of the register, applies or carries an entry, or settles the register; 0 for any other step.
	Round, Applies, Settles timing.Time
}

// NextID returns a new id for an operation or another request to a peer. IDs ascend.
func (o *Output) NextID() uint64 {
	o.LastID++
	return o.LastID
}

// Release lets h out once batch is durable: at once, or when Durable says so.
func (o *Output) Release(batch uint64, h Held) {
	if batch > o.Durable {
		o.Hold(batch, h)
		return
	}
	o.LetOut(h)
}

// Hold keeps h back until batch is durable.
func (o *Output) Hold(batch uint64, h Held) {
	h.Batch = batch
	o.Held.push(h)
}

// Holds reports whether anything waits for a batch to be durable.
func (o *Output) Holds() bool { return o.Held.Len() > 0 || o.embargo.holds() }

// MadeDurable releases all that has waited for the batches up to one.
func (en *Env) MadeDurable(now timing.Time, batch uint64) {
	o := &en.Out
	o.Durable = max(o.Durable, batch)
	o.Ready.Messages = o.embargo.lift(o.Ready.Messages, o.Durable)
	for {
		h, ok := o.Held.pop(o.Durable)
		switch {
		case !ok:
			return
		case h.Op != 0:
			en.Agenda.Add(h.Work())
		case h.Waiter != nil:
			h.Waiter.OnDurable(now, h.Token)
		default:
			o.LetOut(h)
		}
	}
}

// LetOut sends a message, or finishes a request.
func (o *Output) LetOut(h Held) {
	switch m := h.Message.Message.(type) {
	case nil:
	case *wire.Write:
		o.Send(h.Message.To, m)
	default: // a reply
		if t := timing.WorkOf(m).Time(); t > 0 {
			o.SendDelay(h.Message.To, m.Head(), t)
		}
		o.Send(h.Message.To, m)
		if t := o.Order.Delay(m); t > 0 {
			o.SendDelay(h.Message.To, m.Head(), t)
		}
	}
	if h.Request != nil {
		h.Request.Finished = true
		o.Ready.Done = append(o.Ready.Done, h.Request.Request)
	}
}

// SendDelay notifies a node that the reply to its request will take t longer. The notice is short, so it overtakes a long reply.
func (o *Output) SendDelay(to object.NodeID, request *wire.Header, t timing.Time) {
	m := &wire.Notice{Header: o.Reply(request), What: NoticeDelay}
	m.ID = 0
	m.Body = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, request.ID), uint32(min(t/timing.Millisecond, math.MaxUint32)))
	o.Send(to, m)
}

// Stored notes that an operation's changes are among the writes of the step.
func (o *Output) Stored(op request.Op) {
	if s := op.Needs().Stored; s != nil {
		o.Ready.Stored = append(o.Ready.Stored, s)
	}
}

// Outdated reports whether a refusal says that this node is behind: it will be told of the newer ring, and what is under way goes
// on then.
func (o *Output) Outdated(from object.NodeID, h *wire.Header, s wire.Status) bool {
	if s != wire.StatusEpoch || ring.Epoch(h.Epoch) <= o.en.Place.Ring.Epoch() {
		return false
	}
	o.Event(Event{Kind: EventNewer, Peer: from, Epoch: ring.Epoch(h.Epoch)})
	return true
}

// Reject answers a request that is not looked at. A reply that is not looked at counts as none.
func (o *Output) Reject(from object.NodeID, m wire.Message, s wire.Status) {
	if wire.IsRequest(m) {
		o.Send(from, wire.Refusal(m, o.Reply(m.Head()), s))
	}
}

// Header returns the header of a request to a peer. budget is in ms.
func (o *Output) Header(id uint64, budget uint32) wire.Header {
	return wire.Header{
		Partition: uint16(o.en.Place.Number), Epoch: uint64(o.en.Place.Ring.Epoch()), HLC: o.en.Host.Now(), ID: id, Asker: o.Opts.Inc, Budget: budget,
	}
}

// Reply returns the header of the answer to a request.
func (o *Output) Reply(to *wire.Header) wire.Header {
	h := o.Header(to.ID, 0)
	h.Asker = to.Asker
	return h
}

// Send queues a message. It may be withheld for a while: see emit.
func (o *Output) Send(to object.NodeID, m wire.Message) {
	e := Envelope{To: to, Message: m}
	barrier := isBarrier(m, o.Opts.Limits.LongBytes)
	if barrier && o.Order == nil {
		o.Order = &Sequencer{secret: o.Opts.Secret}
	}
	leaves := o.Order == nil || o.Order.admit(e, barrier)
	if leaves {
		o.emit(e)
	}
}

// emit gives the driver a message that has passed the sequencer.
func (o *Output) emit(e Envelope) {
	kept := o.Removals.keeps(e, o.Applied) || o.embargo.keeps(e, o.Durable, o.Applied)
	if !kept {
		o.Ready.Messages = append(o.Ready.Messages, e)
	}
}

// FinishWrite sends the messages that have waited for an operation's write to a node, or to EveryNode.
func (o *Output) FinishWrite(op uint64, to object.NodeID) {
	if o.Order == nil {
		return
	}
	for _, e := range o.Order.finish(nil, op, to) {
		o.emit(e)
	}
	if len(o.Order.queue) == 0 {
		o.Order = nil
	}
}

// SendDurable sends m once all that this node has stored is durable: what it says of rows must outlive a crash.
func (o *Output) SendDurable(to object.NodeID, m wire.Message) {
	o.Release(o.Applied, Held{Message: Envelope{To: to, Message: m}})
}

// Event notifies the driver.
func (o *Output) Event(e Event) {
	// Neither is damage. The tier reports its outage once, and a transfer replaces the rows of an unfinished load.
	if errors.Is(e.Err, object.ErrUnreachable) || errors.Is(e.Err, errHalfLoaded) {
		return
	}
	if e.Kind == EventCorrupt {
		o.en.Stats.Corrupt++
	}
	o.Ready.Events = append(o.Ready.Events, e)
}

// Put adds a write to the step's batch. key and row are the batch's for good.
func (o *Output) Put(key, row []byte) { o.PutRange(object.Write{Key: key, Row: row}) }

// PutRange is Put for a write that may delete a range.
func (o *Output) PutRange(w object.Write) {
	if !o.Step.Batch {
		o.Step.Batch, o.Step.messages = true, int32(len(o.Ready.Messages))
		o.Applied++
		o.Ready.Batch = o.Applied
	}
	o.Step.rows = o.Step.rows || w.Key[0] != object.SpaceState
	o.Opts.Elements.Put(w.Key, w.Row)
	if o.bundler == nil || !mayBundle(w) {
		o.Ready.Writes = append(rows.RoomForOne(o.Ready.Writes), w)
		return
	}
	o.bundler.Add(w.Key, w.Row)
	if o.bundler.Full() {
		o.Ready.Writes = o.bundler.Flush(o.Ready.Writes)
	}
}

// mayBundle is false for key rows, which are read without the partition's lock, and for ranges, which a fill deletes before it writes.
func mayBundle(w object.Write) bool {
	return w.End == nil && (w.Key[0] == object.SpaceJournal || object.KeyRowLen(w.Key) > 0)
}

// DropMessages discards the messages that this step has made since its batch began.
func (o *Output) DropMessages() {
	clear(o.Ready.Messages[o.Step.messages:])
	o.Ready.Messages = o.Ready.Messages[:o.Step.messages]
}

// DropBatch discards the batch of this step and all that waits for it. It reports whether there was a batch.
func (o *Output) DropBatch() bool {
	o.Undo.Unread = nil
	if !o.Step.Batch {
		return false
	}
	o.Step.Batch, o.Step.rows = false, false
	o.Held.dropFrom(o.Applied)
	o.Applied--
	o.embargo.dropAfter(o.Applied)
	o.Removals.dropAfter(o.Applied)
	r := &o.Ready
	o.Opts.Elements.Forget(r.Writes)
	if slices.ContainsFunc(r.Writes, object.IsBundle) {
		o.Opts.Elements.Clear()
	}
	r.Writes, r.Counts = r.Writes[:0], r.Counts[:0]
	r.Clears, r.Hints = object.DBSet{}, r.Hints[:0]
	r.Batch, r.Sync = 0, false
	return true
}

// Reset drops all that the last step has produced.
func (o *Output) Reset() {
	r := &o.Ready
	emptyUpTo(&r.Writes, idleRowsPerKey*o.Local.IdleKeys())
	emptyUpTo(&r.Counts, idleRowsPerKey*o.Local.IdleKeys())
	Empty(&r.Hints)
	Empty(&r.Messages)
	Empty(&r.Done)
	Empty(&r.Events)
	Empty(&r.Stored)
	r.Clears, r.Batch = object.DBSet{}, 0
	r.Purge, r.Sync = false, false
	r.More, r.Load = false, nil
	o.releaseRows()
	o.Step, o.Current, o.Undo = Step{}, Current{}, Undo{}
}

// PrefetchHeld prefetches the queue that most operations with other nodes extend.
func (o *Output) PrefetchHeld() { prefetch.Front(o.Held.items) }

// Values of wire.Notice.What. Lower values belong to package pubsub. Header.ID is 0.
const (
	// NoticeBusy says that the sender runs a large step. Operations that depend on the sender wait for Header.Budget more. There is no body.
	NoticeBusy = 64
	// NoticeDelay says that the reply to a request will be late: ID of the request u64 | delay in ms u32.
	NoticeDelay = 65

	DelayLen = 8 + 4
)

// Held is something that must not leave the node before a batch is durable.
type Held struct {
	Batch   uint64
	Message Envelope      // to send; without a Message: none
	Request *request.Call // to answer
	Op      uint64        // an operation whose own rows count from then on; 0: none
	Stored  bool          // op has stored these rows, and not only read them
	Waiter  Waiter        // to notify
	Token   uint64        // for waiter
}

// Waiter is a role that goes on once a batch is durable.
type Waiter interface {
	OnDurable(now timing.Time, token uint64)
}

// Work is what a held entry of an operation comes to.
func (h *Held) Work() Work {
	return Work{Kind: WorkOwnRows, Op: h.Op, Stored: h.Stored}
}

// Queue holds things in the order of their batches.
type Queue struct {
	items []Held
	first int
}

func (q *Queue) push(h Held) { q.items = append(q.items, h) }

// pop takes the first item that batch durable frees.
func (q *Queue) pop(durable uint64) (Held, bool) {
	if q.first == len(q.items) || q.items[q.first].Batch > durable {
		return Held{}, false
	}
	h := q.items[q.first]
	q.items[q.first] = Held{}
	q.first++
	if q.first == len(q.items) {
		q.items, q.first = q.items[:0], 0
	} else if q.first > 64 && q.first > len(q.items)/2 {
		n := copy(q.items, q.items[q.first:])
		clear(q.items[n:])
		q.items, q.first = q.items[:n], 0
	}
	return h, true
}

// Rename follows an operation that gets another id.
func (q *Queue) Rename(from, to uint64) {
	for i := q.first; i < len(q.items); i++ {
		if q.items[i].Op == from {
			q.items[i].Op = to
		}
	}
}

// dropFrom lets go what waits for batch or later ones.
func (q *Queue) dropFrom(batch uint64) {
	n := len(q.items)
	for n > q.first && q.items[n-1].Batch >= batch {
		n--
	}
	clear(q.items[n:])
	q.items = q.items[:n]
}

// Len returns how many items wait.
func (q *Queue) Len() int { return len(q.items) - q.first }
