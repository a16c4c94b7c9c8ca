package backup

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/engine/tier"
	"github.com/rondokv/rondo/test/tiertest"
)

// tiered is a data directory all of whose data tables belong in its tier.
type tiered struct {
	*testing.T
	dir     string
	bucket  *tiertest.Objects
	options engine.Options
	store   *engine.Store // nil while it is closed
}

func newTiered(t *testing.T) *tiered {
	n := &tiered{T: t, dir: t.TempDir(), bucket: tiertest.New(), options: small}
	n.options.Tier = &tier.Options{Objects: n.bucket, Location: "memory", LocalBytes: 1}
	t.Cleanup(n.stop)
	return n
}

// withColdRows runs a test in virtual time, on a store that has coldRows in its tier.
func withColdRows(t *testing.T, test func(*tiered)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newTiered(t)
		n.start()
		put(t, n.store, coldRows()...)
		n.stop() // writes the tables
		n.start()
		if len(n.objects()) < 2 {
			t.Fatalf("the tables are local: %+v", engine.TierOf(n.store).Status())
		}
		test(n)
	})
}

func coldRows() (rows []object.Write) {
	for _, slot := range []object.Slot{0, object.SlotCount - 1} {
		for i := range 200 {
			row := object.KeyRow{Tombstone: object.Stamp{HLC: 7, Node: 1, Inc: 1}}
			name := make([]byte, 200)
			_, _ = rand.NewChaCha8([32]byte{byte(i)}).Read(name)
			rows = append(rows, object.Write{Key: object.AppendRowKey(nil, object.Secret{}, slot, object.KeyRef{Name: name}, nil), Row: row.AppendRow(nil)})
		}
	}
	return rows
}

func (n *tiered) must(err error) {
	n.Helper()
	if err != nil {
		n.Fatal(err)
	}
}

func (n *tiered) start() {
	n.Helper()
	_, err := Standby{Dir: n.dir}.Switch()
	n.must(err)
	n.store, err = engine.Open(n.dir, n.options)
	n.must(err)
}

func (n *tiered) stop() {
	if n.store != nil {
		n.must(n.store.Close())
		n.store = nil
	}
}

// objects lets the tier list, move and delete, and returns the remaining objects.
func (n *tiered) objects() []string {
	<-time.After(35 * time.Second)
	return n.bucket.Keys(tier.TablesDir)
}

func (n *tiered) checkRows() {
	n.Helper()
	for _, w := range coldRows() {
		if row, err := n.store.Get(nil, w.Key); err != nil || !bytes.Equal(row, w.Row) {
			n.Fatalf("row %x is %x: %v", w.Key, row, err)
		}
	}
}

func (n *tiered) take(t Taking) (*Manifest, error) {
	t.Name, t.Dir = "one", n.dir
	if t.Progress == nil {
		t.Progress = none
	}
	return t.Take(n.Context(), n.store, func(*founding.Document) {})
}

// downloading makes a local backup, and returns a restore that downloads it. after ends the download.
func (n *tiered) downloading(after func() error) Restoring {
	m, err := n.take(Taking{})
	n.must(err)
	return Restoring{Progress: none, Download: func(dir string, o *Overflow) error {
		n.must(os.MkdirAll(Rows(dir), 0o700))
		for _, f := range m.Files {
			name := filepath.Join(Rows(dir), f.Name)
			n.must(vfs.Copy(vfs.Default, filepath.Join(Rows(Where(n.dir, "one")), f.Name), name))
			n.must(o.Arrived(n.Context(), m, name))
		}
		return errors.Join(m.Write(dir), after())
	}}
}

func TestStagedBackupReadsNoObject(t *testing.T) {
	withColdRows(t, func(n *tiered) {
		n.bucket.Fail(tier.ErrUnreachable)
		m, err := n.take(Taking{Staged: true})
		n.must(err)
		n.bucket.Fail(nil)
		r := Restoring{From: Staging(n.dir), Dir: n.TempDir(), Tier: n.options.Tier, Progress: none}
		if _, err := r.Restore(n.Context()); !errors.Is(err, ErrBackup) {
			n.Errorf("a restore of another store's stubs: %v", err)
		}
		source, whole := NewSource(n.store), n.TempDir()
		n.must(errors.Join(os.Mkdir(Rows(whole), 0o700), m.Write(whole)))
		for _, f := range m.Files {
			in, err := source.Open(n.Context(), filepath.Join(Rows(Staging(n.dir)), f.Name))
			n.must(err)
			data, err := io.ReadAll(in)
			n.must(errors.Join(err, in.Close(), os.WriteFile(filepath.Join(Rows(whole), f.Name), data, 0o600)))
		}
		n.must(Check(n.Context(), whole, none))
	})
}

