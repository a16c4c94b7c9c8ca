package tier_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/tier"
)

func TestCacheSurvivesARestartAndItsOwnDamage(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		name, content := n.cold(1, 100_000)
		expect := func(when string, want int64) {
			must(t, n.start())
			if got := n.requests(func() { must(t, n.block(name, content, 7000)) }); got != want {
				t.Errorf("%s: %d requests, want %d", when, got, want)
			}
		}
		expect("cold", 1)
		expect("cached", 0)
		files, _ := filepath.Glob(filepath.Join(n.site.Dir, tier.DirName, "cache-*"))
		cached, err := os.ReadFile(files[0])
		must(t, err)
		cached[bytes.Index(cached, content[7000:7032])]++
		must(t, os.WriteFile(files[0], cached, 0o600))
		expect("damaged", 1)
		expect("cached again", 0)
		n.Distrust(name)
		if got := n.requests(func() { must(t, n.block(name, content, 7000)) }); got != 1 {
			t.Errorf("%d requests after Distrust", got)
		}
	})
}

func TestCacheIsBoundedAndKeepsAHotBlock(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		name, content := n.cold(1, 12<<20)
		must(t, n.block(name, content, 0))
		var rounds int64
		for offset := 20_000; offset < len(content)-20_000; offset += 20_000 {
			must(t, n.block(name, content, offset))
			pass(2 * time.Second)
			must(t, n.block(name, content, 0))
			rounds++
		}
		if s := n.Status(); s.CacheHits != rounds || s.CacheMisses != rounds+1 {
			t.Errorf("after %d hot and cold reads: %+v", rounds, s)
		}
		files, _ := filepath.Glob(filepath.Join(n.site.Dir, tier.DirName, "cache-*"))
		info, err := os.Stat(files[0])
		must(t, err)
		if info.Size() > localBytes/8 {
			t.Errorf("the cache has %d bytes", info.Size())
		}
	})
}

func TestScansReadAhead(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		const blocks = 3000
		for number, position := range []func(int) int{func(i int) int { return i }, func(i int) int { return blocks - 1 - i }} {
			name, content := n.cold(byte(number), blocks*3000+tailBytes)
			got := n.requests(func() {
				for i := range blocks {
					must(t, n.block(name, content, position(i)*3000))
				}
			})
			if got > 8 {
				t.Errorf("scan %d took %d requests", number, got)
			}
		}
	})
}

func TestLittleMemoryShortensTheReadAhead(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		n.options.ReadAheadBytes = 2 << 20
		must(t, n.start())
		name, content := n.cold(1, 8<<20)
		f := n.open(name, vfs.SequentialReadsOption)
		defer f.Close()
		got := n.requests(func() {
			_, err := io.Copy(io.Discard, io.NewSectionReader(f, 0, int64(len(content))))
			must(t, err)
		})
		if got < 20 || got > 25 {
			t.Errorf("the scan took %d requests, want one for each 400 KB", got)
		}
		wantContent(t, f, content)
	})
}

func TestSequentialReadsSeeTheObjectAsItIs(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		name, content := n.cold(1, 100_000)
		must(t, n.block(name, content, 0))
		f := n.open(name, vfs.SequentialReadsOption)
		defer f.Close()
		wantContent(t, f, content)
		content[5]++
		n.bucket.Change(n.bucket.Keys("tables")[0], func([]byte) []byte { return content })
		wantContent(t, f, content)
		err := n.Fill(t.Context(), name)
		if !errors.Is(err, tier.ErrMissing) || !n.Remote(name) {
			t.Errorf("a damaged object came home: %v", err)
		}
	})
}

func TestOutageIsTemporaryAndBacksOff(t *testing.T) {
	for _, cause := range []error{tier.ErrUnreachable, tier.ErrMissing, os.ErrNotExist, io.EOF, syscall.EIO} {
		withNode(t, func(t *testing.T, n *node) {
			name, content := n.cold(1, 100_000)
			must(t, n.block(name, content, 0))
			n.bucket.Fail(cause)
			got := n.requests(func() {
				for range 300 {
					err := n.block(name, content, 50_000)
					if !errors.Is(err, tier.ErrUnreachable) || errors.Is(err, cause) && !errors.Is(cause, tier.ErrUnreachable) {
						t.Fatalf("%v became %v", cause, err)
					}
					must(t, n.block(name, content, 0))
					pass(200 * time.Millisecond)
				}
			})
			const retries = 2 // of the first read
			if got > 20+retries || n.Outage() == nil {
				t.Errorf("%v: %d requests in a minute, outage %v", cause, got, n.Outage())
			}
			n.bucket.Fail(nil)
			pass(5 * time.Second)
			must(t, n.block(name, content, 50_000))
		})
	}
}

func TestProbeFindsTheOutageOfAnIdleTier(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		n.bucket.Fail(tier.ErrUnreachable)
		pass(time.Second)
		must(t, n.Outage())
		n.Probe()
		pass(time.Second)
		wantError(t, n.Outage(), "unreachable")
	})
}

func TestAbsentObjectIsDamage(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		name, content := n.cold(1, 100_000)
		must(t, n.bucket.Remove(t.Context(), n.bucket.Keys("tables")[0]))
		err := n.block(name, content, 0)
		pass(time.Second)
		if !errors.Is(err, tier.ErrMissing) || !pebble.IsCorruptionError(err) || n.Outage() != nil {
			t.Errorf("got %v, outage %v", err, n.Outage())
		}
	})
}

// hangingMount ignores the context, as a system call does.
type hangingMount struct {
	tier.Objects
	hangs   atomic.Bool
	release <-chan struct{}
}

func (h *hangingMount) ReadAt(ctx context.Context, key string, p []byte, offset int64) error {
	if h.hangs.Load() {
		<-h.release
	}
	return h.Objects.ReadAt(ctx, key, p, offset)
}

func TestHangingMountIsAnOutage(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		mount := &hangingMount{Objects: n.bucket, release: t.Context().Done()}
		n.options.Objects = mount
		must(t, n.start())
		name, content := n.cold(1, 100_000)
		mount.hangs.Store(true)
		err := n.block(name, content, 0)
		pass(4 * time.Second)
		if !errors.Is(err, tier.ErrUnreachable) || n.Outage() == nil {
			t.Errorf("got %v, outage %v", err, n.Outage())
		}
		must(t, n.start())
	})
}
