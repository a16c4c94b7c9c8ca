package engine

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/enginetest"
)

// adopt makes a store of a copy that lies in dir/rows.
func adopt(t *testing.T, dir string, a Adoption, o Options) *Store {
	t.Helper()
	if a.Change == nil {
		a.Change = func(*Store) error { return nil }
	}
	if err := Adopt(dir, a, small(o)); err != nil {
		t.Fatal(err)
	}
	return mustOpen(t, dir, small(o))
}

// A copy that is made while writes go on has all that was applied before it, and nothing that is applied after it returned.
func TestCopyUnderWrites(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := mustOpen(t, dir, small(Options{MemTableBytes: 1 << 20, SyncInterval: DefaultSyncInterval}))
	if err := s.RaiseCeiling(object.HLCOf(5000)); err != nil {
		t.Fatal(err)
	}
	if err := s.SaveState("name", []byte("value")); err != nil {
		t.Fatal(err)
	}
	key := func(i int) []byte { return fmt.Appendf([]byte{object.SpaceState, 0x20}, "%06d", i) }
	var applied atomic.Int64
	stop, stopped := make(chan struct{}), make(chan error, 1)
	go func() {
		for i := 0; ; i++ {
			select {
			case <-stop:
				stopped <- nil
				return
			default:
			}
			c, err := s.Apply([]object.Write{{Key: key(i), Row: make([]byte, 1000)}, {Key: enginetest.Key(i), Row: enginetest.Row("v")}})
			if err == nil {
				err = c.Wait()
			}
			if err != nil {
				stopped <- err
				return
			}
			applied.Store(int64(i + 1))
		}
	}()
	for applied.Load() < 5000 { // some in tables, some in the log only
		if err := s.latch.Err(); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Millisecond)
	}
	before := int(applied.Load())
	to := t.TempDir()
	ceiling, err := s.Copy(filepath.Join(to, rowsDir))
	if err != nil || ceiling != object.HLCOf(5000) {
		t.Fatalf("ceiling %d: %v", ceiling, err)
	}
	close(stop)
	if err := <-stopped; err != nil {
		t.Fatal(err)
	}
	after := int(applied.Load())
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}

	_, _, secret := s.Identity()
	c := adopt(t, to, Adoption{Node: 77, Secret: secret, Ceiling: ceiling, Change: func(s *Store) error { return s.SaveState("name", []byte("changed")) }}, Options{})
	if id, _, own := c.Identity(); id != 77 || own != secret || c.Ceiling() != ceiling || c.WasClean() {
		t.Errorf("node %d, secret %v, ceiling %d, clean %v", id, own, c.Ceiling(), c.WasClean())
	}
	if v, err := c.LoadState("name"); err != nil || string(v) != "changed" {
		t.Errorf("state %q: %v", v, err)
	}
	n := 0
	err = c.Scan([]byte{object.SpaceState, 0x20}, []byte{object.SpaceState, 0x21}, func(k, _ []byte) bool {
		if string(k) != string(key(n)) {
			t.Errorf("%q is there, %q is not", k, key(n))
			return false
		}
		if row, err := c.Get(nil, enginetest.Key(n)); row == nil || err != nil {
			t.Errorf("key row %d of the same write: %x, %v", n, row, err)
			return false
		}
		n++
		return true
	})
	if err != nil || n < before || n > after {
		t.Errorf("%d rows; %d were applied before the copy and %d in all: %v", n, before, after, err)
	}
	if row, err := c.Get(nil, enginetest.Key(n)); row != nil || err != nil {
		t.Errorf("key row %d of a later write: %x, %v", n, row, err)
	}
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
}

// fullElsewhere has no room outside of one directory.
type fullElsewhere struct {
	vfs.FS
	dir string
}

func (f *fullElsewhere) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if rel, err := filepath.Rel(f.dir, name); err != nil || !filepath.IsLocal(rel) {
		return nil, &fs.PathError{Op: "create", Path: name, Err: syscall.ENOSPC}
	}
	return f.FS.Create(name, c)
}

// A copy that fails leaves nothing behind, and does the store no harm.
func TestCopyFails(t *testing.T) {
	dir, to := t.TempDir(), filepath.Join(t.TempDir(), rowsDir)
	s := mustOpen(t, dir, small(Options{FS: &fullElsewhere{vfs.Default, dir}}))
	if _, err := s.Copy(to); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("copy to a full disk: %v", err)
	}
	if _, err := os.Stat(to); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("left behind: %v", err)
	}
	if _, err := s.Copy(t.TempDir()); !errors.Is(err, fs.ErrExist) {
		t.Errorf("copy into a directory that exists: %v", err)
	}
	if err := s.SaveState("a", []byte("b")); err != nil {
		t.Errorf("the store has stopped: %v", err)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}

// slowLinks stops a copy at its first table, as a copy to another file system takes long there.
type slowLinks struct {
	vfs.FS
	once   sync.Once
	during func()
}

func (f *slowLinks) Link(_, _ string) error {
	f.once.Do(f.during)
	return syscall.EXDEV
}

