package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/internal/hint"
	"github.com/rondokv/rondo/cluster/dynamo/internal/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/internal/local"
	"github.com/rondokv/rondo/cluster/dynamo/internal/request"
	"github.com/rondokv/rondo/cluster/dynamo/internal/timing"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// The primary of a partition is its first live and healthy owner, and nodes can disagree on that. So a node runs writes of QUORUM
// and above only with the permission of every other owner that can be reached. It asks the owners whose permission it lacks:
//
//	b takes a for dead, a is not     b asks a: a finishes the writes under way, begins no others and gives permission; b goes on
//	a is back, b takes it for dead   a asks b: "I am the primary". a forwards its operations to b
//	a is back, b knows it            a asks b: b finishes the writes under way and gives permission; a goes on
//	b has hints for a yet            a asks b: "I am the primary", until they are delivered
//	a is dead                        it cannot be asked: b goes on at once
//
// This is the mutual exclusion of Ricart and Agrawala (1981). A permission lasts until the node that gave it asks for one in
// turn (Carvalho and Roucairol, 1983). When two nodes ask each other, the one that is earlier on the preference list goes
// first. There is no majority and no lease: two nodes that cannot reach each other both run writes.
//
// A former owner finishes the writes that it has stored, so its permission is needed as long as it is a member. Otherwise:
//
//	copying    a stores an INCR, and its rows are under way
//	reading    d is the primary. It gets no write, so it asks nobody
//	stable     d runs an INCR on the old value. Then it acks the rows of a: both clients get the same answer

// AskClaim is the question for a permission, as wire.Ask.What: flags u8 -> verdict u8. Flag 1 says that the asker has bypassed
// the other node: it could not reach it, and runs writes without its permission. Verdict 1 gives permission. Verdict 2 says
// that the other node is the primary.
const AskClaim = 6

const (
	claimBypassed = 1 // flag

	claimGiven   = 1 // verdicts
	claimRefused = 2

	// deferFor is how long a refused node forwards operations to the primary before it asks again.
	deferFor = 50 * Millisecond
	// askAgainAfter is how long an answer is awaited before the question is first repeated.
	askAgainAfter = 50 * Millisecond
	// permissionTimeout is longer than it takes to find a silent node dead, which ends the wait. So it passes only when a node
	// is up and never answers.
	permissionTimeout = 2000 * Millisecond
	// yieldFor is how long a node whose store has refused an operation leaves the writes to the owner that has taken over.
	yieldFor = 1000 * Millisecond
)

// ClaimOf returns the partition that such a question or its answer is for, false for any other message.
func ClaimOf(m wire.Message) (ring.Partition, bool) {
	if ask, ok := m.(*wire.Ask); ok {
		return ring.Partition(ask.Partition), ask.What == AskClaim
	}
	answer, ok := m.(*wire.Answer)
	if !ok || answer.ID&local.ClaimIDs == 0 || answer.ID&local.RoundIDs != 0 {
		return 0, false
	}
	return local.AskedPartition(answer.ID), true
}

// claim is a node's right to run the writes of a partition.
type claim struct {
	*local.Env
	ops   *inflight.Table
	txns  *transactions
	hints *hint.Store

	missing  []missing // permissions; none: this node may run them
	*contest           // nil until a permission is asked for, here or by another owner: most partitions never need one
}

// missing is an owner or a former owner whose permission this node lacks.
type missing struct {
	node     object.NodeID
	question uint64 // the number of the open question; 0: it was not asked
}

// contest is the state of a claim that several owners have made.
type contest struct {
	questions uint64 // asked so far

	// While questions are open:
	since Time // when the first was sent
	again Time // when they are repeated: a connection may have broken
	until Time // when they are given up; 0: none is open

	bypassed      []object.NodeID // the owners that could not be asked and have not been told yet
	timesBypassed uint64          // how often another owner may have run writes without this node's permission
	losses        uint64          // how often this node has lost a permission
	deferred      []deferred      // the owners that get permission once this node's writes have ended

	primary      object.NodeID // the owner that refused permission, since it is the primary
	primaryUntil Time          // until when operations are forwarded to it

	refusal      error      // of this node's store, for a client's operation
	refusalUntil object.HLC // until when this node does not ask for permission, since its store would refuse again

	decided bool // set while an operation begins that has waited for the answers: it does not wait again
}

// deferred is a question that is answered later.
type deferred struct {
	from   object.NodeID
	header wire.Header
}

// contested returns the state of the partition's contest, and makes it when there is none.
func (c *claim) contested() *contest {
	if c.contest == nil {
		c.contest = new(contest)
	}
	return c.contest
}

// asking reports whether this node waits for permissions.
func (c *claim) asking() bool { return c.contest != nil && c.until != 0 }

// Defers reports whether other owners wait for this node's permission.
func (c *claim) Defers() bool { return c.contest != nil && len(c.deferred) > 0 }

// silent reports whether an owner has not answered a question yet.
func (c *claim) silent(id object.NodeID) bool {
	return c.asking() && slices.ContainsFunc(c.missing, func(m missing) bool { return m.node == id })
}

