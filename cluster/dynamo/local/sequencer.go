package local

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/locks"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Sequencer makes the changes of a key reach each replica in order, although a link lets short messages overtake long ones. Without it:
//
//	a    stores the large entry 1 of a stream, and sends it
//	a    stores the small entry 2, whose message arrives first
//	b c  are a quorum, and show entry 2 to a reader, who then never asks for entry 1
//
// So a long write of elements is a barrier. Later rows of its keys leave for a replica when that replica has answered the write, or when the
// write's operation has ended. The sequencer only delays messages, which the core tolerates in any case.
type Sequencer struct {
	secret object.Secret
	queue  []sequenced // barriers and the messages behind them, oldest first
}

// sequenced is a message in the sequencer. Invariant: only a barrier stays after it was sent.
type sequenced struct {
	Envelope
	keys    []locks.KeyID // sorted
	op      uint64        // the ID of a Write; 0 for a ReadReply
	barrier bool
	sent    bool
	takes   timing.Time // the additional time of a barrier: see Work.Time
}

// maxSequenced bounds the queue. It has room for Limits.InFlight writes to four replicas, so only a replica that no client waits for can
// fill it. Further messages leave at once.
const maxSequenced = 16 << 10

// admit reports whether a message may leave now. Otherwise the sequencer keeps it.
func (s *Sequencer) admit(e Envelope, barrier bool) bool {
	next := sequenced{Envelope: e, barrier: barrier}
	var rows []wire.Row
	switch m := e.Message.(type) {
	case *wire.Write:
		if m.For == 0 {
			rows, next.op = m.Rows, m.ID
		}
	case *wire.ReadReply:
		rows = m.Rows
	}
	if len(rows) == 0 || len(s.queue) >= maxSequenced {
		return true
	}
	if earlier := s.find(next.op, e.To); earlier != nil && sameReason(earlier.Message, e.Message) { // it is sent again, and keeps its place
		earlier.Message = e.Message
		return earlier.sent
	}
	next.keys = keysOfRows(s.secret, rows)
	next.sent = !next.waitsFor(s.queue)
	if next.barrier {
		next.takes = timing.WorkOfRows(rows).Time()
	}
	if next.barrier || !next.sent {
		s.queue = append(s.queue, next)
	}
	return next.sent
}

// isBarrier reports whether a message is a long write of elements. A key row needs no order, since each write sends all of it.
func isBarrier(message wire.Message, longBytes int) bool {
	m, ok := message.(*wire.Write)
	if !ok || m.For != 0 || m.Reason != wire.ReasonClient || !slices.ContainsFunc(m.Rows, func(r wire.Row) bool { return len(r.Sub) > 0 }) {
		return false
	}
	size, err := wire.Size(m)
	return err == nil && size > longBytes
}

func sameReason(a, b wire.Message) bool { return a.(*wire.Write).Reason == b.(*wire.Write).Reason }

func keysOfRows(secret object.Secret, rows []wire.Row) []locks.KeyID {
	var refs []object.KeyRef
	for i := range rows {
		if r := &rows[i]; !r.Database && (refs == nil || !SameRef(refs[len(refs)-1], r.Ref)) {
			refs = append(refs, r.Ref)
		}
	}
	keys := locks.KeyIDs(secret, refs)
	slices.Sort(keys)
	return keys
}

// find returns the write of an operation to a node; nil if the queue has none.
func (s *Sequencer) find(op uint64, to object.NodeID) *sequenced {
	for i := range s.queue {
		if m := &s.queue[i]; m.op == op && op != 0 && m.To == to {
			return m
		}
	}
	return nil
}

// waitsFor reports whether a message could overtake one of the earlier messages. A barrier cannot overtake another that was sent.
func (m *sequenced) waitsFor(earlier []sequenced) bool {
	for i := range earlier {
		if e := &earlier[i]; (!e.sent || !m.barrier) && m.follows(e) {
			return true
		}
	}
	return false
}

// follows reports whether two messages have the same receiver and a common key.
func (m *sequenced) follows(e *sequenced) bool {
	return m.To == e.To && slices.ContainsFunc(m.keys, func(k locks.KeyID) bool {
		_, found := slices.BinarySearch(e.keys, k)
		return found
	})
}

// Delay returns how much longer the latest message may take behind barriers, at the receiver for which that is longest. s may be nil.
func (s *Sequencer) Delay(m wire.Message) (longest timing.Time) {
	if s == nil {
		return 0
	}
	for i := len(s.queue) - 1; i >= 0 && s.queue[i].Message == m; i-- {
		var sum timing.Time
		for j := range i {
			if e := &s.queue[j]; e.takes > 0 && !s.queue[i].sent && s.queue[i].follows(e) {
				sum += e.takes
			}
		}
		longest = max(longest, sum)
	}
	return longest
}

// EveryNode stands for all receivers in Sequencer.finish.
const EveryNode object.NodeID = 0

// finish removes the writes of an operation to a node, and appends the messages that may leave now.
func (s *Sequencer) finish(dst []Envelope, op uint64, to object.NodeID) []Envelope {
	rest := slices.DeleteFunc(s.queue, func(m sequenced) bool { return m.op == op && (to == EveryNode || m.To == to && m.sent) })
	if len(rest) == len(s.queue) {
		return dst
	}
	s.queue = rest[:0]
	for _, m := range rest {
		if !m.sent && !m.waitsFor(s.queue) {
			dst, m.sent = append(dst, m.Envelope), true
		}
		if m.barrier || !m.sent {
			s.queue = append(s.queue, m)
		}
	}
	clear(rest[len(s.queue):])
	return dst
}
