package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/engine/object"
)

// agenda is what a partition has to do later: in further steps for the same input, and at the next tick.
type agenda struct {
	timer    Time   // when Tick is due, or earlier; 0: never
	works    []work // what the last input brought for several operations
	workDone int32  // how many of works are done
	stale    bool   // the reason for timer has probably gone
}

func (ag *agenda) add(w work) { ag.works = append(ag.works, w) }

// A step stores one batch, and the rows of that batch are not in the Host's store until the driver has put them there. So no
// two operations may read and write rows in one step: the second would not see what the first put. What one input brings
// for several operations is done one after the other, each in a step of its own.

// workKind says what is to be done.
type workKind uint8

const (
	workOwnRows      workKind = iota + 1 // own rows have become durable: they count
	workDead                             // a node was found dead
	workTick                             // the time has come for something
	workReplay                           // hints may be delivered
	workSwitch                           // there is another ring
	workClaim                            // it is known who runs writes
	workUnasked                          // a node could not be asked for the claim
	workTransactions                     // transactions may go on
	workAudit                            // the range of an audit may go on
	workSettle                           // the register has no leader any more
	workDecide                           // a decisive vote has more entries
)

// maxIdleWork is for how much work an idle partition keeps room.
const maxIdleWork = 256

// work is something to do for one operation.
type work struct {
	kind workKind
	op   uint64
	node object.NodeID
	// of own rows: what they count for
	phase   phase
	attempt uint8
}

// More takes a further step of what the last input brought. Call it as long as Ready.More says so, before any other input.
func (p *Partition) More(now Time) {
	p.beginStep()
	p.doWork(now)
}

// doWork does what there is to do until something of it makes a batch.
func (p *Partition) doWork(now Time) {
	p.doWorks(now)
	if p.claim.answerDeferred() {
		p.doWorks(now)
	}
	p.out.ready.More = len(p.agenda.works) > 0
	if p.agenda.stale && !p.out.ready.More {
		p.agenda.stale = false
		// An idle partition needs no tick for deadlines that it has met. A timer that is due stays: setTimer knows no request for a tick at once.
		if p.agenda.timer > now && p.coord.ops.table.len() == 0 {
			p.setTimer()
		}
	}
}

// doWorks is doWork without what the end of it lets others do.
func (p *Partition) doWorks(now Time) {
	for int(p.agenda.workDone) < len(p.agenda.works) && !p.out.step.batch {
		w := p.agenda.works[p.agenda.workDone]
		p.agenda.workDone++
		p.out.undo.op, p.out.undo.vote, p.out.current.alone = nil, nil, nil // of what was done before in this step, which made no batch
		p.out.undo.write, p.out.undo.frees, p.out.undo.grows = nil, false, false
		p.out.undo.round, p.out.undo.applies, p.out.undo.settles = 0, 0, 0
		switch w.kind {
		case workOwnRows:
			p.coord.ownRowsDurable(now, w)
		case workReplay:
			p.hints.replay(now)
		case workUnasked:
			p.claim.cannotAsk(w.node)
		case workTransactions:
			p.coord.ops.txns.step(now)
		case workDecide:
			p.voter.decide(now)
		case workAudit:
			p.Audit.work(now)
		case workSettle:
			p.voter.settle(now)
		default:
			if op := p.coord.ops.find(w.op); op != nil {
				p.coord.workOn(now, op, w)
			}
		}
	}
	if int(p.agenda.workDone) == len(p.agenda.works) {
		p.agenda.works, p.agenda.workDone = p.agenda.works[:0], 0
		if cap(p.agenda.works) > maxIdleWork {
			p.agenda.works = nil
		}
	}
}

func (co *coordinator) workOn(now Time, op *operation, w work) {
	switch w.kind {
	case workDead:
		co.nodeDied(now, op, w.node)
	case workSwitch:
		co.switchOperation(now, op)
	case workClaim:
		co.claim.decided = true
		co.beginAgain(now, op)
		co.claim.decided = false
	default:
		co.tickOperation(now, op)
	}
}

// first adds work that comes before all other work.
func (ag *agenda) first(w work) { ag.works = slices.Insert(ag.works, int(ag.workDone), w) }

// wake lets the next tick be at t at the latest. Invariant: timer is not later than anything that is due.
func (ag *agenda) wake(t Time) {
	t = max(t, 1)
	if ag.timer == 0 || t < ag.timer {
		ag.timer = t
	}
}
