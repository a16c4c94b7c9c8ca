package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// The primary of a partition is its first live owner, and nodes can disagree on who is alive. So a node runs writes of QUORUM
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

// AskClaim is the question for a permission, as wire.Ask.What: flags u8 -> verdict u8. Flag 1 says that the asker has bypassed
// the other node: it could not reach it, and runs writes without its permission. Verdict 1 gives permission. Verdict 2 says
// that the other node is the primary.
//
// A node of a version that does not know the question answers with an error, which counts as permission.
const AskClaim = 6

const (
	claimBypassed = 1 // flag

	claimGiven   = 1 // verdicts
	claimRefused = 2

	// claimIDs marks the IDs of these questions, which hold the partition and the number of the question: an answer names
	// neither.
	claimIDs   = 1 << 63
	claimShift = 47

	// deferFor is how long a refused node forwards operations to the primary before it asks again.
	deferFor = 50 * Millisecond
	// askAgainAfter is how long an answer is awaited before the question is repeated.
	askAgainAfter = 50 * Millisecond
	// permissionTimeout is longer than it takes to find a silent node dead, which ends the wait. So it passes only when a node
	// is up and never answers.
	permissionTimeout = 2000 * Millisecond
)

// ClaimOf returns the partition that such a question or its answer is for, false for any other message.
func ClaimOf(m wire.Message) (ring.Partition, bool) {
	if ask, ok := m.(*wire.Ask); ok {
		return ring.Partition(ask.Partition), ask.What == AskClaim
	}
	answer, ok := m.(*wire.Answer)
	if !ok || answer.ID&claimIDs == 0 || answer.ID&roundIDs != 0 {
		return 0, false
	}
	return ring.Partition(answer.ID &^ claimIDs >> claimShift), true
}

// claim is a node's right to run the writes of a partition.
type claim struct {
	missing  []missing // permissions; none: this node may run them
	*contest           // nil until a permission is asked for, here or by another owner: most partitions never need one
}

// missing is an owner whose permission this node lacks.
type missing struct {
	node     object.NodeID
	question uint64 // the number of the open question; 0: it was not asked
}

// contest is the state of a claim that several owners have made.
type contest struct {
	questions uint64 // asked so far

	// While questions are open:
	again Time // when they are repeated: a connection may have broken
	until Time // when they are given up; 0: none is open

	bypassed      []object.NodeID // the owners that could not be asked and have not been told yet
	timesBypassed uint64          // how often another owner may have run writes without this node's permission
	deferred      []deferred      // the owners that get permission once this node's writes have ended

	primary      object.NodeID // the owner that refused permission, since it is the primary
	primaryUntil Time          // until when operations are forwarded to it

	decided bool // set while an operation begins that has waited for the answers: it does not wait again
}

// deferred is a question that is answered later.
type deferred struct {
	from   object.NodeID
	header wire.Header
}

// contested returns the state of the partition's contest, and makes it when there is none.
func (p *Partition) contested() *contest {
	if p.claim.contest == nil {
		p.claim.contest = new(contest)
	}
	return p.claim.contest
}

// asking reports whether this node waits for permissions.
func (c *claim) asking() bool { return c.contest != nil && c.until != 0 }

// defers reports whether other owners wait for this node's permission.
func (c *claim) defers() bool { return c.contest != nil && len(c.deferred) > 0 }

// silent reports whether an owner has not answered a question yet.
func (c *claim) silent(id object.NodeID) bool {
	return c.asking() && slices.ContainsFunc(c.missing, func(m missing) bool { return m.node == id })
}

// bypasses returns contest.timesBypassed.
func (c *claim) bypasses() uint64 {
	if c.contest == nil {
		return 0
	}
	return c.timesBypassed
}

// resetPermissions takes the permissions of some owners from this node, and gives it those of all others.
func (p *Partition) resetPermissions(without []object.NodeID) {
	p.claim.missing = nil
	for _, id := range without {
		p.losePermission(id)
	}
}

func (p *Partition) losePermission(of object.NodeID) {
	c := &p.claim
	if i := slices.IndexFunc(c.missing, func(m missing) bool { return m.node == of }); i >= 0 {
		c.missing[i].question = 0
	} else if of != p.opts.ID {
		c.missing = append(c.missing, missing{node: of})
	}
}

// StoodStill says that the node did not run for a while: others may have taken it for dead. It is no step.
func (p *Partition) StoodStill() {
	if p.single {
		return
	}
	p.resetPermissions(p.ids)
	if p.ops.len() > 0 {
		p.contested().timesBypassed++ // what they have gathered is older than that
	}
}

