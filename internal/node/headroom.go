package node

import (
	"runtime/debug"
	"sync"

	"github.com/rondokv/rondo/internal/admin/usage"
)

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
		return nil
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
