package feed

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

const feedDB = 9

var errInjected = errors.New("injected")

// testHost answers requests in place of a cluster.
type testHost struct {
	settings *Settings
	answer   func(r *request.Request, key string) error
	stopping bool
	pauses   int
}

func (h *testHost) Settings() *Settings { return h.settings }
func (*testHost) Now() object.HLC       { return object.HLCOf(1000) }

func (h *testHost) Pause(error) bool {
	h.pauses++
	return !h.stopping
}

func (h *testHost) Run(requests []*request.Request) {
	for _, r := range requests {
		r.Err = h.answer(r, string(r.Op.Reads().Keys[0].Name))
	}
}

// With two streams, the key b is in stream 0, and the key a in stream 1.
func newHost() *testHost { return &testHost{settings: &Settings{DB: feedDB, Streams: 2}} }

func setOf(db uint8, keys ...string) outbox.Record {
	r := outbox.Record{ID: outbox.ID{HLC: 0x12, Node: 0xab}}
	for _, key := range keys {
		r.Payload = (&outbox.Event{Name: []byte("set"), Key: object.KeyRef{DB: db, Name: []byte(key)}}).Append(r.Payload)
	}
	return r
}

func flushOf(db uint8, first, last object.Slot) outbox.Record {
	events := outbox.Events{Filter: &outbox.Filter{DB: feedDB, Classes: outbox.ClassGeneric}}
	events.AddFlush(object.DBSetOf(db), first, last)
	return outbox.Record{Payload: events.Payload}
}

