package transfer

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/rows/journal"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// rowsInQuestion is how many rows one step looks up by their keys. Each may cost a read of the disk.
const rowsInQuestion = 64

// journalFinder copies the rows that a peer's journal names and this node lacks. It finishes one run of entries before it begins the next.
type journalFinder struct {
	bookmark *journal.Bookmark
	walk     *journal.Walk   // nil until the peer has answered Open
	answer   *journal.Answer // not compared yet
	lacks    []journal.Node  // entries whose rows are not looked up yet
	unsent   [][][]byte      // the keys for which an answer had no room
	done     bool

	// fetched has recent keys of this exchange. One fetch serves all entries of a hot row.
	fetched      map[string]bool
	fetchedBytes int
}

// beginByJournal begins an exchange that copies all rows which the peer's journal names now.
func (tr *Transfers) beginByJournal(t *transfer, peer object.NodeID) {
	t.x = &exchange{peer: peer, finder: &journalFinder{bookmark: tr.Journal.Bookmark(peer)}}
}

func (f *journalFinder) ended() bool { return f.done }

func (f *journalFinder) ready(x *exchange) bool {
	return !f.done && (len(x.asks) == 0 || len(f.lacks)+len(f.unsent) > 0 && len(x.asks) < maxAsks)
}

func (f *journalFinder) find(tr *Transfers, now timing.Time, t *transfer) (err error) {
	fresh := f.answer != nil
	if f.answer != nil {
		f.lacks, err = f.walk.Step(tr.Journal.Reader(), f.answer)
		f.answer = nil
	}
	switch {
	case err != nil:
		return fmt.Errorf("read the journal: %w", err)
	case f.walk == nil:
		t.begun = true
		f.ask(tr, now, t, journal.Question{Kind: journal.Open, Seal: t.copies.Seal, Token: f.bookmark.Token})
	case len(f.unsent) > 0:
		f.ask(tr, now, t, journal.Question{Kind: journal.Rows, Keys: f.unsent[0]})
		f.unsent = f.unsent[1:]
	case len(f.lacks) > 0 && fresh && tr.Opts.IsCold != nil: // the driver first fetches NextKeys from the tier
	case len(f.lacks) > 0:
		return f.fetchSome(tr, now, t)
	default: // no question is open, so all rows up to here are stored
		f.bookmark.Next, f.done = f.walk.Left.Lo, f.walk.Ended()
		if !f.done {
			f.ask(tr, now, t, f.walk.Question())
		}
	}
	return nil
}

func (*journalFinder) ask(tr *Transfers, now timing.Time, t *transfer, q journal.Question) {
	q.Audited = t.role != Repair // a round learns of unaudited owners by its own questions
	body := q.Append(nil)
	a := &ask{about: askTree, carries: timing.CarryTime(len(body))}
	if q.Kind == journal.Rows {
		a.about, a.named = askNamed, q.Keys
	}
	tr.askPeer(now, t.x, a, func(h wire.Header) wire.Message { return &wire.Compare{Header: h, Body: body} })
}

func (f *journalFinder) compared(tr *Transfers, _ timing.Time, _ *transfer, asked *ask, body []byte) error {
	a, err := tr.Journal.Entries.ParseAnswer(body)
	switch {
	case err != nil, asked.about != askTree:
		return journal.ErrMalformed
	case f.walk == nil:
		a.End = bytes.Clone(a.End)
		f.walk = new(f.bookmark.Begin(tr.Journal.Entries.Keys, &a))
	case !f.walk.Fits(&a):
		return journal.ErrMalformed
	default:
		a.End = bytes.Clone(a.End) // the bookmark must not keep the whole message
		f.answer = &a
	}
	return nil
}

// fetchSome asks for the rows of the next entries. It skips a row whose version this node has filed under another time, or has trimmed.
func (f *journalFinder) fetchSome(tr *Transfers, now timing.Time, t *transfer) error {
	if f.fetched == nil || f.fetchedBytes > stepBytes {
		f.fetched, f.fetchedBytes = map[string]bool{}, 0
	}
	var keys [][]byte
	named := namedRows{en: tr.Env}
	for b := (budget{rows: rowsInQuestion, bytes: stepBytes}); b.left() && len(f.lacks) > 0; f.lacks = f.lacks[1:] {
		key := journal.RowKey(f.lacks[0].Last)
		if f.fetched[string(key)] {
			continue
		}
		mine, row, err := named.version(key)
		if err != nil {
			return fmt.Errorf("read a row that a peer's journal names: %w", err)
		}
		b.rows, b.bytes = b.rows-1, b.bytes-len(row)
		if mine.Hash != f.lacks[0].Sum {
			keys, f.fetched[string(key)], f.fetchedBytes = append(keys, key), true, f.fetchedBytes+entryOverhead+len(key)
		}
	}
	if len(keys) > 0 {
		slices.SortFunc(keys, bytes.Compare)
		f.ask(tr, now, t, journal.Question{Kind: journal.Rows, Keys: keys})
	}
	return nil
}

// NextKeys returns the engine keys, as a peer has sent them, of the rows that the next fetchSome looks up.
func (tr *Transfers) NextKeys() (keys [][]byte) {
	if !tr.Exchanging() {
		return nil
	}
	x := tr.active.x
	if f, ok := x.finder.(*journalFinder); ok && f.ready(x) {
		for _, n := range f.lacks {
			if key := journal.RowKey(n.Last); !f.fetched[string(key)] && len(keys) < rowsInQuestion {
				keys = append(keys, key)
			}
		}
	}
	return keys
}

// entryOverhead is about the memory of a key in a map, beside its bytes.
const entryOverhead = 48

// took merges the rows that fetchSome has asked for.
func (f *journalFinder) took(tr *Transfers, now timing.Time, t *transfer, a *ask, m *wire.Fetched) {
	served, ok := len(a.named), true
	if len(m.Next) > 0 {
		served, ok = slices.BinarySearchFunc(a.named, m.Next, bytes.Compare)
		f.unsent = append(f.unsent, a.named[served:])
	}
	named := namedRows{en: tr.Env}
	got := make([][]byte, len(m.Rows))
	for i := range got {
		got[i] = tr.KeyOf(nil, &m.Rows[i])
		_, err := named.parse(got[i])
		ok = ok && err == nil && (i == 0 || bytes.Compare(got[i-1], got[i]) < 0)
	}
	if !ok || served == 0 {
		tr.Stats.Refused++
		tr.giveUp(now, t)
		return
	}
	for _, key := range a.named[:served] {
		if _, has := slices.BinarySearchFunc(got, key, bytes.Compare); !has {
			named.offer(key)
		}
	}
	copying{}.took(tr, now, t, a, &wire.Fetched{Rows: m.Rows})
}
