package dynamo

import (
	"errors"

	"github.com/rondokv/rondo/cluster/internal/journal"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// answerJournal answers the question of a journalFinder.
func (ts *transferSource) answerJournal(from object.NodeID, m *wire.Compare) {
	j := &ts.journal
	q, err := j.entries.ParseQuestion(m.Body)
	var a journal.Answer
	switch {
	case err != nil, q.Seal > m.HLC:
		ts.stats.Refused++
		ts.out.reject(from, m, wire.StatusError)
		return
	case q.Audited && !ts.record.Audited:
		ts.out.reject(from, m, wire.StatusUnable)
		return
	case q.Kind == journal.Rows:
		ts.answerRows(from, m, q.Keys)
		return
	case q.Kind == journal.Open:
		j.seal(q.Seal)
		a.Token = ts.out.nextID()
		a.Since = j.tokens.Issue(a.Token, q.Token)
		a.End, err = j.reader().End()
	default:
		a, err = j.reader().Tree(&q)
	}
	if err != nil {
		ts.unable(from, m, object.KeyRef{}, err)
		return
	}
	ts.out.sendDurable(from, &wire.Compared{Header: ts.out.reply(&m.Header), Body: a.Append(nil)})
}

func (ts *transferSource) answerRows(from object.NodeID, m *wire.Compare, keys [][]byte) {
	named, reply := namedRows{en: ts.env}, &wire.Fetched{Header: ts.out.reply(&m.Header)}
	size, err := named.page(reply, keys)
	switch {
	case errors.Is(err, journal.ErrMalformed):
		ts.stats.Refused++
		ts.out.reject(from, m, wire.StatusError)
	case err != nil:
		ts.unable(from, m, object.KeyRef{}, err)
	default:
		ts.stats.MovedOut += uint64(len(reply.Rows))
		ts.stats.MovedBytesOut += uint64(size)
		ts.out.sendDurable(from, reply)
	}
}
