package repair

import (
	"encoding/binary"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/transfer"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// A round repairs the replicas of a partition, and then lets them purge dead rows. The primary conducts it. In each stage it asks
// the others for something, again and again, until all have done it:
//
//	settle   all members      operations that had begun have ended
//	deliver  all members      no hints are kept for the partition; rows in messages from before are refused
//	gather   the primary      has copied the rows that the other owners' journals name
//	spread   the other owners have copied the rows that the primary's journal names
//	settle   all members      as above, twice: an entry that leaves the registers hands its rows to a new operation of the leader
//	deliver  all members      as above
//	agree    all members      remember the mark; rows in messages from before are refused
//	purge    the owners       what is dead up to the mark counts as absent, and goes; so do the compared entries
//
// Why nothing comes back: the mark is the time at which the round began. What is stamped up to it was in some owner's rows, in a hint, or with
// an operation under way. The first two stages bring all of it to the owners, or see to it that it never comes there, and the next two to every
// owner. So whatever a tombstone up to the mark covers is gone from all rows. It may still be in operations that had gathered it, in their
// hints, and in messages: the last stages see those out.
//
// Under ring.NearestFallbacks, "all members" are usually the partition's participants only: see nextParty.
//
// Where some member cannot be reached, only gather and spread are done, with the others: then replicas are repaired, and nothing is purged.

// AskRound is a question of a round, as wire.Ask.What: stage u8 | round u64 | mark u64 | floor u64 | limited u8 -> verdict u8 | unaudited u8 ?.
// There is no answer until it is done, so the question is repeated. Verdict 1 says that it is done, 2 that the node takes no part.
//
// A node is done with agree once it has synced the round's checkpoint (package rollback), so purge may require that checkpoint.
// In the question to spread, floor is the round's seal.
const AskRound = 10

const (
	roundDone    = 1
	roundRefused = 2
	// roundUnaudited follows the verdict of an unaudited owner in the stages up to spread.
	roundUnaudited = 3

	roundBody = 1 + 3*8 + 1
)

// Stage is how far a round is.
type Stage uint8

const (
	stageSettle Stage = iota + 1
	stageDeliver
	stageGather
	stageSpread
	stageSettleAgain
	stageDeliverAgain
	stageAgree
	stagePurge
	stageEnd
)

// Conductor leads the rounds of a partition while this node is its primary.
type Conductor struct {
	participant // this node

	round  *round // nil: none is running
	inSync bool   // see Partition.InSync

	needsAudit bool // see AuditStatus.Needed
}

// NewConductor returns the role that conducts rounds, and takes part in those of other nodes.
func NewConductor(en *local.Env, tr *transfer.Transfers, s Sources) Conductor {
	return Conductor{participant: participant{Env: en, Sources: s, transfers: tr}}
}

// Stage returns how far the round is that this node conducts; 0 if there is none.
func (cd *Conductor) Stage() Stage {
	if cd.round == nil {
		return 0
	}
	return cd.round.stage
}

// AllInSync reports whether this node has brought all replicas in sync, and no owner was down since.
func (cd *Conductor) AllInSync() bool { return cd.inSync && !cd.needsAudit && cd.IsPrimary() }

// SetInSync records whether all replicas are known to be in sync.
func (cd *Conductor) SetInSync(inSync bool) { cd.inSync = inSync }

// Receive answers a question of any node's round, once this node has done its part.
func (cd *Conductor) Receive(now timing.Time, from object.NodeID, m *wire.Ask) {
	cd.participant.receive(now, from, m)
}

// round is a round that this node conducts.
type round struct {
	roundParty
	id       uint64
	stage    Stage
	purges   bool            // all members take part
	mark     object.HLC      // the end of the last window before it began
	floor    object.HLC      // when the stage before had ended
	question uint64          // the number of the stage's question
	waits    []object.NodeID // who has not done yet what the stage asks for, this node among them
	owners   []object.NodeID // the other owners that take part
	from     timing.Time     // when the stage begins
	again    timing.Time     // when it is asked for again
	until    timing.Time     // when the round is given up

	resettled bool       // stageSettleAgain has ended once
	unaudited bool       // an owner was unaudited at some stage
	audited   bool       // an audit has ended since the round began, so unaudited may be out of date
	seal      object.HLC // when gather began, if the round purges. The purge stage deletes the entries of earlier periods
}

// question is what a stage asks for.
type question struct {
	stage       Stage
	round       uint64
	mark, floor object.HLC // in spread, floor is the round's seal
	limited     bool       // see roundParty
}

func (q *question) append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(append(dst, byte(q.stage)), q.round)
	dst = binary.BigEndian.AppendUint64(dst, uint64(q.mark))
	dst = binary.BigEndian.AppendUint64(dst, uint64(q.floor))
	if q.limited {
		return append(dst, 1)
	}
	return append(dst, 0)
}

