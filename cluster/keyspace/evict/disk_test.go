package evict

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/datatype/object"
)

type fixedDisk struct {
	limit    int64
	short    bool
	released bool
}

func (d *fixedDisk) Limit(int64) int64 { return d.limit }
func (d *fixedDisk) Release()          { d.released = true }
func (d *fixedDisk) Short() bool       { return d.short }

// leadsSlotZero is the primary of one slot.
type leadsSlotZero struct{ Node }

func (leadsSlotZero) IsPrimary(slot object.Slot) bool { return slot == 0 }

func TestTarget(t *testing.T) {
	for _, tc := range []struct {
		name                         string
		policy                       Policy
		maxMemory, disk, own, others int64
		want                         int64
	}{
		{"a large disk", AllKeysLRU, 900, 0, 500, 500, 900},
		{"maxmemory is lower", AllKeysLRU, 700, 800, 500, 300, 700},
		{"the disk is lower", AllKeysLRU, 900, 800, 700, 300, 800},
		{"a database without maxmemory", AllKeysLFU, 0, 800, 700, 300, 0},
		{"the node keeps its share, whatever other primaries keep", AllKeysLRU, 2000, 800, 500, 700, 1100},
		{"no eviction", None, 900, 800, 700, 300, 0},
	} {
		counts, disk := new(keyspace.Counts), &fixedDisk{limit: tc.disk}
		counts.Add(0, 0, keyspace.Tally{Keys: 1, Bytes: tc.own})
		counts.Add(1, 3, keyspace.Tally{Keys: 1, Bytes: tc.others})
		e := New(Options{Node: leadsSlotZero{}, Counts: counts, Disk: disk, Exempt: noDatabases})
		got := e.target(&parsedLimit{Limit: Limit{Bytes: tc.maxMemory}, policy: tc.policy})
		if got != tc.want || disk.released != (tc.want == 0) {
			t.Errorf("%s: the target is %d, want %d; released: %v", tc.name, got, tc.want, disk.released)
		}
	}
}

func TestWritersWaitForTheDiskWhileThereIsHope(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &fixedDisk{limit: 1, short: true}
		e := New(Options{Counts: new(keyspace.Counts), Disk: disk, Exempt: noDatabases})
		wantWait := func(when string, want time.Duration) {
			t.Helper()
			e.disk.follow(true)
			begun, behind := time.Now(), e.Behind()
			if e.Throttle(); time.Since(begun) != want || behind != (want > 0) {
				t.Errorf("%s: a writer waits %v, want %v; behind: %v", when, time.Since(begun), want, behind)
			}
		}
		wantWait("on a short disk", maxDiskWait)
		time.Sleep(diskPatience)
		wantWait("on a disk that stays short", 0)
		disk.short = false
		wantWait("once space is back", 0)
		disk.short = true
		wantWait("when it is short again", maxDiskWait)
	})
}
