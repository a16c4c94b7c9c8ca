package engine

import (
	"errors"
	"fmt"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/compaction"
	"github.com/rondokv/rondo/engine/damage"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/engine/writebuffer"
)

// Errors that a caller tells apart.
var (
	// ErrLocked reports that another process has the directory open.
	ErrLocked = errors.New("engine: directory is in use")
	// ErrForeign reports a directory with files that are not Rondo's.
	ErrForeign = errors.New("engine: not a Rondo data directory")
	// ErrDiskFull reports a write refused because too little room is left. Nothing was stored.
	ErrDiskFull = errors.New("engine: disk full")
	// ErrWriteTooLarge is the ErrDiskFull of a large write, while smaller writes still fit.
	ErrWriteTooLarge = fmt.Errorf("%w for a large write", ErrDiskFull)
	// ErrNoFiles reports a write refused because the store cannot create files: inodes, quota or file descriptors have run out.
	// Nothing was stored.
	ErrNoFiles = logfs.ErrNoFiles
	// ErrUnreachable reports rows in a storage tier that does not answer. They are neither absent nor damaged.
	ErrUnreachable = object.ErrUnreachable
	// ErrBacklog reports a write refused because compactions have waited too long for the storage tier. Nothing was stored.
	ErrBacklog = compaction.ErrBacklog
	// ErrQuarantined reports a row or block whose bytes are damaged. It never means that the row is absent.
	ErrQuarantined = damage.ErrQuarantined
	// ErrTruncatedLog reports that rows which were durable are gone.
	ErrTruncatedLog = damage.ErrTruncatedLog
	// ErrCorrupt reports damaged bytes in a file of the store.
	ErrCorrupt = damage.ErrCorrupt
	// ErrNewerFormat is what errors.Is finds in a NewerFormatError.
	ErrNewerFormat = damage.ErrNewerFormat
	// ErrFatal reports a failed write or fsync. What is on the disk is unknown, and the store takes no more writes.
	ErrFatal = logfs.ErrFatal
	// ErrClosed reports use of a closed store.
	ErrClosed = writebuffer.ErrClosed
)
