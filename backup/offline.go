package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/engine/tier"
)

// offlineTier is the storage tier of a data directory that is being restored while no node runs.
//
// A marker says that the directory's claim and rows belong to an unfinished restore. The next restore reuses that claim, so the restored
// node deletes the objects of both. Every start of a node removes the marker: see Standby.Tidy.
type offlineTier struct {
	dir     string
	options *tier.Options
}

func (o offlineTier) marker() string { return Standby{Dir: o.dir}.path("offline") }

// leftBehind reports whether an entry of the data directory is of an interrupted restore.
func (o offlineTier) leftBehind(name string) bool {
	_, err := os.Stat(o.marker())
	return o.options != nil && err == nil && (name == tier.DirName || name == rowsName)
}

// restore calls fetch with the open tier, and then adopt, which opens the tier by itself. If fetch fails, the objects are deleted.
// REQUIRES: Restoring.CheckEmpty has passed.
func (o offlineTier) restore(ctx context.Context, fetch func(*tier.Tier) error, adopt func() error) error {
	rows := engine.RowsPath(o.dir) // no node starts on rows without an identity
	if err := errors.Join(os.MkdirAll(o.marker(), 0o700), os.RemoveAll(rows), os.Mkdir(rows, 0o700)); err != nil {
		return err
	}
	t, err := engine.OpenTier(o.dir, *o.options)
	if err != nil {
		return errors.Join(err, os.Remove(rows))
	}
	err = errors.Join(fetch(t), t.Close())
	if err != nil {
		return errors.Join(err, o.undo(context.WithoutCancel(ctx), t))
	}
	return errors.Join(adopt(), Standby{Dir: o.dir}.Discard())
}

func (o offlineTier) undo(ctx context.Context, t *tier.Tier) error {
	if err := os.RemoveAll(engine.RowsPath(o.dir)); err != nil {
		return err
	}
	if err := t.Abandon(ctx); err != nil {
		return fmt.Errorf("the uploaded tables stay in the storage tier until you restore into %s again: %w", o.dir, err)
	}
	return errors.Join(os.RemoveAll(filepath.Join(o.dir, tier.DirName)), Standby{Dir: o.dir}.Discard())
}
