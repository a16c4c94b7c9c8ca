package pubsub

import (
	"reflect"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

func TestEventKeepsItsOrder(t *testing.T) {
	const stamp = "\x00\x00\x00\x00\x00\x00\x00\x09"
	for order, want := range map[object.WriteOrder]string{
		{}:                       "\x01\x01\x01cp",
		{At: 9}:                  "\x11\x01\x01c" + stamp + "p",
		{At: 9, Contested: true}: "\x31\x01\x01c" + stamp + "p",
		{At: 9, Spanning: true}:  "\x51\x01\x01c" + stamp + "p",
	} {
		m := Message{Topic: Channel, Event: true, Name: []byte("c"), Payload: []byte("p"), Order: order}
		b := appendMessage(nil, &m)
		if got, ok := parseMessage(b); string(b) != want || !ok || !reflect.DeepEqual(got, m) {
			t.Errorf("%+v is sent as %q, and read as %+v", m, b, got)
		}
	}
}