// While a copy is slow, the store takes several times as many writes as its buffer holds. The copy still gets the logs that the buffer
// needed when it began.
func TestSlowCopyDoesNotStopWrites(t *testing.T) {
	t.Parallel()
	disk := &slowLinks{FS: vfs.NewMem()}
	s := mustOpen(t, "/data", small(Options{FS: disk}))
	defer func() { _ = s.Close() }()
	put(t, s, 0, "in a table")
	if err := s.Flush(); err != nil {
		t.Fatal(err)
	}
	buffered := rowKey("a") // in a stripe that the later writes do not fill
	mustApply(t, s, object.Write{Key: buffered, Row: enginetest.Row("in a log")})
	for kept := int64(0); kept == 0; kept, _ = s.fs.Kept().Count() { // until Pebble has given that log up
		if err := s.buffer.FlushMemTable(nil); err != nil {
			t.Fatal(err)
		}
	}
	written := make(chan error, 1)
	disk.during = func() {
		go func() {
			var err error
			for n := 1; n < 3*s.buffer.Size()>>16 && err == nil; n++ {
				_, err = s.Apply([]object.Write{{Key: enginetest.Key(n), Row: testRow(1<<16, 1)}})
			}
			written <- errors.Join(err, s.Flush())
		}()
		select {
		case err := <-written:
			written <- err
		case <-time.After(time.Minute):
			t.Error("writes wait for the copy")
		}
	}
	_, err := s.Copy("/copy/" + rowsDir)
	if err = errors.Join(err, <-written); err != nil {
		t.Fatal(err)
	}
	c := adopt(t, "/copy", Adoption{Node: 77}, Options{FS: disk.FS})
	defer func() { _ = c.Close() }()
	wantRows(t, c, map[string]string{string(enginetest.Key(0)): "in a table", string(buffered): "in a log"})
}

// The content of a copy is fixed before its first file is made. Later writes reach it neither through the log nor through a table.
func TestCopyIsFixedBeforeItIsWritten(t *testing.T) {
	const to = "/copy/" + rowsDir
	disk := vfs.NewMem()
	s := mustOpen(t, "/data", small(Options{FS: disk}))
	defer func() { _ = s.Close() }()
	put(t, s, 0, "before")
	refusal := errors.New("refused")
	if _, err := s.CopyNotifying(to, func() error { return refusal }); !errors.Is(err, refusal) {
		t.Fatalf("a refused copy: %v", err)
	}
	calls := 0
	_, err := s.CopyNotifying(to, func() error {
		calls++
		if _, err := disk.Stat(to); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the directory exists already: %v", err)
		}
		put(t, s, 0, "after")
		return s.Flush()
	})
	if err != nil || calls != 1 {
		t.Fatalf("%d calls: %v", calls, err)
	}
	c := adopt(t, "/copy", Adoption{Node: 77}, Options{FS: disk})
	defer func() { _ = c.Close() }()
	wantRows(t, c, map[string]string{string(enginetest.Key(0)): "before"})
}

var errNoMoreRenames = errors.New("the process ends here")

// limitedRenames fails all renames after the first few.
type limitedRenames struct {
	vfs.FS
	left int
}

func (f *limitedRenames) Rename(from, to string) error {
	if f.left--; f.left < 0 {
		return errNoMoreRenames
	}
	return f.FS.Rename(from, to)
}

// labelledStore makes a closed store whose saved state "label" is its directory.
func labelledStore(t *testing.T, dir string) object.NodeID {
	t.Helper()
	s, err := Open(dir, small(Options{}))
	if err != nil {
		t.Fatal(err)
	}
	id, _, _ := s.Identity()
	if err := errors.Join(s.SaveState("label", []byte(dir)), s.Close()); err != nil {
		t.Fatal(err)
	}
	return id
}

func wantLabelledStore(t *testing.T, dir, label string, id object.NodeID) {
	t.Helper()
	s := mustOpen(t, dir, small(Options{}))
	defer func() { _ = s.Close() }() // it was only read
	got, err := s.LoadState("label")
	if node, _, _ := s.Identity(); err != nil || string(got) != label || node != id {
		t.Errorf("%s has the rows of %s and the id %d, want %s and %d: %v", dir, got, node, label, id, err)
	}
}

// A replacement that is interrupted at any step is completed by the next, and loses neither store.
func TestReplacementResumes(t *testing.T) {
	t.Parallel()
	for renames, interrupted := 0, true; interrupted; renames++ {
		dir := t.TempDir()
		r := Replacement{Dir: dir, With: filepath.Join(dir, BackupsDir, "new"), Aside: filepath.Join(dir, BackupsDir, "old")}
		oldID := labelledStore(t, r.Dir)
		newID := labelledStore(t, r.With)
		first := r
		first.FS = &limitedRenames{vfs.Default, renames}
		err := first.Run()
		if interrupted = errors.Is(err, errNoMoreRenames); !interrupted && (err != nil || renames < 4) {
			t.Fatalf("with %d renames: %v", renames, err)
		}
		if err := errors.Join(r.Run(), r.Run()); err != nil {
			t.Fatalf("after %d renames: %v", renames, err)
		}
		wantLabelledStore(t, r.Dir, r.With, newID)
		wantLabelledStore(t, r.Aside, r.Dir, oldID)
	}
}

func TestReplacementRefusesAnOpenStore(t *testing.T) {
	r := Replacement{Dir: t.TempDir(), With: t.TempDir(), Aside: t.TempDir()}
	labelledStore(t, r.With)
	s := mustOpen(t, r.Dir, small(Options{}))
	defer func() { _ = s.Close() }() // only its lock matters
	if err := r.Run(); !errors.Is(err, ErrLocked) {
		t.Errorf("got %v, want %v", err, ErrLocked)
	}
}
