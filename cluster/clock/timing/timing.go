package timing

import (
	"math"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Time is an instant of a monotonic clock, in nanoseconds since an origin of the node's own. Deadlines are kept in it:
// unlike the hybrid clock it is never pushed ahead by a peer.
type Time int64

// Millisecond is one in Time.
const Millisecond Time = 1e6

// Backoff is the range of the pauses between the repeats of a message.
//
// At a fixed rate, the repeats of a thousand partitions can exceed what an overloaded peer handles, and the peer then never catches up.
type Backoff struct{ Shortest, Longest Time }

// LongestRepeatPause limits how long a lost question delays its partition.
const LongestRepeatPause = 1000 * Millisecond

// After returns the pause before the next repeat of a message that was first sent so long ago. So the pauses double.
func (b Backoff) After(age Time) Time { return max(b.Shortest, min(age, b.Longest)) }

// RepeatPause returns how long the answer to a question of that age is awaited.
func RepeatPause(shortest, age Time) Time {
	return Backoff{Shortest: shortest, Longest: LongestRepeatPause}.After(age)
}

// VoteAgainAfter is how long a vote is awaited before the question is first repeated.
const VoteAgainAfter = 50 * Millisecond

// MostPatience is how often the time for an answer is doubled, at most.
const MostPatience = 6

// SickRest is the pause before work is repeated that an impaired node has failed at: a batch of hints, or the drop of its entries.
const SickRest = 10_000 * Millisecond

// SpreadTimeout is how long the rows of a committed entry may take to reach a majority. After that the leader takes a new ballot, which
// sends them again.
const SpreadTimeout = 800 * Millisecond

// DeadlineGroup is the length of the periods in which operations end together. Thousands that linger for a silent replica must not take a tick each.
const DeadlineGroup = 8 * Millisecond

// GroupStart returns the beginning of a deadline's group. It is never 0.
func GroupStart(deadline Time) Time { return max(deadline-deadline%DeadlineGroup, 1) }

// Budget returns wire.Header.Budget for the time that an operation has left.
func Budget(left Time) uint32 { return uint32(min(math.MaxUint32, max(1, left/Millisecond))) }

// The rates are far below what networks, disks and processors do, since they must also hold on a loaded machine.
const (
	carryRate = 4 << 20 // bytes a second
	rowTime   = Millisecond / 20

	// Less work than this fits into any deadline.
	largeBytes = carryRate / 8
	LargeRows  = 4096

	// MaxBusyWait limits how long one operation waits for busy nodes. Its message may have been lost, and a node may never be idle.
	MaxBusyWait = 120_000 * Millisecond
)

// Work is what an operation, a step or a message reads, writes or carries.
type Work struct{ Rows, Bytes int }

// Time returns the additional time that the work may take; 0 for small work.
func (w Work) Time() Time {
	t := CarryTime(w.Bytes)
	if w.Rows >= LargeRows {
		t += Time(w.Rows) * rowTime
	}
	return t
}

// CarryTime is how much longer than others an operation, or a message, may take that carries so many bytes.
func CarryTime(bytes int) Time {
	if bytes < largeBytes {
		return 0
	}
	return Time(bytes) * 1000 * Millisecond / carryRate
}

// WorkOf returns the work that a message carries.
func WorkOf(m wire.Message) Work {
	switch m := m.(type) {
	case *wire.Read:
		w := Work{Rows: len(m.Keys)}
		for i := range m.Keys {
			w.Rows += len(m.Keys[i].Elements)
		}
		return w
	case *wire.ReadReply:
		return WorkOfRows(m.Rows)
	case *wire.Write:
		return WorkOfRows(m.Rows)
	case *wire.WriteReply:
		return WorkOfRows(m.Rows)
	case *wire.Accept:
		return WorkOfEntries(m.Entries)
	case *wire.Promise:
		return WorkOfEntries(m.Entries)
	case *wire.Forward:
		return Work{Bytes: len(m.Body)}
	case *wire.ForwardReply:
		return Work{Bytes: len(m.Body)}
	}
	return Work{}
}

// WorkOfRows returns the work of carrying some rows.
func WorkOfRows(rows []wire.Row) Work {
	w := Work{Rows: len(rows)}
	for i := range rows {
		w.Bytes += len(rows[i].Sub) + len(rows[i].Bytes)
		if object.IsPiece(rows[i].Sub) {
			w.Rows += object.PieceElements
		}
	}
	return w
}

// WorkOfEntries returns the work of carrying the rows of some entries.
func WorkOfEntries(entries []*wire.Entry) (w Work) {
	for _, e := range entries {
		rows := WorkOfRows(e.Rows)
		w.Rows, w.Bytes = w.Rows+rows.Rows, w.Bytes+rows.Bytes
	}
	return w
}

// WorkOfGather returns the work of comparing a view with replicas: they load the same rows, and look for the elements that are named.
func WorkOfGather(keys []object.KeyState, reads *object.ReadSet) Work {
	w := Work{Rows: len(keys)}
	for i := range keys {
		w.Rows += len(keys[i].Elements) + object.Encoded(&keys[i]).Size().Elements
	}
	w.Rows = max(w.Rows, len(reads.Elements))
	return w
}

// ArgumentWork estimates the work of evaluating arguments of so many bytes: they may be many short elements.
func ArgumentWork(bytes int) Work { return Work{Rows: min(bytes/8, wire.MaxRows)} }
