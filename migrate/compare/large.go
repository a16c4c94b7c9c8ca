package compare

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"slices"
	"strconv"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/migrate/fetch"
	"github.com/rondokv/rondo/resp/rdb"
)

const (
	pageBytes    = smallBytes
	pageElements = 1000

	// bitmap is Kvrocks's type for a string that SETBIT has made. It allows GET, but neither STRLEN nor GETRANGE.
	bitmap = rdb.BitmapName
)

// large compares one key by pages. Its methods describe the first difference, or return "". After an error they read nothing more, and
// what they return means nothing.
type large struct {
	*pair
	ctx     context.Context
	key     string
	lengths [2]int64
	step    int64 // elements in a page
	err     error
}

// byPages compares a key of about size bytes.
func (p *pair) byPages(ctx context.Context, key string, size int64, out *page) error {
	l := large{pair: p, ctx: ctx, key: key}
	cause, detail := l.compare(size)
	if redis.HasErrorPrefix(l.err, "WRONGTYPE") || redis.HasErrorPrefix(l.err, "NOGROUP") || redis.HasErrorPrefix(l.err, "no such key") {
		cause, detail, l.err = Value, "the key changed while it was read", nil
	}
	if l.err == nil && detail != "" {
		// The key may have expired after its first page.
		if _, again, done := l.presence(); done && again == "" {
			detail = ""
		}
	}
	if l.err == nil && detail != "" {
		out.differences = append(out.differences, Difference{p.db, key, cause, detail, maphash.Comparable(p.seed, l.lengths[0])})
	}
	return l.err
}

// ask sends commands to one side, and returns a reply for each.
func (l *large) ask(side int, commands ...fetch.Command) []any {
	if l.err == nil && !l.sides[side].lacksDatabase {
		replies, err := l.sides[side].Do(l.ctx, l.sides[side].db, commands...)
		if l.err = l.sides[side].blame(err); err == nil {
			return replies
		}
	}
	return make([]any, len(commands))
}

// both sends one command to both sides.
func (l *large) both(command fetch.Command) (source, target any) {
	return l.ask(0, command)[0], l.ask(1, command)[0]
}

// kind returns the key's type at one side.
func (l *large) kind(side int) string {
	s := l.sides[side]
	if l.err != nil || s.lacksDatabase {
		return ""
	}
	kinds, err := s.Types(l.ctx, s.db, []string{l.key})
	if err != nil {
		l.err = s.blame(err)
		return ""
	}
	return kinds[0]
}

func (l *large) presence() (cause Cause, detail string, done bool) {
	var k [2]fetch.Key
	for i, s := range l.sides {
		found, err := s.expiries(l.ctx, []string{l.key})
		if err != nil {
			l.err = err
			return 0, "", true
		}
		k[i] = found[0]
	}
	return l.rules().presence(k[0], k[1])
}

func (l *large) compare(size int64) (Cause, string) {
	cause, detail, done := l.presence()
	if done && detail == "" {
		return 0, ""
	}
	kind, other := l.kind(0), l.kind(1)
	if done {
		// A hash whose fields all expire now may be gone at one side only.
		if l.step = pageElements; cause == Missing && kind == "hash" && l.hash(0) == "" || cause == Extra && other == "hash" && l.hash(1) == "" {
			return 0, ""
		}
		return cause, detail
	}
	if l.route.Kvrocks && kind == bitmap && other == "string" { // equal types, as for Redis
		other = bitmap
	} else if l.route.Kvrocks && kind == "string" && other == bitmap {
		kind = bitmap
	}
	if kind != other {
		return Type, contrast("the type", printable(kind), printable(other))
	}
	name := fetch.LengthCommand(kind)
	if !l.route.Supports(kind) || kind == "none" {
		return Unreadable, "values of the type " + printable(kind) + " cannot be compared"
	}
	if name != "" {
		x, y := l.both(fetch.On(name, l.key))
		l.lengths = [2]int64{fetch.Int(x), fetch.Int(y)}
	}
	l.step = min(max(pageBytes*l.lengths[0]/max(size, 1), 1), pageElements)
	if found := l.value(kind); found != "" {
		return Value, found
	}
	return cause, detail
}

