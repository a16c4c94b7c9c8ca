package enginetest

import (
	"errors"
	"fmt"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

// testSnapshot reads a snapshot piece by piece while all that it shows is replaced or removed, and closes the store before it.
func testSnapshot(t *testing.T, h *Harness) {
	s := h.Open()
	fill := func(from, to int) {
		for i := from; i < to; i++ {
			wait(t, apply(t, s, set(i, fmt.Sprint("old", i))))
		}
	}
	fill(0, 90)
	all := s.SnapshotAll(func() (unlock func()) {
		fill(90, 100) // they come before the lock
		return func() {}
	})
	v, left := s.SnapshotSlot(KeySlot), s.SnapshotSlot(KeySlot)
	read := func(v object.Snapshot, from int) (n int) {
		err := v.Scan(Key(from), Key(1000), func(key, row []byte) bool {
			if string(key) != string(Key(from+n)) || payload(row) != fmt.Sprint("old", from+n) {
				t.Errorf("row %d of the snapshot is %s = %s", from+n, key, payload(row))
			}
			n++
			return n < 30
		})
		if err != nil {
			t.Errorf("scan: %v", err)
		}
		return n
	}
	seen := read(v, 0)
	for i := range 200 {
		wait(t, apply(t, s, set(i, "new")))
	}
	c, err := s.DropRange(Key(50), Key(150), nil)
	if err != nil {
		t.Fatal(err)
	}
	wait(t, c)
	for seen < 100 {
		n := read(v, seen)
		if n == 0 {
			t.Fatalf("the snapshot ends after %d rows", seen)
		}
		seen += n
	}
	if n := read(all, 80); n != 20 {
		t.Errorf("the snapshot of all slots has %d of the last 20 rows", n)
	}
	if err := errors.Join(v.Close(), all.Close()); err != nil {
		t.Errorf("close: %v", err)
	}
	if err := v.Scan(Key(0), Key(1), func(_, _ []byte) bool { return true }); err == nil {
		t.Error("a closed snapshot can be read")
	}
	want(t, s, 10, "new")
	want(t, s, 60, "")
	closeStore(t, s)
	if err := left.Close(); err != nil {
		t.Errorf("close after the store: %v", err)
	}
}
