package dynamo

import (
	"encoding/binary"
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// A round brings the replicas of a partition level, and then lets them forget what is dead. The primary conducts it. In each stage it asks
// the others for something, again and again, until all have done it:
//
//	settle   all members      operations that had begun have ended
//	deliver  all members      no hints are kept for the partition; rows in messages from before are refused
//	gather   the primary      has copied what the other owners have
//	spread   the other owners have copied what the primary has
//	settle   all members      as above
//	deliver  all members      as above
//	agree    all members      remember the mark; rows in messages from before are refused
//	forget   the owners       what is dead up to the mark counts as absent, and goes
//
// Why nothing comes back: the mark is the time at which the round began. What is stamped up to it was in some owner's rows, in a hint, or with
// an operation under way. The first two stages bring all of it to the owners, or see to it that it never comes there, and the next two to every
// owner. So whatever a tombstone up to the mark covers is gone from all rows. It may still be in operations that had gathered it, in their
// hints, and in messages: the last stages see those out.
//
// Where some member cannot be reached, or is of a version that does not know the questions, only gather and spread are done, with those that
// can: then replicas come level, and nothing is forgotten.

// AskRound is a question of a round, as wire.Ask.What: stage u8 | round u64 | mark u64 | floor u64 | checkpointed u8 ? -> verdict u8 | checkpointed u8 ?. There is no answer until it is
// done, so the question is repeated. Verdict 1 says that it is done, 2 that the node takes no part.
//
// In the answer to agree, checkpointed says that the node has synced the round's checkpoint (package rollback). In the question to forget it says
// that all members have. Versions without checkpoints send neither byte, and ignore both.
//
// A node of a version that does not know the question answers with an error.
const AskRound = 10

const (
	roundDone    = 1
	roundRefused = 2

	// roundIDs marks the IDs of these questions beside claimIDs.
	roundIDs = 1 << 46

	roundBody = 1 + 3*8
)

// roundStage is how far a round is.
type roundStage uint8

const (
	stageSettle roundStage = iota + 1
	stageDeliver
	stageGather
	stageSpread
	stageSettleAgain
	stageDeliverAgain
	stageAgree
	stageForget
	stageEnd
)

// round is a round that this node conducts.
type round struct {
	id       uint64
	stage    roundStage
	forgets  bool            // all members take part
	synced   int             // how many other members have confirmed the round's checkpoint
	mark     object.HLC      // the end of the last window before it began
	floor    object.HLC      // when the stage before had ended
	question uint64          // the number of the stage's question
	waits    []object.NodeID // who has not done yet what the stage asks for, this node among them
	owners   []object.NodeID // the other owners that take part
	apart    []object.NodeID // who lacks rows without a hint since the round began
	from     Time            // when the stage begins
	again    Time            // when it is asked for again
	until    Time            // when the round is given up
}

// question is what a stage asks for.
type question struct {
	stage       roundStage
	round       uint64
	mark, floor object.HLC

	checkpointed bool
}

func (q *question) append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(append(dst, byte(q.stage)), q.round)
	dst = binary.BigEndian.AppendUint64(dst, uint64(q.mark))
	dst = binary.BigEndian.AppendUint64(dst, uint64(q.floor))
	if q.checkpointed {
		dst = append(dst, 1)
	}
	return dst
}

func parseQuestion(b []byte) (q question, ok bool) {
	if len(b) < roundBody {
		return q, false
	}
	q.stage, q.round = roundStage(b[0]), binary.BigEndian.Uint64(b[1:])
	q.mark, q.floor = object.HLC(binary.BigEndian.Uint64(b[9:])), object.HLC(binary.BigEndian.Uint64(b[17:]))
	q.checkpointed = len(b) > roundBody && b[roundBody] == 1
	return q, q.stage >= stageSettle && q.stage < stageEnd && q.stage != stageGather
}

