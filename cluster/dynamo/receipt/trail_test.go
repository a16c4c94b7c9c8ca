package receipt

import (
	"reflect"
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/prefetch"
)

const (
	primary = object.NodeID(1)
	started = object.HLC(5)
)

// writes returns linked writes of the primary with the stamps 10, 20, 30 and 40. The third write has no receipt.
func writes() (all []*wire.Write) {
	sender := NewTrail(started)
	for stamp := object.HLC(10); stamp <= 40; stamp += 10 {
		m := &wire.Write{Header: wire.Header{HLC: stamp + 1, ID: uint64(stamp)}, Reason: wire.ReasonClient, Last: stamp}
		if stamp != 30 {
			m.Receipt = new(wire.Receipt)
		}
		sender.Link(m)
		all = append(all, m)
	}
	return all
}

func keyRow(stamp object.HLC) []wire.Row {
	row := object.KeyRow{Tombstone: object.Stamp{HLC: stamp, Node: primary, Inc: 1}}
	return []wire.Row{{Bytes: row.AppendRow(nil)}}
}

func TestUnvouchedRows(t *testing.T) {
	w, old, late := writes(), writes(), wire.Header{HLC: 50}
	for _, m := range old {
		m.Previous = 0
	}
	element := object.ElementRow{Stamp: object.Stamp{HLC: 20, Node: primary, Inc: 1}}
	restarted := &wire.Write{Reason: wire.ReasonClient, Last: 60}
	NewTrail(55).Link(restarted)
	for name, c := range map[string]struct {
		heard []wire.Message
		want  bool // whether the write with the stamp 20 may have come without its receipt
	}{
		"all writes":                       {[]wire.Message{w[0], w[1], w[2], w[3]}, false},
		"nothing after the lost write":     {[]wire.Message{w[0]}, false},
		"a write after the lost write":     {[]wire.Message{w[0], w[2]}, true},
		"two writes after the lost write":  {[]wire.Message{w[0], w[2], w[3]}, true},
		"an earlier write is lost":         {[]wire.Message{w[1], w[2]}, false},
		"a write without receipt is lost":  {[]wire.Message{w[0], w[1], w[3]}, false},
		"a write after a restart":          {[]wire.Message{w[0], restarted}, true},
		"writes of an older release":       {[]wire.Message{old[0], old[2]}, true},
		"a read reply with vouched rows":   {[]wire.Message{w[0], w[1], &wire.ReadReply{Header: late, Rows: keyRow(20)}}, false},
		"a read reply with the lost write": {[]wire.Message{w[0], &wire.ReadReply{Header: late, Rows: keyRow(20)}}, true},
		"a hint with the lost element": {
			[]wire.Message{&wire.Write{Header: late, Reason: wire.ReasonHint, Rows: []wire.Row{{Sub: []byte{object.SubSetMember, 'm'}, Bytes: element.AppendRow(nil)}}}}, true,
		},
		"a hint with old rows":  {[]wire.Message{&wire.Write{Header: late, Reason: wire.ReasonHint, Rows: keyRow(3)}}, false},
		"many rows":             {[]wire.Message{&wire.ReadReply{Header: late, Rows: slices.Repeat(keyRow(3), maxRows+1)}}, true},
		"a damaged row":         {[]wire.Message{&wire.ReadReply{Header: late, Rows: []wire.Row{{Bytes: []byte{0xff}}}}}, true},
		"a transaction":         {[]wire.Message{&wire.Accept{Header: late, Entries: []*wire.Entry{{}}}}, true},
		"rows of a repair":      {[]wire.Message{&wire.Fetched{Header: late}}, true},
		"messages without rows": {[]wire.Message{&wire.Read{Header: late}, &wire.ReadReply{Header: late}, &wire.Accept{Header: late}}, false},
		"another partition":     {[]wire.Message{&wire.Fetched{Header: wire.Header{HLC: 50, Partition: 1}}}, false},
	} {
		replica := NewTrail(0)
		for _, m := range c.heard {
			replica.Hear(primary, m)
		}
		if got := slices.Contains(replica.Report(0, 15, object.Stamp{}).Unvouched, primary); got != c.want {
			t.Errorf("%s: unvouched is %v", name, got)
		}
	}
}

