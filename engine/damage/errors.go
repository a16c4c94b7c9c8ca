package damage

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/datatype/object"
)

// Package engine exports these errors, and explains them.
var (
	ErrQuarantined  = errors.New("engine: row quarantined")
	ErrTruncatedLog = errors.New("engine: durable rows are missing")
	ErrCorrupt      = errors.New("engine: store is damaged")
	ErrNewerFormat  = errors.New("engine: newer format")
)

// NewerFormatError reports a directory that a newer version of Rondo has written.
type NewerFormatError struct {
	Path         string
	Found, Known uint32
}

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
		return "engine: rows cannot be read: " + OneLine(e.Err)
	}
	return fmt.Sprintf("engine: row %x cannot be read: %s", e.Key, OneLine(e.Err))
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
		return fmt.Sprintf("engine: %s is damaged: %s", e.File, OneLine(e.Err))
	}
	return fmt.Sprintf("engine: %s is damaged at byte %d: %s", e.File, e.Offset, OneLine(e.Err))
}

// Is makes errors.Is(err, ErrCorrupt) true.
func (e *CorruptError) Is(target error) bool { return target == ErrCorrupt }

// Unwrap returns what was found.
func (e *CorruptError) Unwrap() error { return e.Err }

// OneLine returns the text of an error on one line. It leaves out the second line, without information, that Pebble adds to
// errors of damaged blocks.
func OneLine(err error) string {
	if err == nil {
		return "unknown reason"
	}
	text := strings.ReplaceAll(err.Error(), "\n<corruption detail carrier>", "")
	return strings.ReplaceAll(text, "\n", "; ")
}

// OpenError names the file that Pebble found damaged.
func OpenError(rows string, err error) error {
	if errors.Is(err, pebble.ErrDBDoesNotExist) || errors.Is(err, os.ErrNotExist) {
		return &CorruptError{File: rows, Offset: -1, Err: fmt.Errorf("files are missing: %w", err)}
	}
	if pebble.IsCorruptionError(err) {
		return &CorruptError{File: rows, Offset: -1, Err: err}
	}
	return fmt.Errorf("engine: open %s: %w", rows, oneLineError{err})
}

// oneLineError joins the lines of an error. Pebble explains a damaged OPTIONS file in several lines.
type oneLineError struct{ err error }

func (e oneLineError) Error() string { return OneLine(e.err) }
func (e oneLineError) Unwrap() error { return e.err }

// TruncatedError returns the ErrTruncatedLog of a data directory.
func TruncatedError(dir string, r *Recovery) error {
	return fmt.Errorf("%w: %s: the rows end at mark %d, mark %d was on the disk before: writes that were durable are gone; "+
		"restore a backup, or start with --accept-data-loss to go on with what is left",
		ErrTruncatedLog, dir, r.Recovered, r.Expected)
}