func parseQuestion(b []byte) (q question, ok bool) {
	if len(b) < roundBody {
		return q, false
	}
	q.stage, q.round = Stage(b[0]), binary.BigEndian.Uint64(b[1:])
	q.mark, q.floor = object.HLC(binary.BigEndian.Uint64(b[9:])), object.HLC(binary.BigEndian.Uint64(b[17:]))
	q.limited = b[25] == 1
	return q, q.stage >= stageSettle && q.stage < stageEnd && q.stage != stageGather
}

// Begin begins a round, if this node is the primary and no rows are being moved.
func (cd *Conductor) Begin(now timing.Time) {
	if cd.Alone || cd.round != nil || !cd.IsPrimary() || cd.transfers.Moving() || cd.Remember() != nil {
		return
	}
	r := &round{id: cd.Out.NextID(), stage: stageSettle, purges: !cd.Opts.GuessesTime(), mark: object.WindowEnd(cd.Host.Now(), cd.Opts.Limits.DeadWindow), until: now + cd.Opts.Limits.RoundTimeout}
	r.roundParty = cd.nextParty()
	for _, id := range r.members {
		switch {
		case id == cd.Opts.ID:
		case !cd.Alive(id):
			r.purges = false
		case cd.Place.Owns(id):
			r.owners = append(r.owners, id)
		}
	}
	if !r.purges {
		r.stage = stageGather
	}
	r.unaudited = !cd.Record.Audited
	cd.round, cd.OutOfSync.Recently().SinceBegun = r, nil
	cd.enter(now, r.stage)
}

// enter begins a stage of the round.
func (cd *Conductor) enter(now timing.Time, s Stage) {
	r := cd.round
	r.stage, r.again, r.from = s, 0, now
	r.waits = r.waits[:0]
	r.question = cd.Out.NextID() & (local.RoundIDs - 1)
	switch s {
	case stageGather:
		if r.purges {
			r.seal = cd.Host.Now()
		}
		r.waits = append(r.waits, r.owners...)
	case stageSpread:
		cd.participant.seal(r.id, r.seal)
		r.waits = append(r.waits, r.owners...)
	case stageEnd:
		cd.Stats.Rounds++
		if len(r.owners) == len(cd.Place.IDs)-1 && !r.unaudited {
			cd.inSync = true
			cd.OutOfSync.Retain(func(id object.NodeID) bool { return slices.Contains(cd.OutOfSync.Recently().SinceBegun, id) })
		}
		if r.purges {
			cd.Stats.RoundsForgot++
		}
		cd.round = nil
		return
	case stagePurge:
		r.waits = append(append(r.waits, cd.Opts.ID), r.owners...)
	default:
		r.waits = append(r.waits, r.members...)
	}
	if s == stageDeliver || s == stageDeliverAgain || s == stageAgree {
		// What was sent before the stage before had ended is refused from now on: let it arrive.
		r.floor, r.from = cd.Host.Now(), now+cd.Opts.Limits.RoundPause
	}
	if len(r.waits) == 0 {
		cd.next(now)
		return
	}
	cd.Agenda.Wake(r.from)
}

// next goes on after a stage.
func (cd *Conductor) next(now timing.Time) {
	r := cd.round
	if r.stage <= stageSpread { // journals do not show all differences of an unaudited owner
		cd.needsAudit = r.unaudited && !r.audited
		cd.Record.Notify()
		r.purges = r.purges && !r.unaudited
	}
	switch {
	case r.stage == stageSettle && !r.purges:
		cd.enter(now, stageGather)
	case r.stage == stageSpread && !r.purges:
		cd.enter(now, stageEnd)
	case r.stage == stageSettleAgain && !r.resettled: // the leader may have answered before it began to spread an old entry
		r.resettled = true
		cd.enter(now, stageSettleAgain)
	default:
		cd.enter(now, r.stage+1)
	}
}

// auditEnded notes the end of a pass. Only a round that begins later can tell whether another pass is needed.
func (cd *Conductor) auditEnded() {
	cd.needsAudit = false
	if cd.round != nil {
		cd.round.audited = true
	}
}

