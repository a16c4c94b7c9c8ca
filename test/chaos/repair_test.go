//go:build blackbox

package chaos

import (
	"bytes"
	"testing"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/stress"
)

// TestRepair: one node's store loses a row of two thousand, and has an old version of as many, and nobody reads them. No journal names these
// rows. An audit repairs them, and moves little more. Another audit finds nothing to do.
func TestRepair(t *testing.T) {
	keys := harness.Number(t, "REPAIR", 1_000_000, 40_000)
	c := newScene(t, 3, "--scrub.rate", "off")
	stress.Dataset(keys).Write(t, c.Nodes...)
	away := c.Nodes[2]
	away.Stop()
	lost, old := spoil(t, away.Dir, 2000)
	away.Launch()
	c.await(away, "GET data:0")

	moved := func() float64 { return c.Sum("rondo_core_moved_in_bytes_total") }
	before := moved()
	took := auditRows(c)
	bytes, all := moved()-before, float64(keys)*(stress.ValueBytes+40)
	t.Logf("%d rows lost and %d old of %d: level after %v, %.2f MB exchanged, %.2f %% of the data", lost, old, keys, took.Round(time.Millisecond), bytes/1e6, 100*bytes/all)
	if bytes > 0.02*all {
		t.Errorf("%.0f bytes exchanged for %d rows of %.0f bytes in all", bytes, lost+old, all)
	}
	before = moved()
	took = auditRows(c)
	if again := moved() - before; again > 0 {
		t.Errorf("%.0f bytes exchanged where nothing differs", again)
	}
	t.Logf("a second audit took %v", took.Round(time.Millisecond))

	for _, n := range c.Nodes[:2] {
		n.Kill()
	}
	readAlone(t, away, keys)
}

// spoil removes every so many rows from the store of a node that does not run, and makes another one of as many older than it is.
func spoil(t *testing.T, dir string, every int) (lost, old int) {
	t.Helper()
	s, err := engine.Open(dir, engine.Options{DiskReserve: reserveBytes})
	if err != nil {
		t.Fatal(err)
	}
	var writes []object.Write
	rows := 0
	err = s.Scan(object.AppendSlotKey(nil, 0), object.AppendSlotKey(nil, object.SlotCount), func(key, row []byte) bool {
		k, err := object.ParseRowKey(key)
		if err != nil || k.Database || !bytes.HasPrefix(k.Ref.Name, []byte("data:")) {
			return true
		}
		switch rows++; rows % every {
		case 1:
			writes = append(writes, object.Write{Key: bytes.Clone(key)})
			lost++
		case every / 2:
			var r object.KeyRow
			if err := r.DecodeRow(row); err != nil {
				t.Error(err)
				return false
			}
			stamp := r.Value.Stamp
			stamp.HLC -= 1 << 30
			r.Value = object.Value{Stamp: stamp, Kind: object.ValueBytes, Bytes: []byte("old")}
			r.Tombstone, r.Expiry = stamp.Below(), object.Expiry{Stamp: stamp}
			writes = append(writes, object.Write{Key: bytes.Clone(key), Row: r.AppendRow(nil)})
			old++
		}
		return true
	})
	if err != nil || lost == 0 || old == 0 {
		t.Fatalf("%d rows lost, %d old: %v", lost, old, err)
	}
	commit, err := s.Apply(writes)
	if err == nil {
		err = commit.Wait()
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	return lost, old
}

// auditRows compares the rows of all partitions, and returns how long that took. It tries again if a busy machine has made a node seem down.
func auditRows(s *scene) time.Duration {
	began := time.Now()
	s.Eventually("an audit", func() error {
		_, err := s.Nodes[0].RunWithin(s.Patience, "admin", "audit", "--watch")
		return err
	})
	return time.Since(began)
}
