package dynamo

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/rondokv/rondo/cluster/internal/inventory"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/prefetch"
)

// output collects what the roles produce in a step: the batch, messages, answers and events. It holds back whatever must not leave the node
// before a batch is durable.
type output struct {
	current current
	step    step
	applied uint64 // the number of the latest batch
	*stepMemory

	opts *Options

	durable uint64 // batches up to this number are durable
	held    queue  // what waits for later batches
	lastID  uint64 // of operations and other requests to peers
	host    Host   // for the clock in headers
	place   *placement
	stats   *Stats
	order   *sequencer // nil unless a long write is under way
	embargo *embargo   // nil until this node has cast a decisive vote

	removals *removals // nil unless the receipt of a pop may be at this node only
}

// step is how far the present step is.
type step struct {
	open  bool // Ready was not called yet
	kept  bool // Release was not called yet
	batch bool // it makes a batch
	rows  bool // the batch has more than the node's own state

	messages int32 // how many there were before the batch
}

// current is the request that this step executes.
type current struct {
	req   *call // that Begin was called with; nil in any other step
	alone *call // that runs without an operation, as all do on a ring of one; it may be a peer's
}

// undo is what else the present step has done, so that Refused can take it back.
type undo struct {
	// A transfer has made the batch. If repairs is set, the transfer is no move.
	moves, repairs bool

	write   *wire.Write
	reply   *wire.WriteReply
	replyTo object.NodeID
	vote    *wire.Accept // that has got a decisive vote; replyTo has sent it
	unread  error        // of a read that the batch needed for a count or an index, so it must not be stored
	audit   bool         // the batch is that of auditRecord.putAlone
	adds    bool         // the register has got an entry
	// The step has evaluated a write that adds no data, or a write that does.
	frees, grows bool
	// The time of a step that begins a round of the register, applies an entry, or settles the register; 0 for any other step.
	round, applies, settles Time
}

// nextID returns a new id for an operation or another request to a peer. Ids ascend.
func (o *output) nextID() uint64 {
	o.lastID++
	return o.lastID
}

// release lets h out once batch is durable: at once, or when Durable says so.
func (o *output) release(batch uint64, h held) {
	if batch > o.durable {
		o.hold(batch, h)
		return
	}
	o.letOut(h)
}

// hold keeps h back until batch is durable.
func (o *output) hold(batch uint64, h held) {
	h.batch = batch
	o.held.push(h)
}

// letOut sends a reply, or finishes a request.
func (o *output) letOut(h held) {
	if m := h.message.Message; m != nil {
		if t := WorkOf(m).Time(); t > 0 { // all that is held is a reply
			o.sendDelay(h.message.To, m.Head(), t)
		}
		o.send(h.message.To, m)
		if t := o.order.delay(m); t > 0 {
			o.sendDelay(h.message.To, m.Head(), t)
		}
	}
	if h.request != nil {
		h.request.Finished = true
		o.ready.Done = append(o.ready.Done, h.request.Request)
	}
}

// sendDelay notifies a node that the reply to its request will take t longer. The notice is short, so it overtakes a long reply.
func (o *output) sendDelay(to object.NodeID, request *wire.Header, t Time) {
	m := &wire.Notice{Header: o.reply(request), What: NoticeDelay}
	m.ID = 0
	m.Body = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, request.ID), uint32(min(t/Millisecond, math.MaxUint32)))
	o.send(to, m)
}

// stored notes that an operation's changes are among the writes of the step.
func (o *output) stored(op Op) {
	if s := NeedsOf(op).Stored; s != nil {
		o.ready.Stored = append(o.ready.Stored, s)
	}
}

// outdated reports whether a refusal says that this node is behind: it will be told of the newer ring, and what is under way goes
// on then.
func (o *output) outdated(from object.NodeID, h *wire.Header, s wire.Status) bool {
	if s != wire.StatusEpoch || ring.Epoch(h.Epoch) <= o.place.ring.Epoch() {
		return false
	}
	o.event(localEvent{Kind: EventNewer, Peer: from, Epoch: ring.Epoch(h.Epoch)})
	return true
}

// reject answers a request that is not looked at. A reply that is not looked at counts as none.
func (o *output) reject(from object.NodeID, m wire.Message, s wire.Status) {
	if wire.IsRequest(m) {
		o.send(from, wire.Refusal(m, o.reply(m.Head()), s))
	}
}

// header returns the header of a request to a peer. budget is in ms.
func (o *output) header(id uint64, budget uint32) wire.Header {
	return wire.Header{
		Partition: uint16(o.place.number), Epoch: uint64(o.place.ring.Epoch()), HLC: o.host.Now(), ID: id, Asker: o.opts.Inc, Budget: budget,
	}
}

// reply returns the header of the answer to a request.
func (o *output) reply(to *wire.Header) wire.Header {
	h := o.header(to.ID, 0)
	h.Asker = to.Asker
	return h
}

// send queues a message. It may be withheld for a while: see emit.
func (o *output) send(to object.NodeID, m wire.Message) {
	e := Envelope{To: to, Message: m}
	barrier := isBarrier(m, o.opts.Limits.LongBytes)
	if barrier && o.order == nil {
		o.order = &sequencer{secret: o.opts.Secret}
	}
	leaves := o.order == nil || o.order.admit(e, barrier)
	if leaves {
		o.emit(e)
	}
}

