package node

import (
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/internal/machine/sizing"
	"github.com/rondokv/rondo/test/testdisk"
)

func TestWarningsFollowTheData(t *testing.T) {
	var log strings.Builder
	w := shortageWatch{
		sizes: sizing.For(sizing.Machine{Files: 1024}, sizing.Settings{CacheBlocks: 64 * mib, MaxClients: 768}),
		log:   slog.New(slog.NewTextHandler(&log, nil)),
	}
	for _, step := range []struct {
		tables, indexMiB int64
		files, memory    int // warnings so far
	}{{10, 1, 0, 0}, {100, 1, 1, 0}, {110, 33, 1, 1}, {1000, 40, 2, 1}} {
		w.metrics = func() engine.Metrics {
			return engine.Metrics{Tables: step.tables, TableIndexBytes: step.indexMiB * mib}
		}
		w.start(t.Context())
		w.close()
		if strings.Count(log.String(), "ulimit") != step.files || strings.Count(log.String(), "raise cache.blocks") != step.memory {
			t.Fatalf("after %+v:\n%s", step, &log)
		}
	}
}

func TestLimitsFollowAGrowingDisk(t *testing.T) { synctest.Test(t, testLimitsFollowAGrowingDisk) }

func testLimitsFollowAGrowingDisk(t *testing.T) {
	files := testdisk.New(1200 * mib)
	store, err := engine.Open("/data", engine.Options{FS: files})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	cfg := conf.Default()
	cfg.FeedDB = 15
	cfg.MaxMemory = 1 << 40
	n := &Node{store: store, settings: &settings{}}
	n.settings.inForce.Store(&cfg)
	n.disks.start(n)
	defer n.disks.close()
	var watched atomic.Pointer[conf.DiskLimits]
	n.disks.watchLimits(n, func(l conf.DiskLimits) { watched.Store(&l) })

	for _, size := range []int64{1200 * mib, 50 << 30} {
		files.Resize(size)
		time.Sleep(3 * followDiskEvery) // in virtual time
		want := cfg.DiskLimits(size)
		if got, reserve := *watched.Load(), store.Metrics().DiskReserve; got != want || reserve != want.Reserve {
			t.Errorf("on a disk of %s: %+v, and a reserve of %d in the store; want %+v", conf.FormatSize(size), got, reserve, want)
		}
	}
}