// Tick asks for what the stage needs.
func (cd *Conductor) Tick(now timing.Time) {
	if cd.round == nil {
		return
	}
	r := cd.round
	switch {
	case now < r.from || now < r.again:
		return
	case now >= r.until:
		cd.Abort()
		return
	}
	r.again = now + cd.Opts.Limits.RoundAsk
	if r.stage == stageGather {
		id := r.waits[0]
		if cd.transfers.CopiedFrom(now, transfer.CopyOf{From: id, Number: r.question, Seal: r.seal}) {
			cd.answered(now, id, roundDone)
		}
		return
	}
	q := question{stage: r.stage, round: r.id, mark: r.mark, floor: r.floor, limited: r.limited}
	if r.stage == stageSpread {
		q.floor = r.seal
	}
	body := q.append(nil)
	for _, id := range slices.Clone(r.waits) {
		if id == cd.Opts.ID {
			verdict := cd.participant.perform(now, id, r.question, &q)
			if cd.participant.storing() {
				verdict = 0 // asked again, it will be
			}
			if cd.answered(now, id, verdict); cd.round != r || r.stage != q.stage {
				return
			}
			continue
		}
		h := cd.Out.Header(cd.Place.AskID(local.RoundIDs|r.question), uint32(cd.Opts.Limits.RoundAsk/timing.Millisecond))
		cd.Out.Send(id, &wire.Ask{Header: h, What: AskRound, Body: body})
	}
}

// answered takes what a node says of the stage's question; 0 for nothing yet.
func (cd *Conductor) answered(now timing.Time, from object.NodeID, verdict byte) {
	r := cd.round
	switch verdict {
	case roundDone:
		r.waits = slices.DeleteFunc(r.waits, func(id object.NodeID) bool { return id == from })
		if len(r.waits) == 0 {
			cd.next(now)
		}
	case roundRefused:
		cd.Abort()
	}
}

// ReceiveAnswer takes the answer of another member.
func (cd *Conductor) ReceiveAnswer(now timing.Time, from object.NodeID, m *wire.Answer) {
	if cd.round == nil {
		return
	}
	r := cd.round
	if m.Asker != cd.Opts.Inc || m.ID&(local.RoundIDs-1) != r.question || !slices.Contains(r.waits, from) {
		return
	}
	switch {
	case m.Status == wire.StatusEpoch:
		cd.Out.Outdated(from, &m.Header, m.Status)
		cd.Abort()
	case m.Status == wire.StatusError:
		cd.Abort()
	case m.Status == wire.StatusOK && len(m.Body) > 0:
		r.unaudited = r.unaudited || r.stage <= stageSpread && len(m.Body) > 1 && m.Body[1] == roundUnaudited
		cd.answered(now, from, m.Body[0])
	}
}

// Abort ends a round that cannot go on, and reports whether there was one. The results of its completed stages stay.
func (cd *Conductor) Abort() bool {
	if cd.round == nil {
		return false
	}
	cd.round = nil
	cd.Stats.RoundsGivenUp++
	cd.transfers.CancelRepair()
	return true
}

// leave ends this node's part in all rounds.
func (cd *Conductor) leave() {
	cd.Abort()
	cd.participant.round = nil
}

// RingChanged ends the rounds of an earlier epoch.
func (cd *Conductor) RingChanged(before ring.Epoch) {
	cd.leave()
	cd.inSync = cd.inSync && cd.Place.Since <= before
}

// PeerDown aborts a round that waits for a node.
func (cd *Conductor) PeerDown(node object.NodeID) {
	if cd.round != nil && slices.Contains(cd.round.waits, node) {
		cd.Abort()
	}
}

// Hurry lets the round go on at once: this node has finished a copy that the round may be waiting for.
func (cd *Conductor) Hurry(now timing.Time) {
	if cd.round != nil {
		cd.round.again = now
		cd.Agenda.Wake(now)
	}
}

// Wake lets the next tick come when the round needs it.
func (cd *Conductor) Wake() {
	if cd.round != nil {
		cd.Agenda.Wake(max(cd.round.from, cd.round.again))
	}
}

// RoundOf returns the partition that a question of a round or its answer is for, false for any other message.
func RoundOf(m wire.Message) (ring.Partition, bool) {
	switch m := m.(type) {
	case *wire.Ask:
		return ring.Partition(m.Partition), m.What == AskRound
	case *wire.Answer:
		return local.AskedPartition(m.ID), m.ID&local.AskIDs != 0 && m.ID&local.RoundIDs != 0
	}
	return 0, false
}

// roundParty is the members that take part in a round. See docs/design/repair.md#participants.
type roundParty struct {
	members []object.NodeID
	limited bool // they are the partition's participants, and the ring has further members
}

// nextParty returns who must take part in a round that begins now. Former participants may keep rows, hints or operations until one
// round of all members has purged.
func (cd *Conductor) nextParty() roundParty {
	r := cd.Place.Ring
	drained := cd.Mark.Drained >= r.Since(cd.Place.Number)
	if r.FallbackRule() == ring.NearestFallbacks && drained {
		members := cd.Place.Participants()
		return roundParty{members: members, limited: len(members) < len(r.Members())}
	}
	var all roundParty
	for _, m := range r.Members() {
		all.members = append(all.members, object.NodeID(m.ID))
	}
	return all
}