// printable returns the reply of TYPE, quoted unless it is one of Redis's own.
func printable(kind string) string {
	if fetch.LengthCommand(kind) != "" {
		return kind
	}
	return short(kind)
}

func (l *large) value(kind string) string {
	switch {
	case kind == "hash": // its length may include expired fields
		if found := l.hash(0); found != "" {
			return found
		}
		return l.hash(1)
	case kind == rdb.JSONName:
		return l.document()
	case kind == rdb.BloomName:
		return l.whole("DUMP", diffFilters)
	case kind == bitmap:
		x, y := l.both(fetch.On("GET", l.key))
		return diffBytes(0, []byte(fetch.Text(x)), []byte(fetch.Text(y)))
	case kind == "string":
		if found := l.string(); found != "" {
			return found
		}
		return l.siblings()
	case kind == "stream": // an old stream's XLEN can be wrong
		return l.stream()
	case l.lengths[0] != l.lengths[1]:
		return contrast("the length", l.lengths[0], l.lengths[1])
	case kind == "list":
		return l.list()
	case kind == "set":
		return l.set()
	}
	return l.sortedSet()
}

func (l *large) string() string {
	length := max(l.lengths[0], l.lengths[1])
	for from := int64(0); from < length && l.err == nil; from += pageBytes {
		x, y := l.both(fetch.On("GETRANGE", l.key, from, from+pageBytes-1))
		a, b := []byte(fetch.Text(x)), []byte(fetch.Text(y))
		if length <= pageBytes {
			return diffStrings(a, b)
		}
		if found := diffBytes(from, a, b); found != "" {
			return found
		}
	}
	return ""
}

// ranges calls diff with the same page of both sides, for a command that takes the first and last index.
func (l *large) ranges(name string, options []any, diff func(from int64, a, b []any) string) string {
	for from := int64(0); from < l.lengths[0] && l.err == nil; from += l.step {
		x, y := l.both(fetch.On(name, l.key, append([]any{from, from + l.step - 1}, options...)...))
		a, b := fetch.Array(x), fetch.Array(y)
		if len(a) != len(b) {
			return "the key changed while it was read"
		}
		if found := diff(from, a, b); found != "" {
			return found
		}
	}
	return ""
}

func (l *large) list() string {
	return l.ranges("LRANGE", nil, func(from int64, a, b []any) string {
		for i := range a {
			if x, y := fetch.Text(a[i]), fetch.Text(b[i]); x != y {
				return contrast(fmt.Sprintf("element %d", from+int64(i)), short(x), short(y))
			}
		}
		return ""
	})
}

func (l *large) sortedSet() string {
	return l.ranges("ZRANGE", []any{"WITHSCORES"}, func(from int64, a, b []any) string {
		for i := 1; i < len(a); i += 2 {
			name, other := fetch.Text(a[i-1]), fetch.Text(b[i-1])
			if name != other {
				return contrast(fmt.Sprintf("the member of rank %d", from+int64(i/2)), short(name), short(other))
			}
			// Servers print the same score with different digits.
			if x, y := l.score(a[i]), l.score(b[i]); x != y {
				return contrast("the score of member "+short(name), x, y)
			}
		}
		return ""
	})
}

func (l *large) score(reply any) float64 {
	f, err := strconv.ParseFloat(fetch.Text(reply), 64)
	if err != nil && l.err == nil {
		l.err = fmt.Errorf("ZRANGE %q: %w", l.key, err)
	}
	return f
}

