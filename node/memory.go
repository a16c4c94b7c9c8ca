package node

import (
	"context"
	"log/slog"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"strings"
	"sync"

	"github.com/rondokv/rondo/admin/usage"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/internal/machine/sizing"
)

const smallestCache = 1 << 20

// autoCaches says which caches the user has not sized.
type autoCaches struct{ rows, blocks bool }

// fitCaches shrinks the caches if they and the memtables would exceed their share of memory.limit. A cache that the user has sized shrinks last.
func fitCaches(cfg conf.Config, sizes sizing.Sizes, auto autoCaches) (fitted conf.Config, changed bool) {
	room, want := cacheRoom(sizes), cfg.CacheRows+cfg.CacheBlocks
	if cfg.MemoryLimit <= 0 || want <= room {
		return cfg, false
	}
	switch {
	case auto.rows == auto.blocks:
		part := func(n int64) int64 { return cacheSize(int64(float64(n) * float64(room) / float64(want))) }
		cfg.CacheRows, cfg.CacheBlocks = part(cfg.CacheRows), part(cfg.CacheBlocks)
	case auto.rows:
		cfg.CacheBlocks, cfg.CacheRows = fitSizedCache(cfg.CacheBlocks, cfg.CacheRows, room)
	default:
		cfg.CacheRows, cfg.CacheBlocks = fitSizedCache(cfg.CacheRows, cfg.CacheBlocks, room)
	}
	return cfg, true
}

// cacheRoom returns the part of memory.limit for both caches.
func cacheRoom(sizes sizing.Sizes) int64 {
	room := sizes.StoreBytes - engine.WriteMemory(sizes.MemtableBytes)
	return room - min(sizes.Tier.MemoryBytes, room/2) // the runtime gets this memory. Under a small limit, its own share has to hold the rest
}

// indexMemory is the memory for filters and indexes beyond their share of cache.blocks.
type indexMemory struct {
	bytes  int64
	ofRows int64 // the part that the row cache only borrows, so that growing filters push rows out
}

// indexMemoryOf takes three quarters of a fitted cache.rows, and first the room that neither cache uses. A row cache that the user has
// sized keeps its size.
func indexMemoryOf(cfg conf.Config, room int64, auto autoCaches) indexMemory {
	if !auto.rows {
		return indexMemory{}
	}
	bytes, spare := cfg.CacheRows*3/4, max(room-cfg.CacheRows-cfg.CacheBlocks, 0)
	return indexMemory{bytes: bytes, ofRows: max(bytes-spare, 0)}
}

// fitSizedCache gives a cache the size that it wants, but leaves up to an eighth of the room to the other cache.
func fitSizedCache(want, otherWants, room int64) (sized, other int64) {
	sized = min(want, cacheSize(room-min(room/8, otherWants)))
	return sized, min(otherWants, cacheSize(room-sized))
}

func cacheSize(bytes int64) int64 { return max(bytes>>20<<20, smallestCache) }

// runtimeLimit keeps the soft limit of the Go runtime at the part of memory.limit that the rest of the process does not use.
type runtimeLimit struct {
	whole    int64 // memory.limit
	reserved int64 // for caches and memtables
	set      int64
}

// newRuntimeLimit reserves memory for the caches and memtables of these settings.
func newRuntimeLimit(cfg conf.Config) *runtimeLimit {
	l := &runtimeLimit{whole: cfg.MemoryLimit, reserved: cfg.CacheRows}
	if blocksOutside {
		l.reserved += cfg.CacheBlocks + engine.WriteMemory(sizesOf(cfg).MemtableBytes)
	}
	return l
}

// limitSteps makes changes of the runtime's limit rare. Each halts the process for some microseconds.
const limitSteps = 64

// left returns the runtime's limit while the rest of the process uses outside bytes.
func (l *runtimeLimit) left(outside int64) int64 {
	step := l.whole / limitSteps
	return max(sizing.Usable(l.whole)-max(outside, l.reserved), sizing.LeastRuntime(l.whole)) / step * step
}

// adjust adapts the limit to what the rest of the process uses. Beside the caches that is the program itself, stacks of C, and
// memory that C's allocator holds without using it.
func (l *runtimeLimit) adjust() {
	outside := usage.Resident() - runtimeResident()
	if want := max(l.left(outside), l.floor(runtimeNeed(), outside)); want != l.set {
		l.set = want
		debug.SetMemoryLimit(want)
	}
}

