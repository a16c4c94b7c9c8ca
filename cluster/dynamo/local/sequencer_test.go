package local

import (
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

func TestRowsFollowLongWrites(t *testing.T) {
	o := Output{Opts: &Options{Limits: Limits{}.withDefaults()}, Memory: new(Memory)}
	element := func(key string, size int) []wire.Row {
		return []wire.Row{{Ref: object.KeyRef{Name: []byte(key)}, Sub: object.Field([]byte("f")), Bytes: make([]byte, size)}}
	}
	write := func(to object.NodeID, id uint64, key string, size int) wire.Message {
		m := &wire.Write{Header: wire.Header{ID: id}, Reason: wire.ReasonClient, Rows: element(key, size)}
		o.Send(to, m)
		return m
	}
	left := func(why string, want ...uint64) {
		t.Helper()
		var got []uint64
		for _, e := range o.Ready.Messages {
			got = append(got, e.Message.Head().ID)
		}
		if o.Ready.Messages = nil; !slices.Equal(got, want) {
			t.Fatalf("%s: the messages %v have left, want %v", why, got, want)
		}
	}
	const long = 1 << 20
	write(2, 1, "s", long)
	write(2, 2, "s", long)
	left("the link keeps long writes in order", 1, 2)
	if delay := o.Order.Delay(write(2, 3, "s", 1)); delay < 2*timing.CarryTime(long) {
		t.Errorf("a write behind two long writes gets only %d ns more", delay)
	}
	o.Send(2, &wire.ReadReply{Header: wire.Header{ID: 4}, Rows: element("s", 1)})
	write(2, 5, "s", long)
	write(2, 6, "s", 1)
	left("later rows of the key wait")
	write(2, 7, "other", 1)
	write(3, 8, "s", 1)
	write(2, 1, "s", long)
	left("other keys, other nodes and a repeated write do not wait", 7, 8, 1)
	o.FinishWrite(1, 2)
	o.FinishWrite(2, 3)
	left("the second long write has no answer from this node")
	o.FinishWrite(2, 2)
	left("both are answered", 3, 4, 5)
	write(2, 9, "s", 1)
	o.FinishWrite(9, EveryNode)
	o.FinishWrite(5, EveryNode)
	left("an operation that has ended neither sends nor delays", 6)
	if o.Order != nil {
		t.Errorf("%d messages are left", len(o.Order.queue))
	}
}
