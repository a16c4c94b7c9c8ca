package dynamo

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/rondokv/rondo/cluster/internal/audit"
	"github.com/rondokv/rondo/cluster/internal/journal"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// transferSource serves other nodes' transfers: it answers the questions of their finders, and sends pages of rows.
type transferSource struct{ *env }

// receiveCompare answers the question of a finder.
func (ts *transferSource) receiveCompare(from object.NodeID, m *wire.Compare) {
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
		ts.stats.Refused++
		ts.out.reject(from, m, wire.StatusError)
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
	limit := int(min(m.Limit, stepBytes))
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
	err := rows.Scan(ts.host, m.From, m.To, take)
	if err = errors.Join(err, bad); err != nil {
		return nil, 0, fmt.Errorf("read a page of rows: %w", err)
	}
	return reply, size, nil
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

// newTransferSource returns the source of a partition.
func newTransferSource(en *env) transferSource { return transferSource{env: en} }