func mustEntries(t *testing.T, layout command.Layout, streams int, records ...outbox.Record) [][]entry {
	t.Helper()
	all, err := entriesOf(records, layout, streams)
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestClassesAreThoseOfCommands(t *testing.T) {
	for class, want := range map[outbox.Class]command.EventClass{
		outbox.ClassGeneric: command.EventGeneric, outbox.ClassHash: command.EventHash,
		outbox.ClassExpired: command.EventExpired, outbox.ClassEvicted: command.EventEvicted,
	} {
		if class != outbox.Class(want) {
			t.Errorf("the class %b is %b in package command", class, want)
		}
	}
}

func TestFieldsOfEntries(t *testing.T) {
	const stamp = "stamp 000000000000001200000000000000ab0000000"
	want := "[[[event set db 12 key b " + stamp + "1]] [[event set db 12 key a " + stamp + "0]]]"
	if got := fmt.Sprintf("%s", mustEntries(t, 0, 2, setOf(12, "a", "b"))); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestFlushIsSplitAmongStreams(t *testing.T) {
	for _, streams := range []int{1, 2, 3, 7, 64} {
		for _, flushed := range [][2]object.Slot{{0, 16383}, {0, 0}, {16383, 16383}, {5461, 5462}, {4096, 8191}} {
			slots := make([][]object.Slot, streams)
			for s := flushed[0]; s <= flushed[1]; s++ {
				slots[StreamOf(s, streams)] = append(slots[StreamOf(s, streams)], s)
			}
			for n, entries := range mustEntries(t, 0, streams, flushOf(3, flushed[0], flushed[1])) {
				got, want := "", ""
				for _, e := range entries {
					got += fmt.Sprintf("%s", e[:6])
				}
				if own := slots[n]; own != nil {
					want = fmt.Sprintf("[event flush db 3 slots %d-%d]", own[0], own[len(own)-1])
				}
				if got != want {
					t.Errorf("flush of %v, stream %d of %d: %q, want %q", flushed, n, streams, got, want)
				}
			}
		}
	}
}

func TestOneSlotDatabaseHasOneStreamAndOneFlush(t *testing.T) {
	layout, records := command.Layout(object.OneSlotDBsOf(3)), []outbox.Record{setOf(3, "a", "b")}
	for first := object.Slot(0); first < object.SlotCount; first += 1024 {
		records = append(records, flushOf(3, first, first+1023))
	}
	got := map[int]string{}
	for n, entries := range mustEntries(t, layout, 4, records...) {
		for _, e := range entries {
			got[n] += " " + string(e[5])
		}
	}
	if want := (map[int]string{StreamOf(layout.Slot(object.KeyRef{DB: 3}), 4): " a b 0-16383"}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// entriesIn counts the entries of an append.
func entriesIn(r *request.Request) int {
	return bytes.Count(r.Op.(request.ForwardedOp).AppendBody(nil), []byte("event"))
}

func TestOnlyTheFailedAppendIsRepeated(t *testing.T) {
	h, appended := newHost(), map[string]int{}
	h.answer = func(r *request.Request, key string) error {
		switch {
		case key == "rondo:feed:0" && h.pauses == 0:
			return errInjected
		case key == "rondo:feed:0" && h.pauses == 1:
			r.Op.(request.ForwardedOp).TakeReply(resp.AppendCompact(nil, new(resp.Err("WRONGTYPE"))))
		default:
			appended[key] += entriesIn(r)
		}
		return nil
	}
	err := Sink{Host: h}.Deliver([]outbox.Record{setOf(0, "a", "b", "b")})
	if err != nil || h.pauses != 2 || !maps.Equal(appended, map[string]int{"rondo:feed:0": 2, "rondo:feed:1": 1}) {
		t.Errorf("appended %v after %d pauses: %v", appended, h.pauses, err)
	}
}

func TestFailingDeliveryEnds(t *testing.T) {
	h, records := newHost(), []outbox.Record{setOf(0, "a")}
	h.stopping, h.answer = true, func(*request.Request, string) error { return errInjected }
	if err := (Sink{Host: h}).Deliver(records); !errors.Is(err, errInjected) {
		t.Errorf("a stopping node must keep its records: %v", err)
	}
	h.stopping, h.answer = false, func(*request.Request, string) error {
		h.settings = nil
		return errInjected
	}
	if err := (Sink{Host: h}).Deliver(records); err != nil {
		t.Errorf("a feed that is turned off must discard its records: %v", err)
	}
}

func TestAppendsAreLimited(t *testing.T) {
	for _, c := range []struct {
		keys []string
		want []int
	}{
		{slices.Repeat([]string{"a"}, appendEntries+1), []int{appendEntries, 1}},
		{slices.Repeat([]string{strings.Repeat("a", appendBytes)}, 2), []int{1, 1}},
	} {
		var sizes []int
		h := newHost()
		h.answer = func(r *request.Request, _ string) error {
			sizes = append(sizes, entriesIn(r))
			return nil
		}
		if err := (Sink{Host: h}).Deliver([]outbox.Record{setOf(0, c.keys...)}); err != nil || !slices.Equal(sizes, c.want) {
			t.Errorf("appends of %v entries, want %v: %v", sizes, c.want, err)
		}
	}
}

func TestConfirmAsksAllReplicasAndThenAQuorum(t *testing.T) {
	h, reads := newHost(), map[string]int{}
	h.answer = func(r *request.Request, key string) error {
		if r.Slot/16 == 1 {
			key = "flushed"
		}
		reads[key]++
		if key == "down" || key == "flushed" || key == "degraded" && r.ReadLevel.Level == quorum.All {
			return errInjected
		}
		return nil
	}
	waits := Sink{Host: h}.Confirm([]outbox.Record{setOf(0, "up"), setOf(0, "degraded"), setOf(0, "up", "down"), setOf(0, "down"), flushOf(0, 16, 31)})
	if !slices.Equal(waits, []bool{false, false, true, true, true}) || !maps.Equal(reads, map[string]int{"up": 1, "degraded": 2, "down": 2, "flushed": 2}) {
		t.Errorf("waits %v after the reads %v", waits, reads)
	}
}

func TestFullDiskStillTrims(t *testing.T) {
	h, trimmed := newHost(), false
	h.answer = func(r *request.Request, _ string) error {
		h.stopping = h.pauses > 0
		if trimmed = trimmed || entriesIn(r) == 0; !trimmed {
			return request.ErrDiskFull
		}
		return nil
	}
	if err := (Sink{Host: h}).Deliver([]outbox.Record{setOf(0, "a")}); err != nil {
		t.Errorf("no trim has freed the disk: %v", err)
	}
}
