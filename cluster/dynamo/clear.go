package dynamo

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// clearing offers what this node stores to an owner: it goes through its own rows wherever the trees differ, a page of its own at
// a time, asks for the peer's rows of that range, and sends what the peer would take over. The rows may be deleted once the peer has
// acknowledged all that was sent.
//
// A second comparison would be no proof of arrival. An owner leaves purged tombstones out of its pages, however often they are sent, and this
// node cannot know which tombstones those are: it may have joined after the purge, and cache keys are purged by the owner's clock and settings.
type clearing struct {
	databases [object.DBCount]object.Stamp // the peer's tombstone of each database
	asked     bool                         // for those
}

func (*clearing) wants(mine, _ bool) bool { return mine }

func (*clearing) waits(x *exchange) bool {
	return slices.ContainsFunc(x.asks, func(a *ask) bool { return a.about == askClears })
}

// clearWithNext begins an exchange with a live owner.
func (tr *transfers) clearWithNext(now Time, t *transfer) {
	some, err := tr.storesSome()
	switch {
	case err != nil:
		tr.out.event(localEvent{Kind: EventCorrupt, Err: err})
		tr.pause(now, t)
		return
	case !tr.ops.drained():
		tr.pause(now, t) // an empty node may leave the ring, and then nobody asks for its permission
		return
	case !some:
		tr.active = nil
		return
	}
	peer, ok := tr.choose(t, tr.place.ring.PreferenceList(tr.place.number), func(object.NodeID) bool { return true })
	if !ok {
		tr.pause(now, t)
		return
	}
	t.does = &clearing{}
	t.beginMove(tr, peer)
}

