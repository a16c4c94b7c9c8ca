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

	"github.com/rondokv/rondo/engine/internal/damage"
	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/verify"
	"github.com/rondokv/rondo/internal/tier"
)

// tierHost implements tier.Host.
type tierHost struct {
	tables *layout.Tables
	damage *damage.Tracker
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
	live, err := h.tables.List()
	if err != nil {
		return nil, err
	}
	slices.SortFunc(live, func(a, b layout.Table) int { return cmp.Or(b.Level-a.Level, cmp.Compare(a.Number, b.Number)) })
	raised, idle := h.id.get().format() > formatOf03, h.level0Idle(live)
	all := make([]tier.Table, len(live))
	for i, t := range live {
		all[i] = tier.Table{Name: t.Name, Size: t.Size, Movable: raised && (t.Level > 0 || idle) && movable(t.First, t.Last)}
	}
	return all, nil
}

func (h *tierHost) level0Idle(live []layout.Table) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, t := range live {
		if t.Level == 0 && t.Number > h.newest && movable(t.First, t.Last) {
			h.newest, h.flushed = t.Number, time.Now()
		}
	}
	return time.Since(h.flushed) >= h.idleAfter
}

// RowBytes precedes each upload. It waits for a running cut, which has no copies of the blocks of newer tables.
func (h *tierHost) RowBytes(name string) (int64, error) {
	release, err := h.damage.HoldCuts()
	if err != nil {
		return 0, err
	}
	defer release()
	return rowBytes(h.tables.FS, name, h.tables.Options)
}

func (h *tierHost) FreeBytes() int64 { return Disk{gauge: h.disk}.Spare() }

// movable reports whether a table with these bounds has only data rows, or only their pieces. last may be the end of a range deletion.
func movable(first, last []byte) bool {
	within := func(space byte, end ...byte) bool {
		return len(first) > 0 && first[0] == space && bytes.Compare(last, end) <= 0
	}
	return within(object.SpaceData, object.SpaceData+1) || within(layout.SpacePieces, layout.SpacePieces, layout.LocalPieces)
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
