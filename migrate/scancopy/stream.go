package scancopy

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/migrate/fetch"
	"github.com/rondokv/rondo/resp/rdb"
)

const streamPage = 1000 // entries

// streamReader reads a stream with ordinary commands, because Kvrocks cannot DUMP one. After an error it reads nothing more.
type streamReader struct {
	from *fetch.Server
	db   int
	key  string
	err  error
}

// payload returns the stream as DUMP would.
func (r *streamReader) payload(ctx context.Context) ([]byte, error) {
	s := new(rdb.Stream)
	page := func(from string) fetch.Command { return fetch.On("XRANGE", r.key, from, "+", "COUNT", streamPage) }
	r.eachRow(ctx, page, 2, func(id rdb.ID, row []any) {
		e := rdb.Entry{ID: id}
		for _, field := range fetch.Array(row[1]) {
			e.Fields = append(e.Fields, []byte(fetch.Text(field)))
		}
		s.Entries = append(s.Entries, e)
	})
	for _, group := range fetch.Array(r.ask(ctx, fetch.Sub("XINFO", "GROUPS", r.key))) {
		s.Groups = append(s.Groups, r.group(ctx, fetch.Fields(group)))
	}
	slices.SortFunc(s.Groups, func(a, b rdb.Group) int { return bytes.Compare(a.Name, b.Name) })
	head := fetch.Fields(r.ask(ctx, fetch.Sub("XINFO", "STREAM", r.key))) // last, so that it covers the entries of a stream that grows
	s.LastID, s.EntriesAdded = r.id(head["last-generated-id"]), uint64(len(s.Entries))
	if added, found := head["entries-added"]; found {
		s.EntriesAdded, s.MaxDeletedID = uint64(fetch.Int(added)), r.id(head["max-deleted-entry-id"])
	}
	if r.err != nil {
		return nil, r.err
	}
	return (&rdb.Value{Type: rdb.TypeStream, Stream: s}).AppendPayload(nil), nil
}

func (r *streamReader) group(ctx context.Context, info map[string]any) rdb.Group {
	g := rdb.Group{Name: []byte(fetch.Text(info["name"])), LastID: r.id(info["last-delivered-id"]), EntriesRead: -1}
	if read, known := info["entries-read"].(int64); known {
		g.EntriesRead = read
	}
	var owners []string // of g.Pending
	page := func(from string) fetch.Command { return fetch.On("XPENDING", r.key, g.Name, from, "+", streamPage) }
	r.eachRow(ctx, page, 4, func(id rdb.ID, row []any) {
		owners = append(owners, fetch.Text(row[1]))
		g.Pending = append(g.Pending, rdb.Pending{ID: id, DeliveredAt: r.from.Now() - fetch.Int(row[2]), Deliveries: uint64(fetch.Int(row[3]))})
	})
	names, idle := slices.Clone(owners), map[string]int64{} // an owner may be deleted before the next command
	for _, consumer := range fetch.Array(r.ask(ctx, fetch.Sub("XINFO", "CONSUMERS", r.key, g.Name))) {
		fields := fetch.Fields(consumer)
		name := fetch.Text(fields["name"])
		names, idle[name] = append(names, name), fetch.Int(fields["idle"])
	}
	slices.Sort(names)
	names = slices.Compact(names)
	for _, name := range names {
		g.Consumers = append(g.Consumers, rdb.Consumer{Name: []byte(name), SeenAt: r.from.Now() - idle[name]})
	}
	for i, owner := range owners {
		g.Pending[i].Consumer, _ = slices.BinarySearch(names, owner)
	}
	return g
}

// eachRow reads all pages of a command whose rows begin with an id, and have at least width items.
func (r *streamReader) eachRow(ctx context.Context, page func(from string) fetch.Command, width int, visit func(id rdb.ID, row []any)) {
	for from, more := (rdb.ID{}), true; more; {
		more = false
		for _, item := range fetch.Array(r.ask(ctx, page(fetch.IDText(from)))) {
			row := fetch.Array(item)
			r.require(len(row) >= width && r.id(row[0]).Compare(from) >= 0)
			if r.err != nil {
				return
			}
			id := r.id(row[0])
			visit(id, row)
			from, more = fetch.NextID(id)
		}
	}
}

func (r *streamReader) ask(ctx context.Context, command fetch.Command) any {
	if r.err != nil {
		return nil
	}
	replies, err := r.from.Do(ctx, r.db, command)
	if err != nil {
		r.err = err
		return nil
	}
	return replies[0]
}

func (r *streamReader) id(reply any) rdb.ID {
	id, ok := fetch.ID(reply)
	r.require(ok)
	return id
}

func (r *streamReader) require(ok bool) {
	if !ok && r.err == nil {
		r.err = fmt.Errorf("a reply about the stream %.200q has an unknown form", r.key)
	}
}
