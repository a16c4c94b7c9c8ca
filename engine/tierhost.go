package engine

import (
	"bytes"
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/verify"
	"github.com/rondokv/rondo/internal/tier"
)

// tierHost implements tier.Host.
type tierHost struct {
	tables *tableSet
	disk   *diskGauge
	id     *identityFile
	// Tables of level 0 may move once no rows were flushed for idleAfter. Compacting them instead would rewrite all remote tables below them.
	idleAfter time.Duration

	mu      sync.Mutex
	newest  uint64    // the highest number of a table with rows in level 0
	flushed time.Time // when that table was first seen
}

// Tables returns the deepest level first, and the oldest table of a level first. The previous release cannot read stubs, so nothing moves
// before the format is raised.
func (h *tierHost) Tables() ([]tier.Table, error) {
	live, err := h.tables.list()
	if err != nil {
		return nil, err
	}
	slices.SortFunc(live, func(a, b table) int { return cmp.Or(b.level-a.level, cmp.Compare(a.number, b.number)) })
	raised, idle := h.id.get().format() > formatOf03, h.level0Idle(live)
	all := make([]tier.Table, len(live))
	for i, t := range live {
		all[i] = tier.Table{Name: t.name, Size: t.size, Movable: raised && (t.level > 0 || idle) && movable(t.first, t.last)}
	}
	return all, nil
}

func (h *tierHost) level0Idle(live []table) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, t := range live {
		if t.level == 0 && t.number > h.newest && movable(t.first, t.last) {
			h.newest, h.flushed = t.number, time.Now()
		}
	}
	return time.Since(h.flushed) >= h.idleAfter
}

// cutPoll is how often an upload checks whether a cut has ended. After a failed write, a cut may never end.
const cutPoll = 10 * time.Millisecond

// RowBytes precedes each upload. It waits for a running cut, which has no copies of the blocks of newer tables (see cutEdges).
func (h *tierHost) RowBytes(name string) (int64, error) {
	cutting := &h.tables.edges.cutting
	for !cutting.TryLock() {
		if err := h.tables.usable(); err != nil {
			return 0, err
		}
		time.Sleep(cutPoll)
	}
	defer cutting.Unlock()
	return rowBytes(h.tables.fs, name, h.tables.options)
}

func (h *tierHost) FreeBytes() int64 { return Disk{gauge: h.disk}.Spare() }

// movable reports whether a table with these bounds has only data rows, or only their pieces. last may be the end of a range deletion.
func movable(first, last []byte) bool {
	within := func(space byte, end ...byte) bool {
		return len(first) > 0 && first[0] == space && bytes.Compare(last, end) <= 0
	}
	return within(object.SpaceData, object.SpaceData+1) || within(spacePieces, spacePieces, localPieces)
}

// rowBytes returns where the data blocks of a table end.
func rowBytes(fs vfs.FS, name string, o *pebble.Options) (int64, error) {
	f, err := verify.OpenTable(fs, name, o)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	rows, _, err := f.Blocks()
	if len(rows) == 0 {
		return 0, err
	}
	last := rows[len(rows)-1]
	return int64(last.Offset + last.Length + block.TrailerLen), nil
}
