package engine

import (
	"errors"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/enginetest"
	"github.com/rondokv/rondo/engine/object"
)

// restarted is a store that can stop in every way, and then starts again.
type restarted struct {
	*Store
	t    *testing.T
	mem  *vfs.MemFS
	boot string
}

func newRestarted(t *testing.T) *restarted {
	r := &restarted{t: t, mem: vfs.NewCrashableMem(), boot: "boot"}
	r.Store = mustOpen(t, "/data", r.options())
	t.Cleanup(func() { noError(t, r.Close()) })
	return r
}

func (r *restarted) options() Options {
	o, boot := small(Options{FS: r.mem, SyncInterval: time.Hour}), r.boot
	o.RowCacheBytes, o.MemTableBytes, o.BootID = -1, 1<<20, func() string { return boot }
	return o
}

func (r *restarted) reopen() {
	noError(r.t, r.Close())
	r.Store = mustOpen(r.t, r.dir, r.options())
}

func (r *restarted) kill() {
	r.mem = r.mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(1, 1))})
	r.reopen()
}

func (r *restarted) cutPower() {
	r.mem, r.boot = r.mem.CrashClone(vfs.CrashCloneCfg{}), r.boot+"+"
	r.reopen()
}

func (r *restarted) syncAndCutPower() {
	noError(r.t, r.Sync())
	r.cutPower()
}

func (r *restarted) restore() {
	_, err := r.Copy(RowsPath(r.dir + "+"))
	noError(r.t, errors.Join(err, r.Close()))
	r.Store = adopt(r.t, r.dir+"+", Adoption{Node: 7}, r.options())
	r.reopen() // without a row cache
}

// sortRows brings all buffered rows into the memtable.
func sortRows(t *testing.T, s *Store) {
	t.Helper()
	noError(t, s.Left().Scan([]byte{object.SpaceData}, []byte{object.SpaceJournal + 1}, func(_, _ []byte) bool { return false }))
}

func TestRowIsLoggedOnce(t *testing.T) {
	const rows, length = 100, 2000
	r := newRestarted(t)
	before := r.fs.Age().Bytes
	for n := range rows {
		mustApply(t, r.Store, object.Write{Key: dataKey(n*100, n), Row: testRow(length, 1)})
		if n == rows/2 {
			sortRows(t, r.Store)
		}
	}
	noError(t, errors.Join(r.Flush(), r.Sync()))
	if logged := r.fs.Age().Bytes - before; logged < rows*length || logged > rows*length*11/10 {
		t.Errorf("%d bytes were logged for %d bytes of rows", logged, rows*length)
	}
}

func TestSortedRowsSurvive(t *testing.T) {
	for name, stop := range map[string]func(*restarted){
		"kill": (*restarted).kill, "power cut": (*restarted).syncAndCutPower, "close": (*restarted).reopen, "copy": (*restarted).restore,
	} {
		t.Run(name, func(t *testing.T) {
			r, replaced, deleted := newRestarted(t), dataKey(7, 1), dataKey(7, 2)
			mustApply(t, r.Store, object.Write{Key: replaced, Row: enginetest.Row("old")}, object.Write{Key: deleted, Row: enginetest.Row("old")})
			noError(t, r.Flush())
			want := object.Write{Key: replaced, Row: enginetest.Row("new")}
			mustApply(t, r.Store, want, object.Write{Key: deleted})
			sortRows(t, r.Store)
			for _, when := range []string{"the first start", "the second start"} {
				stop(r)
				wantSlot(t, when, r.Store, []object.Write{want})
			}
		})
	}
}

func TestSortedRowsSurviveACloseThatCannotFlush(t *testing.T) {
	var full atomic.Bool
	o := small(Options{FS: &failFS{FS: vfs.NewMem(), fail: func(op, name string) error {
		if full.Load() && op == "create" && strings.HasSuffix(name, ".sst") {
			return syscall.ENOSPC
		}
		return nil
	}}})
	s, want := mustOpen(t, "/data", o), object.Write{Key: dataKey(7, 1), Row: enginetest.Row("sorted")}
	mustApply(t, s, want)
	sortRows(t, s)
	full.Store(true)
	noError(t, s.Close())
	full.Store(false)
	s = mustOpen(t, "/data", o)
	wantSlot(t, "after the start", s, []object.Write{want})
	noError(t, s.Close())
}

// statHook calls a function before each Stat of one name.
type statHook struct {
	vfs.FS
	name   string
	before func()
}

func (f *statHook) Stat(name string) (vfs.FileInfo, error) {
	if name == f.name {
		f.before()
	}
	return f.FS.Stat(name)
}

// Pebble looks for the parent of a copy after it has chosen the tables, and before the log is cut. The flush ends there.
func TestFlushEndsDuringACopy(t *testing.T) {
	var armed atomic.Bool
	mem, flushing, resume, flushed := vfs.NewMem(), make(chan struct{}), make(chan struct{}), make(chan error, 1)
	disk := &statHook{name: "/copy", FS: &failFS{FS: mem, fail: func(op, name string) error {
		if op == "write" && strings.HasSuffix(name, ".sst") && armed.CompareAndSwap(true, false) {
			close(flushing)
			<-resume
		}
		return nil
	}}}
	s := mustOpen(t, "/data", small(Options{FS: disk, SyncInterval: time.Hour}))
	put(t, s, 0, "flushed meanwhile")
	armed.Store(true)
	go func() { flushed <- errors.Join(s.Flush(), s.Sync()) }()
	<-flushing
	flushErr := errors.New("the flush has not ended")
	disk.before = sync.OnceFunc(func() {
		close(resume)
		flushErr = <-flushed
	})
	_, err := s.CopyNotifying(RowsPath("/copy"), func() error { return flushErr })
	noError(t, err)
	noError(t, s.Close())
	c := adopt(t, "/copy", Adoption{Node: 7}, Options{FS: mem})
	wantRows(t, c, map[string]string{string(enginetest.Key(0)): "flushed meanwhile"})
	noError(t, c.Close())
}
