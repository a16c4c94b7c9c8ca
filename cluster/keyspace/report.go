package keyspace

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// inquiry asks a node for the states of ranges of slots. Each range lies in one partition.
type inquiry struct {
	db       uint8
	guard    guard
	position uint64 // in the node's history, from its previous report; 0 for none. See also settlingBit
	ranges   []slotRange
}

// settlingBit marks a position that is a ticket for the node's deferred writes. A node that has given a true position has settled all
// writes from before the census.
const settlingBit = 1 << 63

// report answers an inquiry. A range has no state if the node's counts may be wrong, and a single slot has several if it has changed.
type report struct {
	status   uint8
	position uint64
	states   []rangeState
}

type rangeState struct {
	index int // of the range in the inquiry
	state
}

const (
	rangeLen = 4 // bytes of an encoded slotRange
	// usualStateLen is about how many bytes an encoded rangeState takes.
	usualStateLen = 16
)

func (q inquiry) encode() []byte {
	b := binary.BigEndian.AppendUint64(q.guard.append([]byte{q.db}), q.position)
	b = slices.Grow(b, rangeLen*len(q.ranges))
	for _, s := range q.ranges {
		b = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(b, uint16(s.first)), uint16(s.end))
	}
	return b
}

// report returns this node's answer to an inquiry.
func (k *Keyspace) report(q inquiry) (r report) {
	counts := k.o.Counts
	if !counts.Complete() {
		return report{status: statusCounting}
	}
	if q.position == 0 || q.position&settlingBit != 0 {
		t, done := counts.Deferred.counted(ticket(q.position &^ settlingBit))
		if !done {
			return report{status: statusSettling, position: uint64(t) | settlingBit}
		}
		q.position = 0
		if t != 0 {
			r.position = uint64(t) | settlingBit // the next inquiry need not wait again
		}
	}
	firsts := make([]uint64, len(q.ranges))
	for i, s := range q.ranges {
		firsts[i] = s.first
	}
	unsure, followed := q.guard.awaitTransactions(k.o.Registers, firsts), map[object.Slot]int{}
	r.states = make([]rangeState, 0, len(q.ranges))
	for i, s := range q.ranges {
		now := counts.stateOf(q.db, s)
		if unsure[s.first] || q.guard.fenced(k.o.Ring(), s.first) || k.lost(s) {
			continue
		}
		r.states = append(r.states, rangeState{i, now})
		if s.end == s.first+1 {
			followed[object.Slot(s.first)] = i
		}
	}
	if len(followed) == 0 || len(unsure) > 0 { // the history of an unsure slot may lack a committed transaction
		return r
	}
	var changes []change
	changes, r.position = counts.history.follow(q.position)
	for _, c := range changes {
		if i, ok := followed[c.slot]; ok && c.db == q.db {
			r.states = append(r.states, rangeState{i, c.state})
		}
	}
	return r
}

func (k *Keyspace) lost(s slotRange) bool { return k.o.Lost(object.Slot(s.first), object.Slot(s.end)) }

// answerCensus is the handler of ask.Census.
func (k *Keyspace) answerCensus(_ object.NodeID, body []byte) ([]byte, error) {
	in := codec.NewReader(body, ask.ErrMalformed)
	q := inquiry{db: in.Uint8(), guard: readGuard(&in), position: in.Uint64()}
	in.Require(q.db < object.DBCount)
	q.ranges = make([]slotRange, 0, in.Len()/rangeLen)
	for before := uint64(0); in.Len() > 0; {
		s := slotRange{uint64(in.Uint16()), uint64(in.Uint16())}
		in.Require(before <= s.first && s.first < s.end && s.end <= object.SlotCount)
		q.ranges, before = append(q.ranges, s), s.end
	}
	if in.End() != nil {
		return nil, ask.ErrMalformed
	}
	r := k.report(q)
	out := binary.BigEndian.AppendUint64([]byte{r.status}, r.position)
	out = slices.Grow(out, usualStateLen*len(r.states))
	for _, s := range r.states {
		out = binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(out, uint64(s.index)), uint64(s.keys)), s.digest)
	}
	return out, nil
}

// decodeReport decodes an answer to ask.Census.
func (q inquiry) decodeReport(answer []byte) (report, error) {
	in := codec.NewReader(answer, ask.ErrMalformed)
	r := report{status: in.Uint8(), position: in.Uint64(), states: make([]rangeState, 0, len(q.ranges))}
	for in.Len() > 0 {
		index := int(in.Uvarint(uint64(len(q.ranges) - 1)))
		r.states = append(r.states, rangeState{index, state{int64(in.Uvarint(math.MaxInt64)), in.Uvarint(math.MaxUint64)}})
	}
	return r, in.End()
}
