package objectstore

import (
	"context"
	"errors"
	"io"
	"syscall"
	"time"
)

// Store is a directory or a bucket. Keys are separated by slashes. All methods may block, and are safe for concurrent use.
// A method sees the effect of every call that returned before it began, on any machine.
type Store interface {
	// Put stores size bytes durably, whole or not at all. It reads r to its end, and stores nothing if r fails.
	Put(ctx context.Context, key string, size int64, r io.Reader) error
	// Get returns ErrAbsent if there is no such key.
	Get(ctx context.Context, key string) (io.ReadCloser, error)
	// List returns all keys below dir, at any depth and in any order.
	List(ctx context.Context, dir string) ([]Entry, error)
	// Remove succeeds if there is no such key.
	Remove(ctx context.Context, key string) error
	// Sweep deletes the remains of puts that were interrupted before a time, or at a time that the storage does not report.
	// Their keys begin with prefix. REQUIRES: no such key is being uploaded.
	Sweep(ctx context.Context, prefix string, before time.Time) error
}

// Entry is a line of a listing.
type Entry struct {
	Key      string
	Size     int64
	Modified time.Time // by the clock of the storage
}

// ErrAbsent reports that the storage works, and has no such key. One such answer can be wrong, as from a misplaced server behind a load
// balancer, and so can one listing. Ask again before you delete or overwrite anything because of it.
var ErrAbsent = errors.New("no such file")

// ErrBucketFull reports that the S3 server has no space, or that a quota is used up.
var ErrBucketFull = errors.New("the S3 storage is full")

// IsDiskFull reports whether an error of a Directory is a lack of space or quota.
func IsDiskFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}
