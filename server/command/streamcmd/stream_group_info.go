package streamcmd

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/datatype/stream"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// countedConsumer is a consumer with the number of its pending entries.
type countedConsumer struct {
	stream.Consumer
	pending int64
	entries []stream.Pending // nil if they were only counted
}

// census is the consumers of a group, and the numbers of its pending entries.
type census struct {
	consumers []countedConsumer // sorted by name
	pending   int64
	released  int64 // of pending
}

// census counts the group. The owner of a pending entry is a consumer even if the other side of a split has deleted it.
func (g *group) census() census {
	var consumers []countedConsumer
	for _, row := range g.All(g.Members(stream.SubConsumer)) {
		consumers = append(consumers, countedConsumer{Consumer: g.ConsumerOf(row.Name, row.Value)})
	}
	pending := g.Count(g.Members(stream.SubPending))
	if pending > int64(countCost*(len(consumers)+2)) {
		if c, ok := g.countOwned(consumers, pending); ok {
			return c
		}
	}
	if g.Lacking() {
		return census{}
	}
	return g.readOwners(consumers)
}

// countCost is how many pending entries can be read for the cost of asking for one count.
const countCost = 4

// countOwned is census by the numbers of owned and released rows. It returns false if a split has left stale rows or owners without a
// consumer row. Each pending entry has one of these rows, so either case makes the sums differ.
func (g *group) countOwned(consumers []countedConsumer, pending int64) (c census, ok bool) {
	c = census{consumers: slices.Clone(consumers), pending: pending, released: g.Count(g.Released())}
	sum := int64(0)
	for i := range c.consumers {
		c.consumers[i].pending = g.Count(g.Owned(c.consumers[i].Name))
		sum += c.consumers[i].pending
	}
	owned := g.Count(g.Members(stream.SubOwned))
	return c, sum == owned && owned+c.released == pending
}

// readOwners is census by the pending rows.
func (g *group) readOwners(consumers []countedConsumer) census {
	rows, released := g.All(g.Members(stream.SubPending)), int64(0)
	for _, row := range rows {
		p := stream.PendingOf(row.Name, row.Value)
		if p.Released {
			released++
			continue
		}
		i, known := slices.BinarySearchFunc(consumers, p.Consumer, func(c countedConsumer, name []byte) int { return bytes.Compare(c.Name, name) })
		if !known {
			consumers = slices.Insert(consumers, i, countedConsumer{Consumer: stream.Consumer{Name: p.Consumer, Seen: p.Time, Active: p.Time}})
		}
		consumers[i].pending++
		consumers[i].entries = append(consumers[i].entries, p)
	}
	return census{consumers: consumers, pending: int64(len(rows)), released: released}
}

// parsePending parses XPENDING: https://redis.io/commands/xpending
func parsePending(args [][]byte, db uint8) (command.Op, resp.Value) {
	if len(args) == 3 {
		return onGroup(args[1:], db, noKeyOrGroup, pendingSummary), resp.Value{}
	}
	f, bad := parsePendingFilter(args[3:])
	if bad != "" {
		return nil, bad.Value()
	}
	return onGroup(args[1:], db, noKeyOrGroup, func(g *group) resp.Value {
		if f.most == 0 {
			return resp.Array()
		}
		found, _ := g.selectPending(f)
		replies := make([]resp.Value, len(found))
		for i, p := range found {
			idle := max(g.In.Now()-p.Time, 0)
			if p.Released {
				idle = -1
			}
			replies[i] = resp.Array(idReply(p.ID), resp.Bulk(p.Consumer), resp.Int(idle), resp.Int(p.Deliveries))
		}
		return resp.Array(replies...)
	}), resp.Value{}
}

