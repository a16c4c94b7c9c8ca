package streamcmd

import (
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/datatype/stream"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// readGroup is XREADGROUP: https://redis.io/commands/xreadgroup
type readGroup struct {
	StreamRead
	command.KeyList
}

func parseReadGroup(args [][]byte, db uint8) (command.Op, resp.Value) {
	r, bad := ParseStreamRead(args)
	if bad != "" {
		return nil, bad.Value()
	}
	o := &readGroup{StreamRead: r}
	o.Fill(r.Keys, 1, db)
	return command.SeekingKeys(o.KeyList.Keys, o.eval).Expect(stream.GroupSub(r.Group)).WithEntries(), resp.Value{}
}

// after returns the id behind which the i-th stream's history is read. As in Redis, the greatest id stands for ">".
func (r *StreamRead) after(i int) (stream.ID, resp.Error) {
	switch {
	case isSign(r.IDs[i], '>'):
		return stream.MaxID(), ""
	case isSign(r.IDs[i], '$'):
		return stream.ID{}, resp.ErrLastIDOfGroup
	case isSign(r.IDs[i], '+'):
		return stream.ID{}, resp.ErrLastEntryOfGroup
	}
	id, ok := parseStreamID(r.IDs[i], 0)
	if !ok {
		return id, errStreamID
	}
	return id, ""
}

// Delivers reports whether a group takes new entries from the i-th stream. Any other read can be repeated.
func (r *StreamRead) Delivers(i int) bool {
	after, _ := r.after(i)
	return r.Grouped && after == stream.MaxID()
}

func (o *readGroup) eval(s *command.Seeking) resp.Value {
	var found []resp.Value
	for i, name := range o.StreamRead.Keys {
		r := command.KeyRows{Seeking: s, Key: o.At(i)}.Apart()
		if err := command.Mismatch(r.State(), object.TypeStream); err != "" {
			return err.Value()
		}
		g := groupOf(r, o.Group)
		if g == nil {
			return resp.NoGroupToRead(name, o.Group).Value()
		}
		g.polled = len(o.StreamRead.Keys)
		after, bad := o.after(i)
		if bad != "" {
			return bad.Value()
		}
		if from, history := after.Next(); history {
			found = append(found, resp.Bulk(name), resp.Array(o.history(g, from)...))
		} else if entries := o.deliver(g); len(entries) > 0 {
			found = append(found, resp.Bulk(name), resp.Array(entries...))
		}
	}
	return streamsReply(found)
}

// deliver returns the entries that CLAIM takes, and then those that the group has not delivered yet.
func (o *readGroup) deliver(g *group) []resp.Value {
	s, most := g.Open(), batchOf(o.Count)
	var replies []resp.Value
	if o.Claims {
		replies = o.claimIdle(g, s, most)
	}
	claimed := len(replies) > 0
	g.Get(g.ConsumerSub(o.Consumer)) // visit needs it, so it is loaded with the entries
	if most == 0 || len(replies) < most {
		replies = append(replies, o.deliverNew(g, s, max(most-len(replies), 0))...)
	}
	if g.Lacking() {
		return nil
	}
	g.save()
	g.visit(o.Consumer, claimed || len(replies) > 0 && !o.NoAck)
	return replies
}

// deliverNew returns up to most entries that the group has not delivered yet, and makes them pending. A most of 0 stands for all.
func (o *readGroup) deliverNew(g *group, s *stream.Stream, most int) []resp.Value {
	before := g.Last
	var entries []stream.Entry
	g.Entries(func(r *stream.Reader) (ok bool) {
		entries, ok = g.Deliver(r, s, most)
		return ok
	})
	if len(entries) > 0 && !o.NoAck {
		o.coverPending(g, s, before, entries)
	}
	if g.Lacking() {
		return nil
	}
	replies := make([]resp.Value, len(entries))
	for i := range entries {
		replies[i] = showEntry(g.KeyRows, &entries[i])
		if o.Claims {
			replies[i] = withDeliveries(replies[i], 0, 0)
		}
		if !o.NoAck {
			g.putPending(stream.Pending{ID: entries[i].ID, Consumer: o.Consumer, Time: g.In.Now(), Deliveries: 1})
		}
	}
	return replies
}

// fewPending is up to how many pending rows are read by name, where the last evaluation can load them.
const fewPending = 8

// coverPending reads the pending rows of new entries as a range. In a cluster other consumers take entries while the replicas are asked,
// and the names would be outdated by then. So the range goes as far as the entries in the view do.
func (o *readGroup) coverPending(g *group, s *stream.Stream, before stream.ID, entries []stream.Entry) {
	from, _ := before.Next()
	last, far := entries[len(entries)-1].ID, stream.MaxID()
	if (g.In.Alone || g.In.LoadsLast) && len(entries) <= fewPending || !before.Before(last) {
		return
	}
	for sub := range g.State().InRun(&object.Run{From: stream.EntrySub(from), To: []byte{object.SubStreamEntry + 1}, Last: true}) {
		if id := stream.IDOf(sub[1:]); id.Before(s.Last) {
			far = id
		}
		break
	}
	g.Cover(g.PendingBetween(from, last), g.PendingBetween(from, far))
	g.Cover(g.OwnedBetween(o.Consumer, from, last), g.OwnedBetween(o.Consumer, from, far))
}

// history delivers the consumer's pending entries again. A deleted entry has nil for its fields.
func (o *readGroup) history(g *group, from stream.ID) []resp.Value {
	s := g.Open()
	owned, stale := g.selectPending(pendingFilter{from: from, to: stream.MaxID(), most: batchOf(o.Count), owned: true, consumer: o.Consumer})
	replies := make([]resp.Value, len(owned))
	for i, p := range owned {
		e, found := entryOf(g.KeyRows, s, p.ID)
		if !found {
			replies[i] = resp.Array(idReply(p.ID), resp.NilArray())
			continue
		}
		replies[i] = showEntry(g.KeyRows, &e)
		p.Time, p.Deleted = g.In.Now(), false
		p.CountDelivery()
		g.putPending(p)
	}
	g.dropStale(o.Consumer, stale)
	g.visit(o.Consumer, false)
	return replies
}

// parseAck parses XACK: https://redis.io/commands/xack
func parseAck(args [][]byte, db uint8) (command.Op, resp.Value) {
	ids := leadingIDs(args[3:])
	none := func(_, _ []byte, _ bool) resp.Value { return resp.Int(0) }
	return onGroup(args[1:], db, none, func(g *group) resp.Value {
		if len(ids) < len(args[3:]) {
			return errStreamID.Value()
		}
		acked := int64(0)
		for _, id := range ids {
			if g.ack(id) {
				acked++
			}
		}
		return resp.Int(acked)
	}), resp.Value{}
}

// leadingIDs parses the arguments up to the first that is no id.
func leadingIDs(args [][]byte) []stream.ID {
	ids := make([]stream.ID, 0, len(args))
	for _, arg := range args {
		id, ok := parseStreamID(arg, 0)
		if !ok {
			break
		}
		ids = append(ids, id)
	}
	return ids
}
