package dynamo

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/internal/audit"
	"github.com/rondokv/rondo/cluster/internal/journal"
	"github.com/rondokv/rondo/cluster/merkle"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

const (
	// maxCompares is how many nodes may compare their rows with this node's at once.
	maxCompares = 4
	// compareKeeps is how long a tree is kept for the next question about it.
	compareKeeps = 10_000 * Millisecond
)

// transferSource serves other nodes' transfers: it answers questions about this node's hash tree, and sends pages of rows.
type transferSource struct {
	*env
	compares []*compare
}

// compare is another node's comparison of its rows with this node's. Each has a tree of its own, which is of rows as they were
// after its first question: a copy must find whatever was here when it began.
type compare struct {
	asker  object.NodeID
	inc    object.Incarnation
	begun  uint64 // the id of the first question
	scan   treeScan
	header wire.Header // of the question that waits for the tree
	open   *merkle.Question
	until  Time
}

// receiveCompare answers the question of a finder.
func (ts *transferSource) receiveCompare(now Time, from object.NodeID, m *wire.Compare) {
	switch {
	case ts.place.self < 0:
		ts.stats.Refused++
		ts.out.reject(from, m, wire.StatusNotReplica)
	case ts.lost.any(): // its answer would say that the owners never had what is lost here
		ts.out.reject(from, m, wire.StatusUnable)
	case journal.IsQuestion(m.Body):
		ts.answerJournal(from, m)
	case audit.IsQuestion(m.Body):
		ts.answerRanges(from, m)
	default:
		ts.receiveTreeQuestion(now, from, m)
	}
}

// receiveTreeQuestion answers a question about the hash tree of this node's rows, once there is one.
func (ts *transferSource) receiveTreeQuestion(now Time, from object.NodeID, m *wire.Compare) {
	q, err := merkle.DecodeQuestion(m.Body)
	if err != nil || q.Shape != ts.place.shape() {
		ts.stats.Refused++
		ts.out.reject(from, m, wire.StatusError)
		return
	}
	i := slices.IndexFunc(ts.compares, func(c *compare) bool { return c.asker == from })
	if q.Level == 0 && (i < 0 || ts.compares[i].begun != m.ID || ts.compares[i].inc != m.Asker) {
		c := &compare{asker: from, inc: m.Asker, begun: m.ID}
		switch {
		case i >= 0:
			ts.compares[i] = c
		case len(ts.compares) == maxCompares:
			ts.out.reject(from, m, wire.StatusOverloaded)
			return
		default:
			i = len(ts.compares)
			ts.compares = append(ts.compares, c)
		}
	}
	if i < 0 || ts.compares[i].inc != m.Asker {
		ts.out.reject(from, m, wire.StatusExpired) // the tree is gone: begin again
		return
	}
	c := ts.compares[i]
	again := c.open != nil && c.header.ID == m.ID
	c.header, c.open, c.until = m.Header, &q, now+compareKeeps
	ts.agenda.wake(c.until)
	switch {
	case c.scan.done:
		ts.answerCompare(c)
	case again:
		ts.out.reject(from, m, wire.StatusOverloaded) // not yet
	default:
		ts.scanFor(c) // that is enough for a small partition
	}
}

// answerCompare answers the question that waits.
func (ts *transferSource) answerCompare(c *compare) {
	m := &wire.Compared{Header: ts.out.reply(&c.header)}
	r, err := c.scan.tree.Answer(c.open)
	if err != nil {
		m.Status = wire.StatusError
	} else {
		m.Body = merkle.AppendReply(nil, &r)
	}
	c.open = nil
	ts.out.sendDurable(c.asker, m)
}

// hasWork reports whether a question waits for work.
func (ts *transferSource) hasWork() bool { return slices.ContainsFunc(ts.compares, (*compare).scans) }

func (c *compare) scans() bool { return !c.scan.done }

// work does one step's reading for the first question that waits. It stores nothing.
func (ts *transferSource) work() {
	if i := slices.IndexFunc(ts.compares, (*compare).scans); i >= 0 {
		ts.scanFor(ts.compares[i])
	}
}

func (ts *transferSource) scanFor(c *compare) {
	if err := c.scan.step(ts.env); err != nil {
		ts.out.event(Event{Kind: EventCorrupt, Err: err})
		ts.out.send(c.asker, &wire.Compared{Header: ts.out.reply(&c.header), Status: wire.StatusUnable})
		ts.compares = slices.DeleteFunc(ts.compares, func(other *compare) bool { return other == c })
	} else if c.scan.done {
		ts.answerCompare(c)
	}
}

// tick drops the trees that nobody asks about.
func (ts *transferSource) tick(now Time) {
	ts.compares = slices.DeleteFunc(ts.compares, func(c *compare) bool { return c.until <= now })
}

// wake lets the next tick come when a comparison needs it.
func (ts *transferSource) wake() {
	for _, c := range ts.compares {
		ts.agenda.wake(c.until)
	}
}

