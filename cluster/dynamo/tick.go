package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

const (
	// replayPause is how often hints are looked at while there are any and nothing is on its way.
	replayPause = 100 * Millisecond
	// nextBatchPause is how long after a batch of hints arrived the next one goes.
	nextBatchPause = 1 * Millisecond
	// replayRest is how long it is in ratio to the time that the batch took, up to replayPause.
	replayRest = 3
)

func (l Limits) withDefaults() Limits {
	setDefault(&l.InFlight, 4096)
	setDefault(&l.Speculate, 10*Millisecond)
	setDefault(&l.RepairOneIn, 16)
	setDefault(&l.HintTimeout, 400*Millisecond)
	setDefault(&l.HintWindow, 3*3600_000*Millisecond)
	setDefault(&l.ReplayTimeout, 1000*Millisecond)
	setDefault(&l.ReplayRows, 128)
	setDefault(&l.ReplayBytes, 256<<10)
	setDefault(&l.RoundTimeout, 600_000*Millisecond)
	setDefault(&l.RoundPause, 2000*Millisecond)
	setDefault(&l.RoundAsk, 100*Millisecond)
	setDefault(&l.DeadWindow, 17)
	setDefault(&l.CacheGrace, 600_000*Millisecond)
	setDefault(&l.AuditRows, 512)
	setDefault(&l.AuditBytes, 16<<20)
	setDefault(&l.Reissues, 4)
	setDefault(&l.TellRecent, rows.LongElements)
	setDefault(&l.PackBytes, object.PackMax)
	setDefault(&l.RankBlock, rows.DefaultRankBlock)
	setDefault(&l.MinGap, rows.DefaultMinGap)
	setDefault(&l.LongBytes, wire.LongAbove)
	return l
}

func setDefault[T int | uint8 | Time](limit *T, value T) {
	if *limit <= 0 {
		*limit = value
	}
}

// Durable says that all batches up to one are as durable as the policy says.
func (p *Partition) Durable(now Time, batch uint64) {
	p.beginStep()
	p.en.madeDurable(now, batch)
	p.doWork(now)
}

// Unreachable says that a node was found dead: nobody needs to wait for it any more.
func (p *Partition) Unreachable(now Time, node object.NodeID) {
	p.beginStep()
	p.hints.peerDown(node)
	p.transfers.peerDown(now, node)
	p.rounds.peerDown(node)
	p.voter.peerDown(now)
	if p.claim.asking() {
		p.claim.askPermissions(now) // there may be a link to the node all the same
	}
	if tx := p.coord.ops.txns; tx != nil {
		tx.peerDown(now, node)
	}
	p.coord.ops.forEach(work{kind: workDead, node: node}, nil)
	p.doWork(now)
}

func (co *coordinator) nodeDied(now Time, op *operation, node object.NodeID) {
	if op.phase == forwarding {
		if op.forward.awaits(node) {
			co.forwarder.forwardLost(now, op)
		}
		return
	}
	i := op.index(node)
	switch {
	case i < 0 || i == op.self:
	case op.phase == gathering:
		co.readFailed(now, op, i)
	case op.replicate.sent != nil && op.replicate.covered>>op.replica(i)&1 == 0:
		co.missed(now, op, i)
	}
}

// NextTimer returns when Tick is due, false when nothing waits for the time to pass. A step can change it, and so can a
// node that comes back: hints wait for it.
func (p *Partition) NextTimer() (Time, bool) {
	at := p.en.agenda.timer
	for _, other := range [...]Time{p.hints.replayAt(), p.en.out.removals.dueAt()} {
		if other != 0 && (at == 0 || other < at) {
			at = other
		}
	}
	return at, at != 0
}

// setTimer finds out anew when something is due.
func (p *Partition) setTimer() {
	p.en.agenda.timer = 0
	for _, e := range p.coord.ops.table.entries {
		if e.op != nil {
			p.en.agenda.wake(e.op.due())
		}
	}
	p.hints.wake()
	p.transfers.wake()
	p.rounds.wake()
	p.audit.wake()
	p.claim.wake()
	p.voter.wake()
	if tx := p.coord.ops.txns; tx != nil {
		tx.wake()
	}
}