// emit gives the driver a message that has passed the sequencer.
func (o *output) emit(e Envelope) {
	kept := o.removals.keeps(e, o.applied) || o.embargo.keeps(e, o.durable, o.applied)
	if !kept {
		o.ready.Messages = append(o.ready.Messages, e)
	}
}

// finishWrite sends the messages that have waited for an operation's write to a node, or to everyNode.
func (o *output) finishWrite(op uint64, to object.NodeID) {
	if o.order == nil {
		return
	}
	for _, e := range o.order.finish(nil, op, to) {
		o.emit(e)
	}
	if len(o.order.queue) == 0 {
		o.order = nil
	}
}

// sendDurable sends m once all that this node has stored is durable: what it says of rows must outlive a crash.
func (o *output) sendDurable(to object.NodeID, m wire.Message) {
	o.release(o.applied, held{message: Envelope{To: to, Message: m}})
}

// event notifies the driver.
func (o *output) event(e localEvent) {
	// Neither is damage. The tier reports its outage once, and a transfer replaces the rows of an unfinished load.
	if errors.Is(e.Err, object.ErrUnreachable) || errors.Is(e.Err, errHalfLoaded) {
		return
	}
	if e.Kind == EventCorrupt {
		o.stats.Corrupt++
	}
	o.ready.Events = append(o.ready.Events, e)
}

// put adds a write to the step's batch. key and row are the batch's for good.
func (o *output) put(key, row []byte) {
	if !o.step.batch {
		o.step.batch, o.step.messages = true, int32(len(o.ready.Messages))
		o.applied++
		o.ready.Batch = o.applied
	}
	o.step.rows = o.step.rows || key[0] != object.SpaceState
	o.opts.Elements.Put(key, row)
	o.ready.Writes = append(rows.RoomForOne(o.ready.Writes), object.Write{Key: key, Row: row})
}

// dropMessages discards the messages that this step has made since its batch began.
func (o *output) dropMessages() {
	clear(o.ready.Messages[o.step.messages:])
	o.ready.Messages = o.ready.Messages[:o.step.messages]
}

// dropBatch discards the batch of this step and all that waits for it. It reports whether there was a batch.
func (o *output) dropBatch() bool {
	o.undo.unread = nil
	if !o.step.batch {
		return false
	}
	o.step.batch, o.step.rows = false, false
	o.held.dropFrom(o.applied)
	o.applied--
	o.embargo.dropAfter(o.applied)
	o.removals.dropAfter(o.applied)
	r := &o.ready
	o.opts.Elements.Forget(r.Writes)
	r.Writes, r.Counts, r.Clears, r.Hints, r.Batch, r.Sync = r.Writes[:0], r.Counts[:0], 0, r.Hints[:0], 0, false
	return true
}

// effects are the results of a step. dynamo.Ready shows them to the driver, and describes each field.
type effects struct {
	Writes   []object.Write
	Counts   []rows.Count
	Clears   object.DBSet
	Hints    []HintChange
	Batch    uint64
	Messages []Envelope
	Done     []*Request
	Events   []localEvent
	Stored   []Storer
	Sync     bool
	Purge    bool
	More     bool
	Load     *loadCounts // nil unless a load has made the batch
}

// loadCounts is what a batch of a load means for the partition's inventory.
type loadCounts struct {
	Counted *inventory.Load
	Recount inventory.Range
}

// localEvent is a notification for the driver. dynamo.Event describes each field.
type localEvent struct {
	Kind  EventKind
	Peer  object.NodeID
	Epoch ring.Epoch
	Ref   object.KeyRef
	Loss  *object.Loss
	Entry *wire.Entry
	Batch *homeBatch
	Err   error
}

// reset drops all that the last step has produced.
func (o *output) reset() {
	r := &o.ready
	empty(&r.Writes)
	empty(&r.Counts)
	empty(&r.Hints)
	empty(&r.Messages)
	empty(&r.Done)
	empty(&r.Events)
	empty(&r.Stored)
	r.Clears, r.Batch, r.Purge, r.Sync, r.More, r.Load = 0, 0, false, false, false, nil
	o.releaseRows()
	o.step, o.current, o.undo = step{}, current{}, undo{}
}

// holds reports whether anything waits for a batch to be durable.
func (o *output) holds() bool { return o.held.len() > 0 || o.embargo.holds() }

// madeDurable releases all that has waited for the batches up to one.
func (en *env) madeDurable(now Time, batch uint64) {
	o := &en.out
	o.durable = max(o.durable, batch)
	o.ready.Messages = o.embargo.lift(o.ready.Messages, o.durable)
	for {
		h, ok := o.held.pop(o.durable)
		switch {
		case !ok:
			return
		case h.op != 0:
			en.agenda.add(h.work())
		case h.waiter != nil:
			h.waiter.onDurable(now, h.token)
		default:
			o.letOut(h)
		}
	}
}

// embargoWrites keeps later Writes at this node until the batch of this step is durable.
func (o *output) embargoWrites() {
	if o.embargo == nil {
		o.embargo = new(embargo)
	}
	o.embargo.until = o.applied
}

// writeAnswered is called when any node has answered a Write.
func (o *output) writeAnswered(id uint64) {
	o.endRemovals(func(pop removal) bool { return pop.write.ID == id })
}

// putRange is put for a write that may delete a range.
func (o *output) putRange(w object.Write) {
	o.put(w.Key, w.Row)
	o.ready.Writes[len(o.ready.Writes)-1].End = w.End
}

// prefetchHeld prefetches the queue that most operations with other nodes extend.
func (o *output) prefetchHeld() { prefetch.Front(o.held.items) }
