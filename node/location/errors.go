package location

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"syscall"

	"github.com/rondokv/rondo/engine/tier"
	"github.com/rondokv/rondo/objectstore"
)

func isMissing(err error) bool {
	return errors.Is(err, objectstore.ErrAbsent) || errors.Is(err, objectstore.ErrShort)
}

// unreachable keeps only the text of its cause, which must not be taken for an error of the data directory.
func unreachable(cause error) error { return fmt.Errorf("%w: %s", tier.ErrUnreachable, cause.Error()) }

// fullError counts as temporary, because deletions or a higher quota end it.
type fullError struct{ cause error }

func (fullError) Unwrap() error { return tier.ErrUnreachable }
func (e fullError) Error() string {
	return fmt.Sprintf("the storage tier is full: add space, or raise its quota (%v)", e.cause)
}

func explainBucket(err error) error {
	switch {
	case errors.Is(err, objectstore.ErrBucketFull):
		return fullError{err}
	case objectstore.IsTransient(err), errors.Is(err, context.Canceled):
		return unreachable(err)
	}
	return err
}

// explainDirectory takes an unknown failure for an outage. Network file systems report a lost server in many ways, also as EIO.
func explainDirectory(err error) error {
	switch {
	case err == nil, isMissing(err), errors.Is(err, syscall.EROFS), errors.Is(err, syscall.ENOTDIR):
		return err
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w: give the node's user the right to read and write the directory", err)
	case objectstore.IsDiskFull(err):
		return fullError{err}
	case errors.Is(err, fs.ErrNotExist):
		return unreachable(fmt.Errorf("its directory is missing or empty (%w): check that its disk is mounted", err))
	}
	return unreachable(err)
}
