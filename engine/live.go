package engine

import (
	"errors"
	"strconv"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/atomicfs"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/logfs"
)

// rowsFormat is Pebble's format major version. It is raised on purpose, never by an upgrade of the library, because older
// versions of Rondo cannot open a newer format.
const rowsFormat = pebble.FormatValueSeparation

// checkFormat refuses rows of a newer format, with a better message than that of Pebble.
func (in *inspector) checkFormat() error {
	text, err := atomicfs.ReadMarker(in.fs, in.rows, "format-version")
	if err != nil {
		return openError(in.rows, err)
	}
	if found, err := strconv.ParseUint(text, 10, 32); err == nil && found > uint64(rowsFormat) {
		return &NewerFormatError{Path: in.rows, Found: uint32(found), Known: uint32(rowsFormat)}
	}
	return nil // Pebble refuses other text
}

// liveLogs returns the logs that Pebble or the write buffer will read; logs ascend. Pebble keeps older ones too, whose rows are in tables. The
// manifest says which log is the first to be read, in a format of Pebble's own. So Pebble is asked: it opens read-only, up to the
// first log that it wants.
func (in *inspector) liveLogs(logs []layout.LogFile) ([]layout.LogFile, error) {
	fs := &firstLogFS{FS: in.fs}
	db, err := pebble.Open(in.rows, in.readOnly(fs))
	first := fs.first.Load()
	found := first != 0
	switch {
	case err == nil:
		err = db.Close()
	case found:
		err = nil
	}
	if err != nil {
		return nil, openError(in.rows, err)
	}
	if in.last.First != 0 && (!found || in.last.First < first) {
		first, found = in.last.First, true // the write buffer needs more of them
	}
	for i, l := range logs {
		if found && l.Num >= first {
			return logs[i:], nil
		}
	}
	return nil, nil
}

// readOnly returns the options of an open that changes nothing.
func (in *inspector) readOnly(fs vfs.FS) *pebble.Options {
	o := in.pebbleOptions()
	o.FS, o.ReadOnly, o.ErrorIfNotExists, o.CacheSize = fs, true, true, 1<<20
	return o
}

var errFirstLog = errors.New("engine: the first log is known")

// firstLogFS refuses to open logs, and remembers the first one that was requested.
type firstLogFS struct {
	vfs.FS
	first atomic.Uint64 // 0: none; Pebble numbers its files from 1
}

func (f *firstLogFS) Open(name string, o ...vfs.OpenOption) (vfs.File, error) {
	num, ok := logfs.LogNumber(f.PathBase(name))
	if !ok {
		return f.FS.Open(name, o...)
	}
	f.first.CompareAndSwap(0, num)
	return nil, errFirstLog
}