func TestAcks(t *testing.T) {
	w := writes()
	type answer struct {
		write int
		acked bool
	}
	for name, c := range map[string]struct {
		answers []answer
		want    bool // for the write with the stamp 20
	}{
		"all acknowledged":             {[]answer{{0, true}, {1, true}, {2, true}, {3, true}}, true},
		"a later write is shadowed":    {[]answer{{0, true}, {1, true}, {3, false}}, true},
		"not merged yet":               {[]answer{{0, true}}, false},
		"passed over":                  {[]answer{{0, true}, {3, true}}, false},
		"shadowed":                     {[]answer{{0, true}, {1, false}, {3, true}}, false},
		"an earlier write is shadowed": {[]answer{{0, false}, {1, true}}, true},
	} {
		replica := NewTrail(0)
		for _, m := range w {
			replica.Hear(primary, m)
		}
		for _, a := range c.answers {
			reply := &wire.WriteReply{Header: w[a.write].Header, Status: wire.StatusShadowed}
			if a.acked {
				reply.Status = wire.StatusOK
			}
			replica.Sent(primary, reply)
		}
		if got := replica.Report(0, 15, object.Stamp{HLC: 20, Node: primary}).Acked; got != c.want {
			t.Errorf("%s: acked is %v", name, got)
		}
		if replica.Report(0, 15, object.Stamp{HLC: 20, Node: primary + 1}).Acked {
			t.Errorf("%s: the write of another node is acked", name)
		}
	}
}

func TestReplacedPeerEndsReportsOfItsTime(t *testing.T) {
	replica := NewTrail(0)
	for id := range object.NodeID(maxPeers + 1) {
		replica.PeerUp(id+1, 100+object.HLC(id))
	}
	if r := replica.Report(0, 99, object.Stamp{}); r != nil {
		t.Errorf("a report without the first peer: %+v", r)
	}
	if r := replica.Report(0, 100, object.Stamp{}); r == nil || len(r.Returned) != maxPeers {
		t.Errorf("a report after the first peer: %+v", r)
	}
}

func TestReportBytes(t *testing.T) {
	for _, r := range []*TrailReport{nil, {}, {Acked: true, Unvouched: []object.NodeID{1, 2}, Returned: []object.NodeID{3}}} {
		b := r.Append(nil)
		if got := ParseTrailReport(b); !reflect.DeepEqual(got, r) {
			t.Errorf("%+v has become %+v", r, got)
		}
		for n := range b {
			if ParseTrailReport(b[:n]) != nil {
				t.Errorf("%d of %d bytes are a report", n, len(b))
			}
		}
	}
}

func TestPrimariesTakeTurns(t *testing.T) {
	w, replica := writes(), NewTrail(0)
	for _, m := range w {
		replica.Hear(primary, m)
		if m != w[1] {
			replica.Hear(primary+1, m)
		}
	}
	replica.Sent(primary, &wire.WriteReply{Header: w[1].Header})
	want := &TrailReport{Acked: true, Unvouched: []object.NodeID{primary + 1}}
	if got := replica.Report(0, 15, object.Stamp{HLC: 20, Node: primary}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if replica.Report(1, 15, object.Stamp{}).Acked {
		t.Error("a partition without peers has acknowledged a write")
	}
}

func TestMemoryOfAPartition(t *testing.T) {
	if size := reflect.TypeFor[partition]().Size(); size > 2*prefetch.Line {
		t.Errorf("a partition has %d bytes", size)
	}
	w, replica, ack := writes(), NewTrail(0), new(wire.WriteReply)
	if n := testing.AllocsPerRun(10, func() {
		for _, m := range w {
			replica.Hear(primary, m)
		}
		for _, m := range w {
			ack.Header = m.Header
			replica.Sent(primary, ack)
		}
	}); n != 0 {
		t.Errorf("%v allocations for overlapping writes", n)
	}
}

// BenchmarkWriteAndAck visits so many partitions that their records are not in the processor's nearest caches.
func BenchmarkWriteAndAck(b *testing.B) {
	m, replica, ack := writes()[0], NewTrail(0), new(wire.WriteReply)
	for b.Loop() {
		m.Partition = m.Partition*25173 + 13849
		ack.Header = m.Header
		replica.Prefetch(m.Partition*25173 + 13849)
		replica.Hear(primary, m)
		replica.Sent(primary, ack)
	}
}
