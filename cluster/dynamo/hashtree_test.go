package dynamo

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster/merkle"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
)

// manyKeys is enough for a scan of several steps.
const manyKeys = 6 * stepRows

// stageWithManyKeys returns a stage on which a command was run for each of manyKeys numbers.
func stageWithManyKeys(t *testing.T, cluster string, commands ...string) *stage {
	t.Helper()
	s, err := newStageOf(cluster)
	if err != nil {
		t.Fatal(err)
	}
	s.quiet = true
	for i := range manyKeys {
		mustRun(t, s, fmt.Sprintf(commands[i%len(commands)], i))
	}
	return s
}

func mustRun(t *testing.T, s *stage, commands ...string) {
	t.Helper()
	if err := s.runAll(commands); err != nil {
		t.Fatal(err)
	}
}

func storedRows(t *testing.T, a *actor) (count int) {
	t.Helper()
	lo, hi := a.p.place.bounds()
	if err := a.store.Scan(lo, hi, func(_, _ []byte) bool { count++; return true }); err != nil {
		t.Fatal(err)
	}
	return count
}

// TestCopyAfterUnfinishedScan: the sources of a copy have begun a scan for another comparison, which is given up or has failed. The new owner
// gets all rows nevertheless.
func TestCopyAfterUnfinishedScan(t *testing.T) {
	for _, fails := range []bool{false, true} {
		s := stageWithManyKeys(t, "cluster nodes=4 replicas=3", "a: SET k%d 1")
		mustRun(t, s, "plan copying abc>bcd", "adopt all")
		for _, a := range s.nodes[:3] {
			var other treeScan
			if err := a.p.hashes().scanSome(&other); err != nil || other.done {
				t.Fatalf("after one step the scan is done: %t, %v", other.done, err)
			}
			if fails {
				a.lost = []object.Span{{Lo: []byte{object.SpaceData}, Hi: []byte{object.SpaceData + 1}}}
				if a.p.hashes().scanSome(&other) == nil {
					t.Fatal("rows that cannot be read were scanned")
				}
				a.lost = nil
			}
		}
		if err := s.moveAll(); err != nil {
			t.Fatal(err)
		}
		if got := storedRows(t, s.nodes[3]); got != manyKeys {
			t.Errorf("the scan fails: %t. The new owner has %d of %d rows", fails, got, manyKeys)
		}
	}
}

// TestPurgeSkipsLeavesWithoutDeadRows counts the steps of a purge after a round, and checks that it has removed the dead rows.
func TestPurgeSkipsLeavesWithoutDeadRows(t *testing.T) {
	s := stageWithManyKeys(t, "cluster nodes=3 replicas=3", "a: SET k%d 1", "a: INCR k%d", "a: HSET k%d f 1")
	a, left := s.nodes[0], manyKeys
	for deleted := range 3 {
		for range deleted {
			left--
			mustRun(t, s, fmt.Sprintf("a: DEL k%d", left))
		}
		s.forward(2 << a.p.opts.Limits.DeadWindow * Millisecond)
		if err := s.round(a, nil); err != nil {
			t.Fatal(err)
		}
		if got := storedRows(t, a); got != left {
			t.Errorf("%d rows are left, want %d", got, left)
		}
		if err := s.round(a, nil); err != nil { // its comparison scans what the purge has written
			t.Fatal(err)
		}
		steps := 0
		for a.p.transfers.beginPurge(nil); a.p.Repairs(); steps++ {
			s.step(a, "purges", func(p *Partition) { p.Move(s.now) })
		}
		if steps != 1 {
			t.Errorf("a purge without dead rows takes %d steps", steps)
		}
	}
}

// TestNextToPurge: a purge skips no key of a leaf that may have work, and does not stay in a leaf that has none.
func TestNextToPurge(t *testing.T) {
	const slots, first = 16, 32
	r, err := ring.Build([]ring.Node{{ID: 1, Weight: 1}}, ring.Options{Replicas: 1, SlotsPerPartition: slots})
	if err != nil {
		t.Fatal(err)
	}
	rng := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		en := &env{}
		en.place.ring, en.place.firstSlot = r, first
		h := en.hashes()
		clear(h.stale)
		var work, idle [][]byte
		for i := range 8 {
			slot, hash := uint16(rng.IntN(4)*5), rng.Uint64N(1<<merkle.KeyHashBits)
			key := object.AppendScanKey(nil, object.Slot(first+slot), uint8(rng.IntN(3)), hash)
			switch l := en.place.shape().Leaf(slot, hash); {
			case i < 2:
				h.stale.add(l)
				work = append(work, key)
			case i < 4:
				h.mortal.add(l)
				work = append(work, key)
			case !h.stale.has(l) && !h.mortal.has(l):
				idle = append(idle, key)
			}
		}
		lo, _ := en.place.bounds()
		for _, from := range slices.Concat(work, idle, [][]byte{lo}) {
			next := h.nextToPurge(from)
			for _, key := range work {
				if bytes.Compare(from, key) <= 0 && (next == nil || bytes.Compare(next, key) > 0) {
					t.Fatalf("from %x the purge goes to %x, past %x", from, next, key)
				}
			}
		}
		for _, from := range idle {
			if next := h.nextToPurge(from); next != nil && bytes.Compare(next, from) <= 0 {
				t.Fatalf("from %x, whose leaf has no work, the purge goes to %x", from, next)
			}
		}
	}
}
