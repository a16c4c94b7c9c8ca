package home

import (
	"reflect"
	"testing"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/locks"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/operation/span"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// in returns one key in each slot.
func in(slots ...object.Slot) (keys []key) {
	for _, slot := range slots {
		keys = append(keys, key{id: locks.Key(slot) << 8, slot: slot})
	}
	return keys
}

func TestDirectory(t *testing.T) {
	var d Directory
	var now timing.Time
	// together runs n transactions at once, and checks the home of the last.
	together := func(n int, want wire.Home, slots ...object.Slot) {
		t.Helper()
		var got wire.Home
		for range n {
			keys := in(slots...)
			got = d.begin(now, keys)
			defer d.end(keys)
		}
		if got != want {
			t.Errorf("the home is %d, want %d", got, want)
		}
	}
	for range 5 {
		together(1, 0, 7, 8) // a lone client
	}
	together(2, 0, 7, 8) // one conflict
	together(2, wire.HomeAt(7), 7, 8)
	together(1, wire.HomeAt(7), 1, 8) // a key that is not hot has no say
	together(3, wire.HomeAt(5), 8, 5)
	together(1, wire.HomeAt(5), 7, 8)
	d.conflict(now, in(7)[0], wire.HomeAt(0))
	together(1, wire.HomeAt(0), 7, 9)
	together(3, 0, 7+records) // its record is taken
	now += coolAfter
	together(1, 0, 7, 8)
	together(3, wire.HomeAt(7), 7, 8)
}

func TestReplyCodec(t *testing.T) {
	want := reply{
		home: wire.HomeAt(object.SlotCount - 1), partitions: 300,
		keys:       []touchedKey{{object.KeyRef{DB: 3, Name: []byte("a")}, true}, {object.KeyRef{Name: []byte("bc")}, false}},
		unfinished: &span.Unfinished{ID: object.Stamp{HLC: 1, Node: 2, Inc: 3}, Slots: []object.Slot{4, 5}},
	}
	b := want.append(nil)
	if got, rest, err := cutReply(append(b, '!')); err != nil || string(rest) != "!" || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %q, %v", got, rest, err)
	}
	for n := range b {
		if _, _, err := cutReply(b[:n]); err == nil {
			t.Errorf("the first %d bytes are read as a reply", n)
		}
	}
}

func TestLowestLimitsCount(t *testing.T) {
	limits := span.Limits{Keys: 10, Bytes: 10, Time: 10}
	rest, err := cutLimits(&limits, append(appendLimits(nil, span.Limits{Keys: 5, Time: 20}), '!'))
	if err != nil || string(rest) != "!" || limits != (span.Limits{Keys: 5, Bytes: 10, Time: 10}) {
		t.Errorf("%+v, %q, %v", limits, rest, err)
	}
}

func TestRunsHereOnlyIfTheHomeNeverWill(t *testing.T) {
	for err, want := range map[error]bool{
		&request.TimeoutError{Progress: request.NotStarted}: true, &quorum.UnavailableError{}: true, request.ErrNotForwardable: true,
		&request.TimeoutError{Progress: request.Forwarded}: false, &request.TimeoutError{Progress: request.Proposed}: false,
		&request.TimeoutError{Progress: request.Unknown}: false, &request.RemoteError{}: false,
	} {
		if neverRuns(err) != want {
			t.Errorf("%#v: want %v", err, want)
		}
	}
}
