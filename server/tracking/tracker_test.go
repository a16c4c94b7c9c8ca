package tracking

import (
	"bytes"
	"reflect"
	"strconv"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/push"
)

// enable returns a RESP3 client whose invalidations stay in its outbox.
func enable(t *testing.T, tracker *Tracker, options string) *Client {
	t.Helper()
	outbox := new(push.Outbox)
	outbox.Init(push.NewDispatcher(2, nil), nil, nil)
	outbox.SetProtocol(3)
	var o Options
	if bad := o.Parse(fields(options), nil); bad != "" {
		t.Fatal(bad)
	}
	c, bad := tracker.Enable(nil, outbox, o)
	if bad != "" {
		t.Fatal(bad)
	}
	outbox.Hold()
	return c
}

func fields(text string) [][]byte { return bytes.Fields([]byte(text)) }

func keyRef(name string) object.KeyRef { return object.KeyRef{Name: []byte(name)} }

// wantInvalidated checks that the client has received one message for each key since the last call.
func wantInvalidated(t *testing.T, c *Client, keys ...string) {
	t.Helper()
	var got, want []byte
	c.outbox.Drain(func(b []byte) { got = append(got, b...) })
	for _, key := range keys {
		want = resp.Push(resp.BulkString("invalidate"), resp.Array(resp.BulkString(key))).AppendTo(want, 3)
	}
	if !bytes.Equal(got, want) {
		t.Errorf("received %q, want %q", got, want)
	}
}

// A write may come between the loading of a script's key and the command that reads it.
func TestChangeBeforeScriptReadsIsReported(t *testing.T) {
	tracker := New(nil, nil, 0)
	c := enable(t, tracker, "")
	c.Begin(1)
	record := tracker.lateRecorderLocked(c)
	tracker.Changed(fields("k"), nil)
	record(keyRef("k"))
	wantInvalidated(t, c)
	c.Answered(1)
	wantInvalidated(t, c, "k")
}

func TestWhoIsNotifiedOfAWrite(t *testing.T) {
	tracker := New(nil, nil, 0)
	reader, writer, bcast := enable(t, tracker, ""), enable(t, tracker, "NOLOOP"), enable(t, tracker, "BCAST PREFIX o")
	tracker.table.add(reader.cache, keyRef("k"))
	tracker.table.add(writer.cache, keyRef("k"))

	tracker.Changed(fields("k other"), writer)
	wantInvalidated(t, reader, "k")
	wantInvalidated(t, writer)
	wantInvalidated(t, bcast, "other")

	tracker.Changed(fields("k"), nil)
	wantInvalidated(t, reader) // it has not read the key again
	wantInvalidated(t, writer, "k")
	wantInvalidated(t, bcast)
}

func TestCopiesExpire(t *testing.T) {
	tracker := New(nil, nil, 0)
	c := enable(t, tracker, "")
	tracker.table.add(c.cache, keyRef("k"))
	tracker.expires(keyRef("k"), 1000)
	tracker.invalidateExpired(999)
	wantInvalidated(t, c)
	tracker.invalidateExpired(1000)
	wantInvalidated(t, c, "k")
	if left := tracker.Stats(); left != (Stats{}) {
		t.Errorf("the tracker keeps %+v", left)
	}
}

// socket is a connection that takes every write at once.
type socket struct {
	push.Conn
	bytes.Buffer
}

func (s *socket) Write(b []byte) (int, error)    { return s.Buffer.Write(b) }
func (s *socket) TryWrite(b []byte) (int, error) { return s.Buffer.Write(b) }

// The connections of a pool share a cache, so a reply on one of them must not overtake the invalidation on another.
func TestDeliverWritesToIdleConnections(t *testing.T) {
	tracker, conn, outbox := New(nil, nil, 0), new(socket), new(push.Outbox)
	outbox.Init(push.NewDispatcher(1, nil), conn, nil) // the dispatcher does not run
	outbox.SetProtocol(3)
	c, _ := tracker.Enable(nil, outbox, Options{})
	tracker.table.add(c.cache, keyRef("k"))
	tracker.Changed(fields("k"), nil)
	tracker.Flushed()
	tracker.Deliver()
	if want := string(invalidation(resp.Array(resp.BulkString("k")))) + string(invalidation(resp.Nil())); conn.String() != want {
		t.Errorf("wrote %q, want %q", conn.String(), want)
	}
}

func TestHeldInvalidationsHaveALimit(t *testing.T) {
	tracker := New(nil, nil, 0)
	c := enable(t, tracker, "BCAST")
	c.Begin(1)
	c.Flushes()
	for range maxHeld + 1 {
		tracker.Changed(fields("k"), nil)
	}
	if held := c.open.held; len(held) != 1 || !bytes.Equal(held[0].bytes, invalidation(resp.Nil())) {
		t.Errorf("%d invalidations are held", len(held))
	}
}

// link records the bodies that a tracker sends.
type link struct {
	Node
	bodies [][]byte
}

func (l *link) SendToWatch(_ object.NodeID, body []byte) bool {
	l.bodies = append(l.bodies, body)
	return true
}

func TestManyKeysTravelInShortMessages(t *testing.T) {
	var keys, got []object.KeyRef
	for i := range 10_000 {
		keys = append(keys, object.KeyRef{DB: uint8(i % object.DBCount), Name: strconv.AppendInt([]byte("key:"), int64(i), 10)})
	}
	sender, receiver, l := session{id: 7}, session{id: 7}, new(link)
	sender.send(l, 1, kindTrack, keys)
	for _, body := range l.bodies {
		m, ok := parseMessage(body)
		if !ok || !receiver.follows(m) || len(body) > 2*messageBytes {
			t.Fatalf("message %d of %d bytes is wrong", m.number, len(body))
		}
		got = append(got, m.keys...)
		if _, ok := parseMessage(body[:len(body)-1]); ok {
			t.Error("a cut message was accepted")
		}
	}
	if !reflect.DeepEqual(got, keys) {
		t.Errorf("%d of %d keys have arrived", len(got), len(keys))
	}
}