// scan calls diff with each page of HSCAN or SSCAN at one side.
func (l *large) scan(side int, name string, diff func(items []any) string) string {
	for cursor := "0"; ; {
		reply := fetch.Array(l.ask(side, fetch.On(name, l.key, cursor, "COUNT", l.step))[0])
		if len(reply) != 2 {
			l.fail(name)
			return ""
		}
		if items := fetch.Array(reply[1]); len(items) > 0 {
			if found := diff(items); found != "" {
				return found
			}
		}
		if cursor = fetch.Text(reply[0]); cursor == "0" {
			return ""
		}
	}
}

var errReply = errors.New("the reply has an unknown form")

func (l *large) fail(command string) {
	if l.err == nil {
		l.err = fmt.Errorf("%s %q: %w", command, l.key, errReply)
	}
}

// try sends a command that old servers lack, and returns nil if the server refuses it.
func (l *large) try(side int, command fetch.Command) []any {
	if l.err != nil || l.sides[side].lacksDatabase {
		return nil
	}
	replies, err := l.sides[side].Pipeline(l.ctx, l.sides[side].db, []fetch.Command{command})
	if l.err = l.sides[side].blame(err); err != nil {
		return nil
	}
	return fetch.Array(replies[0])
}

// set compares sets of the same length.
func (l *large) set() string {
	return l.scan(0, "SSCAN", func(members []any) string {
		has := l.try(1, fetch.On("SMISMEMBER", l.key, members...))
		if len(has) != len(members) {
			commands := make([]fetch.Command, len(members))
			for i, member := range members {
				commands[i] = fetch.On("SISMEMBER", l.key, member)
			}
			has = l.ask(1, commands...)
		}
		for i, member := range members {
			if fetch.Int(has[i]) == 0 {
				return only("member "+short(fetch.Text(member)), true)
			}
		}
		return ""
	})
}

// hash compares the fields of one side with the same fields of the other.
func (l *large) hash(side int) string {
	return l.scan(side, "HSCAN", func(items []any) string {
		var names, values []any
		for i := 1; i < len(items); i += 2 {
			names, values = append(names, items[i-1]), append(values, items[i])
		}
		var fields [2][]*rdb.Element
		fields[side] = l.fields(side, names, values)
		fields[1-side] = l.fields(1-side, names, fetch.Array(l.ask(1-side, fetch.On("HMGET", l.key, names...))[0]))
		r := l.rules()
		for i := range names {
			if found := r.elements(rdb.TypeHash, fields[0][i], fields[1][i]); found != "" {
				return found
			}
		}
		return ""
	})
}

// fields adds the expiry times to fields of a hash. A field that does not exist is nil.
func (l *large) fields(side int, names, values []any) []*rdb.Element {
	const missing = -2
	times := l.try(side, fetch.On("HPEXPIRETIME", l.key, append([]any{"FIELDS", len(names)}, names...)...))
	fields := make([]*rdb.Element, len(names))
	for i := range min(len(names), len(values)) {
		var at int64
		if i < len(times) {
			at = fetch.Int(times[i])
		}
		if values[i] != nil && at != missing {
			fields[i] = &rdb.Element{Name: []byte(fetch.Text(names[i])), Value: []byte(fetch.Text(values[i])), ExpireAt: max(at, 0)}
		}
	}
	return fields
}

func (l *large) stream() string {
	x, y := l.both(fetch.Sub("XINFO", "STREAM", l.key))
	a, aCounts := l.head(x)
	b, bCounts := l.head(y)
	counters := aCounts && bCounts
	x, y = l.both(fetch.Sub("XINFO", "GROUPS", l.key))
	groups := l.groups(x)
	found := cmp.Or(diffHeads(a, b, counters), l.rules().groups(groups, l.groups(y), a.EntriesAdded, counters))
	if found == "" {
		found = l.entries()
	}
	for i := 0; found == "" && i < len(groups); i++ {
		name := groups[i].Name
		x, y := l.both(fetch.Sub("XINFO", "CONSUMERS", l.key, name))
		found = inGroup(name, cmp.Or(l.pending(name), l.rules().consumers(consumers(x), consumers(y))))
	}
	return found
}