// receiveFetch answers with a page of this node's rows.
func (ts *transferSource) receiveFetch(from object.NodeID, m *wire.Fetch) {
	lo, hi := ts.place.bounds()
	switch {
	case ts.place.self < 0:
		ts.stats.Refused++
		ts.out.reject(from, m, wire.StatusNotReplica)
		return
	case bytes.Compare(m.From, lo) < 0 || bytes.Compare(m.To, hi) > 0 || bytes.Compare(m.From, m.To) >= 0:
		ts.stats.Refused++
		ts.out.reject(from, m, wire.StatusError)
		return
	}
	end := m.To
	m, gone := ts.skipLost(from, m)
	if gone {
		return
	}
	reply, size, err := ts.page(m)
	if err != nil {
		ts.unable(from, m, object.KeyRef{}, err)
		return
	}
	if reply.Next == nil && !bytes.Equal(m.To, end) {
		reply.Next = m.To // this node may have rows behind its lost rows
	}
	ts.stats.MovedOut += uint64(len(reply.Rows))
	ts.stats.MovedBytesOut += uint64(size)
	ts.out.sendDurable(from, reply)
}

// page reads the rows that a Fetch asks for, at least one if there is any.
func (ts *transferSource) page(m *wire.Fetch) (*wire.Fetched, int, error) {
	reply := &wire.Fetched{Header: ts.out.reply(&m.Header)}
	limit := min(int(m.Limit&^fetchLeaf), stepBytes)
	size, seen := 0, 0
	left := leftovers{env: ts.env}
	var bad error
	take := func(key, row []byte) bool {
		if seen > 0 && (seen == stepRows || size >= limit) {
			reply.Next = bytes.Clone(key)
			return false
		}
		seen++
		k, err := object.ParseRowKey(bytes.Clone(key))
		none := false
		if err == nil {
			none, err = left.none(key, &k, row)
		}
		switch {
		case none:
			row = nil
		case err == nil:
			row, err = sentRow(&k, row)
		}
		if bad = err; bad != nil {
			return false
		}
		if row != nil {
			size += len(key) + len(row)
			reply.Rows = append(reply.Rows, wire.KeyedRow{
				Slot: k.Slot, Row: wire.Row{Ref: k.Ref, Sub: k.Sub, Database: k.Database, Bytes: row},
			})
		}
		return true
	}
	var err error
	for _, r := range rangesOf(m) {
		if err = rows.Scan(ts.host, r[0], r[1], take); err != nil || bad != nil || reply.Next != nil {
			break
		}
	}
	if err = errors.Join(err, bad); err != nil {
		return nil, 0, fmt.Errorf("read a page of rows: %w", err)
	}
	return reply, size, nil
}

// rangesOf returns the ranges of engine keys that a Fetch asks for.
func rangesOf(m *wire.Fetch) (ranges [][2][]byte) {
	if m.Limit&fetchLeaf == 0 || len(m.From) != object.ScanKeyLen || len(m.To) != object.ScanKeyLen {
		return [][2][]byte{{m.From, m.To}}
	}
	slot, first, lo := object.ParseScanKey(m.From)
	_, last, hi := object.ParseScanKey(m.To)
	for db := first; db <= min(last, object.DBCount-1); db++ {
		ranges = append(ranges, [2][]byte{object.AppendScanKey(nil, slot, db, lo), object.AppendScanKey(nil, slot, db, hi)})
	}
	return ranges
}

// sentRow returns a stored row as it is sent, without its local fields; nil for one that holds nothing else.
func sentRow(k *object.RowKey, row []byte) ([]byte, error) {
	switch {
	case len(k.Sub) > 0:
		var e object.ElementRow
		err := e.DecodeRow(row)
		if err != nil || e.LocalFree() {
			return bytes.Clone(row), err
		}
		return e.AppendWireRow(nil), nil
	case k.Database:
		var d object.DatabaseRow
		if err := d.DecodeRow(row); err != nil {
			return nil, err
		}
		return d.AppendWireRow(nil), nil
	}
	var r object.KeyRow
	if err := r.DecodeRow(row); err != nil {
		return nil, err
	}
	switch {
	case r.IsZero():
		return nil, nil
	case r.LocalFree():
		return bytes.Clone(row), nil
	}
	return r.AppendWireRow(nil), nil
}

// skipLost answers a Fetch that begins with rows that this node has lost as well, and shortens one that meets them later.
func (ts *transferSource) skipLost(from object.NodeID, m *wire.Fetch) (*wire.Fetch, bool) {
	asked := object.Span{Lo: m.From, Hi: m.To}
	for _, s := range ts.lost.spans {
		gap, some := s.Clip(asked)
		switch {
		case !some:
			continue
		case bytes.Equal(gap.Lo, m.From):
			reply := &wire.Fetched{Header: ts.out.reply(&m.Header), Status: wire.StatusNotCopied}
			if bytes.Compare(gap.Hi, m.To) < 0 {
				reply.Next = gap.Hi
			}
			ts.out.send(from, reply)
			return nil, true
		}
		short := *m
		short.To = gap.Lo
		return &short, false
	}
	return m, false
}
