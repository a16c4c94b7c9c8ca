package engine

import (
	"errors"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/enginetest"
	"github.com/rondokv/rondo/test/testenv"
)

// TestDiskFull fills a small file system for real.
func TestDiskFull(t *testing.T) {
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=64m"); err != nil {
		testenv.Missing(t, "the right to mount a tmpfs: "+err.Error())
	}
	defer func() {
		if err := syscall.Unmount(dir, 0); err != nil {
			t.Error(err)
		}
	}()
	o := small(Options{DiskReserve: 16 << 20, SyncInterval: 10 * time.Millisecond})
	o.OnFatal = func(err error) { t.Errorf("fatal: %v", err) }
	s := mustOpen(t, dir+"/data", o)
	blob := make([]byte, 64<<10)
	for i := range blob {
		blob[i] = byte(i*i>>3 ^ i*7919>>5)
	}
	n := 0
	var err error
	for ; n < 10_000 && err == nil; n++ {
		blob[n%len(blob)]++
		var c object.Commit
		if c, err = s.Apply([]object.Write{{Key: enginetest.Key(n), Row: enginetest.Row(fmt.Sprint(n) + string(blob[n%512:]))}}); err == nil {
			err = c.Wait()
		}
	}
	if !errors.Is(err, ErrDiskFull) || n < 50 {
		t.Fatalf("after %d rows: %v", n, err)
	}
	t.Logf("full after %d rows of 64 KiB", n)
	for i := range n - 1 {
		if !has(t, s, i) {
			t.Fatalf("row %d is gone", i)
		}
	}
	for i := range n - 1 {
		c, err := s.Apply([]object.Write{{Key: enginetest.Key(i)}})
		if err != nil {
			t.Fatalf("delete %d on a full disk: %v", i, err)
		}
		if err := c.Wait(); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Flush(); err != nil {
		t.Fatal(err)
	}
	if err := s.db.Compact(t.Context(), []byte("d"), []byte("e"), false); err != nil {
		t.Fatal(err)
	}
	for deadline := time.Now().Add(time.Minute); s.Metrics().DiskFull; {
		if time.Now().After(deadline) {
			t.Fatalf("still full: %d MiB free", s.Metrics().DiskFreeBytes>>20)
		}
		<-time.After(10 * time.Millisecond)
	}
	put(t, s, 1, "again")
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = mustOpen(t, dir+"/data", o)
	if !has(t, s, 1) || has(t, s, 2) {
		t.Error("wrong rows after reopening")
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}
