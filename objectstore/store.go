package objectstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"syscall"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/rondokv/rondo/internal/stdx"
)

// Store is a directory or a bucket. Keys are separated by slashes. All methods may block, and are safe for concurrent use.
// A method sees the effect of every call that returned before it began, on any machine.
type Store interface {
	// Put stores size bytes durably, whole or not at all. It reads r to its end, and stores nothing if r fails.
	Put(ctx context.Context, key string, size int64, r io.Reader) error
	// Get returns ErrAbsent if there is no such key.
	Get(ctx context.Context, key string) (io.ReadCloser, error)
	// Probe reads the first byte of an object, if it has one, to show that Get would work. It returns ErrArchived also if the storage
	// has only a temporary copy of an archived object.
	Probe(ctx context.Context, key string) error
	// List returns all keys below dir, at any depth and in any order.
	List(ctx context.Context, dir string) ([]Entry, error)
	// Walk calls fn for the keys below dir that sort after a key, in ascending order, until fn returns false. Its memory is limited,
	// however many keys a bucket has. fn may block, and may call the store. REQUIRES: no name of a subdirectory begins another name beside it.
	Walk(ctx context.Context, dir, after string, fn func(Entry) bool) error
	// Remove succeeds if there is no such key.
	Remove(ctx context.Context, key string) error
	// RemoveBatch tries to delete up to BatchKeys keys with one request. It returns the keys whose deletion is not confirmed, which are
	// all keys if the storage has no such request. Remove deletes these keys, or returns the cause.
	RemoveBatch(ctx context.Context, keys []string) (left []string)
	// Sweep deletes the remains of puts that were interrupted before a time, or at a time that the storage does not report.
	// Their keys begin with prefix. REQUIRES: no such key is being uploaded.
	Sweep(ctx context.Context, prefix string, before time.Time) error
}

// BatchKeys is the limit of S3 on the keys that one request deletes.
const BatchKeys = 1000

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

// ErrRetained reports that a key exists, and that the bucket refuses to replace or delete it before its retention period ends.
var ErrRetained = errors.New("the bucket's retention policy protects the object")

// ErrArchived reports that an object exists, but cannot be read until the bucket's owner has restored it.
var ErrArchived = errors.New("the object is in an archive storage class")

// IsDiskFull reports whether an error of a Directory is a lack of space or quota.
func IsDiskFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// TransientError is a failure that may pass, such as a lost connection.
type TransientError struct{ Cause error }

func (e TransientError) Error() string { return e.Cause.Error() }

// Patience is how long an operation is retried after its first transient failure.
const Patience = time.Minute

// Retry calls op until it succeeds or fails for good.
func Retry(ctx context.Context, op func() error) error { return RetryFor(ctx, Patience, op) }

// RetryFor is Retry with another patience. If ctx expires meanwhile, the error is the last failure before that, which names the cause.
func RetryFor(ctx context.Context, limit time.Duration, op func() error) error {
	again := func(err error, failingFor time.Duration) bool { return IsTransient(err) && failingFor < limit }
	var cause error
	return stdx.Retry{First: 100 * time.Millisecond, Longest: 3 * time.Second, While: again}.Do(ctx, func() error {
		if err := op(); cause == nil || !IsTransient(err) || ctx.Err() == nil {
			cause = err
		}
		return cause
	})
}

// IsTransient reports whether err is a TransientError.
func IsTransient(err error) bool { return errors.As(err, new(TransientError)) }

// ErrShort reports that a file ends before the requested bytes do.
var ErrShort = errors.New("the file is too short")

// ReadAt fills p, which must not be empty. It returns ErrAbsent or ErrShort only if the S3 server itself says so.
func (b *Bucket) ReadAt(ctx context.Context, key string, p []byte, offset int64) error {
	var o minio.GetObjectOptions
	if err := o.SetRange(offset, offset+int64(len(p))-1); err != nil {
		return err
	}
	body, info, header, err := b.client.GetObject(ctx, b.name, b.prefix+key, o)
	switch reply := minio.ToErrorResponse(err); {
	case reply.StatusCode == http.StatusRequestedRangeNotSatisfiable:
		return ErrShort
	case err != nil:
		return b.explain(err)
	}
	defer body.Close()
	if err := checkRange(header.Get("Content-Range"), info, offset, offset+int64(len(p))); err != nil {
		return err
	}
	_, err = io.ReadFull(body, p)
	return b.explain(err)
}

// checkRange returns nil if a reply has the bytes from lo up to, but without, hi.
func checkRange(contentRange string, info minio.ObjectInfo, lo, hi int64) error {
	whole := contentRange == ""
	switch end := lo + info.Size; {
	case strings.HasPrefix(contentRange, fmt.Sprintf("bytes %d-%d/", lo, hi-1)), whole && lo == 0 && end == hi:
		return nil
	case end < hi && contentRange == fmt.Sprintf("bytes %d-%d/%d", lo, end-1, end), whole && info.Size == 0 && info.ETag != "":
		return ErrShort
	}
	return errors.New("the S3 server does not return the requested range of bytes: check that no proxy drops the Range header")
}

// ReadAt fills p. It returns ErrAbsent or ErrShort if the bytes do not exist.
func (d Directory) ReadAt(ctx context.Context, key string, p []byte, offset int64) error {
	f, err := d.open(ctx, key)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.ReadAt(p, offset)
	if errors.Is(err, io.EOF) {
		return ErrShort
	}
	return err
}
