package repair

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/transfer"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/cluster/wire/audit"
	"github.com/rondokv/rondo/datatype/object"
)

// auditPass is a comparison of all stored rows, which the primary conducts range by range.
type auditPass struct {
	*local.Env
	self *auditOwner

	restart bool          // it ignores the stored positions
	owners  []auditMember // of the last complete range
	next    []byte        // where that range has ended
	run     *auditRange   // nil between ranges
	ended   bool
}

// auditMember is an owner that takes part in a range, with its reply to audit.Open.
type auditMember struct {
	id object.NodeID
	audit.Reply
}

func sameMembers(a, b []auditMember) bool {
	return slices.EqualFunc(a, b, func(a, b auditMember) bool { return a.id == b.id && a.Token == b.Token })
}

// auditRange is the audit of one range, in the stages of package audit.
type auditRange struct {
	stage    audit.Stage
	span     object.Span
	differs  object.Span   // includes all differences that Gather has met
	owners   []auditMember // this node is the first
	waits    []int         // indexes of the owners that the stage waits for
	question uint64
	again    timing.Time
	until    timing.Time
}

// beginRange begins the next range, with the owners that are alive.
func (ap *auditPass) beginRange(now timing.Time) {
	r := &auditRange{span: ap.Place.Span(), owners: []auditMember{{id: ap.Opts.ID}}, until: now + ap.Opts.Limits.RoundTimeout}
	for _, id := range ap.Place.IDs {
		if id != ap.Opts.ID && ap.Alive(id) {
			r.owners = append(r.owners, auditMember{id: id})
		}
	}
	ap.run = r
	ap.enter(now, audit.Open)
}

func (ap *auditPass) enter(now timing.Time, s audit.Stage) {
	r := ap.run
	r.stage, r.again, r.question = s, now, ap.Out.NextID()&(local.RoundIDs-1)
	for i := range r.owners {
		if i > 0 || s == audit.Open || s == audit.Store {
			r.waits = append(r.waits, i)
		}
	}
	if len(r.waits) == 0 {
		ap.nextStage(now)
	}
	ap.Agenda.Wake(now)
}

func (ap *auditPass) nextStage(now timing.Time) {
	r := ap.run
	if r.stage == audit.Open {
		r.span.Lo = ap.start()
	}
	if r.stage < audit.Spread || r.stage == audit.Spread && ap.complete(r.owners) {
		ap.enter(now, r.stage+1)
		return
	}
	ap.Audits.Ranges++
	ap.restart = ap.restart && r.stage != audit.Store
	ap.run, ap.owners, ap.next, ap.ended = nil, r.owners, r.span.Hi, bytes.Equal(r.span.Hi, ap.Place.Span().Hi)
}

// complete reports whether all owners take part. Otherwise the rows are repaired, but no position is stored.
func (ap *auditPass) complete(owners []auditMember) bool { return len(owners) == len(ap.Place.IDs) }

// start returns where the range begins: after the previous range, but never after the position of an unaudited owner.
func (ap *auditPass) start() []byte {
	r := ap.run
	from := r.span.Hi
	switch continues := sameMembers(ap.owners, r.owners); {
	case continues && !ap.complete(r.owners):
		return ap.next
	case continues:
		from = ap.next
	case ap.restart:
		return r.span.Lo
	case r.routine():
		return r.owners[0].Position
	}
	for _, o := range r.owners {
		if !o.Audited {
			from = object.MinKey(from, o.Position)
		}
	}
	return from
}

func (r *auditRange) routine() bool {
	return !slices.ContainsFunc(r.owners, func(o auditMember) bool { return !o.Audited })
}

// ask asks for what the stage needs. It may add to the batch.
func (ap *auditPass) ask(now timing.Time) {
	r := ap.run
	if now >= r.until || !ap.IsPrimary() || slices.ContainsFunc(r.owners[1:], func(o auditMember) bool { return !ap.Alive(o.id) }) {
		ap.abortRange()
		return
	}
	r.again = now + ap.Opts.Limits.RoundAsk
	ap.Agenda.Wake(r.again)
	q := audit.Request{Stage: r.stage, Routine: r.routine(), Range: r.span}
	if r.stage == audit.Gather {
		ap.gather(now, &q)
		return
	}
	if r.stage == audit.Spread { // where no rows differ, the owners only sync
		q.Range.Hi = q.Range.Lo
		if r.differs.Lo != nil {
			q.Range = r.differs
		}
	}
	for _, i := range slices.Backward(r.waits) { // this node is the last, since its reply may end the stage
		q.Token = r.owners[i].Token
		if i == 0 {
			reply, _ := ap.self.perform(now, transfer.CopyOf{}, &q)
			ap.replied(now, i, reply)
			return
		}
		h := ap.Out.Header(ap.Place.AskID(local.RoundIDs|r.question), uint32(ap.Opts.Limits.RoundAsk/timing.Millisecond))
		ap.Out.Send(r.owners[i].id, &wire.Ask{Header: h, What: AskRound, Body: q.Append(nil)})
	}
}

// gather copies from one owner after the other. Each copy may shorten the range.
func (ap *auditPass) gather(now timing.Time, q *audit.Request) {
	r := ap.run
	i := r.waits[0]
	q.Token = r.owners[0].Token
	reply, done := ap.self.perform(now, transfer.CopyOf{From: r.owners[i].id, Number: r.question}, q)
	if !done {
		return
	}
	if reply.Token != 0 {
		end, differs := ap.self.transfers.Audited()
		r.span.Hi, r.differs, r.again = end, transfer.Hull(r.differs, differs), now
		ap.Agenda.Wake(now)
	}
	ap.replied(now, i, reply)
}

func (ap *auditPass) receiveAnswer(now timing.Time, from object.NodeID, m *wire.Answer) {
	r := ap.run
	i := slices.IndexFunc(r.owners, func(o auditMember) bool { return o.id == from })
	if m.Asker != ap.Opts.Inc || m.ID&(local.RoundIDs-1) != r.question || r.stage == audit.Gather || !slices.Contains(r.waits, i) {
		return
	}
	ap.Out.Outdated(from, &m.Header, m.Status)
	if m.Status != wire.StatusOK {
		ap.abortRange()
		return
	}
	ap.replied(now, i, audit.ParseReply(m.Body, ap.Place.Span()))
}

func (ap *auditPass) replied(now timing.Time, owner int, reply audit.Reply) {
	r := ap.run
	if reply.Token == 0 {
		ap.abortRange()
		return
	}
	if r.stage == audit.Open {
		r.owners[owner].Reply = reply
	}
	r.waits = slices.DeleteFunc(r.waits, func(i int) bool { return i == owner })
	if len(r.waits) == 0 {
		ap.nextStage(now)
	}
}

func (ap *auditPass) abortRange() {
	ap.run = nil
	ap.Audits.Failures++
	ap.self.transfers.CancelAudit()
}
