package streamcmd

import (
	"bytes"
	"math"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/datatype/stream"
	"github.com/rondokv/rondo/resp/rdb"
	"github.com/rondokv/rondo/server/command"
)

func (streamType) Payload() command.PayloadCodec {
	return command.PayloadCodec{As: rdb.TypeStream, Export: exportStream, Write: writeStream, Restore: importStream, Rows: streamRows, Repeated: streamBytes}
}

// rowsIn returns the run of the subs in a span.
func rowsIn(s object.Span) *object.Run { return &object.Run{From: s.Lo, To: s.Hi} }

func exportStream(in *object.Input, k *object.KeyState, v *rdb.Value) (size int) {
	state := stream.Open(in, &object.View{Keys: []object.KeyState{*k}}, 0).State
	out := &rdb.Stream{MaxDeletedID: rdb.ID(state.Deleted)}
	for i := range k.Elements {
		sub := k.Elements[i].Sub
		value, _, shows := k.Shown(&k.Elements[i])
		if !shows {
			continue
		}
		switch size += len(sub) + len(value); {
		case sub[0] == object.SubStreamEntry:
			if e := stream.EntryOf(sub, value); state.Floor.Before(e.ID) {
				out.Entries = append(out.Entries, rdb.Entry{ID: rdb.ID(e.ID), Fields: e.Fields()})
				state.Last = stream.Later(state.Last, e.ID) // the entry may have arrived before its writer's row
			}
		case bytes.HasPrefix(sub, stream.GroupSub(nil)):
			out.Groups = append(out.Groups, exportGroup(k, stream.GroupOf(sub, value)))
		}
	}
	out.LastID, out.EntriesAdded = rdb.ID(state.Last), min(max(state.Added, uint64(len(out.Entries))), math.MaxInt64)
	v.Stream = out
	return size
}

func exportGroup(k *object.KeyState, g stream.Group) rdb.Group {
	out := rdb.Group{Name: g.Name, LastID: rdb.ID(g.Last), EntriesRead: g.EntriesRead}
	for sub, value := range k.InRun(rowsIn(g.Members(stream.SubConsumer))) {
		c := g.ConsumerOf(sub, value)
		out.Consumers = append(out.Consumers, rdb.Consumer{Name: c.Name, SeenAt: c.Seen, ActiveAt: c.Active})
	}
	find := func(name []byte) (int, bool) {
		return slices.BinarySearchFunc(out.Consumers, name, func(c rdb.Consumer, name []byte) int { return bytes.Compare(c.Name, name) })
	}
	var pending []stream.Pending
	for sub, value := range k.InRun(rowsIn(g.Members(stream.SubPending))) {
		p := exportedPending(sub, value)
		// One side of a split can delete a consumer while the other delivers to it. In a payload every pending entry needs its consumer.
		if at, found := find(p.Consumer); !found {
			out.Consumers = slices.Insert(out.Consumers, at, rdb.Consumer{Name: p.Consumer, SeenAt: p.Time, ActiveAt: p.Time})
		}
		pending = append(pending, p)
	}
	for _, p := range pending {
		at, _ := find(p.Consumer)
		out.Pending = append(out.Pending, rdb.Pending{ID: rdb.ID(p.ID), Consumer: at, DeliveredAt: p.Time, Deliveries: uint64(p.Deliveries)})
	}
	return out
}

// exportedPending decodes a pending row. It gives a released entry to the stand-in, so that servers without XNACK can load the stream.
func exportedPending(sub, value []byte) stream.Pending {
	p := stream.PendingOf(sub, value)
	if p.Released {
		p.Consumer = []byte(rdb.ReleasedConsumer)
	}
	return p
}

// streamRows returns how many rows importStream writes.
func streamRows(v *rdb.Value) int {
	s := v.Stream
	n := 2 + len(s.Entries)
	for i := range s.Groups {
		n += 1 + len(s.Groups[i].Consumers) + 2*len(s.Groups[i].Pending)
	}
	return n
}

// streamBytes returns how many bytes the names of groups and consumers take in the rows of their members, which repeat them.
func streamBytes(v *rdb.Value) (n int) {
	for _, g := range v.Stream.Groups {
		n += len(g.Name) * len(g.Consumers)
		for _, p := range g.Pending {
			n += 2 * (len(g.Name) + len(g.Consumers[p.Consumer].Name))
		}
	}
	return n
}

// importStream writes a stream to key 0, which was cleared.
func importStream(in *object.Input, m *object.Mutation, v *rdb.Value) {
	s, from := stream.New(in, 0), v.Stream
	s.Create(m)
	for _, e := range from.Entries {
		s.Add(m, stream.ID(e.ID), e.Fields)
	}
	s.Set(m, stream.State{Last: stream.ID(from.LastID), Deleted: stream.ID(from.MaxDeletedID), Added: from.EntriesAdded})
	for i := range from.Groups {
		importGroup(in, m, &from.Groups[i])
	}
}

// importGroup writes a group. The entries of the stand-in consumer become released entries.
func importGroup(in *object.Input, m *object.Mutation, from *rdb.Group) {
	g := stream.NewGroup(from.Name, in.Rand, stream.ID(from.LastID), from.EntriesRead)
	m.SetElement(0, stream.GroupSub(g.Name), g.Value())
	for _, consumer := range from.Consumers {
		if !consumer.IsStandIn() {
			c := stream.Consumer{Name: consumer.Name, Seen: consumer.SeenAt, Active: consumer.ActiveAt}
			m.SetElement(0, g.ConsumerSub(c.Name), c.Value())
		}
	}
	for _, pending := range from.Pending {
		p := stream.Pending{ID: stream.ID(pending.ID), Deliveries: int64(pending.Deliveries)}
		if owner := &from.Consumers[pending.Consumer]; owner.IsStandIn() {
			p.Released, p.Turn = true, stream.Turn{Clock: in.Stamp.HLC}
			m.SetElement(0, g.TimedSub(&p), nil)
		} else {
			p.Consumer, p.Time = owner.Name, pending.DeliveredAt
			m.SetElement(0, g.OwnedSub(p.Consumer, p.ID), nil)
		}
		m.SetElement(0, g.PendingSub(p.ID), p.Value())
	}
}
