package node

import (
	"runtime"
	"runtime/debug"
	"testing"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/engine/lookup"
	"github.com/rondokv/rondo/internal/machine/sizing"
)

const mib = 1 << 20

func fitOnTwoCores(cfg conf.Config, auto autoCaches) (conf.Config, bool) {
	return fitCaches(cfg, sizing.For(sizing.Machine{Cores: 2}, sizingSettings(cfg)), auto)
}

func TestFitCaches(t *testing.T) {
	for _, c := range []struct{ limit, rows, blocks, fitRows, fitBlocks int64 }{
		{0, 3000, 3000, 3000, 3000}, // no limit
		{16 << 10, 3000, 3000, 3000, 3000},
		{4 << 10, 3000, 3000, 1308, 1308},
		{256, 3000, 3000, 30, 30},
		{256, 40, 40, 30, 30},
		{256, 300, 100, 46, 15},
		{64, 64, 64, 6, 6},
		{64, 1, 4096, 1, 12},
	} {
		cfg := conf.Config{MemoryLimit: c.limit * mib, CacheRows: c.rows * mib, CacheBlocks: c.blocks * mib}
		got, changed := fitOnTwoCores(cfg, autoCaches{})
		if got.CacheRows != c.fitRows*mib || got.CacheBlocks != c.fitBlocks*mib || changed != (c.rows != c.fitRows || c.blocks != c.fitBlocks) {
			t.Errorf("%+v: %d and %d MiB, changed %v", c, got.CacheRows/mib, got.CacheBlocks/mib, changed)
		}
	}
}

func TestIndexesTakeSpareMemoryBeforeRows(t *testing.T) {
	for room, ofRows := range map[int64]int64{200: 75, 250: 25, 1000: 0} {
		if got := indexMemoryOf(conf.Config{CacheRows: 100, CacheBlocks: 100}, room, autoCaches{rows: true}); got != (indexMemory{bytes: 75, ofRows: ofRows}) {
			t.Errorf("a room of %d: %+v", room, got)
		}
	}
}

func TestRaisingCacheBlocksTakesNoMemoryFromIndexes(t *testing.T) {
	forIndexes := func(blocks int64, auto autoCaches) int64 {
		cfg, _ := fitOnTwoCores(conf.Config{MemoryLimit: 6400 * mib, CacheRows: 1000 * mib, CacheBlocks: blocks * mib}, auto)
		return cfg.CacheBlocks*3/4 + indexMemoryOf(cfg, 0, auto).bytes
	}
	before := forIndexes(1000, autoCaches{rows: true, blocks: true})
	for _, blocks := range []int64{1001, 1500, 4000, 9000} {
		after := forIndexes(blocks, autoCaches{rows: true})
		if after < before {
			t.Errorf("cache.blocks of %d MiB: %d MiB for indexes, down from %d", blocks, after/mib, before/mib)
		}
		before = after
	}
	if got := forIndexes(1000, autoCaches{}); got != 750*mib {
		t.Errorf("indexes get %d MiB beside a sized cache.rows, want 750", got/mib)
	}
}

func TestAdvisedMemoryHoldsTheIndexes(t *testing.T) {
	for _, need := range []int64{10 * mib, 130 * mib, 200 * mib, 20_000 * mib} {
		_, machine := sizing.ForIndexes(need)
		cfg, _ := fitOnTwoCores(conf.Config{MemoryLimit: machine / 10 * 8, CacheRows: machine / 8, CacheBlocks: machine / 8}, autoCaches{rows: true, blocks: true})
		fits := int64(lookup.BottomShare * float64(cfg.CacheBlocks*3/4+indexMemoryOf(cfg, 0, autoCaches{rows: true, blocks: true}).bytes))
		if fits < need-mib || need > 100*mib && fits > need*11/10 {
			t.Errorf("%d bytes of indexes: a machine with %d holds %d", need, machine, fits)
		}
	}
}

func TestSizedCacheShrinksLast(t *testing.T) {
	for size, want := range map[int64][2]int64{100: {100, 404}, 400: {400, 104}, 4000: {441, 63}} {
		got, _ := fitOnTwoCores(conf.Config{MemoryLimit: 1024 * mib, CacheRows: 3000 * mib, CacheBlocks: size * mib}, autoCaches{rows: true})
		if sizes := [2]int64{got.CacheBlocks / mib, got.CacheRows / mib}; sizes != want {
			t.Errorf("cache.blocks of %d MiB: blocks and rows get %d, want %d", size, sizes, want)
		}
		got, _ = fitOnTwoCores(conf.Config{MemoryLimit: 1024 * mib, CacheRows: size * mib, CacheBlocks: 3000 * mib}, autoCaches{blocks: true})
		if sizes := [2]int64{got.CacheRows / mib, got.CacheBlocks / mib}; sizes != want {
			t.Errorf("cache.rows of %d MiB: rows and blocks get %d, want %d", size, sizes, want)
		}
	}
}