// Bypasses returns contest.timesBypassed.
func (c *claim) Bypasses() uint64 {
	if c.contest == nil {
		return 0
	}
	return c.timesBypassed
}

// LossCount returns contest.losses.
func (c *claim) LossCount() uint64 {
	if c.contest == nil {
		return 0
	}
	return c.losses
}

// storeRefused records that this node's store has refused a client's operation.
func (c *claim) storeRefused(err error) {
	if c.Single || c.Opts.Disks != nil && c.Opts.Disks.Full(c.Opts.ID) { // the other nodes hear of a full disk, and of its end
		return
	}
	c.contested()
	c.refusal, c.refusalUntil = err, object.HLCOf(c.Host.Now().Millis()+int64(yieldFor/Millisecond))
}

// yields reports whether a request gets the store's last refusal without a try. The try would take the permission from another owner, and
// so end the locks of that owner's transactions over several slots.
func (c *claim) yields(r *request.Call) bool {
	return c.Host.Now() < c.refusalUntil && len(c.missing) > 0 && (local.Reserve{Env: c.Env}).OthersSuffice(r, c.Opts.ID)
}

// losePermissions takes the permissions of some nodes from this node.
func (c *claim) losePermissions(of []object.NodeID) {
	for _, id := range of {
		c.losePermission(id)
	}
}

func (c *claim) losePermission(of object.NodeID) {
	if c.contest != nil {
		c.losses++
	}
	if i := slices.IndexFunc(c.missing, func(m missing) bool { return m.node == of }); i >= 0 {
		c.missing[i].question = 0
	} else if of != c.Opts.ID {
		c.missing = append(c.missing, missing{node: of})
	}
}

// ringChanged takes the claim into a later epoch. before is the placement that the partition had until now.
func (c *claim) ringChanged(before *local.Placement) {
	if before.Self < 0 {
		c.missing = nil // or it would grow by the owners of every ring
	}
	if before.Self < 0 || c.Place.Ring.Epoch() > before.Ring.Epoch()+1 {
		// Others have agreed without this node.
		c.losePermissions(c.Place.IDs)
		c.losePermissions(before.IDs)
	}
	// A node leaves the ring only after its writes have ended: see clearWithNext.
	c.missing = slices.DeleteFunc(c.missing, func(m missing) bool { return !c.Place.IsMember(m.node) })
	if c.contest == nil {
		return
	}
	c.primaryUntil = 0 // the primary may not know this ring yet
	switch {
	case c.Place.Since > before.Ring.Epoch():
		c.until = 0 // the operations that wait for the open questions begin again
	case c.asking() && len(c.missing) == 0:
		c.take()
	}
}

// beginAsking opens the questions for the missing permissions.
func (c *claim) beginAsking(now Time) {
	c.contested().since = now
	c.until = now + permissionTimeout
	c.askPermissions(now)
}

// askPermissions asks every owner whose permission is missing.
func (c *claim) askPermissions(now Time) {
	c.again = now + timing.RepeatPause(askAgainAfter, now-c.since)
	c.Agenda.Wake(min(c.again, c.until))
	budget := uint32(max(1, (c.until-now)/Millisecond))
	for i := range c.missing {
		m := &c.missing[i]
		if m.question == 0 {
			c.questions++
			m.question = c.questions
		}
		c.send(m.node, m.question, 0, budget)
	}
}

// send sends a question. Number 0 asks nothing: it only brings the flags.
func (c *claim) send(to object.NodeID, question uint64, flags byte, budget uint32) {
	id := c.Place.AskID(question & (local.RoundIDs - 1))
	c.Out.Send(to, &wire.Ask{Header: c.Out.Header(id, budget), What: AskClaim, Body: []byte{flags}})
}

// wake sets the timer for the open questions.
func (c *claim) wake() {
	if c.asking() {
		c.Agenda.Wake(min(c.again, c.until))
	}
}

// tick repeats questions that are not answered, and in the end bypasses the owners that do not answer.
func (c *claim) tick(now Time) {
	switch {
	case !c.asking():
	case c.until <= now && slices.ContainsFunc(c.missing, func(m missing) bool { return c.BusyUntil(m.node) > now }):
		c.until = now + askAgainAfter // the question may be waiting behind a large step
		if c.again <= now {
			c.askPermissions(now)
		}
		c.wake()
	case c.until <= now:
		for _, m := range c.missing {
			c.bypass(m.node)
		}
		c.take()
	case c.again <= now:
		c.askPermissions(now)
	}
}