// parsePendingFilter reads [IDLE ms] start end count [consumer]. Like Redis, it ignores up to two more arguments if there is no IDLE.
func parsePendingFilter(args [][]byte) (f pendingFilter, bad resp.Error) {
	if len(args) < 3 || len(args) > 6 {
		return f, resp.ErrSyntax
	}
	if command.IsWord(args[0], "idle") {
		var ok bool
		if f.minIdle, ok = resp.ParseInt(args[1]); !ok {
			return f, resp.ErrNotInteger
		}
		if args = args[2:]; len(args) < 3 {
			return f, resp.ErrSyntax
		}
	}
	count, ok := resp.ParseInt(args[2])
	if !ok {
		return f, resp.ErrNotInteger
	}
	if f.most, f.owned = batchOf(max(count, 0)), len(args) > 3; f.owned {
		f.consumer = args[3]
	}
	if f.from, bad = parseRangeStart(args[0]); bad == "" {
		f.to, bad = parseRangeEnd(args[1])
	}
	return f, bad
}

func pendingSummary(g *group) resp.Value {
	counts := g.census()
	span := g.Members(stream.SubPending)
	first, last := g.Scan(object.Run{From: span.Lo, To: span.Hi, Most: 1}), g.Scan(object.Run{From: span.Lo, To: span.Hi, Most: 1, Last: true})
	if len(first) == 0 || len(last) == 0 {
		return resp.Array(resp.Int(0), resp.Nil(), resp.Nil(), resp.NilArray())
	}
	var owners []resp.Value
	for _, c := range counts.consumers {
		if c.pending > 0 {
			owners = append(owners, resp.Array(resp.Bulk(c.Name), resp.Bulk(resp.AppendInt(nil, c.pending))))
		}
	}
	return resp.Array(resp.Int(counts.pending), idReply(stream.PendingID(first[0].Name)), idReply(stream.PendingID(last[0].Name)), resp.Array(owners...))
}

// describeGroups returns a map for each group of the stream, sorted by name. describe adds the fields behind the name.
func describeGroups(r command.KeyRows, describe func(g *group, f *resp.Fields)) resp.Value {
	rows := r.All(stream.Groups())
	replies := make([]resp.Value, len(rows))
	for i, row := range rows {
		g := group{KeyRows: r.Apart(), Group: stream.GroupOf(row.Name, row.Value)}
		var f resp.Fields
		f.Add("name", resp.Bulk(g.Name))
		describe(&g, &f)
		replies[i] = resp.Map(f...)
	}
	return resp.Array(replies...)
}

func (g *group) addProgress(f *resp.Fields, s *stream.Stream) {
	read, lag := resp.Nil(), resp.Nil()
	if g.EntriesRead != stream.Unknown {
		read = resp.Int(g.EntriesRead)
	}
	g.Entries(func(r *stream.Reader) bool {
		n, known, ok := g.Lag(r, s)
		if known {
			lag = resp.Int(n)
		}
		return ok
	})
	f.Add("last-delivered-id", idReply(g.Last))
	f.Add("entries-read", read)
	f.Add("lag", lag)
}

// parseInfoGroups parses XINFO GROUPS: https://redis.io/commands/xinfo-groups
func parseInfoGroups(args [][]byte, db uint8) (command.Op, resp.Value) {
	return onGroups(args[2], db, resp.ErrNoSuchKey.Value(), func(r command.KeyRows) resp.Value {
		s := r.Open()
		return describeGroups(r, func(g *group, f *resp.Fields) {
			counts := g.census()
			f.Int("consumers", int64(len(counts.consumers)))
			f.Int("pending", counts.pending)
			g.addProgress(f, s)
		})
	}).WithEntries(), resp.Value{}
}

// parseInfoConsumers parses XINFO CONSUMERS: https://redis.io/commands/xinfo-consumers
func parseInfoConsumers(args [][]byte, db uint8) (command.Op, resp.Value) {
	return onGroup(args[2:], db, noGroupOr(resp.ErrNoSuchKey), func(g *group) resp.Value {
		consumers := g.census().consumers
		replies := make([]resp.Value, len(consumers))
		for i, c := range consumers {
			inactive := int64(stream.Unknown)
			if c.Active != stream.Unknown {
				inactive = max(g.In.Now()-c.Active, 0)
			}
			var f resp.Fields
			f.Add("name", resp.Bulk(c.Name))
			f.Int("pending", c.pending)
			f.Int("idle", max(g.In.Now()-c.Seen, 0))
			f.Int("inactive", inactive)
			replies[i] = resp.Map(f...)
		}
		return resp.Array(replies...)
	}), resp.Value{}
}

