package dynamo

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// forwarder sends operations to the nodes that are to run them and waits for the replies. It also accepts the operations that peers forward.
type forwarder struct {
	*env
	ops    *operations
	runner runner
	voter  *voter
}

// runner is the coordinator, as the forwarder needs it.
type runner interface {
	// begin starts a request, and beginAgain restarts an operation of which nothing was stored. Both may forward it.
	begin(Time, *call)
	beginAgain(Time, *operation)
	// runAsOwner starts a request at this node, although another node would be chosen.
	runAsOwner(Time, *call)
	// choose returns the index of the owner that is to run a request, -1 when none is alive.
	choose(*call) int
	// unavailable answers that too few nodes are alive.
	unavailable(*call)
}

// forwardedBy is who forwarded an operation; node 0 for nobody.
type forwardedBy struct {
	node   object.NodeID
	header wire.Header
	// As in wire.Forward.
	limit    object.HLC
	origin   wire.Origin
	try      wire.Try
	relay    bool
	register bool

	receipt *wire.Receipt // answers the request in place of its Op; nil: none
}

// forward hands an operation to the node that is to run it.
func (fw *forwarder) forward(now Time, r *call, to object.NodeID) {
	if r.staysHere() {
		fw.ops.refuse(r, ErrNotForwardable)
		return
	}
	fw.stats.Passed++
	op := fw.ops.create(r)
	op.phase, op.self = forwarding, -1
	if r.from.node == 0 {
		reads := r.Op.Reads()
		fw.ops.extend(op, Work{Rows: len(reads.Keys) + len(reads.Elements)}.Time())
	}
	fw.ops.list(op)
	fw.forwardTo(now, op, to)
}

func (fw *forwarder) forwardTo(now Time, op *operation, to object.NodeID) {
	r := op.req
	op.forward.tried, op.forward.epoch = append(op.forward.tried, to), fw.place.ring.Epoch()
	op.forward.ring = fw.place.ring
	m := &wire.Forward{
		Header: fw.out.header(op.id, op.budget(now)), Slot: r.Slot, Write: r.Write,
		ReadLevel: uint8(r.ReadLevel.Level), WriteLevel: uint8(r.WriteLevel.Level),
		Sloppy: sloppyBits(r), Register: r.inRegister(), Body: NeedsOf(r.Op).Forward.AppendBody(nil),
	}
	m.Relay = m.Register && fw.asksRelay(r, to)
	if r.Write {
		op.setLimit(now, m, fw.env)
	}
	fw.out.send(to, m)
}

// ErrStarting is the error of Host.Parse while the node cannot run the operations of clients yet. Another owner then runs the operation.
var ErrStarting = errors.New("dynamo: the node is starting")

// errMoved is what a peer is told that forwarded an operation to a node which does not coordinate: nothing was done.
var errMoved = errors.New("dynamo: this node does not coordinate the partition")

const (
	sloppyRead = 1 << iota
	sloppyWrite
)

func sloppyBits(r *call) (bits uint8) {
	if r.ReadLevel.Sloppy {
		bits |= sloppyRead
	}
	if r.WriteLevel.Sloppy {
		bits |= sloppyWrite
	}
	return bits
}

