package streamcmd

import (
	"bytes"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/datatype/stream"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// group is a consumer group during one run of an operation. docs/design/streams.md says how its rows merge.
type group struct {
	command.KeyRows
	stream.Group
	stored []byte // the value of its row
	polled int    // how many streams the XREADGROUP reads; 0 for other commands
}

// groupOf returns a group of the stream; nil if there is none.
func groupOf(r command.KeyRows, name []byte) *group {
	sub := stream.GroupSub(name)
	value, found := r.Get(sub)
	if !found {
		return nil
	}
	return &group{KeyRows: r, Group: stream.GroupOf(sub, value), stored: value}
}

func allGroups(r command.KeyRows) (groups []group) {
	for _, row := range r.All(stream.Groups()) {
		groups = append(groups, group{KeyRows: r, Group: stream.GroupOf(row.Name, row.Value), stored: row.Value})
	}
	return groups
}

// onGroups returns an operation on a key that is a stream. missing is the reply if there is no key.
func onGroups(key []byte, db uint8, missing resp.Value, eval func(r command.KeyRows) resp.Value) *command.Seeking {
	return command.NewSeeking(key, db, func(r command.KeyRows) resp.Value {
		switch r.State().Type() {
		case object.TypeStream:
			return eval(r)
		case object.TypeNone:
			return missing
		}
		return resp.ErrWrongType.Value()
	})
}

// onGroup returns an operation on a group. args are the key and the group's name.
func onGroup(args [][]byte, db uint8, missing func(key, group []byte, noKey bool) resp.Value, eval func(g *group) resp.Value) *command.Seeking {
	key, name := args[0], args[1]
	return command.NewSeeking(key, db, func(r command.KeyRows) resp.Value {
		if err := command.Mismatch(r.State(), object.TypeStream); err != "" {
			return err.Value()
		}
		g := groupOf(r, name)
		if g == nil {
			return missing(key, name, !r.State().Exists())
		}
		return eval(g)
	}).Expect(stream.GroupSub(name))
}

func noKeyOrGroup(key, group []byte, _ bool) resp.Value { return resp.NoKeyOrGroup(key, group).Value() }

// noGroupOr is the reply for a missing group where a missing key has an error of its own.
func noGroupOr(noKeyError resp.Error) func(key, group []byte, noKey bool) resp.Value {
	return func(key, group []byte, noKey bool) resp.Value {
		if noKey {
			return noKeyError.Value()
		}
		return resp.NoGroup(key, group).Value()
	}
}

// save writes the group's row if it has changed.
func (g *group) save() {
	if value := g.Value(); !bytes.Equal(value, g.stored) {
		g.Set(stream.GroupSub(g.Name), value)
	}
}

// seenEvery returns how often a consumer that gets nothing has its row written, in ms. Otherwise every poll would be a replicated write.
// In a cluster the interval grows with the streams of the poll, since each of them would be written.
func seenEvery(in *object.Input, polled int) int64 {
	const least, perStream, most = 1000, 100, 30_000
	if in.Alone {
		return least
	}
	return min(max(least, perStream*int64(polled)), most)
}

// seenRecently reports whether a consumer's time needs no update. A time from the future needs it too, or the consumer would never look idle.
func seenRecently(in *object.Input, seen int64, polled int) bool {
	return max(in.Now()-seen, seen-in.Now()) < seenEvery(in, polled)
}

// visit notes that a consumer has tried to read or claim, and creates it if it is new. active says that it got entries. Call it after the
// operation's other changes.
func (g *group) visit(name []byte, active bool) {
	sub, now := g.ConsumerSub(name), g.In.Now()
	c := stream.Consumer{Active: stream.Unknown}
	value, found := g.Get(sub)
	if !found {
		g.Notify("xgroup-createconsumer")
	} else if c = g.ConsumerOf(sub, value); len(g.Writes) == 0 && seenRecently(g.In, c.Seen, g.polled) {
		return
	}
	if c.Seen = now; active {
		c.Active = now
	}
	if changed := c.Value(); !bytes.Equal(changed, value) {
		g.Set(sub, changed)
	}
}

// pending returns the pending entry with an id.
func (g *group) pending(id stream.ID) (stream.Pending, bool) {
	sub := g.PendingSub(id)
	value, found := g.Get(sub)
	if !found {
		return stream.Pending{ID: id}, false
	}
	return stream.PendingOf(sub, value), true
}

// putPending stores a pending entry in place of the one with its id. It gives the entry a new turn, or none.
func (g *group) putPending(p stream.Pending) {
	old, found := g.pending(p.ID)
	if found && !old.Released && !p.OwnedBy(old.Consumer) {
		g.Drop(g.OwnedSub(old.Consumer, p.ID))
	}
	if old.HasTurn() {
		g.Drop(g.TimedSub(&old))
	}
	p.Turn = stream.Turn{}
	if g.Timed || p.Released {
		p.Turn = stream.Turn{Clock: g.In.Stamp.HLC, Number: uint32(len(g.Writes))}
		g.Add(g.TimedSub(&p))
	}
	g.Set(g.PendingSub(p.ID), p.Value())
	if !p.Released {
		g.Set(g.OwnedSub(p.Consumer, p.ID), nil)
	}
}

func (g *group) dropPending(p stream.Pending) {
	g.Drop(g.PendingSub(p.ID))
	if !p.Released {
		g.Drop(g.OwnedSub(p.Consumer, p.ID))
	}
	if p.HasTurn() {
		g.Drop(g.TimedSub(&p))
	}
}

// ack acknowledges an entry, and reports whether it was pending.
func (g *group) ack(id stream.ID) bool {
	p, found := g.pending(id)
	if found {
		g.dropPending(p)
	}
	return found
}

// pendingFilter selects pending entries.
type pendingFilter struct {
	from, to stream.ID // both inclusive
	most     int       // 0 for all
	minIdle  int64     // ms
	// With owned, only the entries of consumer are selected.
	owned    bool
	consumer []byte
}

// selectPending returns pending entries in the order of their ids. stale are the ids of the consumer's owned rows among them whose entries
// the consumer does not own.
func (g *group) selectPending(f pendingFilter) (found []stream.Pending, stale []stream.ID) {
	span := g.PendingBetween(f.from, f.to)
	if f.owned {
		span = g.OwnedBetween(f.consumer, f.from, f.to)
	}
	for batch := f.most; ; batch = min(4*batch, maxBatch) {
		rows := g.Scan(object.Run{From: span.Lo, To: span.Hi, Most: batch})
		for _, row := range rows {
			p, there := stream.PendingOf(row.Name, row.Value), true
			if f.owned {
				g.ByName(g.PendingSub(p.ID))
				p, there = g.pending(p.ID)
			}
			switch {
			case f.owned && (!there || !p.OwnedBy(f.consumer)):
				stale = append(stale, p.ID)
			case p.IdleFor(f.minIdle, g.In.Now()):
				if found = append(found, p); len(found) == f.most {
					return found, stale
				}
			}
		}
		if batch == 0 || len(rows) < batch || g.Lacking() {
			return found, stale
		}
		span.Lo = append(bytes.Clone(rows[len(rows)-1].Name), 0)
	}
}

// maxBatch stands for any greater COUNT. It leaves room for the arithmetic on the length of a run.
const maxBatch = 1 << 28

func batchOf(count int64) int { return int(min(count, maxBatch)) }

// mayBeEarly reports whether the pending row of an owned or timed row may still be on its way from another replica.
func (g *group) mayBeEarly(sub []byte) bool {
	k := g.State()
	stampOf := func(sub []byte) object.Stamp {
		if i, found := k.FindElement(sub); found {
			return k.Elements[i].Row.Stamp
		}
		return object.Stamp{}
	}
	stamp := stampOf(sub)
	return !g.In.Alone && stamp.HLC > k.Forgotten && stampOf(g.PendingSub(stream.PendingID(sub))).Before(stamp)
}

// dropStale removes stale owned rows of a consumer.
func (g *group) dropStale(consumer []byte, ids []stream.ID) {
	for _, id := range ids {
		sub := g.OwnedSub(consumer, id)
		if g.mayBeEarly(sub) {
			continue
		}
		g.Drop(sub)
		if p, found := g.pending(id); found {
			g.putPending(p)
		} else {
			g.Drop(g.PendingSub(id))
		}
	}
}

// showEntry returns the reply for an entry. A command may name an entry many times, so its reply can be far larger than its view.
func showEntry(r command.KeyRows, e *stream.Entry) resp.Value {
	r.Shown += e.Size()
	return entryReply(e)
}

// entryOf returns an entry of the stream by its id.
func entryOf(r command.KeyRows, s *stream.Stream, id stream.ID) (stream.Entry, bool) {
	if !s.Floor.Before(id) {
		return stream.Entry{}, false
	}
	r.Get(stream.EntrySub(id))
	return s.Entry(id)
}