// Round reports whether this node conducts a round. Stats counts those that have ended.
func (p *Partition) Round() (running bool) { return p.healing != nil && p.round != nil }

// BeginRound is the step that begins a round, if this node is the primary and no rows are being moved. Ask Round afterwards. A node that is alone has
// none: its summaries do not tell tombstones apart, so what goes would stay in their digests.
func (p *Partition) BeginRound(now Time) {
	p.beginStep()
	if p.healing == nil || p.alone || p.round != nil || !p.isPrimary() || p.moves() || p.remember() != nil {
		return
	}
	p.lastID++
	r := &round{id: p.lastID, stage: stageSettle, forgets: true, mark: object.WindowEnd(p.host.Now(), p.opts.Limits.DeadWindow), until: now + p.opts.Limits.RoundTimeout}
	for _, m := range p.ring.Members() {
		id := object.NodeID(m.ID)
		switch {
		case id == p.opts.ID:
		case !p.host.Alive(id):
			r.forgets = false
		case p.owns(id):
			r.owners = append(r.owners, id)
		}
	}
	if !r.forgets {
		r.stage = stageGather
	}
	p.round = r
	p.enter(now, r.stage)
}

// moves reports whether the partition has or will have other owners, or rows that are not these owners', or lacks some that this node has lost.
func (p *Partition) moves() bool {
	return len(p.ring.Moving(p.number)) > 0 || p.misses() || p.transfer != nil && !p.transfer.role.mends()
}

// enter begins a stage of the round.
func (p *Partition) enter(now Time, s roundStage) {
	r := p.round
	r.stage, r.again, r.from = s, 0, now
	r.waits = r.waits[:0]
	p.lastID++
	r.question = p.lastID & (roundIDs - 1)
	switch s {
	case stageGather:
		r.waits = append(r.waits, r.owners...)
	case stageSpread:
		r.waits = append(r.waits, r.owners...)
	case stageEnd:
		p.stats.Rounds++
		if len(r.owners) == len(p.ids)-1 {
			p.level = true
			p.apart = slices.DeleteFunc(p.apart, func(id object.NodeID) bool { return !slices.Contains(r.apart, id) })
		}
		if r.forgets {
			p.stats.RoundsForgot++
		}
		p.round = nil
		return
	case stageForget:
		r.waits = append(append(r.waits, p.opts.ID), r.owners...)
	default:
		for _, m := range p.ring.Members() {
			r.waits = append(r.waits, object.NodeID(m.ID))
		}
	}
	if s == stageDeliver || s == stageDeliverAgain || s == stageAgree {
		// What was sent before the stage before had ended is refused from now on: let it arrive.
		r.floor, r.from = p.host.Now(), now+p.opts.Limits.RoundPause
	}
	if len(r.waits) == 0 {
		p.next(now)
		return
	}
	p.wake(r.from)
}

// next goes on after a stage.
func (p *Partition) next(now Time) {
	r := p.round
	switch {
	case r.stage == stageSpread && !r.forgets:
		p.enter(now, stageEnd)
	default:
		p.enter(now, r.stage+1)
	}
}

// tickRound asks for what the stage needs.
func (p *Partition) tickRound(now Time) {
	if !p.Round() {
		return
	}
	r := p.round
	switch {
	case now < r.from || now < r.again:
		return
	case now >= r.until:
		p.giveUpRound()
		return
	}
	r.again = now + p.opts.Limits.RoundAsk
	if r.stage == stageGather {
		p.gatherFrom(now, r.waits[0])
		return
	}
	q := question{stage: r.stage, round: r.id, mark: r.mark, floor: r.floor}
	// This node has passed agree, so it has synced the checkpoint if it keeps any.
	q.checkpointed = r.stage == stageForget && p.opts.Checkpoints != nil && r.synced == len(p.ring.Members())-1
	body := q.append(nil)
	for _, id := range slices.Clone(r.waits) {
		if id == p.opts.ID {
			verdict := p.takePart(now, id, r.question, &q)
			if p.guest != nil && p.guest.batch > p.durable {
				verdict = 0 // asked again, it will be
			}
			if p.roundAnswered(now, id, verdict); p.round != r || r.stage != q.stage {
				return
			}
			continue
		}
		h := p.header(claimIDs|uint64(p.number)<<claimShift|roundIDs|r.question, uint32(p.opts.Limits.RoundAsk/Millisecond))
		p.send(id, &wire.Ask{Header: h, What: AskRound, Body: body})
	}
}