// page asks for the peer's rows of the range that this node's next rows of the piece are in.
func (c *clearing) page(tr *transfers, now Time, t *transfer, next piece) {
	x := t.x
	if !c.asked {
		c.asked = true // before all else: what a clear of the peer's covers it would not take over
		x.pieces = append([]piece{next}, x.pieces...)
		for db := range uint8(object.DBCount) {
			key := tr.appendDatabaseKey(nil, db)
			tr.askFetch(now, x, &ask{about: askClears}, key, append(bytes.Clone(key), 0))
		}
		return
	}
	first, last, err := tr.ownPage(next)
	if err != nil {
		tr.out.event(localEvent{Kind: EventCorrupt, Err: err})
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
func (tr *transfers) ownPage(next piece) (first, last []byte, err error) {
	seen, size := 0, 0
	err = rows.Scan(tr.host, next.from, next.to, func(key, row []byte) bool {
		if seen == stepRows || size >= stepBytes/2 {
			return false
		}
		if seen++; seen == 1 {
			first = bytes.Clone(key)
		}
		size += len(key) + len(row)
		last = append(last[:0], key...)
		return true
	})
	return first, last, err
}

func (c *clearing) took(tr *transfers, now Time, t *transfer, a *ask, m *wire.Fetched) {
	var err error
	switch a.about {
	case askClears:
		if len(m.Rows) > 0 {
			var d object.DatabaseRow
			err = d.DecodeRow(m.Rows[0].Bytes)
			c.databases[m.Rows[0].Ref.DB] = d.Tombstone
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
		tr.out.event(localEvent{Kind: EventCorrupt, Peer: t.x.peer, Err: err})
		tr.giveUp(now, t)
	}
}

// compare finds what the peer lacks of this node's rows in the range of a page, and sends it.
func (c *clearing) compare(tr *transfers, now Time, t *transfer, a *ask, m *wire.Fetched) error {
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
	err := rows.Scan(tr.host, asked.From, end, func(own, row []byte) bool {
		own = bytes.Clone(own)
		k, err := object.ParseRowKey(own)
		if bad = err; bad != nil {
			return false
		}
		var its []byte
		for len(theirs) > 0 {
			key = tr.keyOf(key[:0], &theirs[0])
			order := bytes.Compare(key, own)
			if order > 0 {
				break
			}
			if order == 0 {
				its = theirs[0].Bytes
			}
			theirs = theirs[1:]
		}
		sent, err := sentRow(&k, row)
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
	if bytes.Compare(next.from, next.to) < 0 {
		t.x.pieces = append([]piece{next}, t.x.pieces...)
	}
	tr.push(now, t, lacks)
	return nil
}

// lacks reports whether the peer would take over something of a row of this node's: its is the peer's version, if any. at is where
// the walk over the rows is: at a key row it takes note of the peer's clear.
func (c *clearing) lacks(tr *transfers, at *piece, key []byte, k *object.RowKey, own, its []byte) (bool, error) {
	if k.Database {
		return laterTombstone(own, its)
	}
	// Every owner has had the tombstones up to the agreed mark, so they need not be sent.
	theirs := object.KeyState{Forgotten: tr.mark.agreed}
	theirs.Database = object.MaxOf(c.databases[k.Ref.DB], tr.tombstones.of(k.Ref.DB))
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
	before := theirs.Digest(tr.opts.Secret)
	if _, err := theirs.Merge(&mine); err != nil {
		return false, err
	}
	at.clear = theirs.Row.Tombstone
	return theirs.Digest(tr.opts.Secret) != before, nil
}

// laterTombstone reports whether one encoded row of a database has a later tombstone than another, which may be nil.
func laterTombstone(own, its []byte) (bool, error) {
	var mine, theirs object.DatabaseRow
	if its != nil {
		if err := theirs.DecodeRow(its); err != nil {
			return false, err
		}
	}
	if err := mine.DecodeRow(own); err != nil {
		return false, err
	}
	return theirs.Tombstone.Before(mine.Tombstone), nil
}

func (tr *transfers) lacksElement(theirs *object.KeyState, sub, own, its []byte) (bool, error) {
	for i, row := range [][]byte{its, own} {
		if row == nil {
			continue
		}
		before := theirs.Digest(tr.opts.Secret)
		var e object.ElementRow
		if err := e.DecodeRow(row); err != nil {
			return false, err
		}
		if _, err := theirs.MergeElement(sub, &e); err != nil {
			return false, err
		}
		if i == 1 {
			return theirs.Digest(tr.opts.Secret) != before, nil
		}
	}
	return false, nil
}

// push sends the peer what it lacks, slot by slot.
func (tr *transfers) push(now Time, t *transfer, rows []wire.KeyedRow) {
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
		tr.askPeer(now, t.x, &ask{about: askPush, carries: CarryTime(size - before)}, func(h wire.Header) wire.Message {
			return &wire.Write{Header: h, Slot: slot, Reason: wire.ReasonTransfer, Rows: sent}
		})
		t.rows += uint64(n)
		tr.stats.MovedOut += uint64(n)
		rows = rows[n:]
	}
	t.bytes += uint64(size)
	tr.stats.MovedBytesOut += uint64(size)
}

// pushed takes the answer to rows that were handed over. It reports whether it was one.
func (tr *transfers) pushed(now Time, from object.NodeID, m *wire.WriteReply) bool {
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
func (tr *transfers) offered(now Time, t *transfer) {
	t.x, t.last, t.deletes = nil, 0, true
	tr.deleteAll(now, t)
}

// deleteAll deletes the partition in one batch: its rows, its journal and the position of its load. Few rows are deleted one by one, because the
// deletion of a range makes the store search its whole cache.
func (tr *transfers) deleteAll(now Time, t *transfer) {
	tr.ownBatch(now, t)
	t.deleted = true
	span := tr.place.span()
	var few []object.Write
	b := budget{rows: 8 * tr.opts.Limits.AuditRows, bytes: 4 * stepBytes}
	err := tr.host.Scan(span.Lo, span.Hi, func(key, row []byte) bool {
		few = append(few, object.Write{Key: bytes.Clone(key), Row: bytes.Clone(row)})
		b.rows, b.bytes = b.rows-1, b.bytes-len(key)-len(row)
		return b.left()
	})
	if err != nil || !b.left() || tr.loaded.useless(tr.env) { // the rows of a load may not be counted
		few = nil
		tr.journal.removeRange(span)
		tr.store.Reset()
	}
	for _, w := range few {
		tr.deleteRow(w.Key, w.Row)
		tr.countMoved(t, 1, len(w.Key)+len(w.Row), false)
	}
	tr.tombstones, tr.leftover = databaseTombstones{}, 0
	tr.journal.remove(tr.journal.entries.All())
	if tr.loaded.epoch != 0 {
		loadPosition{}.put(tr.env)
	}
	if tr.place.self >= 0 {
		tr.record.distrust()
	}
}

// deleteRow adds to the batch that a row goes. What cannot be read goes too: an owner has the rest.
func (tr *transfers) deleteRow(key, row []byte) {
	tr.out.put(key, nil)
	k, err := object.ParseRowKey(key)
	if err != nil || k.Database || len(k.Sub) > 0 {
		return
	}
	state := object.KeyState{Database: tr.tombstones.of(k.Ref.DB)}
	if err := state.Row.DecodeRow(row); err != nil {
		return
	}
	tr.out.ready.Counts = append(tr.out.ready.Counts, rows.Count{Slot: k.Slot, DB: k.Ref.DB, Key: key, Before: rows.PresenceOf(&state)})
}
