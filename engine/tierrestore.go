package engine

import (
	"errors"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/verify"
	"github.com/rondokv/rondo/internal/tier"
)

// OpenTier opens the storage tier of a directory that has no store yet, so that the tables of a copy can move there. Close it before Adopt.
func OpenTier(dir string, o tier.Options) (*tier.Tier, error) {
	usual := Options{}.withDefaults()
	return tier.Open(tier.Site{FS: usual.FS, Dir: dir, Rows: RowsPath(dir), BootID: usual.BootID()}, o)
}

// MovableBytes returns how many leading bytes of a copy's table may move to a storage tier. It returns 0 for a table that must stay
// local, and for a table that cannot be read: the store reports that damage later.
func MovableBytes(name string) int64 {
	o := new(pebble.Options)
	o.EnsureDefaults()
	t, err := verify.OpenTable(vfs.Default, name, o)
	if err != nil {
		return 0
	}
	defer t.Close()
	first, firstErr := t.Nearest([]byte{0}, false)
	last, lastErr := t.Nearest([]byte{0xff}, true)
	n, err := rowBytes(vfs.Default, name, o)
	if errors.Join(firstErr, lastErr, err) != nil || !movable(first, last) {
		return 0
	}
	return n
}