// groupsInFull returns the groups as XINFO STREAM FULL shows them, with up to most pending entries in each list; 0 for all.
func groupsInFull(r command.KeyRows, s *stream.Stream, most int) resp.Value {
	return describeGroups(r, func(g *group, f *resp.Fields) {
		counts := g.census()
		g.addProgress(f, s)
		f.Int("pel-count", counts.pending)
		if counts.released > 0 { // some client libraries from before XNACK refuse a field that they do not know
			f.Int("nacked-count", counts.released)
		}
		f.Add("pending", g.firstPending(counts.pending, nil, pendingFilter{to: stream.MaxID(), most: most}))
		replies := make([]resp.Value, len(counts.consumers))
		for i, c := range counts.consumers {
			var own resp.Fields
			own.Add("name", resp.Bulk(c.Name))
			own.Int("seen-time", c.Seen)
			own.Int("active-time", c.Active)
			own.Int("pel-count", c.pending)
			own.Add("pending", g.firstPending(c.pending, c.entries, pendingFilter{to: stream.MaxID(), most: most, owned: true, consumer: c.Name}))
			replies[i] = resp.Map(own...)
		}
		f.Add("consumers", resp.Array(replies...))
	})
}

// firstPending returns the first of count pending entries. found has all of them, or is nil if they are yet to be read.
func (g *group) firstPending(count int64, found []stream.Pending, filter pendingFilter) resp.Value {
	if count > 0 && found == nil {
		found, _ = g.selectPending(filter)
	}
	if filter.most > 0 {
		found = found[:min(len(found), filter.most)]
	}
	replies := make([]resp.Value, len(found))
	for i, p := range found {
		fields := []resp.Value{idReply(p.ID), resp.Bulk(p.Consumer), resp.Int(p.Time), resp.Int(p.Deliveries)}
		if filter.owned {
			fields = slices.Delete(fields, 1, 2)
		}
		replies[i] = resp.Array(fields...)
	}
	return resp.Array(replies...)
}

// defaultFullCount is the COUNT of XINFO STREAM FULL, as the command's page says.
const defaultFullCount = 10

// parseInfoStreamFull parses XINFO STREAM with options. As in Redis, a missing key is reported before a wrong option.
func parseInfoStreamFull(args [][]byte, db uint8) (command.Op, resp.Value) {
	most, bad := parseFullCount(args)
	o := onGroups(args[2], db, resp.ErrNoSuchKey.Value(), func(r command.KeyRows) resp.Value {
		if bad != "" {
			return bad.Value()
		}
		s := r.Open()
		var f resp.Fields
		r.Entries(func(reader *stream.Reader) bool {
			length, counted := reader.Length(s)
			entries, loaded := reader.Range(s, stream.Range{To: stream.MaxID(), Most: most})
			f = streamFacts(s, length, entries)
			f.Add("entries", entriesReply(entries))
			return counted && loaded
		})
		f.Add("groups", groupsInFull(r, s, most))
		return resp.Map(f...)
	}).WithEntries()
	o.EntryReader(0).ExpectLength(most, true)
	o.Asked = o.AppendReaders(nil)
	return o, resp.Value{}
}

// parseFullCount reads FULL [COUNT n], and returns 0 for all.
func parseFullCount(args [][]byte) (int, resp.Error) {
	switch options := args[3:]; {
	case len(options) == 1 && command.IsWord(options[0], "full"):
		return defaultFullCount, ""
	case len(options) != 3 || !command.IsWord(options[0], "full") || !command.IsWord(options[1], "count"):
		return 0, resp.SubcommandSyntax([]byte("xinfo"), args[1])
	}
	switch count, ok := resp.ParseInt(args[5]); {
	case !ok:
		return 0, resp.ErrNotInteger
	case count < 0:
		return defaultFullCount, ""
	default:
		return batchOf(count), ""
	}
}