func (l *large) id(reply any) rdb.ID {
	id, ok := fetch.ID(reply)
	if !ok {
		l.fail("reading an id of")
	}
	return id
}

// head reads the reply of XINFO STREAM.
func (l *large) head(reply any) (s *rdb.Stream, counters bool) {
	fields := fetch.Fields(reply)
	s = &rdb.Stream{LastID: l.id(fields["last-generated-id"])}
	if added, found := fields["entries-added"]; found {
		s.EntriesAdded, s.MaxDeletedID, counters = uint64(fetch.Int(added)), l.id(fields["max-deleted-entry-id"]), true
	}
	return s, counters
}

// groups reads the reply of XINFO GROUPS.
func (l *large) groups(reply any) (all []rdb.Group) {
	for _, item := range fetch.Array(reply) {
		fields := fetch.Fields(item)
		g := rdb.Group{Name: []byte(fetch.Text(fields["name"])), LastID: l.id(fields["last-delivered-id"]), EntriesRead: -1}
		if read, known := fields["entries-read"].(int64); known {
			g.EntriesRead = read
		}
		all = append(all, g)
	}
	slices.SortFunc(all, func(a, b rdb.Group) int { return bytes.Compare(a.Name, b.Name) })
	return all
}

// consumers reads the reply of XINFO CONSUMERS.
func consumers(reply any) (all []rdb.Consumer) {
	for _, item := range fetch.Array(reply) {
		all = append(all, rdb.Consumer{Name: []byte(fetch.Text(fetch.Fields(item)["name"]))})
	}
	slices.SortFunc(all, func(a, b rdb.Consumer) int { return bytes.Compare(a.Name, b.Name) })
	return all
}

// rows returns the arrays in a reply, each of at least width items.
func (l *large) rows(command string, reply any, width int) (all [][]any) {
	for _, item := range fetch.Array(reply) {
		row := fetch.Array(item)
		if len(row) < width {
			l.fail(command)
			return nil
		}
		all = append(all, row)
	}
	return all
}

func (l *large) entries() string {
	for from, more := (rdb.ID{}), true; more; {
		var pages [2][]rdb.Entry
		for side := range pages {
			for _, row := range l.rows("XRANGE", l.ask(side, fetch.On("XRANGE", l.key, fetch.IDText(from), "+", "COUNT", l.step))[0], 2) {
				e := rdb.Entry{ID: l.id(row[0])}
				for _, field := range fetch.Array(row[1]) {
					e.Fields = append(e.Fields, []byte(fetch.Text(field)))
				}
				pages[side] = append(pages[side], e)
			}
		}
		if found := diffEntries(pages[0], pages[1]); found != "" || len(pages[0]) == 0 {
			return found
		}
		from, more = fetch.NextID(pages[0][len(pages[0])-1].ID)
	}
	return ""
}

func (l *large) pending(group []byte) string {
	for from, more := (rdb.ID{}), true; more; {
		var pages [2][]delivery
		for side, s := range l.sides {
			before := s.Now()
			reply := l.ask(side, fetch.On("XPENDING", l.key, group, fetch.IDText(from), "+", pageElements))[0]
			after := s.Now()
			for _, row := range l.rows("XPENDING", reply, 4) {
				consumer, last := fetch.Text(row[1]), fetch.Moment{At: max(after-fetch.Int(row[2]), 1), Slack: after - before}
				if consumer == "" && fetch.Int(row[2]) < 0 { // XNACK has released the entry
					consumer, last.At = rdb.ReleasedConsumer, 1
				}
				pages[side] = append(pages[side], delivery{l.id(row[0]), consumer, uint64(fetch.Int(row[3])), last})
			}
		}
		if found := l.rules().pending(pages[0], pages[1]); found != "" || len(pages[0]) == 0 {
			return found
		}
		from, more = fetch.NextID(pages[0][len(pages[0])-1].id)
	}
	return ""
}
