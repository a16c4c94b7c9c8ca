package dynamo

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/dynamo/txn"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// forwarder sends operations to the nodes that are to run them and waits for the replies. It also accepts the operations that peers forward.
type forwarder struct{ *dispatcher }

// forward hands an operation to the node that is to run it.
func (fw *forwarder) forward(now timing.Time, r *request.Call, to object.NodeID) {
	if r.StaysHere() {
		fw.ops.Refuse(r, request.ErrNotForwardable)
		return
	}
	fw.Stats.Passed++
	op := fw.ops.Create(r)
	op.Phase, op.Self = inflight.Forwarding, -1
	if r.From.Node == 0 {
		reads := r.Op.Reads()
		op.Flush = reads.Flush != nil
		fw.ops.Extend(op, timing.Work{Rows: len(reads.Keys) + len(reads.Elements)}.Time())
	}
	fw.ops.List(op)
	fw.forwardTo(now, op, to)
}

func (fw *forwarder) forwardTo(now timing.Time, op *inflight.Op, to object.NodeID) {
	r := op.Req
	op.Forward.NoteNode(to, fw.Place.Ring.Epoch())
	m := &wire.Forward{Header: fw.Out.Header(op.ID, op.Budget(now))}
	describeRequest(m, r)
	m.Relay = fw.asksRelay(r, to)
	if r.Write {
		limitAt := now + setLimit(r, m, fw.Env)
		op.Forward.NoteWrite(m, now, limitAt)
	}
	fw.Out.Send(to, m)
}

// describeRequest puts the operation and the levels of a request into a message.
func describeRequest(m *wire.Forward, r *request.Call) {
	m.Slot, m.Write, m.ReadLevel, m.WriteLevel = r.Slot, r.Write, uint8(r.ReadLevel.Level), uint8(r.WriteLevel.Level)
	m.Sloppy, m.Register, m.Body = sloppyBits(r), r.InRegister(), r.Op.Needs().Forward.AppendBody(m.Body)
}

// ErrStarting is the error of Host.Parse while the node cannot run the operations of clients yet. Another owner then runs the operation.
var ErrStarting = errors.New("dynamo: the node is starting")

const (
	sloppyRead = 1 << iota
	sloppyWrite
)

func sloppyBits(r *request.Call) (bits uint8) {
	if r.ReadLevel.Sloppy {
		bits |= sloppyRead
	}
	if r.WriteLevel.Sloppy {
		bits |= sloppyWrite
	}
	return bits
}

// receiveForward runs an operation for a peer.
func (fw *forwarder) receiveForward(now timing.Time, from object.NodeID, m *wire.Forward, parsed *parsedForward) {
	if m.Limit != 0 && fw.Host.Now() > m.Limit {
		fw.Out.Reject(from, m, wire.StatusExpired)
		return
	}
	op, err := parsed.parse(fw.Host, m)
	if errors.Is(err, ErrStarting) {
		fw.Out.Reject(from, m, wire.StatusUnable)
		return
	}
	if err != nil {
		fw.Out.Send(from, &wire.ForwardReply{Header: fw.Out.Reply(&m.Header), Status: wire.StatusError, Body: []byte(err.Error())})
		return
	}
	if fw.Opts.GuessesTime() && forwardedCall(from, m, op).NeedsConfirmedTime(fw.Place.Ring) {
		fw.Out.Reject(from, m, wire.StatusUnable)
		return
	}
	fw.dispatcher.begin(now, fw.accept(from, m, op, now+timing.Time(m.Budget)*timing.Millisecond))
}

// accept returns the request for a peer's operation.
func (fw *forwarder) accept(from object.NodeID, m *wire.Forward, op request.Op, deadline timing.Time) *request.Call {
	r := forwardedCall(from, m, op)
	r.Deadline, r.Memory = deadline, fw.ops.TakeSpare()
	return r
}

// forwardedCall is accept without the deadline and the memory, so it needs no step.
func forwardedCall(from object.NodeID, m *wire.Forward, op request.Op) *request.Call {
	r := request.CallOf(new(request.Request))
	describeForwarded(r.Request, m, op)
	r.From = request.ForwardedBy{Node: from, Header: m.Header, Limit: m.Limit, Origin: m.Origin, Try: m.Try, Relay: m.Relay, Register: m.Register}
	return r
}

