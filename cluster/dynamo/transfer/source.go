package transfer

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/rows/journal"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/cluster/wire/audit"
	"github.com/rondokv/rondo/datatype/object"
)

// Source serves other nodes' transfers: it answers the questions of their finders, and sends pages of rows.
type Source struct{ *local.Env }

// NewSource returns the source of a partition.
func NewSource(en *local.Env) Source { return Source{Env: en} }

// ReceiveCompare answers the question of a finder.
func (ts Source) ReceiveCompare(from object.NodeID, m *wire.Compare) {
	switch {
	case ts.Place.Self < 0:
		ts.Stats.Refused++
		ts.Out.Reject(from, m, wire.StatusNotReplica)
	case ts.Lost.Any(): // its answer would say that the owners never had what is lost here
		ts.Out.Reject(from, m, wire.StatusUnable)
	case journal.IsQuestion(m.Body):
		ts.answerJournal(from, m)
	case audit.IsQuestion(m.Body):
		ts.answerRanges(from, m)
	default:
		ts.Stats.Refused++
		ts.Out.Reject(from, m, wire.StatusError)
	}
}

// ReceiveFetch answers with a page of this node's rows.
func (ts Source) ReceiveFetch(from object.NodeID, m *wire.Fetch) {
	lo, hi := ts.Place.Bounds()
	switch {
	case ts.Place.Self < 0:
		ts.Stats.Refused++
		ts.Out.Reject(from, m, wire.StatusNotReplica)
		return
	case bytes.Compare(m.From, lo) < 0 || bytes.Compare(m.To, hi) > 0 || bytes.Compare(m.From, m.To) >= 0:
		ts.Stats.Refused++
		ts.Out.Reject(from, m, wire.StatusError)
		return
	}
	end := m.To
	m, gone := ts.skipLost(from, m)
	if gone {
		return
	}
	reply, size, err := ts.page(m)
	if err != nil {
		ts.Unable(from, m, object.KeyRef{}, err)
		return
	}
	if reply.Next == nil && !bytes.Equal(m.To, end) {
		reply.Next = m.To // this node may have rows behind its lost rows
	}
	ts.Stats.MovedOut += uint64(len(reply.Rows))
	ts.Stats.MovedBytesOut += uint64(size)
	ts.Out.SendDurable(from, reply)
}

// page reads the rows that a Fetch asks for, at least one if there is any.
func (ts Source) page(m *wire.Fetch) (*wire.Fetched, int, error) {
	reply := &wire.Fetched{Header: ts.Out.Reply(&m.Header)}
	limit := int(min(m.Limit, stepBytes))
	size, seen := 0, 0
	left := leftovers{env: ts.Env}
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
			row, err = sentRow(ts.Host, key, &k, row)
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
	err := rows.Scan(ts.Host, m.From, m.To, take)
	if err = errors.Join(err, bad); err != nil {
		return nil, 0, fmt.Errorf("read a page of rows: %w", err)
	}
	reply.Rows, err = withAnchors(ts.Env, reply.Rows)
	return reply, size, err
}

// sentRow returns a stored row as it is sent, with its detached string and without its local fields; nil for one that holds nothing else.
func sentRow(store rows.Reader, key []byte, k *object.RowKey, row []byte) ([]byte, error) {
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
	if err := rows.AttachString(store, key, &r); err != nil {
		return nil, err
	}
	return r.AppendWireRow(object.Room(r.EncodedLen())), nil
}

// skipLost answers a Fetch that begins with rows that this node has lost as well, and shortens one that meets them later.
func (ts Source) skipLost(from object.NodeID, m *wire.Fetch) (*wire.Fetch, bool) {
	asked := object.Span{Lo: m.From, Hi: m.To}
	for _, s := range ts.Lost.Spans {
		gap, some := s.Clip(asked)
		switch {
		case !some:
			continue
		case bytes.Equal(gap.Lo, m.From):
			reply := &wire.Fetched{Header: ts.Out.Reply(&m.Header), Status: wire.StatusNotCopied}
			if bytes.Compare(gap.Hi, m.To) < 0 {
				reply.Next = gap.Hi
			}
			ts.Out.Send(from, reply)
			return nil, true
		}
		short := *m
		short.To = gap.Lo
		return &short, false
	}
	return m, false
}

// answerRanges answers the question of a rangeFinder.
func (ts Source) answerRanges(from object.NodeID, m *wire.Compare) {
	q, err := audit.ParseQuestion(m.Body)
	lo, hi := ts.Place.Bounds()
	if err != nil || bytes.Compare(q.From, lo) < 0 || bytes.Compare(q.End(), hi) > 0 {
		ts.Stats.Refused++
		ts.Out.Reject(from, m, wire.StatusError)
		return
	}
	sums, at := make([]uint64, len(q.Leaves)), 0
	b := budget{rows: 2 * ts.Opts.Limits.AuditRows, bytes: 2 * stepBytes}
	scan := newRowHashes(ts.Env)
	reached, err := scan.each(object.Span{Lo: q.From, Hi: q.End()}, &b, func(key []byte, _ *object.RowKey, hash uint64) {
		for bytes.Compare(key, q.Leaves[at].End) >= 0 {
			at++
		}
		sums[at] ^= hash
	})
	if err != nil {
		ts.Unable(from, m, object.KeyRef{}, err)
		return
	}
	verdicts := make([]audit.Verdict, len(q.Leaves))
	for i, l := range q.Leaves {
		if bytes.Compare(l.End, reached) <= 0 {
			verdicts[i] = l.Judge(sums[i])
		}
	}
	ts.Out.SendDurable(from, &wire.Compared{Header: ts.Out.Reply(&m.Header), Body: verdicts})
}

// answerJournal answers the question of a journalFinder.
func (ts Source) answerJournal(from object.NodeID, m *wire.Compare) {
	j := &ts.Journal
	q, err := j.Entries.ParseQuestion(m.Body)
	var a journal.Answer
	switch {
	case err != nil, q.Seal > m.HLC:
		ts.Stats.Refused++
		ts.Out.Reject(from, m, wire.StatusError)
		return
	case q.Audited && !ts.Record.Audited:
		ts.Out.Reject(from, m, wire.StatusUnable)
		return
	case q.Kind == journal.Rows:
		ts.answerRows(from, m, q.Keys)
		return
	case q.Kind == journal.Open:
		j.Seal(q.Seal)
		a.Token = ts.Out.NextID()
		a.Since = j.Tokens.Issue(a.Token, q.Token)
		a.End, err = j.Reader().End()
	default:
		a, err = j.Reader().Tree(&q)
	}
	if err != nil {
		ts.Unable(from, m, object.KeyRef{}, err)
		return
	}
	ts.Out.SendDurable(from, &wire.Compared{Header: ts.Out.Reply(&m.Header), Body: a.Append(nil)})
}

func (ts Source) answerRows(from object.NodeID, m *wire.Compare, keys [][]byte) {
	named, reply := namedRows{en: ts.Env}, &wire.Fetched{Header: ts.Out.Reply(&m.Header)}
	size, err := named.page(reply, keys)
	switch {
	case errors.Is(err, journal.ErrMalformed):
		ts.Stats.Refused++
		ts.Out.Reject(from, m, wire.StatusError)
	case err != nil:
		ts.Unable(from, m, object.KeyRef{}, err)
	default:
		ts.Stats.MovedOut += uint64(len(reply.Rows))
		ts.Stats.MovedBytesOut += uint64(size)
		ts.Out.SendDurable(from, reply)
	}
}
