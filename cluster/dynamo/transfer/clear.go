package transfer

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/rows/journal"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// clearing offers what this node stores to an owner: it goes through its own rows wherever the trees differ, a page of its own at
// a time, asks for the peer's rows of that range, and sends what the peer would take over. The rows may be deleted once the peer has
// acknowledged all that was sent.
//
// A second comparison would be no proof of arrival. An owner leaves purged tombstones out of its pages, however often they are sent, and this
// node cannot know which tombstones those are: it may have joined after the purge, and cache keys are purged by the owner's clock and settings.
type clearing struct {
	databases object.DBStamps // the peer's tombstone of each database
	asked     bool            // for those
}

func (*clearing) wants(mine, _ bool) bool { return mine }

func (*clearing) waits(x *exchange) bool {
	return slices.ContainsFunc(x.asks, func(a *ask) bool { return a.about == askClears })
}

// clearWithNext begins an exchange with a live owner.
func (tr *Transfers) clearWithNext(now timing.Time, t *transfer) {
	some, err := tr.StoresSome()
	switch {
	case err != nil:
		tr.Out.Event(local.Event{Kind: local.EventCorrupt, Err: err})
		tr.pause(now, t)
		return
	case !tr.ops.Drained():
		tr.pause(now, t) // an empty node may leave the ring, and then nobody asks for its permission
		return
	case !some:
		tr.active = nil
		return
	}
	peer, ok := tr.choose(t, tr.Place.Ring.PreferenceList(tr.Place.Number), func(object.NodeID) bool { return true })
	if !ok {
		tr.pause(now, t)
		return
	}
	t.does = &clearing{}
	t.beginMove(tr, peer)
}

// page asks for the peer's rows of the range that this node's next rows of the piece are in.
func (c *clearing) page(tr *Transfers, now timing.Time, t *transfer, next piece) {
	x := t.x
	if !c.asked {
		c.asked = true // before all else: what a clear of the peer's covers it would not take over
		x.pieces = append([]piece{next}, x.pieces...)
		// Higher databases are rare. Without the peer's tombstone, this node only sends rows that the peer then ignores.
		for db := range uint8(object.DefaultDBs) {
			key := tr.AppendDatabaseKey(nil, db)
			tr.askFetch(now, x, &ask{about: askClears}, key, append(bytes.Clone(key), 0))
		}
		return
	}
	first, last, err := tr.ownPage(next)
	if err != nil {
		tr.Out.Event(local.Event{Kind: local.EventCorrupt, Err: err})
		tr.giveUp(now, t)
		return
	}
	if first == nil {
		return // nothing of ours is there
	}
	k, err := object.ParseRowKey(first)
	if err == nil && len(k.Sub) > 0 {
		// Whether the peer would take over an element depends on its key row.
		if key := first[:len(first)-len(k.Sub)]; !bytes.Equal(key, next.key) {
			tr.askFetch(now, x, &ask{about: askKey, piece: next, end: key}, key, append(bytes.Clone(key), 0))
			return
		}
	}
	end := append(last, 0)
	tr.askFetch(now, x, &ask{about: askPage, piece: next, end: end}, first, end)
}

// ownPage returns the keys of the first and the last row of the next page of a piece; nil when there is none.
func (tr *Transfers) ownPage(next piece) (first, last []byte, err error) {
	seen, size := 0, 0
	err = rows.Scan(tr.Host, next.from, next.to, func(key, row []byte) bool {
		if seen == stepRows || size >= stepBytes/2 {
			return false
		}
		if seen++; seen == 1 {
			first = bytes.Clone(key)
		}
		size += len(key) + len(row) + object.PeekDetached(row)
		last = append(last[:0], key...)
		return true
	})
	return first, last, err
}

func (c *clearing) took(tr *Transfers, now timing.Time, t *transfer, a *ask, m *wire.Fetched) {
	var err error
	switch a.about {
	case askClears:
		if len(m.Rows) > 0 {
			var d object.DatabaseRow
			err = d.DecodeRow(m.Rows[0].Bytes)
			c.databases.Set(m.Rows[0].Ref.DB, d.Tombstone)
		}
	case askKey:
		var k object.KeyRow
		if len(m.Rows) > 0 {
			err = k.DecodeRow(m.Rows[0].Bytes)
		}
		a.piece.key, a.piece.clear = a.end, k.Tombstone
		t.x.pieces = append([]piece{a.piece}, t.x.pieces...)
	default:
		err = c.compare(tr, now, t, a, m)
	}
	if err != nil {
		tr.Out.Event(local.Event{Kind: local.EventCorrupt, Peer: t.x.peer, Err: err})
		tr.giveUp(now, t)
	}
}