// describeForwarded sets the operation and the levels of a peer's request.
func describeForwarded(r *request.Request, m *wire.Forward, op request.Op) {
	r.Op, r.Slot, r.Write, r.Bytes, r.ReadsLong = op, m.Slot, m.Write, len(m.Body), op.Needs().Long != nil
	r.ReadLevel = quorum.Choice{Level: quorum.Level(m.ReadLevel), Sloppy: m.Sloppy&sloppyRead != 0}
	r.WriteLevel = quorum.Choice{Level: quorum.Level(m.WriteLevel), Sloppy: m.Sloppy&sloppyWrite != 0}
}

func count(c wire.Count) quorum.Count {
	return quorum.Count{Have: int(c.Have), Need: int(c.Need), Of: int(c.Of), DC: c.DC}
}

// ReceiveForwardReply answers the client of an operation that ran elsewhere.
func (fw *forwarder) ReceiveForwardReply(now timing.Time, from object.NodeID, m *wire.ForwardReply) {
	op := fw.ops.Find(m.ID)
	if op == nil || op.Phase != inflight.Forwarding || m.Asker != fw.Opts.Inc || !slices.Contains(op.Forward.Tried, from) {
		return
	}
	if fw.Out.Outdated(from, &m.Header, m.Status) {
		op.Forward.Fenced = true
		return
	}
	r := op.Req
	if leadsNowhere(m.Status) {
		fw.txns.EndDetour(from)
	}
	var err error
	switch m.Status {
	case wire.StatusOK:
		if r.Try().Born != 0 {
			r.TakeReceipt(m.Body)
		} else {
			r.Op.Needs().Forward.TakeReply(m.Body)
		}
	case wire.StatusUnavailable:
		err = &quorum.UnavailableError{Count: count(m.Count)}
	case wire.StatusOverloaded:
		err = request.ErrOverloaded
	case wire.StatusTimeout:
		timeout := op.TimeoutError()
		timeout.Acks, err = count(m.Count), timeout
	case wire.StatusExpired:
		if op.Forward.Limit == 0 { // a read has met that node's ceiling, which the next try raises
			err = request.ErrClockCeiling
			break
		}
		if op.Delayed && now < op.Deadline() || fw.ops.WaitsForBusy(now, op) {
			r.Slack = 2 * (now - op.Forward.SentAt)
			fw.dispatcher.BeginAgain(now, op) // large work has used up its time to start
			return
		}
		if now < op.Forward.LimitAt && r.Passes == 0 && (m.HLC > op.Forward.Limit || op.Forward.Repeatable && r.Try().Born == 0) {
			r.Passes++
			fw.dispatcher.BeginAgain(now, op) // that node's clock was ahead, and this node's has followed it now
			return
		}
		err = &request.TimeoutError{Acks: quorum.Count{Need: 1, Of: len(fw.Place.Replicas)}, Progress: request.NotStarted}
	case wire.StatusUnable, wire.StatusUnreachable:
		if from != op.Forward.Tried[len(op.Forward.Tried)-1] {
			return // a repeated refusal: the next owner may be running the operation
		}
		if len(m.Body) > 0 {
			fw.refusedByStore(op, from, &request.RemoteError{Text: string(m.Body)})
		} else {
			fw.refusedByOwner(now, op, m.Status)
		}
		return
	case wire.StatusEpoch, wire.StatusNotReplica, wire.StatusDrift:
		// It was not run there.
		if m.Status == wire.StatusEpoch && (op.Forward.Epoch < fw.Place.Ring.Epoch() || r.AtPrimary() && fw.dispatcher.choose(r) == fw.Place.Self && fw.Place.Leads()) {
			fw.dispatcher.BeginAgain(now, op)
			return
		}
		// To this node the one that should have is as good as unreachable.
		fw.ops.Detach(op)
		fw.dispatcher.unavailable(r)
		return
	default:
		err = &request.RemoteError{Text: string(m.Body)}
	}
	fw.ops.Detach(op)
	fw.ops.Answer(r, err, 0)
}

// stopAwaiting gives a forward up if a message that was refused for its clock is its reply.
func (fw *forwarder) stopAwaiting(now timing.Time, from object.NodeID, m wire.Message) {
	reply, ok := m.(*wire.ForwardReply)
	if !ok || reply.Asker != fw.Opts.Inc {
		return
	}
	if op := fw.ops.Find(reply.ID); op != nil && op.Phase == inflight.Forwarding && op.Forward.Awaits(from) {
		fw.forwardLost(now, op)
	}
}