// exclusive reports whether an operation needs the claim. Levels below QUORUM promise nothing that two primaries could break.
func (p *Partition) exclusive(r *Request) bool {
	return r.Write && !r.WriteLevel.Sloppy && r.WriteLevel.Level.Majority(p.least)
}

// runPrimary runs a write at the node that is the primary in its own view, or in the view of the node that forwarded the write.
func (p *Partition) runPrimary(now Time, r *Request, reads *object.ReadSet) {
	c := &p.claim
	if !p.exclusive(r) || len(c.missing) == 0 && (!c.defers() || c.decided) {
		p.runWrite(now, r, reads, fromData)
		return
	}
	p.contested()
	switch {
	case now < c.primaryUntil && c.primary != r.from.node && (c.decided || p.host.Alive(c.primary)):
		p.forward(now, r, c.primary)
	case now < c.primaryUntil && c.primary == r.from.node && c.decided:
		p.refuse(r, errMoved) // the node that forwarded it has become the primary since
	default:
		op := p.newOperation(r)
		op.phase = claiming
		p.list(op)
		if !c.asking() && len(c.missing) > 0 {
			c.until = now + permissionTimeout
			p.askPermissions(now)
		}
	}
}

// askPermissions asks every owner whose permission is missing.
func (p *Partition) askPermissions(now Time) {
	c := &p.claim
	c.again = now + askAgainAfter
	p.wake(min(c.again, c.until))
	budget := uint32(max(1, (c.until-now)/Millisecond))
	for i := range c.missing {
		m := &c.missing[i]
		if m.question == 0 {
			c.questions++
			m.question = c.questions
		}
		p.sendClaim(m.node, m.question, 0, budget)
	}
}

// sendClaim sends a question. Number 0 asks nothing: it only brings the flags.
func (p *Partition) sendClaim(to object.NodeID, question uint64, flags byte, budget uint32) {
	id := claimIDs | uint64(p.number)<<claimShift | question&(roundIDs-1)
	p.send(to, &wire.Ask{Header: p.header(id, budget), What: AskClaim, Body: []byte{flags}})
}

// tickClaim repeats questions that are not answered, and in the end bypasses the owners that do not answer.
func (p *Partition) tickClaim(now Time) {
	switch c := &p.claim; {
	case !c.asking():
	case c.until <= now && slices.ContainsFunc(c.missing, func(m missing) bool { return p.busyUntil(m.node) > now }):
		c.until = now + askAgainAfter // the question may be waiting behind a large step
		p.askPermissions(now)
	case c.until <= now:
		for _, m := range c.missing {
			p.bypass(m.node)
		}
		p.takeClaim()
	case c.again <= now:
		p.askPermissions(now)
	}
}

// receiveClaim answers an owner that asks for permission, or that has bypassed this node.
func (p *Partition) receiveClaim(now Time, from object.NodeID, m *wire.Ask) {
	c := &p.claim
	p.contested()
	// It does not run writes, or it would not ask.
	c.bypassed = slices.DeleteFunc(c.bypassed, func(id object.NodeID) bool { return id == from })
	switch {
	case len(m.Body) > 0 && m.Body[0]&claimBypassed != 0:
		c.timesBypassed++ // what this node has gathered may be older than what the other has written
		p.losePermission(from)
		p.answerClaim(from, &m.Header, claimGiven)
	case p.isPrimary() && !p.host.Alive(from) && p.precedes(from),
		m.Epoch == uint64(p.ring.Epoch()) && p.keepsLead(from):
		p.answerClaim(from, &m.Header, claimRefused)
	case c.asking() && p.precedes(from) && p.drained():
		p.answerClaim(from, &m.Header, claimGiven)
		p.losePermission(from)
		p.askPermissions(now)
	default:
		c.deferred = slices.DeleteFunc(c.deferred, func(d deferred) bool { return d.from == from })
		c.deferred = append(c.deferred, deferred{from, m.Header})
	}
}

// gatheredBefore reports whether another owner may have run writes since an operation gathered: what it gathered is then too
// old. The operation has begun again, or has ended if its deadline has passed.
func (p *Partition) gatheredBefore(now Time, op *operation) bool {
	switch {
	case now >= op.deadline && !p.waitsForBusy(now, op): // this node stood still
		p.expire(now, op)
	case op.gather.bypasses != p.claim.bypasses() && p.exclusive(op.req):
		p.beginAgain(now, op)
	default:
		return false
	}
	return true
}

// isPrimary reports whether this node is the first live one of the list in its own view.
func (p *Partition) isPrimary() bool {
	return p.leads() && !slices.ContainsFunc(p.ids[:p.self], p.host.Alive)
}

