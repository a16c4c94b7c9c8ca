package tier_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/tier"
	"github.com/rondokv/rondo/test/tiertest"
)

const (
	tailBytes  = 1000
	localBytes = 8 << 20
)

// node is a data directory whose tables are random bytes. All of them are cold.
type node struct {
	*tier.Tier
	t       *testing.T
	site    tier.Site
	options tier.Options
	bucket  *tiertest.Objects
	free    atomic.Int64
	stop    func()
}

// withNode runs a test in virtual time.
func withNode(t *testing.T, test func(*testing.T, *node)) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, tiertest.New())
		must(t, n.start())
		test(t, n)
	})
}

func newNode(t *testing.T, bucket *tiertest.Objects) *node {
	dir := t.TempDir()
	n := &node{t: t, bucket: bucket, stop: func() {}, site: tier.Site{FS: vfs.Default, Dir: dir, Rows: filepath.Join(dir, "rows"), Node: 7}}
	n.options = tier.Options{Objects: bucket, Location: "s3://cold", LocalBytes: localBytes}
	n.free.Store(1 << 40)
	must(t, os.Mkdir(n.site.Rows, 0o700))
	t.Cleanup(func() { n.stop() })
	return n
}

// start also restarts.
func (n *node) start() error {
	n.stop()
	opened, err := tier.Open(n.site, n.options)
	if err != nil {
		return err
	}
	n.Tier = opened
	ctx, cancel := context.WithCancel(n.t.Context())
	var running sync.WaitGroup
	running.Go(func() { opened.Run(ctx, n) })
	n.stop = sync.OnceFunc(func() {
		cancel()
		running.Wait()
		must(n.t, opened.Close())
	})
	synctest.Wait()
	return nil
}

func (n *node) Tables() ([]tier.Table, error) {
	names, err := filepath.Glob(filepath.Join(n.site.Rows, "*.sst"))
	tables := []tier.Table{{Name: "level 0", Size: localBytes}}
	for _, name := range names {
		rowBytes, _ := n.RowBytes(name)
		tables = append(tables, tier.Table{Name: name, Size: rowBytes + tailBytes, Movable: true})
	}
	return tables, err
}

func (n *node) RowBytes(name string) (int64, error) {
	info, err := n.FS().Stat(name)
	if err != nil {
		return 0, err
	}
	return info.Size() - tailBytes, nil
}

func (n *node) FreeBytes() int64 { return n.free.Load() }

// write adds a table, which stays local until time passes.
func (n *node) write(number byte, size int) (name string, content []byte) {
	name, content = filepath.Join(n.site.Rows, fmt.Sprintf("%06d.sst", number)), make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{number}).Read(content)
	must(n.t, os.WriteFile(name, content, 0o600))
	return name, content
}

// cold adds a table, and waits until it is a stub.
func (n *node) cold(number byte, size int) (name string, content []byte) {
	name, content = n.write(number, size)
	pass(time.Second)
	if !n.Remote(name) {
		n.t.Fatalf("%s is local: %+v", name, n.Status())
	}
	return name, content
}

func (n *node) open(name string, options ...vfs.OpenOption) vfs.File {
	f, err := n.FS().Open(name, options...)
	must(n.t, err)
	return f
}

// block reads 3,000 bytes, and compares them unless that fails.
func (n *node) block(name string, content []byte, offset int) error {
	f, got := n.open(name), make([]byte, 3000)
	defer f.Close()
	_, err := f.ReadAt(got, int64(offset))
	if err == nil && !bytes.Equal(got, content[offset:][:len(got)]) {
		n.t.Fatalf("wrong bytes at %d", offset)
	}
	return err
}

func (n *node) wantObjects(want int) {
	n.t.Helper()
	if got := n.bucket.Keys("tables"); len(got) != want {
		n.t.Fatalf("objects %q, want %d: %+v", got, want, n.Status())
	}
}

// requests returns how many reads some work sends.
func (n *node) requests(work func()) int64 {
	before := n.bucket.Reads()
	work()
	return n.bucket.Reads() - before
}

func wantContent(t *testing.T, f io.ReaderAt, want []byte) {
	t.Helper()
	got, err := io.ReadAll(io.NewSectionReader(f, 0, 1<<40))
	if err != nil || !bytes.Equal(got, want) {
		t.Fatalf("read %d bytes, which are not the %d of the table: %v", len(got), len(want), err)
	}
}

func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
