package streamcmd

import (
	"bytes"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/datatype/stream"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// XREADGROUP CLAIM finds the entries that have been idle for longest by the group's timed rows. See docs/design/streams.md#idle-entries.

const (
	// timedAtOnce is how many pending entries one read checks for a missing timed row, or marks as deleted.
	timedAtOnce = 1000
	// firstTimedRows is how many timed rows a read loads at first. Usually no entry is idle, and the first row shows that.
	firstTimedRows = 4
)

// claimIdle gives up to most idle entries to the consumer, and returns their replies. As in Redis, they stay pending even with NOACK.
func (o *readGroup) claimIdle(g *group, s *stream.Stream, most int) []resp.Value {
	g.addTimedRows()
	idle := g.idlest(s, o.MinIdle, most)
	if g.Lacking() {
		return nil
	}
	replies, now := make([]resp.Value, len(idle)), g.In.Now()
	for i, p := range idle {
		e, _ := entryOf(g.KeyRows, s, p.ID)
		replies[i] = withDeliveries(showEntry(g.KeyRows, &e), max(now-p.Time, 0), p.Deliveries)
		p.CountDelivery()
		g.putPending(stream.Pending{ID: p.ID, Consumer: o.Consumer, Time: now, Deliveries: p.Deliveries})
	}
	return replies
}

// withDeliveries adds an entry's idle time in ms and its number of earlier deliveries to its reply.
func withDeliveries(entry resp.Value, idle, deliveries int64) resp.Value {
	return resp.Array(entry.Elems[0], entry.Elems[1], resp.Int(idle), resp.Int(deliveries))
}

// addTimedRows makes the group timed, and gives timed rows to some of the pending entries that lack them. Such entries were written before
// the group was timed, by RESTORE, or on a side of a split where the group was not timed.
func (g *group) addTimedRows() {
	g.Timed = true
	if g.Count(g.Members(stream.SubTimed)) >= g.Count(g.Members(stream.SubPending)) || g.Lacking() {
		g.Untimed = stream.ID{}
		return
	}
	found, _ := g.selectPending(pendingFilter{from: g.Untimed, to: stream.MaxID(), most: timedAtOnce + 1})
	g.Untimed = stream.ID{}
	if len(found) > timedAtOnce {
		g.Untimed, found = found[timedAtOnce].ID, found[:timedAtOnce]
	}
	for _, p := range found {
		if !p.HasTurn() {
			g.putPending(p)
		}
	}
}

// idleRows is what a read has found among the first timed rows.
type idleRows struct {
	idle    []stream.Pending // the idlest first
	deleted []stream.Pending // whose entries the stream lacks
	stale   [][]byte         // subs of timed rows that no pending entry names
}

// idlest returns up to most pending entries that have been idle for minIdle ms, the idlest first; all for a most of 0. As in Redis, the ids
// of deleted entries stay pending. It moves their timed rows out of the way, and removes stale timed rows.
//
// Each scan begins at the first row. The name of a later row may have this write's stamp, and so differ in the next evaluation.
func (g *group) idlest(s *stream.Stream, minIdle int64, most int) []stream.Pending {
	span := g.Claimable()
	var found idleRows
	for batch, done := firstTimedRows, false; !done && !g.Lacking(); batch = min(4*batch, maxBatch) {
		rows := g.Scan(object.Run{From: span.Lo, To: span.Hi, Most: batch})
		found, done = g.sift(s, rows, minIdle, most)
		done = done || len(rows) < batch
	}
	for _, sub := range found.stale {
		g.Drop(sub)
	}
	for _, p := range found.deleted {
		p.Deleted = true
		g.putPending(p)
	}
	return found.idle
}

// sift sorts timed rows by their pending entries. done says that no further row is needed.
func (g *group) sift(s *stream.Stream, rows []command.Element, minIdle int64, most int) (found idleRows, done bool) {
	for _, row := range rows {
		timed := g.TimedOf(row.Name)
		if max(g.In.Now()-timed.Time, 0) < minIdle {
			return found, true
		}
		p, _ := g.pending(timed.ID)
		_, exists := entryOf(g.KeyRows, s, timed.ID)
		switch {
		case g.Lacking(): // the loop goes on, so that one load has the entries of all these rows
		case !bytes.Equal(g.TimedSub(&p), row.Name):
			if !g.mayBeEarly(row.Name) {
				found.stale = append(found.stale, row.Name)
			}
		case exists:
			found.idle = append(found.idle, p)
		case p.Released: // the count of released entries needs its row
		case s.MayHaveRemoved(p.ID):
			found.deleted = append(found.deleted, p)
		}
		if most > 0 && len(found.idle) == most || len(found.deleted) == timedAtOnce {
			return found, true
		}
	}
	return found, false
}