// forwardLost is for an operation whose node was found dead before it answered. A read goes to another; of a write nobody knows
// whether it ran.
func (fw *forwarder) forwardLost(now timing.Time, op *inflight.Op) {
	r := op.Req
	if r.Write {
		fw.ops.Timeout(op)
		fw.ops.Detach(op)
		return
	}
	if !fw.forwardToNext(now, op) {
		fw.ops.Detach(op)
		fw.dispatcher.unavailable(r)
	}
}

// withdraw stops waiting for a node that may still run an operation. A read begins again. The driver repeats a transaction or a blind write.
// Any other write keeps waiting, because it has no recovery, or one that takes longer than most pauses.
//
// Only the first try is withdrawn. Otherwise a transaction that makes each primary late would never end.
func (fw *forwarder) withdraw(now timing.Time, op *inflight.Op) {
	r := op.Req
	repeatable := op.Forward.Repeatable && !r.Repeats()
	recovered := repeatable && r.Recovers && fw.Place.NeedsPermission(r) && txn.MajorityMeets(r.WriteLevel.Level)
	switch {
	case !r.Write && r.SpanStep() == nil:
		fw.dispatcher.BeginAgain(now, op)
	case (recovered || r.SpanStep() != nil) && fw.PromptMajority():
		fw.ops.Timeout(op)
		fw.ops.Detach(op)
	}
}

// forwardToNext forwards an operation to the first live owner that was not asked yet; false when there is none.
func (fw *forwarder) forwardToNext(now timing.Time, op *inflight.Op) bool {
	for i, id := range fw.Place.IDs[:fw.Place.Lead] {
		if i != fw.Place.Self && fw.Alive(id) && !op.WasAsked(id) {
			fw.forwardTo(now, op, id)
			return true
		}
	}
	return false
}

// setLimit names a write that is being forwarded, and sets its limit. If its node would wait for the limit after a failure, the write has half
// of its time to get a stamp: storing it and replying take as many messages as forwarding and gathering do.
func setLimit(r *request.Call, m *wire.Forward, en *local.Env) (untilLimit timing.Time) {
	ms, own := int64(m.Budget), wire.Origin{Node: en.Opts.ID, Inc: m.Asker, ID: m.ID}
	switch o := r.Op.Needs().Recovery; {
	case r.From.Node != 0: // this node passes on another node's write
		m.Origin, m.Try = r.From.Origin, r.From.Try
	case r.Repeat != nil:
		m.Origin, m.Try = r.Repeat.Origin, r.Repeat.Try
	case r.InRegister() || isBlindAtMajority(r, en):
		m.Origin, m.Try.Born, ms = own, m.HLC, ms+int64(r.Slack/timing.Millisecond)
	case o != nil && o.Pops():
		m.Origin, ms = own, ms/2+int64(r.Slack/timing.Millisecond)
	}
	m.Limit = m.HLC.Add(ms).EndOfMilli()
	if r.From.Origin.Node != 0 {
		m.Limit = min(m.Limit, r.From.Limit)
	}
	return timing.Time(ms) * timing.Millisecond
}

// isBlindAtMajority reports whether a plain write will run as a tentative write or as a transaction.
func isBlindAtMajority(r *request.Call, en *local.Env) bool {
	return en.Place.NeedsPermission(r) && r.Op.Reads().Blind
}

// relays sends a transaction or a flush around a cut link, and reports whether it has dealt with the request. first is the primary in this node's view.
func (fw *forwarder) relays(now timing.Time, r *request.Call, first int) bool {
	tx := &fw.txns
	switch {
	case !r.AtLeader() || first < 0:
		return false
	case first == fw.Place.Self:
		if !tx.TakesDetour() || !r.MayRelay() || r.From.Node == tx.DetourVia() {
			return false
		}
		fw.forward(now, r, tx.DetourVia())
	case !r.From.Relay || !fw.Place.Leads():
		return false
	case fw.Place.IDs[first] == r.From.Node: // the sender's detour leads nowhere
		fw.ops.Refuse(r, request.ErrMoved)
	default:
		fw.forward(now, r, fw.Place.IDs[first])
	}
	return true
}