func TestFittingEnlargesNoCache(t *testing.T) {
	got, _ := fitOnTwoCores(conf.Config{MemoryLimit: 1024 * mib, CacheRows: 3000 * mib, CacheBlocks: 8 * mib}, autoCaches{blocks: true})
	if got.CacheRows != 496*mib || got.CacheBlocks != 8*mib {
		t.Errorf("rows get %d MiB and blocks %d, want 496 and 8", got.CacheRows/mib, got.CacheBlocks/mib)
	}
}

func TestCachesLeaveMemoryToTheTier(t *testing.T) {
	for limit, want := range map[int64]int64{4 << 10: 1284, 256: 15} {
		got, _ := fitOnTwoCores(conf.Config{MemoryLimit: limit * mib, CacheRows: 3000 * mib, CacheBlocks: 3000 * mib, TierLocation: "/slow"}, autoCaches{})
		if got.CacheRows != want*mib {
			t.Errorf("a limit of %d MiB: %d MiB for rows, want %d", limit, got.CacheRows/mib, want)
		}
	}
}

// The runtime gets what the rest of the process leaves, but always a certain part of the limit.
func TestTightLimitLeavesRoomForGarbage(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	live := make([]byte, 64*mib)
	debug.FreeOSMemory()
	(&runtimeLimit{whole: 64 * mib}).adjust()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	if m.NextGC < m.HeapAlloc+mib {
		t.Errorf("the heap has %d bytes, and the next collection is due at %d", m.HeapAlloc, m.NextGC)
	}
	runtime.KeepAlive(live)
}

func TestRuntimeLimit(t *testing.T) {
	l := &runtimeLimit{whole: 256 * mib, reserved: 100 * mib}
	for outside, want := range map[int64]int64{0: 140, 100: 140, 120: 120, 122: 116, 250: 64, 900: 64} {
		if got := l.left(outside * mib); got != want*mib {
			t.Errorf("%d MiB outside: %d MiB, want %d", outside, got/mib, want)
		}
	}
}

func TestGarbageYieldsToTheLimit(t *testing.T) {
	l := runtimeLimit{whole: 128 * mib}
	for need, want := range map[int64]int64{40: 52, 52: 56, 55: 57, 56: 58, 57: 68} {
		if got := l.floor(need*mib, 70*mib); got != want*mib {
			t.Errorf("the runtime needs %d of 58 MiB: its limit is %d MiB, want %d", need, got/mib, want)
		}
	}
	large := runtimeLimit{whole: 1024 * mib}
	if got := large.floor(40*mib, 70*mib); got != 56*mib {
		t.Errorf("on a large node the limit is %d MiB, want 56", got/mib)
	}
}

func TestGCPercent(t *testing.T) {
	for _, c := range []struct {
		live uint64
		want int
	}{{0, 400}, {10 << 20, 400}, {16 << 20, 400}, {32 << 20, 200}, {50 << 20, 125}, {64 << 20, 100}, {4 << 30, 100}} {
		if got := gcPercent(c.live, c.live); got != c.want {
			t.Errorf("%d MiB alive: %d %%, want %d", c.live>>20, got, c.want)
		}
	}
	if got := gcPercent(16<<20, 4<<20); got != 200 {
		t.Errorf("16 MiB alive, few with pointers: %d %%, want 200", got)
	}
}

// The pace changes after collections that find a large live heap, and again after ones that find a small one.
func TestPaceGC(t *testing.T) {
	before := debug.SetGCPercent(ordinaryGC)
	defer debug.SetGCPercent(before)
	paceGC()
	await := func(want int) {
		t.Helper()
		for range 1000 {
			runtime.GC()
			got := debug.SetGCPercent(ordinaryGC)
			debug.SetGCPercent(got)
			if got == want {
				return
			}
		}
		t.Fatalf("the pace never became %d %%", want)
	}
	held := make([]byte, 2*spareHeap)
	await(ordinaryGC)
	runtime.KeepAlive(held) // it is garbage from here on
	await(relaxedGC)
}

func TestHeadroom(t *testing.T) {
	const ceiling, rest, live = 100, 30, 20
	for _, c := range []struct {
		bytes           int
		room, collected bool
	}{{10, true, false}, {50, true, true}, {51, false, true}, {80, false, false}} {
		garbage := int64(40)
		h := headroom{ceiling: ceiling, measure: func() (int64, int64) { return live + garbage, rest }, collect: func() { garbage = 0 }}
		room := h.hasRoom(c.bytes)
		if room != c.room || (garbage == 0) != c.collected {
			t.Errorf("%d bytes: room is %t, with %d bytes of garbage", c.bytes, room, garbage)
		}
	}
}
