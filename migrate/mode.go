package migrate

import (
	"context"
	"errors"
	"fmt"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/migrate/endpoint"
)

const modeSetting = "import.mode"

var (
	errMerged = errors.New("the target holds merged sources, and an import without --merge could delete their keys\n" +
		"add --merge and use a new --state directory; to replace all keys instead, run FLUSHALL on the target first")
	errExclusive = errors.New("an import without --merge has not finished on this target, and could delete the keys of this source\n" +
		"finish that import first; if you have given it up, run CONFIG SET import.mode none on the target")
	errTakenOver = errors.New("another import has taken the target over; to import several sources at once, give --merge to each import")
)

// targetMode keeps exclusive imports, which may delete any key, apart from merges. They can run on different machines, so the mode is a
// setting of the target. A Redis or an older Rondo has no such setting, and is not protected.
type targetMode struct {
	target endpoint.Shard
	own    conf.ImportMode
}

// read returns "" if the target has no mode.
func (m targetMode) read(ctx context.Context) (conf.ImportMode, error) {
	var settings map[string]string
	err := endpoint.Retry(ctx, func() (err error) {
		settings, err = m.target.Client(0).ConfigGet(ctx, modeSetting).Result()
		return err
	})
	if err != nil && !endpoint.Refused(err) {
		return "", fmt.Errorf("read the target's %s: %w", modeSetting, err)
	}
	return conf.ImportMode(settings[modeSetting]), nil
}

// opposes reports whether a mode is that of the other kind of import.
func (m targetMode) opposes(mode conf.ImportMode) bool {
	return mode != "" && mode != conf.ImportNone && mode != m.own
}

// check fails if an import of the other kind has begun.
func (m targetMode) check(ctx context.Context) error {
	now, err := m.read(ctx)
	if m.opposes(now) {
		return errTakenOver
	}
	return err
}

// enter sets the import's mode on a target that has the mode now.
func (m targetMode) enter(ctx context.Context, now conf.ImportMode) error {
	switch {
	case now == "" || now == m.own:
		return nil
	case now == conf.ImportNone && m.own == conf.ImportExclusive:
		_ = m.set(ctx, m.own) // an exclusive import needs no majority and no right to CONFIG SET; check still stops it
		return nil
	}
	if err := endpoint.Retry(ctx, func() error { return m.set(ctx, m.own) }); err != nil {
		return fmt.Errorf("CONFIG SET %s on the target: %w", modeSetting, err)
	}
	return nil
}

// leave is called for a complete import. The mode of a merge stays, since its keys stay.
func (m targetMode) leave(ctx context.Context) {
	if m.own == conf.ImportExclusive && m.target.IsRondo() {
		_ = m.set(ctx, conf.ImportNone) // errExclusive says how to do it later
	}
}

func (m targetMode) set(ctx context.Context, mode conf.ImportMode) error {
	return m.target.Client(0).ConfigSet(ctx, modeSetting, string(mode)).Err()
}