// gatherFrom copies what another owner has.
func (p *Partition) gatherFrom(now Time, id object.NodeID) {
	if p.copiedFrom(now, id, p.round.question) {
		p.roundAnswered(now, id, roundDone)
	}
}

// roundAnswered takes what a node says of the stage's question; 0 for nothing yet.
func (p *Partition) roundAnswered(now Time, from object.NodeID, verdict byte) {
	r := p.round
	switch verdict {
	case roundDone:
		r.waits = slices.DeleteFunc(r.waits, func(id object.NodeID) bool { return id == from })
		if len(r.waits) == 0 {
			p.next(now)
		}
	case roundRefused:
		p.giveUpRound()
	}
}

// receiveRoundAnswer takes the answer of another member.
func (p *Partition) receiveRoundAnswer(now Time, from object.NodeID, m *wire.Answer) {
	if !p.Round() {
		return
	}
	r := p.round
	if m.Asker != p.opts.Inc || m.ID&(roundIDs-1) != r.question || !slices.Contains(r.waits, from) {
		return
	}
	switch {
	case m.Status == wire.StatusEpoch:
		p.outdated(from, &m.Header, m.Status)
		p.giveUpRound()
	case m.Status == wire.StatusError && r.stage > stageSpread:
		p.giveUpRound() // the member was restarted since the round began, and may hold hints
	case m.Status == wire.StatusError:
		// It does not know the question. Then nothing is forgotten, and it copies nothing.
		r.forgets = false
		r.owners = slices.DeleteFunc(r.owners, func(id object.NodeID) bool { return id == from })
		if r.stage == stageSettle {
			p.enter(now, stageGather)
			return
		}
		p.roundAnswered(now, from, roundDone)
	case m.Status == wire.StatusOK && len(m.Body) > 0:
		if r.stage == stageAgree && m.Body[0] == roundDone && len(m.Body) > 1 && m.Body[1] == 1 {
			r.synced++
		}
		p.roundAnswered(now, from, m.Body[0])
	}
}

// giveUpRound ends a round that cannot go on. What its stages have brought stays.
func (p *Partition) giveUpRound() {
	if !p.Round() {
		return
	}
	p.round = nil
	p.stats.RoundsGivenUp++
	if t := p.transfer; t != nil && t.role == TransferRepair {
		p.transfer = nil
	}
}

// wakeRound lets the next tick come when the round needs it.
func (p *Partition) wakeRound() {
	if p.Round() {
		p.wake(max(p.round.from, p.round.again))
	}
}

// Level reports whether this node has brought all copies level, and no owner was away since.
func (p *Partition) Level() bool { return p.healing != nil && p.level && p.isPrimary() }

// Away says that a node was away. It is no step.
func (p *Partition) Away(node object.NodeID) {
	if p.healing != nil && p.owns(node) {
		p.level = false
	}
}

// RoundOf returns the partition that a question of a round or its answer is for, false for any other message.
func RoundOf(m wire.Message) (ring.Partition, bool) {
	switch m := m.(type) {
	case *wire.Ask:
		return ring.Partition(m.Partition), m.What == AskRound
	case *wire.Answer:
		return ring.Partition(m.ID &^ claimIDs >> claimShift), m.ID&claimIDs != 0 && m.ID&roundIDs != 0
	}
	return 0, false
}