// keepsLead reports whether this node goes on as the primary in place of one that is back, and has yet to get what it has missed: a pop there would
// begin with elements that are long gone.
func (p *Partition) keepsLead(from object.NodeID) bool {
	c := &p.claim
	return len(p.hinted) > 0 && p.leads() && !c.asking() && len(c.missing) == 0 && p.precedes(from) && p.hintsOf(from) != nil
}

// precedes reports whether a node comes before this one on the list.
func (p *Partition) precedes(id object.NodeID) bool {
	i := slices.Index(p.ids[:p.lead], id)
	return i >= 0 && (!p.leads() || i < p.self)
}

// drained reports whether this node has no write under way that needs the claim.
func (p *Partition) drained() bool {
	return !slices.ContainsFunc(p.ops.entries, func(e tableEntry) bool {
		op := e.op
		return op != nil && op.req != nil && (op.phase == gathering || op.phase == awaiting) && p.exclusive(op.req)
	})
}

// answerDeferred gives permission to the owners that wait for it, once this node's writes have ended. It reports whether
// operations that wait here are to begin again.
func (p *Partition) answerDeferred() bool {
	c := &p.claim
	if !c.defers() || c.asking() || len(p.works) > 0 || !p.drained() {
		return false
	}
	for _, d := range c.deferred {
		p.answerClaim(d.from, &d.header, claimGiven)
		p.losePermission(d.from)
	}
	c.deferred = c.deferred[:0]
	p.claimDecided()
	return len(p.works) > 0
}

func (p *Partition) answerClaim(to object.NodeID, h *wire.Header, verdict byte) {
	p.send(to, &wire.Answer{Header: p.reply(h), Body: []byte{verdict}})
}

// receiveClaimAnswer takes the answer of an owner that was asked, or that was told that it is bypassed.
func (p *Partition) receiveClaimAnswer(now Time, from object.NodeID, m *wire.Answer) {
	c := &p.claim
	if c.contest == nil || m.Asker != p.opts.Inc {
		return
	}
	if m.Status == wire.StatusEpoch {
		p.outdated(from, &m.Header, m.Status)
		return // one of the two is behind, and will not be for long
	}
	question := m.ID & (roundIDs - 1)
	if question == 0 {
		c.bypassed = slices.DeleteFunc(c.bypassed, func(id object.NodeID) bool { return id == from })
		return
	}
	if !slices.Contains(c.missing, missing{from, question}) {
		return
	}
	if m.Status == wire.StatusOK && len(m.Body) > 0 && m.Body[0] == claimRefused {
		c.until, c.primary, c.primaryUntil = 0, from, now+deferFor
		p.claimDecided()
		return
	}
	p.needNoMore(from)
}

// needNoMore is for an owner that has given permission, or is bypassed.
func (p *Partition) needNoMore(from object.NodeID) {
	c := &p.claim
	c.missing = slices.DeleteFunc(c.missing, func(m missing) bool { return m.node == from })
	if c.asking() && len(c.missing) == 0 {
		p.takeClaim()
	}
}

// takeClaim is for when no permission is missing any more, or waited for.
func (p *Partition) takeClaim() {
	c := &p.claim
	c.missing, c.until, c.primaryUntil = c.missing[:0], 0, 0
	p.claimDecided()
}

// claimDecided lets the operations begin again that have waited for the decision which node runs them.
func (p *Partition) claimDecided() {
	p.forEach(work{kind: workClaim}, func(op *operation) bool { return op.phase == claiming })
}

// Unasked says that a question for permission was not sent, since there is no link to the node: it is bypassed. A driver calls
// it while it carries out Ready, and More afterwards.
func (p *Partition) Unasked(id object.NodeID) {
	p.works = append(p.works, work{kind: workUnasked, node: id})
	p.ready.More = true
}

func (p *Partition) cannotAsk(id object.NodeID) {
	if c := &p.claim; c.asking() && slices.ContainsFunc(c.missing, func(m missing) bool { return m.node == id }) {
		p.bypass(id)
		p.needNoMore(id)
	}
}

// bypass takes note that this node runs writes without the permission of an owner, which may run writes as well.
func (p *Partition) bypass(id object.NodeID) {
	if c := &p.claim; !slices.Contains(c.bypassed, id) {
		c.bypassed = append(c.bypassed, id)
	}
}

// tellBypassed tells a node that it was bypassed, if it was. It must know before it gets any answer of this node, to gather anew.
func (p *Partition) tellBypassed(to object.NodeID) {
	if c := &p.claim; c.contest != nil && len(c.bypassed) > 0 && slices.Contains(c.bypassed, to) {
		p.sendClaim(to, 0, claimBypassed, 0)
	}
}
