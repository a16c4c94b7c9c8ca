package info

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/command"
)

type keyCounts [object.DBCount]keyspace.Database

func (k keyCounts) Databases() [object.DBCount]keyspace.Database { return k }

func TestInfoDependsOnTheRequest(t *testing.T) {
	r := New(Sources{Keys: keyCounts{0: {Keys: 2}, 3: {Keys: 1}}})
	const db0, db3 = " db0:keys=2,expires=0,avg_ttl=0", " db3:keys=1,expires=0,avg_ttl=0"
	for _, tc := range []struct {
		sections string
		req      Request
		want     string
	}{
		{"unknown", Request{}, ""},
		{"KEYSPACE cluster keyspace", Request{}, "# Cluster cluster_enabled:0 # Keyspace" + db0 + db3},
		{"cluster", Request{ClusterPort: true}, "# Cluster cluster_enabled:1"},
		{"keyspace", Request{ClusterMode: true}, "# Keyspace" + db0},
		{"keyspace ring", Request{InScript: true, Pending: [object.DBCount]command.KeyCounts{{Keys: -2}}}, "# Keyspace" + db3},
	} {
		tc.req.Sections = bytes.Fields([]byte(tc.sections))
		if got := strings.Join(strings.Fields(r.Info(tc.req).Str), " "); got != tc.want {
			t.Errorf("INFO %s: %q, want %q", tc.sections, got, tc.want)
		}
	}
}

func TestPeakAndStartupMemory(t *testing.T) {
	const tb = 1 << 40 // far more than the test's own memory
	var offHeap int64
	r := New(Sources{Store: Store{OffHeapBytes: func() int64 { return offHeap }}})
	var m memoryFigures
	for _, offHeap = range []int64{tb, 3 * tb, 2 * tb} {
		m = r.readMemory()
	}
	if m.startup/tb != 1 || m.peak/tb != 3 || m.used/tb != 2 {
		t.Errorf("%+v", m)
	}
}

// firstSlotTTLs are the TTLs of keys in slot 0 of database 3.
type firstSlotTTLs []int64

func (s firstSlotTTLs) SampleTTLs(from object.Slot, _ int, fn func(uint8, int64)) error {
	if from == 0 {
		for _, ttl := range s {
			fn(3, ttl)
		}
	}
	return nil
}

func TestMeanTTLFollowsSlowly(t *testing.T) {
	var m ttlMeans
	for _, step := range []struct {
		ttls firstSlotTTLs
		want int64
	}{{firstSlotTTLs{100, 300}, 200}, {firstSlotTTLs{1000}, 300}, {nil, 300}} {
		if err := m.tick(step.ttls, keyCounts{3: {Expires: 1}}); err != nil {
			t.Fatal(err)
		}
		if got, other := m.of(3), m.of(1); got != step.want || other != 0 {
			t.Errorf("after %v: %d, want %d; another database has %d", step.ttls, got, step.want, other)
		}
	}
}

func TestUnreadMeanTTLFollowsAsFastWithFewerSamples(t *testing.T) {
	var read, unread ttlMeans
	for i := range 1 + ttlRest {
		ttls, counts := firstSlotTTLs{1000 + 8000*int64(min(i, 1))}, keyCounts{3: {Expires: 1}}
		read.of(3)
		if err := errors.Join(read.tick(ttls, counts), unread.tick(ttls, counts)); err != nil {
			t.Fatal(err)
		}
		if got := unread.means[3].Load(); i < ttlRest && got != 1000 {
			t.Fatalf("tick %d has changed the estimate to %d", i, got)
		}
	}
	if got, want := unread.of(3), read.of(3); got < want || got > want+ttlRest {
		t.Errorf("%d, want about %d", got, want)
	}
}
