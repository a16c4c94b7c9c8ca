package tier

import (
	"context"
	"io"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/object"
)

var (
	// ErrUnreachable reports a failure that says nothing about the stored bytes, and may pass.
	ErrUnreachable = object.ErrUnreachable
	// ErrMissing reports an object that is absent or too short, or a damaged stub. Pebble takes it for damage.
	ErrMissing error = missingError{}
)

type missingError struct{}

func (missingError) Error() string { return "an object of the storage tier is missing or incomplete" }
func (missingError) Unwrap() error { return pebble.ErrCorruption }

// Objects is a bucket or a directory. Keys are separated by slashes. All methods may block, and are safe for concurrent use.
// They make only a few quick attempts. An error that may pass by itself wraps ErrUnreachable.
type Objects interface {
	// Put stores size bytes durably, whole or not at all.
	Put(ctx context.Context, key string, size int64, r io.Reader) error
	// ReadAt fills p. The error wraps ErrMissing only if the storage says that the object is absent or too short.
	ReadAt(ctx context.Context, key string, p []byte, offset int64) error
	// List returns the whole keys below dir, in any order.
	List(ctx context.Context, dir string) ([]string, error)
	// Remove succeeds if there is no such key.
	Remove(ctx context.Context, key string) error
	// Sweep deletes the remains of interrupted Puts below dir. REQUIRES: no Put below dir is under way.
	Sweep(ctx context.Context, dir string) error
}

// The directories of a location. Each has one entry for each store id.
const (
	OwnersDir = "owners"
	TablesDir = "tables"
)

func ownerKey(store string) string  { return OwnersDir + "/" + store }
func tablesDir(store string) string { return TablesDir + "/" + store }

func objectKey(store string, id ObjectID) string { return tablesDir(store) + "/" + id.String() }
