package tier_test

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/engine/tier"
)

func TestOpenFileFollowsItsTableOutAndBack(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		name, content := n.write(1, 300_000)
		f := n.open(name)
		defer f.Close()
		pass(time.Second)
		if got := n.requests(func() { wantContent(t, f, content) }); got == 0 {
			t.Error("the open file keeps the whole table on the disk")
		}
		wantError(t, tier.CheckUnused(n.site), "recall")

		n.free.Store(200_000)
		must(t, n.SetRecall(true))
		pass(time.Second)
		wantError(t, n.Status().Problem, "disk space")
		n.free.Store(1 << 30)
		pass(time.Minute)
		wantContent(t, f, content)
		must(t, n.start())
		pass(10 * time.Minute)
		if left := n.bucket.Keys(""); len(left) > 0 || !n.Status().Released {
			t.Fatalf("left %q: %+v", left, n.Status())
		}
		must(t, n.SetRecall(false))
		pass(time.Second)
		n.wantObjects(1)
	})
}

func TestObjectStaysWhileAnythingNamesIt(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		copied, content := n.cold(1, 100_000)
		opened, _ := n.cold(2, 100_000)
		unused, _ := n.cold(3, 100_000)
		link := filepath.Join(n.site.Dir, "backups", "staging", "rows", "000001.sst")
		must(t, os.MkdirAll(filepath.Dir(link), 0o700))
		must(t, n.FS().Link(copied, link))
		f := n.open(opened)
		for _, name := range []string{copied, opened, unused} {
			must(t, n.FS().Remove(name))
		}
		pass(time.Second)
		n.wantObjects(2)
		must(t, f.Close())
		pass(time.Second)
		n.wantObjects(1)
		must(t, n.start())
		must(t, n.Fill(t.Context(), link))
		pass(time.Second)
		n.wantObjects(0)
		must(t, n.block(link, content, 0))
	})
}

// afterUpload calls a function when a table has been stored, and returns its error.
type afterUpload struct {
	tier.Objects
	then func(key string) error
}

func (a afterUpload) Put(ctx context.Context, key string, size int64, r io.Reader) error {
	err := a.Objects.Put(ctx, key, size, r)
	if err == nil && strings.HasPrefix(key, "tables/") {
		return a.then(key)
	}
	return err
}

func TestUselessUploadLeavesNothing(t *testing.T) {
	for fault, then := range map[string]func(n *node, table, key string) error{
		"compacted":  func(n *node, table, _ string) error { return n.FS().Remove(table) },
		"lost reply": func(*node, string, string) error { return tier.ErrUnreachable },
		"not stored": func(n *node, _, key string) error { return n.bucket.Remove(n.t.Context(), key) },
	} {
		withNode(t, func(t *testing.T, n *node) {
			name, _ := n.write(1, 100_000)
			n.options.Objects = afterUpload{n.bucket, func(key string) error { return then(n, name, key) }}
			must(t, n.start())
			pass(time.Minute)
			n.wantObjects(0)
			if s := n.Status(); n.Remote(name) || s.Puts > 10 || (s.Problem == nil) != (fault == "compacted") {
				t.Errorf("%s: %+v", fault, s)
			}
		})
	}
}

func TestSmallFilesCountAsWholeBlocks(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		pass(time.Second)
		before := n.Status().LocalBytes
		n.write(1, 100_000)
		pass(time.Minute)
		if s := n.Status(); s.RemoteTables != 1 || s.LocalBytes-before < 4096 {
			t.Errorf("a stub has added %d bytes: %+v", s.LocalBytes-before, s)
		}
	})
}

func TestTablesWithinTheTargetStayUntilTheDiskFills(t *testing.T) {
	withNode(t, func(_ *testing.T, n *node) {
		pass(time.Second)
		n.SetLocalBytes(n.Status().LocalBytes + 250_000)
		pass(time.Second)
		for number := range byte(5) {
			n.write(number, 100_000)
		}
		pass(time.Minute)
		n.wantObjects(3)
		n.free.Store(0)
		pass(time.Second)
		n.wantObjects(5)
	})
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want an error with %q", err, text)
	}
}
