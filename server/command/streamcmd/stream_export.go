package streamcmd

import (
	"bytes"
	"maps"
	"math"
	"slices"

	"github.com/rondokv/rondo/datatype/stream"
	"github.com/rondokv/rondo/resp/rdb"
	"github.com/rondokv/rondo/server/command"
)

// writeStream writes a stream to an RDB file.
//
// The rows of a large stream are read in this order: groups, pending entries, entries. So an entry that is delivered meanwhile is in the
// file either behind its group's last id, or as pending, unless it was acknowledged: no entry is lost to a group.
func writeStream(w *rdb.FileWriter, k rdb.Key, parts []command.Section) error {
	entries, state := parts[0], indexExported(parts[1])
	// Entries behind the last id were added after the state was read, or have arrived before their writer's row.
	last, added, count := state.Last, state.Added, uint64(0)
	for _, row := range entries.Rows {
		if id := stream.IDOf(row.Sub[1:]); state.Floor.Before(id) {
			if count++; last.Before(id) {
				last, added = id, added+1
			}
		}
	}
	added = min(max(added, count), math.MaxInt64)
	return w.Stream(k, &rdb.LongStream{
		LastID: rdb.ID(last), MaxDeletedID: rdb.ID(state.Deleted), EntriesAdded: added, GroupCount: len(state.groups),
		Entries: func(yield func(rdb.Entry) bool) {
			for _, row := range entries.Rows {
				if e := stream.EntryOf(row.Sub, row.Value); state.Floor.Before(e.ID) && !yield(rdb.Entry{ID: rdb.ID(e.ID), Fields: e.Fields()}) {
					return
				}
			}
		},
		Groups: func(yield func(rdb.LongGroup) bool) {
			for i := range state.groups {
				if !yield(state.group(&state.groups[i])) {
					return
				}
			}
		},
	})
}

// exportedState is the rows of a stream that are no entries.
type exportedState struct {
	stream.State
	groups  []stream.Group
	members map[string]command.Section // the consumers and the pending entries of each group, by the beginning of their subs
}

func indexExported(rows command.Section) *exportedState {
	s, writers := &exportedState{members: map[string]command.Section{}}, command.Section{}
	for one, row := range rows.Rows {
		switch row.Sub[1] {
		case stream.SubGroup:
			s.groups = append(s.groups, stream.GroupOf(bytes.Clone(row.Sub), bytes.Clone(row.Value)))
		case stream.SubConsumer, stream.SubPending:
			name := string(stream.MembersOf(row.Sub))
			s.members[name] = s.members[name].Through(one)
		case stream.SubWriterRows:
			writers = writers.Through(one)
		}
	}
	s.State = stream.StateOf(func(yield func(sub, value []byte) bool) {
		for _, row := range writers.Rows {
			if !yield(row.Sub, row.Value) {
				return
			}
		}
	})
	return s
}

func (s *exportedState) group(g *stream.Group) rdb.LongGroup {
	consumers := map[string]rdb.Consumer{}
	for _, row := range s.members[string(g.Members(stream.SubConsumer).Lo)].Rows {
		c := g.ConsumerOf(row.Sub, row.Value)
		consumers[string(c.Name)] = rdb.Consumer{Name: bytes.Clone(c.Name), SeenAt: c.Seen}
	}
	pending := s.members[string(g.Members(stream.SubPending).Lo)]
	for _, row := range pending.Rows {
		// The consumer was created after the consumers were read, or deleted on the other side of a split.
		if p := exportedPending(row.Sub, row.Value); consumers[string(p.Consumer)].Name == nil {
			consumers[string(p.Consumer)] = rdb.Consumer{Name: append([]byte{}, p.Consumer...), SeenAt: p.Time}
		}
	}
	out := rdb.LongGroup{Name: g.Name, LastID: rdb.ID(g.Last), EntriesRead: g.EntriesRead}
	//lint:sorted by name, at once
	out.Consumers = slices.SortedFunc(maps.Values(consumers), func(a, b rdb.Consumer) int { return bytes.Compare(a.Name, b.Name) })
	out.Pending = func(yield func(rdb.Pending) bool) {
		for _, row := range pending.Rows {
			p := exportedPending(row.Sub, row.Value)
			at, _ := slices.BinarySearchFunc(out.Consumers, p.Consumer, func(c rdb.Consumer, name []byte) int { return bytes.Compare(c.Name, name) })
			if !yield(rdb.Pending{ID: rdb.ID(p.ID), Consumer: at, DeliveredAt: p.Time, Deliveries: uint64(p.Deliveries)}) {
				return
			}
		}
	}
	return out
}
