package tracking

import (
	"bytes"
	"testing"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/internal/push"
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
	record := tracker.lateRecorder(c.cache)
	tracker.Changed(fields("k"), nil)
	record(keyRef("k"))
	wantInvalidated(t, c, "k")
}

type writeOf struct{ client *Client }

func (w writeOf) NoLoopClient() *Client { return w.client }

func TestWhoIsNotifiedOfAWrite(t *testing.T) {
	tracker := New(nil, nil, 0)
	reader, writer, bcast := enable(t, tracker, ""), enable(t, tracker, "NOLOOP"), enable(t, tracker, "BCAST PREFIX o")
	tracker.record(reader.cache, keyRef("k"))
	tracker.record(writer.cache, keyRef("k"))

	tracker.Changed(fields("k other"), writeOf{writer})
	wantInvalidated(t, reader, "k")
	wantInvalidated(t, writer)
	wantInvalidated(t, bcast, "other")

	tracker.Changed(fields("k"), writeOf{})
	wantInvalidated(t, reader) // it has not read the key again
	wantInvalidated(t, writer, "k")
	wantInvalidated(t, bcast)
}

func TestCopiesExpire(t *testing.T) {
	tracker := New(nil, nil, 0)
	c := enable(t, tracker, "")
	tracker.record(c.cache, keyRef("k"))
	tracker.expires(keyRef("k"), 1000)
	tracker.invalidateExpired(999)
	wantInvalidated(t, c)
	tracker.invalidateExpired(1000)
	wantInvalidated(t, c, "k")
	if left := tracker.Stats(); left != (Stats{}) {
		t.Errorf("the tracker keeps %+v", left)
	}
}
