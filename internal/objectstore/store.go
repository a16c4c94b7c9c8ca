package objectstore

import (
	"context"
	"errors"
	"io"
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

// ErrAbsent reports that the storage works, and has no such key.
var ErrAbsent = errors.New("no such file")
