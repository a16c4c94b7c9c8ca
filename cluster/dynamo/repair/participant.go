package repair

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/hint"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/transfer"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/rollback"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// participant does this node's part in the rounds of a partition, whichever node conducts them.
type participant struct {
	*local.Env
	Sources
	transfers *transfer.Transfers

	round *joinedRound // the latest; nil: none
}

// Sources are the places beside the stored rows in which a node may keep old rows. A round waits until they have none.
type Sources struct {
	Operations interface {
		// EndedUpTo reports whether all operations up to an id have ended.
		EndedUpTo(id uint64) bool
	}
	Hints    *hint.Store
	Register interface {
		// HoldsUpTo reports whether there is an entry with a stamp up to a reading, and Hurry asks the leader to drop such entries.
		HoldsUpTo(object.HLC) bool
		Hurry(timing.Time)
		// Paused reports whether a backup is under way.
		Paused() bool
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
func (pt *participant) storing() bool { return pt.round != nil && pt.round.batch > pt.Out.Durable }

// seal is the primary's part of spread in a round that purges: the other owners are about to copy its entries up to the seal.
func (pt *participant) seal(round uint64, at object.HLC) {
	if g := pt.round; g != nil && g.by == pt.Opts.ID && g.round == round {
		g.seal = at
		pt.Journal.Seal(at)
	}
}

// receive answers a question of a round once it is done.
func (pt *participant) receive(now timing.Time, from object.NodeID, m *wire.Ask) {
	verdict := byte(roundRefused)
	q, ok := parseQuestion(m.Body)
	if ok && ring.Epoch(m.Epoch) == pt.Place.Ring.Epoch() {
		verdict = pt.perform(now, from, m.ID&(local.RoundIDs-1), &q)
	}
	if verdict == 0 {
		return
	}
	body := []byte{verdict}
	if q.stage <= stageSpread && pt.Place.Self >= 0 && !pt.Record.Audited {
		body = append(body, roundUnaudited)
	}
	pt.Out.SendDurable(from, &wire.Answer{Header: pt.Out.Reply(&m.Header), Body: body})
}

// perform does what a stage asks for, and returns the verdict; 0 while it is not done.
func (pt *participant) perform(now timing.Time, from object.NodeID, number uint64, q *question) byte {
	if pt.transfers.Moving() {
		return roundRefused
	}
	g := pt.round
	if g == nil || g.by != from || g.round != q.round {
		if q.stage != stageSettle && q.stage != stageSpread {
			return roundRefused
		}
		g = &joinedRound{by: from, round: q.round, fromStart: q.stage == stageSettle}
		pt.round, pt.OutOfSync.Recently().SinceJoined = g, nil
	}
	if g.question != number {
		g.question, g.before, g.askedAt = number, pt.Out.LastID, pt.Host.Now()
	}
	done := false
	switch q.stage {
	case stageSettle, stageSettleAgain:
		done = pt.Operations.EndedUpTo(g.before) && !pt.Register.HoldsUpTo(g.askedAt)
		if !done {
			pt.Register.Hurry(now)
		}
	case stageDeliver, stageDeliverAgain:
		pt.Mark.Floor = max(pt.Mark.Floor, q.floor) // in memory: a later stage stores it
		done = pt.Hints.Empty()
	case stageSpread:
		g.seal = q.floor
		done = pt.Place.Self >= 0 && pt.transfers.CopiedFrom(now, transfer.CopyOf{From: from, Number: number})
	case stageAgree:
		if !g.fromStart {
			return roundRefused
		}
		if pt.Register.Paused() {
			return 0 // the backup may lack a tombstone here, which other owners must not purge before their copies
		}
		if m := (local.Mark{Agreed: q.mark, Used: pt.Mark.Used, Before: pt.Mark.Before, Floor: q.floor, Epoch: pt.Place.Ring.Epoch(), Drained: pt.Mark.Drained}); m != pt.Mark {
			pt.PutMark(m)
			pt.Place.Since = max(pt.Place.Since, m.Epoch)
			pt.OutOfSync.Nodes, g.batch = slices.Clone(pt.OutOfSync.Recently().SinceJoined), pt.Out.Applied
			pt.Out.Hold(pt.Out.Applied, local.Held{}) // so that the driver tells when it is durable
		}
		done = passCheckpoint(pt.Opts, q, &pt.Place)
	case stagePurge:
		if pt.Mark.Agreed != q.mark {
			return roundRefused
		}
		if !passCheckpoint(pt.Opts, q, &pt.Place) {
			return 0
		}
		pt.Journal.Trim(g.seal)
		m := pt.Mark
		m.Drained = m.Epoch
		if m.Used != q.mark {
			m.Used, m.Before = q.mark, m.Used
		}
		if m != pt.Mark {
			pt.PutMark(m)
			pt.transfers.PurgeAll()
		} else if pt.Journal.Purging && pt.transfers.Idle() { // this round has interrupted the last purge
			pt.transfers.PurgeAll()
		}
		done = true
	}
	if done {
		return roundDone
	}
	return 0
}

// passCheckpoint does the node's part in rollback detection for a stage of a round. It reports whether the stage may go on.
func passCheckpoint(o *local.Options, q *question, pl *local.Placement) bool {
	c := rollback.Checkpoint{Epoch: pl.Ring.Epoch(), Time: q.floor}
	switch {
	case q.stage == stageAgree:
		return o.Checkpoints.Reach(c)
	case q.limited:
		return o.Checkpoints.RequireOf(pl.Participants(), c, q.mark)
	}
	return o.Checkpoints.Require(c, q.mark)
}