// compare finds what the peer lacks of this node's rows in the range of a page, and sends it.
func (c *clearing) compare(tr *Transfers, now timing.Time, t *transfer, a *ask, m *wire.Fetched) error {
	asked := a.m.(*wire.Fetch)
	end := a.end
	if len(m.Next) > 0 {
		end = m.Next
	}
	next := piece{from: end, to: a.piece.to, key: a.piece.key, clear: a.piece.clear}
	theirs := m.Rows
	var lacks []wire.KeyedRow
	var bad error
	var key []byte
	err := rows.Scan(tr.Host, asked.From, end, func(own, row []byte) bool {
		own = bytes.Clone(own)
		k, err := object.ParseRowKey(own)
		if bad = err; bad != nil {
			return false
		}
		var its []byte
		for len(theirs) > 0 {
			key = tr.KeyOf(key[:0], &theirs[0])
			order := bytes.Compare(key, own)
			if order > 0 {
				break
			}
			if order == 0 {
				its = theirs[0].Bytes
			}
			theirs = theirs[1:]
		}
		sent, err := sentRow(tr.Host, own, &k, row)
		if bad = err; bad != nil {
			return false
		}
		lack := false
		if lack, bad = c.lacks(tr, &next, own, &k, sent, its); bad != nil {
			return false
		}
		if lack {
			lacks = append(lacks, wire.KeyedRow{Slot: k.Slot, Row: wire.Row{Ref: k.Ref, Sub: k.Sub, Database: k.Database, Bytes: sent}})
		}
		return true
	})
	if err = errors.Join(err, bad); err != nil {
		return fmt.Errorf("compare rows: %w", err)
	}
	lacks, err = withAnchors(tr.Env, lacks)
	if err != nil {
		return err
	}
	if bytes.Compare(next.from, next.to) < 0 {
		t.x.pieces = append([]piece{next}, t.x.pieces...)
	}
	tr.push(now, t, lacks)
	return nil
}

// lacks reports whether the peer would take over something of a row of this node's: its is the peer's version, if any. at is where
// the walk over the rows is: at a key row it takes note of the peer's clear.
func (c *clearing) lacks(tr *Transfers, at *piece, key []byte, k *object.RowKey, own, its []byte) (bool, error) {
	if k.Database {
		return local.LaterTombstone(own, its)
	}
	// Every owner has had the tombstones up to the agreed mark, so they need not be sent.
	theirs := object.KeyState{Forgotten: tr.Mark.Agreed}
	theirs.Database = object.MaxOf(c.databases.Of(k.Ref.DB), tr.Tombstones.Of(k.Ref.DB))
	if len(k.Sub) > 0 {
		theirs.Row.Tombstone = at.clear
		return tr.lacksElement(&theirs, k.Sub, own, its)
	}
	if its != nil {
		if err := theirs.Row.DecodeRow(its); err != nil {
			return false, err
		}
		theirs.Row.StripLocal()
	}
	at.key, at.clear = key, theirs.Row.Tombstone
	if own == nil {
		return false, nil
	}
	var mine object.KeyState
	if err := mine.Row.DecodeRow(own); err != nil {
		return false, err
	}
	before := theirs.Digest(tr.Opts.Secret)
	if _, err := theirs.Merge(&mine); err != nil {
		return false, err
	}
	at.clear = theirs.Row.Tombstone
	return theirs.Digest(tr.Opts.Secret) != before, nil
}

func (tr *Transfers) lacksElement(theirs *object.KeyState, sub, own, its []byte) (bool, error) {
	for i, row := range [][]byte{its, own} {
		if row == nil {
			continue
		}
		before := theirs.Digest(tr.Opts.Secret)
		var e object.ElementRow
		if err := e.DecodeRow(row); err != nil {
			return false, err
		}
		if _, err := theirs.MergeElement(sub, &e); err != nil {
			return false, err
		}
		if i == 1 {
			return theirs.Digest(tr.Opts.Secret) != before, nil
		}
	}
	return false, nil
}

