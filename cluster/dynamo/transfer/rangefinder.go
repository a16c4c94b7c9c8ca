package transfer

import (
	"bytes"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/cluster/wire/audit"
	"github.com/rondokv/rondo/datatype/object"
)

// leavesInStep is into how many leaves the rows of one step are divided.
const leavesInStep = 64

// rangeFinder compares the stored rows of a range. It sends one hash for the rows of each step, and the hashes of their leaves only if the
// peer's rows differ. The peer keeps no state, and answers each question in one step.
type rangeFinder struct {
	next, end []byte
	limit     int         // the range ends early after this many bytes; 0 for no limit
	read      int         // bytes
	total     *uint64     // grows like read; it may be nil
	differs   object.Span // includes all leaves that have differed; zero for none
}

// rangeAsk is a question of a rangeFinder.
type rangeAsk struct {
	audit.Question
	root bool // only its Root was sent
}

func (f *rangeFinder) ended() bool { return bytes.Compare(f.next, f.end) >= 0 }

func (f *rangeFinder) ready(x *exchange) bool {
	return !f.ended() && len(x.pieces) == 0 && len(x.asks) < maxAsks
}

func (f *rangeFinder) find(tr *Transfers, now timing.Time, t *transfer) error {
	q, read, err := hashLeaves(tr.Env, object.Span{Lo: f.next, Hi: f.end})
	if err != nil {
		return err
	}
	f.next, f.read = q.End(), f.read+read
	if f.total != nil {
		*f.total += uint64(read)
	}
	if f.limit > 0 && f.read >= f.limit {
		f.end = f.next
	}
	t.begun = true
	f.ask(tr, now, t.x, rangeAsk{Question: q, root: len(q.Leaves) > 1})
	return nil
}

// questionBudget returns how much one question may cover.
func questionBudget(en *local.Env) budget {
	return budget{rows: en.Opts.Limits.AuditRows, bytes: stepBytes}
}

// hashLeaves returns the question about the first rows of a span, and how many bytes it has read.
func hashLeaves(en *local.Env, span object.Span) (q audit.Question, read int, err error) {
	b := questionBudget(en)
	q.From = span.Lo
	var sum uint64
	whole, leafBegan := b, b
	next, err := newRowHashes(en).each(span, &b, func(key []byte, _ *object.RowKey, hash uint64) {
		if sum != 0 && (leafBegan.rows-b.rows >= whole.rows/leavesInStep || leafBegan.bytes-b.bytes >= whole.bytes/leavesInStep) {
			q.Leaves = append(q.Leaves, audit.Leaf{End: bytes.Clone(key), Hash: sum})
			sum, leafBegan = 0, b
		}
		sum ^= hash
	})
	q.Leaves = append(q.Leaves, audit.Leaf{End: next, Hash: sum})
	return q, whole.bytes - b.bytes, err
}

func (*rangeFinder) ask(tr *Transfers, now timing.Time, x *exchange, a rangeAsk) {
	sent := a.Question
	if a.root {
		sent = sent.Root()
	}
	body := sent.Append(nil)
	tr.askPeer(now, x, &ask{about: askTree, ranges: a, carries: timing.CarryTime(len(body))}, func(h wire.Header) wire.Message {
		return &wire.Compare{Header: h, Body: body}
	})
}

func (f *rangeFinder) compared(tr *Transfers, now timing.Time, t *transfer, a *ask, verdicts []byte) error {
	q, x := a.ranges.Question, t.x
	if a.ranges.root {
		if !bytes.Equal(verdicts, []byte{audit.Same}) {
			f.ask(tr, now, x, rangeAsk{Question: q})
		}
		return nil
	}
	if len(verdicts) != len(q.Leaves) {
		return audit.ErrMalformed
	}
	from := q.From
	for i, l := range q.Leaves {
		if verdicts[i] != audit.Same {
			f.differs = Hull(f.differs, object.Span{Lo: from, Hi: l.End})
			if t.does.wants(l.Hash != 0, verdicts[i] != audit.Empty) {
				x.addPiece(from, l.End)
			}
		}
		from = l.End
	}
	return nil
}

// Hull returns the smallest span that includes two spans, of which each may be zero.
func Hull(a, b object.Span) object.Span {
	if b.Lo != nil && (a.Lo == nil || bytes.Compare(b.Lo, a.Lo) < 0) {
		a.Lo = b.Lo
	}
	if bytes.Compare(b.Hi, a.Hi) > 0 {
		a.Hi = b.Hi
	}
	return a
}

// addPiece adds a range to the pieces, as a part of the last piece if they are adjacent.
func (x *exchange) addPiece(from, to []byte) {
	if last := len(x.pieces) - 1; last >= 0 && bytes.Equal(x.pieces[last].to, from) {
		x.pieces[last].to = to
		return
	}
	x.pieces = append(x.pieces, piece{from: from, to: to})
}