func TestLocalBackupThroughFaults(t *testing.T) {
	withColdRows(t, func(n *tiered) {
		fails := func(want string) {
			n.Helper()
			_, err := n.take(Taking{})
			if left, _ := os.ReadDir(Where(n.dir, "")); !strings.Contains(fmt.Sprint(err), want) || len(left) > 0 {
				n.Errorf("got %v, and %v is left; want %q", err, left, want)
			}
		}
		n.bucket.Fail(tier.ErrUnreachable)
		fails("when the tier is back")
		n.bucket.Fail(nil)
		key := n.objects()[0]
		flip := func(b []byte) []byte { b[10] ^= 1; return b }
		n.bucket.Change(key, flip)
		fails("rondo admin scrub")
		n.bucket.Change(key, flip)

		shortOutage := sync.OnceFunc(func() {
			if left, _ := os.ReadDir(Where(n.dir, "one")); len(left) > 0 {
				n.Errorf("a crash would leave %v", left)
			}
			n.bucket.Fail(tier.ErrUnreachable)
			time.AfterFunc(20*time.Second, func() { n.bucket.Fail(nil) })
		})
		var missing int64
		_, err := n.take(Taking{Progress: func(done, all int64) { missing = all - done; shortOutage() }})
		n.must(errors.Join(err, Check(n.Context(), Where(n.dir, "one"), none), os.RemoveAll(Where(n.dir, "one"))))
		if missing != 0 {
			n.Errorf("the progress lacks %d bytes", missing)
		}
		engine.NewDisk(n.store).SetReserve(1 << 58)
		fails("back up to a repository")
	})
}

func TestStoreSetAsideKeepsItsObjects(t *testing.T) {
	withColdRows(t, func(n *tiered) {
		old := n.objects()
		standby := Standby{Dir: n.dir, Tier: engine.TierOf(n.store)}
		r := n.downloading(func() error { // a search for stubs misses a directory while it is renamed
			hidden := filepath.Join(n.TempDir(), "hidden")
			n.must(os.Rename(standby.path(stageDownload), hidden))
			n.objects()
			return os.Rename(hidden, standby.path(stageDownload))
		})
		for range 2 { // the objects of the first attempt are deleted
			_, err := standby.Prepare(n.Context(), r)
			n.must(err)
		}
		both := n.objects()
		n.must(standby.Choose())
		n.stop()
		n.start()
		if got := n.objects(); len(both) != 2*len(old) || !slices.Equal(got, both) {
			n.Fatalf("the objects were %q, then %q, and are %q", old, both, got)
		}
		n.must(Standby{Dir: n.dir}.Tidy())
		if got := n.objects(); len(got) != len(old) || slices.Contains(got, old[0]) {
			n.Fatalf("the objects were %q, and are %q", old, got)
		}
		n.checkRows()
	})
}

// The running store has no stubs, but its prepared restore still needs the claim and the location.
func TestPreparedRestoreNeedsItsTier(t *testing.T) {
	withColdRows(t, func(original *tiered) {
		n := newTiered(original.T)
		n.start()
		_, err := Standby{Dir: n.dir, Tier: engine.TierOf(n.store)}.Prepare(n.Context(), original.downloading(func() error { return nil }))
		n.must(err)
		n.stop()
		for _, other := range []*tier.Options{nil, {Objects: tiertest.New(), Location: "elsewhere"}} {
			o := small
			o.Tier = other
			if _, err := engine.Open(n.dir, o); !strings.Contains(fmt.Sprint(err), "tier.location") {
				n.Fatalf("a start with the tier %v: %v", other, err)
			}
		}
		n.must(Standby{Dir: n.dir}.Choose())
		n.start()
		n.checkRows()
	})
}

func TestUnfinishedRestoresLeaveNoObjects(t *testing.T) {
	withColdRows(t, func(original *tiered) {
		n, tables := newTiered(original.T), len(original.objects())
		end := func() error { return io.ErrUnexpectedEOF }
		r := original.downloading(func() error { return end() })
		r.From, r.Dir, r.Tier = Staging(n.dir), n.dir, n.options.Tier
		restore := func() error {
			defer func() { n.must(Unstage(n.dir)) }()
			_, err := r.Restore(n.Context())
			return err
		}
		if err := restore(); !errors.Is(err, io.ErrUnexpectedEOF) || len(n.bucket.Keys("")) > 0 {
			n.Fatalf("a failed restore has left %q: %v", n.bucket.Keys(""), err)
		}
		end = func() error { n.bucket.Fail(tier.ErrUnreachable); return io.ErrUnexpectedEOF } // as after a kill, nothing can be deleted
		if err := restore(); err == nil || len(n.objects()) != tables {
			n.Fatalf("an interrupted restore has left %q: %v", n.objects(), err)
		}
		n.bucket.Fail(nil)
		end = func() error { return nil }
		n.must(restore())
		if err := restore(); !strings.Contains(fmt.Sprint(err), "is not empty") {
			n.Fatalf("a restore over a finished restore: %v", err)
		}
		n.start()
		if got := n.objects(); len(got) != tables {
			n.Errorf("the objects are %q; want %d", got, tables)
		}
		n.checkRows()
	})
}
