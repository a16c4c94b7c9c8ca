package cluster

import (
	"bytes"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/keyspace/keycount"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/stdx"
)

// hintBytes counts the bytes of keys and rows in the hints of a node, by target. After a start the hints are counted in the
// background. Until that is done the count is too low, so more hints may be kept than the bound allows.
//
// Partitions are counted in order. The count includes all hints of the partitions below counted, and of that partition the hints
// with keys below countedTo.
type hintBytes struct {
	partitions partitionTable
	store      Store
	skim       skimFunc

	bound   func() int64
	sum     atomic.Int64
	counted atomic.Int64

	countedTo []byte // guarded by the mutex of partition number counted

	mu sync.Mutex
	of map[object.NodeID]int64 // guarded by mu
}

func (h *hintBytes) room() bool { return h.sum.Load() < h.bound() }

func (h *hintBytes) known() bool { return h.counted.Load() >= int64(len(h.partitions)) }

// countLocked updates the count for the changes of a partition's batch. The partition's mutex is held.
func (h *hintBytes) countLocked(partition int, changes []local.HintChange) {
	for i := range changes {
		c := &changes[i]
		counted := h.counted.Load()
		if int64(partition) > counted || int64(partition) == counted && bytes.Compare(c.Key, h.countedTo) >= 0 {
			continue
		}
		if target, ok := object.ParseHintPrefix(c.Key); ok {
			h.add(target, int64(c.Bytes))
		}
	}
}

func (h *hintBytes) add(target object.NodeID, n int64) {
	h.sum.Add(n)
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.of == nil {
		h.of = make(map[object.NodeID]int64)
	}
	if h.of[target] += n; h.of[target] == 0 {
		delete(h.of, target)
	}
}

// HintBytes returns how many bytes of hints the node keeps, by target.
func (n *Node) HintBytes() map[object.NodeID]int64 {
	n.hints.mu.Lock()
	defer n.hints.mu.Unlock()
	return maps.Clone(n.hints.of)
}

// recountPause is the pause after hints could not be read. A scrub may drop them meanwhile.
const recountPause = 30 * time.Second

// countAll counts the hints that were stored at the start.
func (h *hintBytes) countAll(ctx context.Context, log *slog.Logger) {
	yield := h.store.Background()
	for i := range h.partitions {
		for more := true; more; yield() {
			if ctx.Err() != nil {
				return
			}
			var err error
			if more, err = h.countSome(i); err != nil {
				log.Error("hints not counted", "partition", i, "error", err)
				_ = stdx.Sleep(ctx, recountPause) // the loop ends with ctx
			}
		}
	}
}

// countSome counts the next hints of partition i and reports whether there are more. The targets can change between two
// calls.
func (h *hintBytes) countSome(i int) (more bool, err error) {
	p := &h.partitions[i]
	p.mu.Lock()
	defer p.mu.Unlock()
	targets := p.core.Hinted()
	if !p.open.Load() { // the core does not know its targets yet
		targets = slices.Sorted(slices.Values(p.node.view.Others()))
	}
	for _, target := range targets {
		lo, hi := hintRange(target, uint16(h.partitions.firstSlot(i)), h.partitions.slots())
		if bytes.Compare(hi, h.countedTo) <= 0 {
			continue
		}
		if bytes.Compare(lo, h.countedTo) < 0 {
			lo = h.countedTo
		}
		return true, h.countRangeLocked(lo, hi, target)
	}
	h.countedTo = nil
	h.counted.Store(int64(i) + 1)
	return false, nil
}

func (h *hintBytes) countRangeLocked(lo, hi []byte, target object.NodeID) error {
	next := hi
	seen, size := 0, 0
	err := h.skim(lo, hi, func(key, _ []byte, rowSize int) bool {
		if seen == keycount.StepRows {
			next = bytes.Clone(key)
			return false
		}
		seen++
		size += len(key) + rowSize
		return true
	})
	if err != nil {
		return err
	}
	h.add(target, int64(size))
	h.countedTo = next
	return nil
}

// hintRange returns the range of engine keys of the hints for a node in some consecutive slots.
func hintRange(target object.NodeID, first uint16, slots int) (lo, hi []byte) {
	lo = object.AppendSlotKey(object.AppendHintPrefix(nil, target), first)
	return lo, object.AppendSlotKey(object.AppendHintPrefix(nil, target), first+uint16(slots))
}
