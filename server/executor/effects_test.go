package executor

import (
	"testing"

	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/push"
)

func TestCopiesKeepTheStampOfTheirWrite(t *testing.T) {
	const id = "\xff\x00\x00\x00\x00\x00\x00\x00\x07"
	for at, head := range map[object.HLC]string{0: id + "\x02", 9: id + "\x82\x00\x00\x00\x00\x00\x00\x00\x09"} {
		e := effects{
			events: []command.Event{{Name: "set", Key: object.KeyRef{Name: []byte("k")}}},
			tag:    push.Tag{ID: 7, Copy: pubsub.Substitute, Order: object.WriteOrder{At: at}},
		}
		b := e.appendCopies(nil)
		if want := head + "\x01\x03set\x00\x01k\x00"; string(b) != want {
			t.Errorf("the bytes are %q, want %q", b, want)
		}
		if got, rest, err := cutCopies(b); err != nil || len(rest) > 0 || got.tag != e.tag {
			t.Errorf("%q is read as %+v, %q, %v", b, got, rest, err)
		}
	}
}

func TestHomeSendsTheStampOfAWrite(t *testing.T) {
	for order, tail := range map[object.WriteOrder]string{{}: "", {At: 9, Spanning: true}: "\xff\x00\x00\x00\x00\x00\x00\x00\x09"} {
		e := effects{messages: []command.Message{{Channel: []byte("c"), Payload: []byte("p")}}, tag: push.Tag{Order: order}}
		b := e.appendOfHome(nil)
		if want := "\x00\x01\x00\x01c\x01p" + tail; string(b) != want {
			t.Errorf("the bytes are %q, want %q", b, want)
		}
		if got, rest, err := cutOfHome(append(b, "reply"...)); err != nil || string(rest) != "reply" || got.tag != e.tag {
			t.Errorf("%q is read as %+v, %q, %v", b, got, rest, err)
		}
	}
}
