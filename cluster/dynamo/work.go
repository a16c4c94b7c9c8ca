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

// add adds work behind all other work.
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
	stored  bool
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
	p.en.out.ready.More = len(p.en.agenda.works) > 0
	if p.en.agenda.stale && !p.en.out.ready.More {
		p.en.agenda.stale = false
		// An idle partition needs no tick for deadlines that it has met. A timer that is due stays: setTimer knows no request for a tick at once.
		if p.en.agenda.timer > now && p.coord.ops.table.len() == 0 {
			p.setTimer()
		}
	}
}

// doWorks is doWork without what the end of it lets others do.
func (p *Partition) doWorks(now Time) {
	for p.en.agenda.hasNext() && !p.en.out.step.batch {
		w := p.en.agenda.next()
		p.coord.ops.storing, p.en.out.undo.vote, p.en.out.current.alone = nil, nil, nil // of what was done before in this step, which made no batch
		p.en.out.undo.write, p.en.out.undo.frees, p.en.out.undo.grows = nil, false, false
		p.en.out.undo.round, p.en.out.undo.applies, p.en.out.undo.settles = 0, 0, 0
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
			p.audit.work(now)
		case workSettle:
			p.voter.settle(now)
		default:
			if op := p.coord.ops.find(w.op); op != nil {
				p.coord.workOn(now, op, w)
			}
		}
	}
	p.en.agenda.tidy()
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

// hasNext reports whether some work is not done yet.
func (ag *agenda) hasNext() bool { return int(ag.workDone) < len(ag.works) }

// next takes the next work. REQUIRES: hasNext.
func (ag *agenda) next() work {
	ag.workDone++
	return ag.works[ag.workDone-1]
}

// tidy empties the list if all its work is done.
func (ag *agenda) tidy() {
	if ag.hasNext() {
		return
	}
	ag.works, ag.workDone = ag.works[:0], 0
	if cap(ag.works) > maxIdleWork {
		ag.works = nil
	}
}
