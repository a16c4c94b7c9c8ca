package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// participant does this node's part in the rounds of a partition, whichever node conducts them.
type participant struct {
	*env
	roundSources
	transfers *transfers

	round *joinedRound // the latest; nil: none
}

// roundSources are the places beside the stored rows in which a node may keep old rows. A round waits until they have none.
type roundSources struct {
	Operations interface {
		// endedUpTo reports whether all operations up to an id have ended.
		endedUpTo(id uint64) bool
	}
	Hints interface {
		empty() bool
	}
	Register interface {
		// holdsUpTo reports whether there is an entry with a stamp up to a reading, and hurry asks the leader to drop such entries.
		holdsUpTo(object.HLC) bool
		hurry(Time)
		// paused reports whether a backup is under way.
		paused() bool
	}
}

// joinedRound is a participant's state in one round. It is in memory only: a node that has restarted has no part in a round that began before.
type joinedRound struct {
	by        object.NodeID
	round     uint64
	question  uint64
	before    uint64     // operations up to this id had begun when the question came
	askedAt   object.HLC // when it came
	fromStart bool       // this node has participated since the first stage
	batch     uint64     // the batch that stores the mark
	seal      object.HLC // see round
}

// storing reports whether the round's mark is not durable yet.
func (pt *participant) storing() bool { return pt.round != nil && pt.round.batch > pt.out.durable }

// seal is the primary's part of spread in a round that purges: the other owners are about to copy its entries up to the seal.
func (pt *participant) seal(round uint64, at object.HLC) {
	if g := pt.round; g != nil && g.by == pt.opts.ID && g.round == round {
		g.seal = at
		pt.journal.seal(at)
	}
}

// receive answers a question of a round once it is done.
func (pt *participant) receive(now Time, from object.NodeID, m *wire.Ask) {
	verdict := byte(roundRefused)
	q, ok := parseQuestion(m.Body)
	if ok && ring.Epoch(m.Epoch) == pt.place.ring.Epoch() {
		verdict = pt.perform(now, from, m.ID&(roundIDs-1), &q)
	}
	if verdict == 0 {
		return
	}
	body := []byte{verdict}
	if verdict == roundDone && q.stage == stageAgree && pt.opts.Checkpoints != nil {
		body = append(body, 1)
	}
	if q.stage <= stageSpread && pt.place.self >= 0 && !pt.record.Audited {
		body = append(body, roundUnaudited)
	}
	pt.out.sendDurable(from, &wire.Answer{Header: pt.out.reply(&m.Header), Body: body})
}

// perform does what a stage asks for, and returns the verdict; 0 while it is not done.
func (pt *participant) perform(now Time, from object.NodeID, number uint64, q *question) byte {
	if pt.transfers.moving() {
		return roundRefused
	}
	g := pt.round
	if g == nil || g.by != from || g.round != q.round {
		if q.stage != stageSettle && q.stage != stageSpread {
			return roundRefused
		}
		g = &joinedRound{by: from, round: q.round, fromStart: q.stage == stageSettle}
		pt.round, pt.outOfSync.recently().sinceJoined = g, nil
	}
	if g.question != number {
		g.question, g.before, g.askedAt = number, pt.out.lastID, pt.host.Now()
	}
	done := false
	switch q.stage {
	case stageSettle, stageSettleAgain:
		done = pt.Operations.endedUpTo(g.before) && !pt.Register.holdsUpTo(g.askedAt)
		if !done {
			pt.Register.hurry(now)
		}
	case stageDeliver, stageDeliverAgain:
		pt.mark.floor = max(pt.mark.floor, q.floor) // in memory: a later stage stores it
		done = pt.Hints.empty()
	case stageSpread:
		g.seal = q.floor
		done = pt.place.self >= 0 && pt.transfers.copiedFrom(now, copyOf{from: from, number: number})
	case stageAgree:
		if !g.fromStart {
			return roundRefused
		}
		if pt.Register.paused() {
			return 0 // the backup may lack a tombstone here, which other owners must not purge before their copies
		}
		if m := (mark{agreed: q.mark, used: pt.mark.used, before: pt.mark.before, floor: q.floor, epoch: pt.place.ring.Epoch(), drained: pt.mark.drained}); m != pt.mark {
			pt.putMark(m)
			pt.place.since = max(pt.place.since, m.epoch)
			pt.outOfSync.nodes, g.batch = slices.Clone(pt.outOfSync.recently().sinceJoined), pt.out.applied
			pt.out.hold(pt.out.applied, held{}) // so that the driver tells when it is durable
		}
		done = pt.opts.passCheckpoint(q, &pt.place)
	case stagePurge:
		if pt.mark.agreed != q.mark {
			return roundRefused
		}
		if !pt.opts.passCheckpoint(q, &pt.place) {
			return 0
		}
		pt.journal.trim(g.seal)
		m := pt.mark
		m.drained = m.epoch
		if m.used != q.mark {
			m.used, m.before = q.mark, m.used
		}
		if m != pt.mark {
			pt.putMark(m)
			pt.transfers.purgeAll()
		} else if pt.journal.purging && pt.transfers.idle() { // this round has interrupted the last purge
			pt.transfers.purgeAll()
		}
		done = true
	}
	if done {
		return roundDone
	}
	return 0
}
