package info

import (
	"bytes"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/engine/object"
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
	}{{firstSlotTTLs{100, 300}, 200}, {nil, 200}, {firstSlotTTLs{1000}, 300}} {
		if err := m.sample(step.ttls); err != nil {
			t.Fatal(err)
		}
		if got, other := m[3].Load(), m[1].Load(); got != step.want || other != 0 {
			t.Errorf("after %v: %d, want %d; another database has %d", step.ttls, got, step.want, other)
		}
	}
}
