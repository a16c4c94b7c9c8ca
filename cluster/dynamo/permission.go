package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/hint"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/sickness"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// The primary of a partition is its first live and healthy owner, and nodes can disagree on that. So a node runs writes of QUORUM
// and above only with the permission of every other owner, or behind a fence. It asks the owners whose permission it lacks:
//
//	b takes a for dead, a is not     b asks a: a finishes the writes under way, begins no others and gives permission; b goes on
//	a is back, b takes it for dead   a asks b: "I am the primary". a forwards its operations to b
//	a is back, b knows it            a asks b: b finishes the writes under way and gives permission; a goes on
//	b has hints for a yet            a asks b: "I am the primary", until they are delivered
//	a is dead, or overdue            b runs its writes as transactions behind a fence: see txn/fence.go
//
// This is the mutual exclusion of Ricart and Agrawala (1981). A permission lasts until the node that gave it asks for one in
// turn (Carvalho and Roucairol, 1983). When two nodes ask each other, the one that is earlier on the preference list goes
// first. No permission is ever taken without an answer, so at most one node has all permissions.
//
// A former owner finishes the writes that it has stored, so its permission is needed as long as it is a member. Otherwise:
//
//	copying    a stores an INCR, and its rows are under way
//	reading    d is the primary. It gets no write, so it asks nobody
//	stable     d runs an INCR on the old value. Then it acks the rows of a: both clients get the same answer

// AskPermission is the question for a permission, as wire.Ask.What: nothing -> verdict u8. Verdict 1 gives permission.
// Verdict 2 says that the other node is the primary.
const AskPermission = 6

const (
	permissionGiven   = 1 // verdicts
	permissionRefused = 2

	// deferFor is how long a refused node forwards operations to the primary before it asks again.
	deferFor = 50 * timing.Millisecond
	// askAgainAfter is how long an answer is awaited before the question is first repeated.
	askAgainAfter = 50 * timing.Millisecond
	// permissionTimeout is longer than it takes to find a silent node dead, which ends the wait. So it passes only when a node
	// is up and never answers.
	permissionTimeout = 2000 * timing.Millisecond
	// yieldFor is how long a node whose store has refused an operation leaves the writes to the owner that has taken over.
	yieldFor = 1000 * timing.Millisecond
)

// PermissionOf returns the partition that such a question or its answer is for, false for any other message.
func PermissionOf(m wire.Message) (ring.Partition, bool) {
	if ask, ok := m.(*wire.Ask); ok {
		return ring.Partition(ask.Partition), ask.What == AskPermission
	}
	answer, ok := m.(*wire.Answer)
	if !ok || answer.ID&local.AskIDs == 0 || answer.ID&local.RoundIDs != 0 {
		return 0, false
	}
	return local.AskedPartition(answer.ID), true
}

// permission is a node's right to run the writes of a partition. Each other owner has to give it.
type permission struct {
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
	// unreachable says that no write waits for the answer: the node had no link, or has not answered in time.
	unreachable bool
}