// receive answers an owner that asks for permission, or that has bypassed this node.
func (c *claim) receive(now Time, from object.NodeID, m *wire.Ask) {
	c.contested()
	// It does not run writes, or it would not ask.
	c.bypassed = slices.DeleteFunc(c.bypassed, func(id object.NodeID) bool { return id == from })
	switch {
	case len(m.Body) > 0 && m.Body[0]&claimBypassed != 0:
		c.timesBypassed++ // what this node has gathered may be older than what the other has written
		c.losePermission(from)
		c.answer(from, &m.Header, claimGiven)
	case c.IsPrimary() && !c.Host.Alive(from) && c.Place.Precedes(from),
		m.Epoch == uint64(c.Place.Ring.Epoch()) && c.keepsLead(from):
		c.answer(from, &m.Header, claimRefused)
	case c.asking() && c.Place.Precedes(from) && c.ops.Drained():
		c.answer(from, &m.Header, claimGiven)
		c.losePermission(from)
		c.askPermissions(now)
	default:
		c.deferred = slices.DeleteFunc(c.deferred, func(d deferred) bool { return d.from == from })
		c.deferred = append(c.deferred, deferred{from, m.Header})
		if c.txns.HoldsKeys() {
			c.txns.Kick() // see blocksPermission
		}
	}
}

// keepsLead reports whether this node goes on as the primary in place of one that is back, and has yet to get what it has missed: a pop there would
// begin with elements that are long gone.
func (c *claim) keepsLead(from object.NodeID) bool {
	return !c.hints.Empty() && c.Place.Leads() && !c.asking() && len(c.missing) == 0 && c.Place.Precedes(from) && c.hints.KeepsFor(from) &&
		!c.Sick(c.Opts.ID) && !(local.Reserve{Env: c.Env}).Relieves(c.Opts.ID)
}

// answerDeferred gives permission to the owners that wait for it, once this node's writes have ended. It reports whether
// operations that wait here are to begin again.
func (c *claim) answerDeferred() bool {
	if !c.Defers() || c.asking() || len(c.Agenda.Works) > 0 || !c.ops.Drained() {
		return false
	}
	for _, d := range c.deferred {
		c.answer(d.from, &d.header, claimGiven)
		c.losePermission(d.from)
	}
	c.deferred = c.deferred[:0]
	c.wakeWaiting()
	return len(c.Agenda.Works) > 0
}

func (c *claim) answer(to object.NodeID, h *wire.Header, verdict byte) {
	c.Out.Send(to, &wire.Answer{Header: c.Out.Reply(h), Body: []byte{verdict}})
}

// receiveAnswer takes the answer of an owner that was asked, or that was told that it is bypassed.
func (c *claim) receiveAnswer(now Time, from object.NodeID, m *wire.Answer) {
	if c.contest == nil || m.Asker != c.Opts.Inc {
		return
	}
	if m.Status == wire.StatusEpoch {
		c.Out.Outdated(from, &m.Header, m.Status)
		return // one of the two is behind, and will not be for long
	}
	question := m.ID & (local.RoundIDs - 1)
	if question == 0 {
		c.bypassed = slices.DeleteFunc(c.bypassed, func(id object.NodeID) bool { return id == from })
		return
	}
	if !slices.Contains(c.missing, missing{from, question}) {
		return
	}
	if m.Status == wire.StatusOK && len(m.Body) > 0 && m.Body[0] == claimRefused {
		c.until, c.primary, c.primaryUntil = 0, from, now+deferFor
		c.wakeWaiting()
		return
	}
	c.needNoMore(from)
}

// needNoMore is for an owner that has given permission, or is bypassed.
func (c *claim) needNoMore(from object.NodeID) {
	c.missing = slices.DeleteFunc(c.missing, func(m missing) bool { return m.node == from })
	if c.asking() && len(c.missing) == 0 {
		c.take()
	}
}

// take is for when no permission is missing any more, or waited for.
func (c *claim) take() {
	c.missing, c.until, c.primaryUntil = c.missing[:0], 0, 0
	c.wakeWaiting()
}

// wakeWaiting lets the operations begin again that have waited for the decision which node runs them.
func (c *claim) wakeWaiting() {
	c.ops.ForEach(local.Work{Kind: local.WorkClaim}, func(op *inflight.Op) bool { return op.Phase == inflight.Claiming })
}

// stopAwaiting bypasses an owner if a message that was refused for its clock is its answer.
func (c *claim) stopAwaiting(from object.NodeID, m wire.Message) {
	if _, claims := ClaimOf(m); claims && m.Kind() == wire.KindAnswer {
		c.cannotAsk(from)
	}
}

func (c *claim) cannotAsk(id object.NodeID) {
	if c.silent(id) {
		c.bypass(id)
		c.needNoMore(id)
	}
}

// bypass takes note that this node runs writes without the permission of an owner, which may run writes as well.
func (c *claim) bypass(id object.NodeID) {
	if !slices.Contains(c.bypassed, id) {
		c.bypassed = append(c.bypassed, id)
	}
}

// notifyBypassed tells a node that it was bypassed, if it was. It must know before it gets any answer of this node, to gather anew.
func (c *claim) notifyBypassed(to object.NodeID) {
	if c.contest != nil && len(c.bypassed) > 0 && slices.Contains(c.bypassed, to) {
		c.send(to, 0, claimBypassed, 0)
	}
}