// receiveForward runs an operation for a peer.
func (fw *forwarder) receiveForward(now Time, from object.NodeID, m *wire.Forward) {
	if m.Limit != 0 && fw.host.Now() > m.Limit {
		fw.out.reject(from, m, wire.StatusExpired)
		return
	}
	op, err := ParseForwarded(fw.host, m)
	if errors.Is(err, ErrStarting) {
		fw.out.reject(from, m, wire.StatusUnable)
		return
	}
	if err != nil {
		fw.out.send(from, &wire.ForwardReply{Header: fw.out.reply(&m.Header), Status: wire.StatusError, Body: []byte(err.Error())})
		return
	}
	long := NeedsOf(op).Long != nil
	r := callOf(&Request{
		Op: op, Slot: m.Slot, Write: m.Write, Bytes: len(m.Body), ReadsLong: long,
		ReadLevel:  quorum.Choice{Level: quorum.Level(m.ReadLevel), Sloppy: m.Sloppy&sloppyRead != 0},
		WriteLevel: quorum.Choice{Level: quorum.Level(m.WriteLevel), Sloppy: m.Sloppy&sloppyWrite != 0},
		Deadline:   now + Time(m.Budget)*Millisecond,
	})
	r.from = forwardedBy{node: from, header: m.Header, limit: m.Limit, origin: m.Origin, try: m.Try, relay: m.Relay, register: m.Register}
	r.requestMemory = fw.ops.takeSpare()
	fw.runner.begin(now, r)
}

// forwardReply puts what became of a request into words for the node that forwarded it.
func (ot *opTable) forwardReply(r *call) Envelope {
	m := &wire.ForwardReply{Header: ot.out.reply(&r.from.header)}
	unavailable, isUnavailable := errors.AsType[*quorum.UnavailableError](r.Err)
	timeout, isTimeout := errors.AsType[*TimeoutError](r.Err)
	level, isLevel := errors.AsType[*quorum.LevelError](r.Err)
	switch err := r.Err; {
	case err == nil && r.from.receipt != nil:
		m.Body = r.from.receipt.Reply
	case err == nil:
		needs := NeedsOf(r.Op)
		if needs.Effects != nil {
			needs.Effects.Conclude()
		}
		m.Body = needs.Forward.AppendReply(nil)
	case errors.Is(err, ErrClockCeiling), r.from.limit != 0 && startsAgain(err):
		m.Status = wire.StatusExpired
	case isUnavailable:
		m.Status, m.Count = wire.StatusUnavailable, wireCount(unavailable.Count)
	case errors.Is(err, errMoved):
		m.Status = wire.StatusEpoch
	case r.mayRunElsewhere(err):
		m.Status = unableStatus(err)
	case isTimeout:
		m.Status, m.Count = wire.StatusTimeout, wireCount(timeout.Acks)
	case errors.Is(err, ErrOverloaded):
		// Nothing was stored: it may be sent again.
		m.Status = wire.StatusOverloaded
	case isLevel:
		m.Status, m.Body = wire.StatusLevel, ot.errorWords(r.Op, err)
		m.Count = wire.Count{Need: uint8(level.Need), Have: uint8(level.Have), DC: level.DC}
	default:
		m.Status, m.Body = wire.StatusError, ot.errorWords(r.Op, err)
	}
	return Envelope{To: r.from.node, Message: m}
}

// errorWords puts an error into the operation's own words, or else into those of Options.Errors.
func (ot *opTable) errorWords(op Op, err error) []byte {
	if own := NeedsOf(op).Errors; own != nil {
		return own.AppendError(nil, err)
	}
	if ot.opts.Errors != nil {
		return ot.opts.Errors.AppendError(nil, err)
	}
	return []byte(err.Error())
}

func wireCount(c quorum.Count) wire.Count {
	return wire.Count{Have: uint8(c.Have), Need: uint8(c.Need), Of: uint8(c.Of), DC: c.DC}
}

func count(c wire.Count) quorum.Count {
	return quorum.Count{Have: int(c.Have), Need: int(c.Need), Of: int(c.Of), DC: c.DC}
}