// group is the length of the periods in which operations end together. Thousands that linger for a silent replica must not take a tick each.
const group = 8 * Millisecond

// ends returns when the operation's time is up, by groups: early while a client waits, late after.
func (op *operation) ends() Time {
	if op.req != nil && op.deadline >= group {
		return op.deadline - op.deadline%group
	}
	return op.deadline + group - op.deadline%group
}

// due returns when the operation has something to do.
func (op *operation) due() Time {
	at := op.ends()
	if op.replicate.expired {
		at = op.replicate.deposits[0].due
	}
	if op.gather.speculateAt != 0 {
		at = min(at, op.gather.speculateAt)
	}
	if op.replicate.spared != 0 {
		at = min(at, op.replicate.sparedTo)
	}
	if op.reissue.waits {
		at = min(at, op.reissue.at)
	}
	for _, d := range op.replicate.deposits {
		at = min(at, d.due)
	}
	return at
}

// Tick does what the time has come for.
func (p *Partition) Tick(now Time) {
	p.beginStep()
	p.coord.ops.forEach(work{kind: workTick}, func(op *operation) bool { return op.due() <= now })
	p.en.out.tickRemovals(now)
	p.hints.tick(now)
	p.claim.tick(now)
	if p.voter.tick(now) {
		p.coord.transactions().reminded(p.en.opts.ID)
	}
	if tx := p.coord.ops.txns; tx != nil {
		tx.tick(now)
	}
	p.transfers.tick(now)
	p.rounds.tick(now)
	if p.audit.due(now) {
		p.en.agenda.add(work{kind: workAudit})
	}
	p.doWork(now)
	p.setTimer()
}

func (co *coordinator) tickOperation(now Time, op *operation) {
	for i := 0; i < len(op.replicate.deposits); {
		d := op.replicate.deposits[i]
		if d.due > now {
			i++
			continue
		}
		// The fallback did not take it in time: the hint stays here.
		op.replicate.deposits = slices.Delete(op.replicate.deposits, i, i+1)
		co.keepHints(op, d.replica)
	}
	if op.replicate.spared != 0 && op.replicate.sparedTo <= now {
		op.sendToSpared(co.env)
	}
	if op.replicate.expired || op.ends() <= now && !co.ops.waitsForBusy(now, op) {
		co.expire(now, op)
		return
	}
	if op.gather.speculateAt != 0 && op.gather.speculateAt <= now {
		co.speculate(now, op)
	}
	if op.reissue.waits && op.reissue.at <= now {
		op.reissue.waits = false
		co.reissue(now, op)
		return
	}
	co.ops.finishLingering(op)
}

// expire ends an operation at its deadline: the client is told that nobody knows, and replicas that have not acked get a
// hint.
func (co *coordinator) expire(now Time, op *operation) {
	for _, id := range op.forward.tried {
		co.ops.txns.endDetour(id)
	}
	if op.forward.fenced || op.phase == claiming {
		r := op.req
		co.ops.detach(op)
		co.unavailable(r)
		return
	}
	if op.req != nil {
		co.stats.Timeouts++
		co.ops.answer(op.req, op.timeoutError(), 0)
		op.req, op.reissue.waits = nil, false
		op.reads = object.ReadSet{}
		co.ops.endReissue(op)
	}
	if op.committed.entry != nil && !op.committed.spread {
		co.ops.txns.ended(op)
	}
	if op.replicate.sent == nil || op.replicate.sent.Reason != wire.ReasonClient {
		co.ops.end(op)
		return
	}
	op.phase = lingering
	if !op.replicate.expired {
		op.replicate.expired = true
		for replica := range op.replicas {
			if replica != op.self && !op.replicate.covered.has(replica) && !op.hasDeposit(replica) {
				co.handOff(now, op, replica)
			}
		}
	}
	if len(op.replicate.deposits) == 0 {
		co.ops.end(op)
	}
}
