package compare

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/rondokv/rondo/internal/migrate/fetch"
	"github.com/rondokv/rondo/resp/rdb"
)

func (l *large) stream() string {
	x, y := l.both(fetch.Sub("XINFO", "STREAM", l.key))
	a, aCounts := l.head(x)
	b, bCounts := l.head(y)
	counters := aCounts && bCounts
	x, y = l.both(fetch.Sub("XINFO", "GROUPS", l.key))
	groups := l.groups(x)
	found := cmp.Or(diffHeads(a, b, counters), l.rules().groups(groups, l.groups(y), counters))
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