// push sends the peer what it lacks, slot by slot.
func (tr *Transfers) push(now timing.Time, t *transfer, rows []wire.KeyedRow) {
	size := 0
	for len(rows) > 0 {
		n := 1
		for n < len(rows) && rows[n].Slot == rows[0].Slot {
			n++
		}
		sent, before := make([]wire.Row, n), size
		for i := range sent {
			sent[i] = rows[i].Row
			size += len(sent[i].Ref.Name) + len(sent[i].Sub) + len(sent[i].Bytes)
		}
		slot := rows[0].Slot
		tr.askPeer(now, t.x, &ask{about: askPush, carries: timing.CarryTime(size - before)}, func(h wire.Header) wire.Message {
			return &wire.Write{Header: h, Slot: slot, Reason: wire.ReasonTransfer, Rows: sent}
		})
		t.rows += uint64(n)
		tr.Stats.MovedOut += uint64(n)
		rows = rows[n:]
	}
	t.bytes += uint64(size)
	tr.Stats.MovedBytesOut += uint64(size)
}

// Pushed takes the answer to rows that were handed over. It reports whether it was one.
func (tr *Transfers) Pushed(now timing.Time, from object.NodeID, m *wire.WriteReply) bool {
	a := tr.answered(from, &m.Header, askPush)
	if a == nil {
		return false
	}
	if m.Status != wire.StatusOK {
		tr.refusedBy(now, tr.active, &m.Header, m.Status, a)
	}
	return true
}

// offered is for the end of an exchange. The peer has acknowledged every row that it lacked, so this node's rows may be deleted.
func (tr *Transfers) offered(now timing.Time, t *transfer) {
	t.x, t.last, t.deletes = nil, 0, true
	tr.deleteAll(now, t)
}

// deleteAll deletes the partition in one batch: its rows, its journal and the position of its load. Few rows are deleted one by one, because the
// deletion of a range makes the store search its whole cache.
func (tr *Transfers) deleteAll(now timing.Time, t *transfer) {
	tr.ownBatch(now, t)
	t.deleted = true
	span := tr.Place.Span()
	var few []object.Write
	b := budget{rows: 8 * tr.Opts.Limits.AuditRows, bytes: 4 * stepBytes}
	err := tr.Host.Scan(span.Lo, span.Hi, func(key, row []byte) bool {
		few = append(few, object.Write{Key: bytes.Clone(key), Row: bytes.Clone(row)})
		b.rows, b.bytes = b.rows-1, b.bytes-len(key)-len(row)
		return b.left()
	})
	if err != nil || !b.left() || tr.Loaded.Useless(tr.Env) { // the rows of a load may not be counted
		few = nil
		tr.Journal.RemoveRange(span)
		tr.Store.Reset()
	}
	for _, w := range few {
		tr.deleteRow(w.Key, w.Row)
		tr.countMoved(t, 1, len(w.Key)+len(w.Row), false)
	}
	tr.Tombstones = local.DatabaseTombstones{}
	tr.Journal.Remove(tr.Journal.Entries.All())
	if tr.Loaded.Epoch != 0 {
		local.LoadPosition{}.Put(tr.Env)
	}
	if tr.Place.Self >= 0 {
		tr.Record.Distrust()
	}
}

// deleteRow adds to the batch that a row goes. What cannot be read goes too: an owner has the rest.
func (tr *Transfers) deleteRow(key, row []byte) {
	tr.Out.Put(key, nil)
	k, err := object.ParseRowKey(key)
	if err != nil || k.Database || len(k.Sub) > 0 {
		return
	}
	state := object.KeyState{Database: tr.Tombstones.Of(k.Ref.DB)}
	if err := state.Row.DecodeRow(row); err != nil {
		return
	}
	tr.Out.Ready.Counts = append(tr.Out.Ready.Counts, rows.Count{Slot: k.Slot, DB: k.Ref.DB, Key: key, Before: rows.PresenceOf(&state)})
}

