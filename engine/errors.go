package engine

import (
	"errors"
	"fmt"
	"strings"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/engine/object"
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
	ErrBacklog = fmt.Errorf("engine: writes are refused until compactions can continue: %w", ErrUnreachable)
	// ErrQuarantined reports a row or block whose bytes are damaged. It never means that the row is absent.
	ErrQuarantined = errors.New("engine: row quarantined")
	// ErrTruncatedLog reports that rows which were durable are gone.
	ErrTruncatedLog = errors.New("engine: durable rows are missing")
	// ErrCorrupt reports damaged bytes in a file of the store.
	ErrCorrupt = errors.New("engine: store is damaged")
	// ErrFatal reports a failed write or fsync. What is on the disk is unknown, and the store takes no more writes.
	ErrFatal = logfs.ErrFatal
	// ErrClosed reports use of a closed store.
	ErrClosed = errors.New("engine: store is closed")
)

// NewerFormatError reports a directory that a newer version of Rondo has written.
type NewerFormatError struct {
	Path         string
	Found, Known uint32
}

// ErrNewerFormat is what errors.Is finds in a NewerFormatError.
var ErrNewerFormat = errors.New("engine: newer format")

func (e *NewerFormatError) Error() string {
	return fmt.Sprintf("%s has format %d, this version of rondo reads up to %d: start the newer version, or use another --dir",
		e.Path, e.Found, e.Known)
}

// Is makes errors.Is(err, ErrNewerFormat) true.
func (e *NewerFormatError) Is(target error) bool { return target == ErrNewerFormat }

// QuarantinedError names the row that cannot be read. Key is empty if only a damaged block is known.
type QuarantinedError struct {
	Key []byte
	Err error
}

func (e *QuarantinedError) Error() string {
	if len(e.Key) == 0 {
		return "engine: rows cannot be read: " + oneLine(e.Err)
	}
	return fmt.Sprintf("engine: row %x cannot be read: %s", e.Key, oneLine(e.Err))
}

// Is makes errors.Is true for ErrQuarantined, and for what package object calls damaged bytes.
func (e *QuarantinedError) Is(target error) bool {
	return target == ErrQuarantined || target == object.ErrCorrupt
}

// Unwrap returns what is wrong with the row.
func (e *QuarantinedError) Unwrap() error { return e.Err }

// CorruptError names the file of the store that is damaged, and where.
type CorruptError struct {
	File   string
	Offset int64 // -1 where it is not known
	Err    error
}

func (e *CorruptError) Error() string {
	if e.Offset < 0 {
		return fmt.Sprintf("engine: %s is damaged: %s", e.File, oneLine(e.Err))
	}
	return fmt.Sprintf("engine: %s is damaged at byte %d: %s", e.File, e.Offset, oneLine(e.Err))
}

// Is makes errors.Is(err, ErrCorrupt) true.
func (e *CorruptError) Is(target error) bool { return target == ErrCorrupt }

// Unwrap returns what was found.
func (e *CorruptError) Unwrap() error { return e.Err }

// oneLine returns the text of an error on one line. It leaves out the second line, without information, that Pebble adds to
// errors of damaged blocks.
func oneLine(err error) string {
	if err == nil {
		return "unknown reason"
	}
	text := strings.ReplaceAll(err.Error(), "\n<corruption detail carrier>", "")
	return strings.ReplaceAll(text, "\n", "; ")
}

// openError names the file that Pebble found damaged.
func openError(rows string, err error) error {
	if errors.Is(err, pebble.ErrDBDoesNotExist) || isNotExist(err) {
		return &CorruptError{File: rows, Offset: -1, Err: fmt.Errorf("files are missing: %w", err)}
	}
	if pebble.IsCorruptionError(err) {
		return &CorruptError{File: rows, Offset: -1, Err: err}
	}
	return fmt.Errorf("engine: open %s: %w", rows, oneLineError{err})
}

// oneLineError joins the lines of an error. Pebble explains a damaged OPTIONS file in several lines.
type oneLineError struct{ err error }

func (e oneLineError) Error() string { return oneLine(e.err) }
func (e oneLineError) Unwrap() error { return e.err }

func truncatedError(dir string, r *Recovery) error {
	return fmt.Errorf("%w: %s: the rows end at mark %d, mark %d was on the disk before: writes that were durable are gone; "+
		"restore a backup, or start with --accept-data-loss to go on with what is left",
		ErrTruncatedLog, dir, r.Recovered, r.Expected)
}