// A node that is short of memory may still use its margin below memory.limit for garbage, because each collection delays its commands.
// It uses from garbageStep to mostGarbage, or leastGarbage if only that keeps the process within memory.limit.
const mostGarbage, garbageStep, leastGarbage = 12 << 20, 4 << 20, 2 << 20

// floor returns the lowest useful limit. Without room for garbage each allocation starts a collection, even in an idle node.
func (l *runtimeLimit) floor(need, outside int64) int64 {
	garbage := min(max(l.whole-sizing.Usable(l.whole), garbageStep), mostGarbage)
	usual, room := ((need+garbage)/garbageStep+1)*garbageStep, l.whole-outside
	if need+leastGarbage > room {
		return usual // more collections would not keep the limit either
	}
	return min(usual, max(room-leastGarbage, need+leastGarbage))
}

// runtimeNeed returns the limit that leaves the Go runtime no room for garbage.
func runtimeNeed() int64 {
	at := []metrics.Sample{{Name: "/memory/classes/heap/free:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}, {Name: "/gc/heap/live:bytes"}}
	metrics.Read(at)
	overhead := runtimeResident() - int64(at[0].Value.Uint64()+at[1].Value.Uint64())
	live := int64(at[2].Value.Uint64())
	return overhead + live + live/32 // the runtime stays 3 % below its limit
}

// runtimeResident returns the memory that the Go runtime holds and has not returned to the kernel.
func runtimeResident() int64 {
	at := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(at)
	return int64(at[0].Value.Uint64() - at[1].Value.Uint64())
}

// LimitMemory keeps the process within memory.limit: it returns the settings with caches that fit, and limits the Go runtime to
// the rest. Below that limit garbage is collected less often while the live heap is small. GOMEMLIMIT in the environment applies
// unless memory.limit was set too. GOGC applies always. The Lender is for Options.
//
// The Go runtime only knows its own memory. The row cache is mapped, and the block cache and memtables come from C's allocator.
// So memory.limit is divided before the store is opened.
func LimitMemory(l conf.Loaded, cfg conf.Config, env []string, log *slog.Logger) (conf.Config, *Lender) {
	if cfg.MemoryLimit <= 0 || l.Source("memory.limit") == "default" && hasVariable(env, "GOMEMLIMIT") {
		return cfg, nil
	}
	auto := autoCaches{rows: l.CacheRows == conf.Auto, blocks: l.CacheBlocks == conf.Auto}
	fitted, changed := fitCaches(cfg, sizesOf(cfg), auto)
	if changed {
		level := slog.LevelWarn
		if (auto.rows || fitted.CacheRows == cfg.CacheRows) && (auto.blocks || fitted.CacheBlocks == cfg.CacheBlocks) {
			level = slog.LevelInfo // only defaults have changed
		}
		log.Log(context.Background(), level, "the caches are made smaller, to fit memory.limit", "memory.limit", conf.FormatSize(cfg.MemoryLimit),
			"cache.rows", conf.FormatSize(fitted.CacheRows), "instead_of", conf.FormatSize(cfg.CacheRows),
			"cache.blocks", conf.FormatSize(fitted.CacheBlocks), "instead_of", conf.FormatSize(cfg.CacheBlocks))
	}
	var indexes indexMemory
	if usage.Resident() > 0 { // without that figure, nothing is lent
		indexes = indexMemoryOf(fitted, cacheRoom(sizesOf(cfg)), auto)
	}
	lender := newLender(cfg.MemoryLimit, cfg.CacheRows-fitted.CacheRows+indexes.ofRows, usage.Resident, newRuntimeLimit(fitted).adjust)
	lender.indexes = indexes
	afterCollections(lender.collected)
	reserveHeap(cfg.MemoryLimit)
	if !hasVariable(env, "GOGC") {
		paceGC()
	}
	return fitted, lender
}

func hasVariable(env []string, name string) bool {
	return slices.ContainsFunc(env, func(kv string) bool { return strings.HasPrefix(kv, name+"=") })
}

// outsideBytes returns what the store has allocated outside of the Go runtime.
func outsideBytes(m engine.Metrics) int64 {
	n := m.RowCache.Bytes + m.WriteBufferBytes
	if blocksOutside {
		n += m.BlockCacheBytes + m.MemTableBytes
	}
	return n
}

// memoryFigures returns the memory of the process, by its use.
func memoryFigures(m engine.Metrics, limit int64) []figure {
	return []figure{
		figureOf("limit_bytes", "The setting memory.limit; 0 is none.", limit),
		figureOf("resident_bytes", "Memory that the process takes, as the system counts it.", usage.Resident()),
		figureOf("runtime_bytes", "Memory that the Go runtime holds.", runtimeResident()),
		figureOf("store_bytes", "Memory that caches and memtables hold outside of the Go runtime.", outsideBytes(m)),
	}
}

const (
	// spareHeap is how much garbage may accumulate before a collection, within the limit of relaxedGC. Rows, blocks and memtables
	// are outside of the heap, so the live heap is tens of megabytes. With the default of 100 % garbage, collecting it took a
	// tenth of a GET. When the live heap is large, as with long commands, the default applies.
	spareHeap  = 64 << 20
	relaxedGC  = 400
	ordinaryGC = 100
)

// gcPace sets the garbage collector's percentage by the live heap that each collection found.
type gcPace struct {
	percent int
	live    []metrics.Sample
}

// cycle is an object that each collection frees. Its cleanup then makes the next one. It is too large to share a block with other
// objects.
type cycle [4]uint64

// afterCollections calls f now and after each garbage collection.
func afterCollections(f func()) {
	f()
	runtime.AddCleanup(new(cycle), afterCollections, f)
}

// paceGC makes collections less frequent while the live heap is small.
func paceGC() {
	g := &gcPace{live: []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/heap:bytes"}}}
	afterCollections(g.adjust)
}

// adjust adapts the percentage to the last collection.
func (g *gcPace) adjust() {
	metrics.Read(g.live)
	if want := gcPercent(g.live[0].Value.Uint64(), g.live[1].Value.Uint64()); want != g.percent {
		g.percent = want
		debug.SetGCPercent(want)
	}
}

// gcPercent returns the percentage for a live heap, in steps of 25, since each change halts the process for some microseconds.
// A collection takes its time over the part with pointers. While that is small, half as much garbage may accumulate.
func gcPercent(live, pointers uint64) int {
	percent := min(max(4*pointers, spareHeap/2), spareHeap) * 100 / max(live, 1)
	return int(min(max(percent/25*25, ordinaryGC), relaxedGC))
}

// leastMemory is what a node under load needs, even with a lower memory.limit.
const leastMemory = 128 << 20

// headroom decides whether a large command may take more memory. It measures the process, so a command can use the memory that the
// caches have not filled.
type headroom struct {
	ceiling int64
	// measure returns the resident bytes of the Go runtime, and of the rest of the process.
	measure func() (runtime, rest int64)
	collect func()

	mu sync.Mutex // commands that ask together share a collection
}

// hasRoomWithin returns cluster.Options.HasRoom for a memory.limit; nil if there is no limit. A command may pass the limit by an eighth,
// which is half of the margin that the default limit leaves in a container.
func hasRoomWithin(limit int64, lender *Lender) func(bytes int) bool {
	if limit <= 0 {
		return func(int) bool { return true }
	}
	h := &headroom{ceiling: max(limit, leastMemory) / 8 * 9, collect: debug.FreeOSMemory, measure: func() (runtime, rest int64) {
		runtime = runtimeResident()
		if all := usage.Resident(); all > 0 {
			return min(runtime, all), max(all-runtime, 0)
		}
		return runtime, 0
	}}
	return func(bytes int) bool {
		lender.makeRoom(int64(bytes))
		return h.hasRoom(bytes)
	}
}

// hasRoom reports whether the process may grow by some bytes. It collects the garbage first if that could change the answer.
func (h *headroom) hasRoom(bytes int) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	most := h.ceiling - int64(bytes)
	runtime, rest := h.measure()
	if runtime+rest > most && rest < most {
		h.collect()
		runtime, rest = h.measure()
	}
	return runtime+rest <= most
}