// receiveForwardReply answers the client of an operation that ran elsewhere.
func (fw *forwarder) receiveForwardReply(now Time, from object.NodeID, m *wire.ForwardReply) {
	op := fw.ops.find(m.ID)
	if op == nil || op.phase != forwarding || m.Asker != fw.opts.Inc || !slices.Contains(op.forward.tried, from) {
		return
	}
	if fw.out.outdated(from, &m.Header, m.Status) {
		op.forward.fenced = true
		return
	}
	r := op.req
	if leadsNowhere(m.Status) {
		fw.ops.txns.endDetour(from)
	}
	var err error
	switch m.Status {
	case wire.StatusOK:
		if r.try().Born != 0 {
			r.takeReceipt(m.Body)
		} else {
			NeedsOf(r.Op).Forward.TakeReply(m.Body)
		}
	case wire.StatusUnavailable:
		err = &quorum.UnavailableError{Count: count(m.Count)}
	case wire.StatusOverloaded:
		err = ErrOverloaded
	case wire.StatusTimeout:
		timeout := op.timeoutError()
		timeout.Acks, err = count(m.Count), timeout
	case wire.StatusExpired:
		if op.forward.limit == 0 { // a read has met that node's ceiling, which the next try raises
			err = ErrClockCeiling
			break
		}
		if op.delayed && now < op.deadline || fw.ops.waitsForBusy(now, op) {
			r.slack = 2 * (now - op.forward.sentAt)
			fw.runner.beginAgain(now, op) // large work has used up its time to start
			return
		}
		if now < op.forward.limitAt && r.passes == 0 && (m.HLC > op.forward.limit || op.forward.repeatable && r.try().Born == 0) {
			r.passes++
			fw.runner.beginAgain(now, op) // that node's clock was ahead, and this node's has followed it now
			return
		}
		err = &TimeoutError{Acks: quorum.Count{Need: 1, Of: len(fw.place.replicas)}, Progress: NotStarted}
	case wire.StatusUnable, wire.StatusUnreachable:
		if from != op.forward.tried[len(op.forward.tried)-1] {
			return // a repeated refusal: the next owner may be running the operation
		}
		fw.refusedByOwner(now, op, m.Status)
		return
	case wire.StatusEpoch, wire.StatusNotReplica, wire.StatusDrift:
		// It was not run there.
		if m.Status == wire.StatusEpoch && (op.forward.epoch < fw.place.ring.Epoch() || r.atPrimary() && fw.runner.choose(r) == fw.place.self && fw.place.leads()) {
			fw.runner.beginAgain(now, op)
			return
		}
		// To this node the one that should have is as good as unreachable.
		fw.ops.detach(op)
		fw.runner.unavailable(r)
		return
	default:
		err = &RemoteError{Text: string(m.Body)}
	}
	fw.ops.detach(op)
	fw.ops.answer(r, err, 0)
}

// stopAwaiting gives a forward up if a message that was refused for its clock is its reply.
func (fw *forwarder) stopAwaiting(now Time, from object.NodeID, m wire.Message) {
	reply, ok := m.(*wire.ForwardReply)
	if !ok || reply.Asker != fw.opts.Inc {
		return
	}
	if op := fw.ops.find(reply.ID); op != nil && op.phase == forwarding && op.forward.awaits(from) {
		fw.forwardLost(now, op)
	}
}

// forwardLost is for an operation whose node was found dead before it answered. A read goes to another; of a write nobody knows
// whether it ran.
func (fw *forwarder) forwardLost(now Time, op *operation) {
	r := op.req
	if r.Write {
		fw.ops.timeout(op)
		fw.ops.detach(op)
		return
	}
	if !fw.forwardToNext(now, op) {
		fw.ops.detach(op)
		fw.runner.unavailable(r)
	}
}

// forwardToNext forwards an operation to the first live owner that was not asked yet; false when there is none.
func (fw *forwarder) forwardToNext(now Time, op *operation) bool {
	for i, id := range fw.place.ids[:fw.place.lead] {
		if i != fw.place.self && fw.host.Alive(id) && !op.wasAsked(id) {
			fw.forwardTo(now, op, id)
			return true
		}
	}
	return false
}

// wasAsked reports whether an operation was forwarded to a node, or that is this one and could not run it.
func (op *operation) wasAsked(id object.NodeID) bool { return slices.Contains(op.forward.tried, id) }
