package inflight

import (
	"errors"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Refuse answers with an error of an operation of which nothing was stored.
func (ot *Table) Refuse(r *request.Call, err error) {
	var unavailable *quorum.UnavailableError
	if errors.As(err, &unavailable) {
		ot.Stats.Unavailable++
	}
	ot.Answer(r, err, 0)
}

// Answer finishes a request: with err, or with the reply that it holds once batch is durable.
func (ot *Table) Answer(r *request.Call, err error, batch uint64) {
	if err != nil && r.Members == nil {
		if refusal, ok := errors.AsType[*request.StoreError](err); ok {
			if err = ot.ownRefusal(r, refusal); err == nil {
				return
			}
		}
	}
	r.Err = err
	switch {
	case r.Members != nil:
		ot.answerMembers(r, err, batch)
	case ot.Out.Current.Req == r:
		r.Finished, r.Seq = true, batch
	case r.From.Node != 0 && r.NeedsDriver():
		ot.handOver(r, batch)
	case r.Offer != nil && err == nil:
		r.Offer.Answer(r)
	case r.From.Node != 0:
		ot.Out.Release(batch, local.Held{Message: ot.ForwardReply(r)})
		ot.Retire(r)
	default:
		ot.Out.Release(batch, local.Held{Request: r})
	}
}

// Timeout answers that nobody knows whether the operation takes effect, before its deadline: nothing can make it succeed any
// more.
func (ot *Table) Timeout(op *Op) {
	ot.Stats.Timeouts++
	ot.Stats.Lost++
	ot.Answer(op.Req, op.TimeoutError(), 0)
}

// Succeed answers an operation with its reply once batch is durable. A transaction may have to wait for a round first.
func (ot *Table) Succeed(op *Op, batch uint64) {
	if op.Lock != nil && !op.Lock.Confirmed(op) {
		op.Phase = Confirming
		return
	}
	ot.Answer(op.Req, nil, batch)
	ot.Linger(op)
}

// answerMembers gives the outcome of a batch to each member.
func (ot *Table) answerMembers(r *request.Call, err error, durable uint64) {
	_, ofOne := errors.AsType[*request.KeyLevelError](err) // only the member that has caused such an error is to get it
	ofOne = ofOne || errors.Is(err, outbox.ErrFull) || errors.Is(err, outbox.ErrManyEvents)
	if ofOne || errors.Is(err, object.ErrMemory) || errors.Is(err, request.ErrDiskFull) || errors.Is(err, object.ErrUnreachable) {
		for _, member := range r.Members {
			member.Unbatched = true
		}
		ot.Dissolve(r.Members)
		return
	}
	if errors.Is(err, request.ErrOtherTry) {
		ot.Dissolve(r.Members)
		return
	}
	if errors.Is(err, request.ErrPastLimit) {
		err = &request.TimeoutError{Progress: request.NotStarted}
	}
	timeout, _ := errors.AsType[*request.TimeoutError](err)
	for _, member := range r.Members {
		if err != nil && !member.Write { // a read does not fail because the writes have
			member.Unbatched, member.ReadLocks = true, false
			ot.BeginLater(member)
			continue
		}
		if timeout != nil {
			own := *timeout
			own.Attempt.Origin, err = member.Origin, &own
		}
		ot.Answer(member, err, durable)
	}
}

// handOver gives a peer's request to the driver. The peer is notified that the driver may have to walk over all elements.
func (ot *Table) handOver(r *request.Call, batch uint64) {
	var walk timing.Work
	for i := range r.Exec.View.Keys {
		if k := &r.Exec.View.Keys[i]; k.Long && r.Err == nil {
			walk.Rows += k.Alive()
		}
	}
	if u := request.Unwalked(r.Err); u != nil {
		walk.Rows = u.Elements
	}
	ot.announceDelay(r, r.Postpone(walk.Time(), request.ForWork))
	ot.Out.Release(batch, local.Held{Request: r})
}

// ForwardReply puts what became of a request into words for the node that forwarded it.
func (ot *Table) ForwardReply(r *request.Call) local.Envelope {
	m := &wire.ForwardReply{Header: ot.Out.Reply(&r.From.Header)}
	unavailable, isUnavailable := errors.AsType[*quorum.UnavailableError](r.Err)
	timeout, isTimeout := errors.AsType[*request.TimeoutError](r.Err)
	level, isLevel := errors.AsType[*quorum.LevelError](r.Err)
	_, refused := errors.AsType[*request.StoreError](r.Err)
	switch err := r.Err; {
	case err == nil && r.From.Receipt != nil:
		m.Body = r.From.Receipt.Reply
	case err == nil:
		m.Body = request.Conclude(nil, r.Op)
	case refused:
		m.Status, m.Body = wire.StatusUnable, ot.errorWords(r.Op, err)
	case errors.Is(err, request.ErrClockCeiling), r.From.Limit != 0 && request.StartsAgain(err):
		m.Status = wire.StatusExpired
	case isUnavailable:
		m.Status, m.Count = wire.StatusUnavailable, wireCount(unavailable.Count)
	case errors.Is(err, request.ErrMoved):
		m.Status = wire.StatusEpoch
	case r.MayRunElsewhere(err):
		m.Status = local.UnableStatus(err)
	case isTimeout:
		m.Status, m.Count = wire.StatusTimeout, wireCount(timeout.Acks)
	case errors.Is(err, request.ErrOverloaded):
		// Nothing was stored: it may be sent again.
		m.Status = wire.StatusOverloaded
	case isLevel:
		m.Status, m.Body = wire.StatusLevel, ot.errorWords(r.Op, err)
		m.Count = wire.Count{Need: uint8(level.Need), Have: uint8(level.Have), DC: level.DC}
	default:
		m.Status, m.Body = wire.StatusError, ot.errorWords(r.Op, err)
	}
	return local.Envelope{To: r.From.Node, Message: m}
}

// errorWords puts an error into the operation's own words, or else into those of Options.Errors.
func (ot *Table) errorWords(op request.Op, err error) []byte {
	if own := op.Needs().Errors; own != nil {
		return own.AppendError(nil, err)
	}
	return ot.Opts.Errors.AppendError(nil, err)
}

func wireCount(c quorum.Count) wire.Count {
	return wire.Count{Have: uint8(c.Have), Need: uint8(c.Need), Of: uint8(c.Of), DC: c.DC}
}