// asksRelay reports whether a transaction goes to an owner only because this node cannot reach the earlier owners.
func (fw *forwarder) asksRelay(r *request.Call, to object.NodeID) bool {
	at := slices.Index(fw.Place.IDs, to)
	if at <= 0 || !r.MayRelay() {
		return false
	}
	if fw.txns.DetourVia() == to {
		return true
	}
	earlier, dead := fw.Place.IDs[:at], func(id object.NodeID) bool { return id != fw.Opts.ID && !fw.Alive(id) }
	return !r.From.Relay && slices.ContainsFunc(earlier, dead) && !slices.ContainsFunc(earlier, fw.Healthy) && at < fw.Place.Lead
}

// leadsNowhere reports whether the status of a ForwardReply ends a detour. A timeout does not: this node's own last ballot may have caused
// it, and the next ballot would cause the next timeout.
func leadsNowhere(s wire.Status) bool {
	return s == wire.StatusUnavailable || s == wire.StatusUnable || s == wire.StatusEpoch || s == wire.StatusNotReplica || s == wire.StatusDrift
}

// An owner whose own rows are damaged or unreachable lets another owner run the operation: nothing was stored, and a quorum of the others can answer.

// refuseHere answers with an error of an operation of which nothing was stored, unless another owner may run it.
func (fw *forwarder) refuseHere(now timing.Time, r *request.Call, err error) {
	if !fw.passesOn(r, err) {
		fw.ops.Refuse(r, err)
		return
	}
	fw.Stats.Passed++
	op := fw.ops.Create(r)
	op.Phase, op.Self = inflight.Forwarding, -1
	op.Forward.Tried = append(op.Forward.Tried, fw.Opts.ID)
	fw.ops.List(op)
	if !fw.tryNext(now, op) {
		fw.ops.Detach(op)
		fw.ops.Refuse(r, err)
	}
}

// passesOn reports whether an error is about this node's rows only, and another owner can be asked.
func (fw *forwarder) passesOn(r *request.Call, err error) bool {
	if r.Op.Needs().Forward == nil || r.From.Node != 0 || !r.MayRunElsewhere(err) {
		return false
	}
	for i, id := range fw.Place.IDs[:fw.Place.Lead] {
		if i != fw.Place.Self && fw.Alive(id) {
			return true
		}
	}
	return false
}

// lacksKeys reports whether the key rows of a write are unreachable here. Without that check, each write of a cold key would move the
// permission to write and the ballot to owners that cannot use them.
func (fw *forwarder) lacksKeys(r *request.Call, reads *object.ReadSet) bool {
	return slices.ContainsFunc(reads.Keys, func(ref object.KeyRef) bool {
		_, err := fw.Peek(object.AppendRowKey(nil, fw.Opts.Secret, r.Slot, ref, nil))
		return errors.Is(err, object.ErrUnreachable)
	})
}

// refusedByStore goes on with a forwarded operation that an owner's store has refused with err.
func (fw *forwarder) refusedByStore(op *inflight.Op, owner object.NodeID, err error) {
	r := op.Req
	fw.ops.Detach(op)
	switch {
	case r.RefusedBy(owner): // it has not given up the permission to write yet, so the driver tries again later
		fw.dispatcher.unavailable(r)
	case (local.Reserve{Env: fw.Env}).OthersSuffice(r, owner):
		fw.ops.BeginWithout(r, owner)
	default:
		fw.ops.Refuse(r, err)
	}
}

// refusedByOwner goes on with a forwarded operation whose rows an owner cannot read.
func (fw *forwarder) refusedByOwner(now timing.Time, op *inflight.Op, s wire.Status) {
	r := op.Req
	r.StandsIn = r.StandsIn || s == wire.StatusUnreachable
	passed := fw.tryNext(now, op)
	if passed {
		return
	}
	fw.ops.Detach(op)
	if s == wire.StatusUnreachable {
		fw.ops.Refuse(r, object.ErrUnreachable)
	} else {
		fw.dispatcher.unavailable(r)
	}
}

// tryNext gives a forwarded operation to a replica that was not asked yet, which may be this node. It returns false if no replica is left.
// The tries are limited, because replicas that disagree about the primary could pass an operation back and forth for ever.
func (fw *forwarder) tryNext(now timing.Time, op *inflight.Op) bool {
	r := op.Req
	if r.Passes++; r.Passes > 2*len(fw.Place.IDs) {
		return false
	}
	if fw.Place.Leads() && !op.WasAsked(fw.Opts.ID) && !fw.dispatcher.voter.IsLost() && fw.dispatcher.closed == notClosed {
		fw.ops.Detach(op)
		fw.dispatcher.runAsOwner(now, r)
		return true
	}
	return fw.forwardToNext(now, op)
}