// beginMove begins the exchange of a copy or a handover. It compares journals if they name all rows that matter, and otherwise all rows.
func (t *transfer) beginMove(tr *Transfers, peer object.NodeID) {
	pl := &tr.Place
	switch {
	case !tr.Record.Audited, tr.Lost.Any(), pl.Ring.Lossy(), slices.Contains(t.unaudited, peer):
		tr.begin(t, peer)
	case t.role == Clear:
		t.x = &exchange{peer: peer, finder: &handover{left: tr.Journal.Entries.Span(journal.Changes)}}
	case pl.Leads(), tr.Loaded.CompleteIn(pl.Ring.Epoch() - 1):
		tr.beginByJournal(t, peer)
	default:
		tr.begin(t, peer)
	}
}

// handover sends an owner the rows of this node's journal entries that the owner lacks. It compares one run of entries at a time: first
// their sum, and then the single entries. The journal does not change meanwhile, since this node is no owner.
type handover struct {
	left   object.Span      // the entries that are not compared yet
	asked  journal.Question // the latest
	answer *journal.Answer  // not compared yet
	unsent [][]byte         // engine keys, ascending
}

func (h *handover) ended() bool {
	return len(h.unsent) == 0 && bytes.Compare(h.left.Lo, h.left.Hi) >= 0
}

func (h *handover) ready(x *exchange) bool {
	return !h.ended() && (len(x.asks) == 0 || len(h.unsent) > 0 && len(x.asks) < maxAsks)
}

func (h *handover) find(tr *Transfers, now timing.Time, t *transfer) error {
	switch {
	case len(h.unsent) > 0:
		return h.sendSome(tr, now, t)
	case h.answer != nil:
		return h.compare(tr, now, t)
	}
	// The peer's entries behind this node's last entry are of no interest. Even an empty journal asks, because the peer may be unaudited.
	r := tr.Journal.Reader()
	end, err := r.End()
	if err != nil {
		return fmt.Errorf("read the journal: %w", err)
	}
	h.left.Hi = journal.After(end)
	h.ask(tr, now, t, h.left.Hi, r.Run)
	return nil
}

// ask asks for the sums of the peer's next entries, size at a time.
func (h *handover) ask(tr *Transfers, now timing.Time, t *transfer, end []byte, size int) {
	h.asked = journal.Question{Kind: journal.Tree, Audited: true, Size: size, Keys: [][]byte{h.left.Lo, end}}
	body := h.asked.Append(nil)
	tr.askPeer(now, t.x, &ask{about: askTree, carries: timing.CarryTime(len(body))}, func(header wire.Header) wire.Message {
		return &wire.Compare{Header: header, Body: body}
	})
}

func (h *handover) compared(tr *Transfers, _ timing.Time, _ *transfer, _ *ask, body []byte) error {
	a, err := tr.Journal.Entries.ParseAnswer(body)
	if err != nil || bytes.Compare(a.End, h.left.Lo) <= 0 || bytes.Compare(a.End, h.asked.Keys[1]) > 0 {
		return journal.ErrMalformed
	}
	h.answer = &a
	return nil
}

// compare compares the peer's answer with this node's answer to the same question.
func (h *handover) compare(tr *Transfers, now timing.Time, t *transfer) error {
	theirs := h.answer.Nodes
	h.asked.Keys[1], h.answer = h.answer.End, nil
	mine, err := tr.Journal.Reader().Tree(&h.asked)
	if err != nil {
		return fmt.Errorf("read the journal: %w", err)
	}
	for _, n := range mine.Nodes {
		at, found := slices.BinarySearchFunc(theirs, n.Last, func(n journal.Node, key []byte) int { return bytes.Compare(n.Last, key) })
		switch {
		case found && theirs[at].Sum == n.Sum:
		case h.asked.Size > 1:
			h.ask(tr, now, t, mine.End, 1)
			return nil
		default:
			h.unsent = append(h.unsent, journal.RowKey(n.Last))
		}
	}
	slices.SortFunc(h.unsent, bytes.Compare)
	h.left.Lo, h.unsent = mine.End, slices.CompactFunc(h.unsent, bytes.Equal)
	return nil
}

func (h *handover) sendSome(tr *Transfers, now timing.Time, t *transfer) error {
	var page wire.Fetched
	named, sent := namedRows{en: tr.Env}, min(len(h.unsent), rowsInQuestion)
	if _, err := named.page(&page, h.unsent[:sent]); err != nil {
		return err
	}
	if page.Next != nil {
		sent, _ = slices.BinarySearchFunc(h.unsent, page.Next, bytes.Compare)
	}
	h.unsent = h.unsent[sent:]
	tr.push(now, t, page.Rows)
	return nil
}