// contest is the state of a permission that several owners want.
type contest struct {
	questions uint64 // asked so far

	// While questions are open:
	since timing.Time // when the first was sent
	again timing.Time // when they are repeated: a connection may have broken. It also paces AskAgain
	until timing.Time // when they are given up; 0: none is open

	stalls   uint64     // how often this node has stood still with operations under way
	losses   uint64     // how often this node has lost a permission
	deferred []deferred // the owners that get permission once this node's writes have ended

	primary      object.NodeID // the owner that refused permission, since it is the primary
	primaryUntil timing.Time   // until when operations are forwarded to it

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
func (pm *permission) contested() *contest {
	if pm.contest == nil {
		pm.contest = new(contest)
	}
	return pm.contest
}

// Asking reports whether this node waits for permissions.
func (pm *permission) Asking() bool { return pm.contest != nil && pm.until != 0 }

// Lacks reports whether a permission is missing.
func (pm *permission) Lacks() bool { return len(pm.missing) > 0 }

// LacksFrom reports whether the permission of an owner is missing.
func (pm *permission) LacksFrom(id object.NodeID) bool { return pm.find(id) != nil }

func (pm *permission) find(id object.NodeID) *missing {
	if i := slices.IndexFunc(pm.missing, func(m missing) bool { return m.node == id }); i >= 0 {
		return &pm.missing[i]
	}
	return nil
}

// awaitsSome reports whether an owner whose permission is missing can be reached.
func (pm *permission) awaitsSome() bool {
	return slices.ContainsFunc(pm.missing, func(m missing) bool { return !m.unreachable })
}

// MayGoAround reports whether writes should not wait for the missing permissions, because all their owners are unreachable or overdue.
// Writes wait for an overdue owner if the other owners are no majority.
func (pm *permission) MayGoAround() bool {
	answers := func(m missing) bool { return !m.unreachable && !pm.PeerState(m.node).Overdue }
	if !pm.Lacks() || slices.ContainsFunc(pm.missing, answers) {
		return false
	}
	return !pm.awaitsSome() || pm.PromptMajority()
}

// Defers reports whether other owners wait for this node's permission.
func (pm *permission) Defers() bool { return pm.contest != nil && len(pm.deferred) > 0 }

// silent reports whether an owner has not answered a question yet.
func (pm *permission) silent(id object.NodeID) bool {
	return pm.Asking() && pm.LacksFrom(id)
}

// Stalls returns how often this node has stood still with operations under way. Another owner may have run writes during each stall.
func (pm *permission) Stalls() uint64 {
	if pm.contest == nil {
		return 0
	}
	return pm.stalls
}

// LossCount returns contest.losses.
func (pm *permission) LossCount() uint64 {
	if pm.contest == nil {
		return 0
	}
	return pm.losses
}

// storeRefused records that this node's store has refused a client's operation.
func (pm *permission) storeRefused(err error) {
	if pm.Single || pm.Opts.Disks.Full(pm.Opts.ID) { // the other nodes hear of a full disk, and of its end
		return
	}
	pm.contested()
	pm.refusal, pm.refusalUntil = err, pm.Host.Now().Add(int64(yieldFor/timing.Millisecond))
}

// yields reports whether a request gets the store's last refusal without a try. The try would take the permission from another owner, and
// so end the locks of that owner's transactions over several slots.
func (pm *permission) yields(r *request.Call) bool {
	return pm.Host.Now() < pm.refusalUntil && len(pm.missing) > 0 && (local.Reserve{Env: pm.Env}).OthersSuffice(r, pm.Opts.ID)
}

// losePermissions takes the permissions of some nodes from this node.
func (pm *permission) losePermissions(of []object.NodeID) {
	for _, id := range of {
		pm.losePermission(id)
	}
}

func (pm *permission) losePermission(of object.NodeID) {
	if pm.contest != nil {
		pm.losses++
	}
	if m := pm.find(of); m != nil {
		*m = missing{node: of}
	} else if of != pm.Opts.ID {
		pm.missing = append(pm.missing, missing{node: of})
	}
}

// ringChanged takes the permission into a later epoch. before is the placement that the partition had until now.
func (pm *permission) ringChanged(before *local.Placement) {
	if before.Self < 0 {
		pm.missing = nil // or it would grow by the owners of every ring
	}
	if before.Self < 0 || pm.Place.Ring.Epoch() > before.Ring.Epoch()+1 {
		// Others have agreed without this node.
		pm.losePermissions(pm.Place.IDs)
		pm.losePermissions(before.IDs)
	}
	// A node leaves the ring only after its writes have ended: see clearWithNext.
	pm.missing = slices.DeleteFunc(pm.missing, func(m missing) bool { return !pm.Place.IsMember(m.node) })
	if pm.contest == nil {
		return
	}
	pm.primaryUntil = 0 // the primary may not know this ring yet
	switch {
	case pm.Place.Since > before.Ring.Epoch():
		pm.until = 0 // the operations that wait for the open questions begin again
	case pm.Asking() && !pm.awaitsSome():
		pm.stopAsking()
	}
}

// ask makes sure that every reachable owner whose permission is missing has an open question.
func (pm *permission) ask(now timing.Time) {
	switch {
	case !pm.awaitsSome():
		pm.AskAgain(now)
	case !pm.Asking():
		pm.beginAsking(now)
	case slices.ContainsFunc(pm.missing, func(m missing) bool { return m.question == 0 }):
		pm.askPermissions(now)
	}
}

// AskAgain repeats the questions that no write waits for, if one of their owners seems to be alive.
func (pm *permission) AskAgain(now timing.Time) {
	due := pm.contest != nil && !pm.Asking() && now >= pm.again
	if due && slices.ContainsFunc(pm.missing, func(m missing) bool { return pm.Alive(m.node) }) {
		pm.askPermissions(now)
	}
}

// beginAsking opens the questions for the missing permissions.
func (pm *permission) beginAsking(now timing.Time) {
	pm.contested().since = now
	pm.until = now + permissionTimeout
	pm.askPermissions(now)
}

// askPermissions asks every owner whose permission is missing.
func (pm *permission) askPermissions(now timing.Time) {
	pm.again = now + timing.RepeatPause(askAgainAfter, now-pm.since)
	pm.wake()
	budget := timing.Budget(max(pm.until, pm.again) - now)
	for i := range pm.missing {
		m := &pm.missing[i]
		if m.question == 0 {
			pm.questions++
			m.question = pm.questions
		}
		id := pm.Place.AskID(m.question & (local.RoundIDs - 1))
		pm.Out.Send(m.node, &wire.Ask{Header: pm.Out.Header(id, budget), What: AskPermission})
	}
}

// wake sets the timer for the open questions.
func (pm *permission) wake() {
	if pm.Asking() {
		pm.Agenda.Wake(min(pm.again, pm.until))
	}
}

// tick repeats questions that are not answered, and in the end stops waiting for the owners that do not answer.
func (pm *permission) tick(now timing.Time) {
	switch {
	case !pm.Asking():
	case pm.until <= now && slices.ContainsFunc(pm.missing, func(m missing) bool { return pm.PeerState(m.node).BusyUntil > now }):
		pm.until = now + askAgainAfter // the question may be waiting behind a large step
		if pm.again <= now {
			pm.askPermissions(now)
		}
		pm.wake()
	case pm.until <= now:
		for i := range pm.missing {
			pm.missing[i].unreachable = true
		}
		pm.stopAsking()
	case pm.again <= now:
		pm.askPermissions(now)
	}
}

// receive answers an owner that asks for permission.
func (pm *permission) receive(now timing.Time, from object.NodeID, m *wire.Ask) {
	pm.contested()
	passedOver := !pm.Alive(from) || pm.PeerState(from).Sickness == sickness.Late
	switch {
	case pm.IsPrimary() && passedOver && pm.Place.Precedes(from),
		m.Epoch == uint64(pm.Place.Ring.Epoch()) && pm.keepsLead(from):
		pm.answer(from, &m.Header, permissionRefused)
	case pm.Asking() && pm.Place.Precedes(from) && pm.ops.Drained():
		pm.answer(from, &m.Header, permissionGiven)
		pm.losePermission(from)
		pm.askPermissions(now)
	default:
		pm.deferred = slices.DeleteFunc(pm.deferred, func(d deferred) bool { return d.from == from })
		pm.deferred = append(pm.deferred, deferred{from, m.Header})
		if pm.txns.Waiting() {
			pm.txns.Kick() // see blocksPermission
		}
	}
}

// keepsLead reports whether this node goes on as the primary in place of one that is back, and has yet to get what it has missed: a pop there would
// begin with elements that are long gone.
func (pm *permission) keepsLead(from object.NodeID) bool {
	return !pm.hints.Empty() && pm.Place.Leads() && !pm.Asking() && len(pm.missing) == 0 && pm.Place.Precedes(from) && pm.hints.KeepsFor(from) &&
		!pm.Sick(pm.Opts.ID) && !(local.Reserve{Env: pm.Env}).Relieves(pm.Opts.ID)
}

// answerDeferred gives permission to the owners that wait for it, once this node's writes have ended. It reports whether
// operations that wait here are to begin again.
func (pm *permission) answerDeferred() bool {
	if !pm.Defers() || pm.Asking() || len(pm.Agenda.Works) > 0 || !pm.ops.Drained() {
		return false
	}
	for _, d := range pm.deferred {
		pm.answer(d.from, &d.header, permissionGiven)
		pm.losePermission(d.from)
	}
	pm.deferred = pm.deferred[:0]
	pm.wakeWaiting()
	return len(pm.Agenda.Works) > 0
}

func (pm *permission) answer(to object.NodeID, h *wire.Header, verdict byte) {
	pm.Out.Send(to, &wire.Answer{Header: pm.Out.Reply(h), Body: []byte{verdict}})
}

// receiveAnswer takes the answer of an owner that was asked.
func (pm *permission) receiveAnswer(now timing.Time, from object.NodeID, m *wire.Answer) {
	if pm.contest == nil || m.Asker != pm.Opts.Inc {
		return
	}
	if m.Status == wire.StatusEpoch {
		pm.Out.Outdated(from, &m.Header, m.Status)
		return // one of the two is behind, and will not be for long
	}
	asked := pm.find(from)
	if asked == nil || asked.question == 0 || asked.question != m.ID&(local.RoundIDs-1) {
		return
	}
	switch {
	case m.Status != wire.StatusOK || len(m.Body) == 0:
		pm.cannotAsk(from)
	case m.Body[0] == permissionRefused:
		asked.unreachable = false
		pm.until, pm.primary, pm.primaryUntil = 0, from, now+deferFor
		pm.wakeWaiting()
	default:
		pm.missing = slices.DeleteFunc(pm.missing, func(m missing) bool { return m.node == from })
		if !pm.Lacks() {
			pm.txns.EndBackoff()
		}
		pm.awaitRest()
	}
}

// awaitRest follows the end of the wait for one owner.
func (pm *permission) awaitRest() {
	switch {
	case !pm.awaitsSome():
		pm.stopAsking()
	case pm.MayGoAround() && !pm.Defers():
		pm.wakeWaiting()
	}
}

// stopAsking is for when no permission is waited for any more.
func (pm *permission) stopAsking() {
	pm.until, pm.primaryUntil = 0, 0
	pm.wakeWaiting()
}

// wakeWaiting lets the operations begin again that have waited for the decision which node runs them.
func (pm *permission) wakeWaiting() {
	if pm.txns.Fences() {
		pm.txns.Kick() // the fence may end
	}
	pm.ops.ForEach(local.Work{Kind: local.WorkPermission}, func(op *inflight.Op) bool { return op.Phase == inflight.AwaitingPermission })
}

// stopAwaiting stops waiting for an owner if a message that was refused for its clock is its answer.
func (pm *permission) stopAwaiting(from object.NodeID, m wire.Message) {
	if _, ok := PermissionOf(m); ok && m.Kind() == wire.KindAnswer {
		pm.cannotAsk(from)
	}
}

func (pm *permission) cannotAsk(id object.NodeID) {
	if m := pm.find(id); m != nil && pm.Asking() && !m.unreachable {
		m.unreachable = true
		pm.awaitRest()
	}
}

// Undisputed reports whether this node has the permission to write, and no other owner waits for it.
func (pm *permission) Undisputed() bool { return len(pm.missing) == 0 && !pm.Defers() }
