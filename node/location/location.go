package location

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/rondokv/rondo/engine/tier"
	"github.com/rondokv/rondo/objectstore"
)

// Options say how to use a location.
type Options struct {
	S3 objectstore.Options
	// OpenFiles limits the sockets or files in use. Further requests wait. A few requests can always run at once.
	OpenFiles int
	// Prepare accepts a directory that has never been a tier. The directory itself must exist.
	Prepare bool
}

const (
	leastRequests = 8
	// filesPerRequest are the root, a subdirectory and the file.
	filesPerRequest = 3
	// recordWriteTime is longer than any write of an owner record.
	recordWriteTime = 20 * time.Second
)

type driver interface {
	objectstore.Store
	ReadAt(ctx context.Context, key string, p []byte, offset int64) error
}

// Location implements tier.Objects. It needs no closing.
type Location struct {
	driver   driver
	isDir    bool
	requests *semaphore.Weighted
}

// Open takes an absolute path, or s3://bucket/prefix. It touches the storage only to prepare a directory.
func Open(ctx context.Context, name string, o Options) (*Location, error) {
	if strings.HasPrefix(name, "s3://") {
		o.S3.Connections, o.S3.FailFast = max(o.OpenFiles, leastRequests), true
		b, err := objectstore.Connect(ctx, name, o.S3)
		if err != nil {
			return nil, err
		}
		return &Location{driver: b, requests: semaphore.NewWeighted(int64(o.S3.Connections))}, nil
	}
	if o.Prepare {
		if err := prepare(ctx, name); err != nil {
			return nil, err
		}
	}
	requests := semaphore.NewWeighted(int64(max(o.OpenFiles/filesPerRequest, leastRequests)))
	return &Location{driver: objectstore.Directory{Root: name, Marker: tier.OwnersDir}, isDir: true, requests: requests}, nil
}

func prepare(ctx context.Context, dir string) error {
	_, err := os.Stat(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return errors.New("the directory does not exist: mount its disk, or create it first")
	}
	return explainDirectory(objectstore.Directory{Root: dir}.Create(ctx, tier.TablesDir, tier.OwnersDir))
}

// IsBucket reports whether the location is in S3.
func (l *Location) IsBucket() bool { return !l.isDir }

// Unused reports whether the location is an existing directory that no node has prepared. An empty mount point looks the same.
func (l *Location) Unused() bool {
	dir, ok := l.driver.(objectstore.Directory)
	if !ok {
		return false
	}
	_, rootErr := os.Stat(dir.Root)
	_, markerErr := os.Stat(filepath.Join(dir.Root, dir.Marker))
	return rootErr == nil && errors.Is(markerErr, fs.ErrNotExist)
}

func (l *Location) do(ctx context.Context, request func() error) error {
	err := l.requests.Acquire(ctx, 1)
	if err != nil {
		return unreachable(err)
	}
	defer l.requests.Release(1)
	if l.isDir {
		return explainDirectory(request())
	}
	return explainBucket(request())
}

// Put implements tier.Objects.
func (l *Location) Put(ctx context.Context, key string, size int64, r io.Reader) error {
	return l.do(ctx, func() error { return l.driver.Put(ctx, key, size, r) })
}

// ReadAt implements tier.Objects.
func (l *Location) ReadAt(ctx context.Context, key string, p []byte, offset int64) error {
	if len(p) == 0 {
		return nil
	}
	err := l.do(ctx, func() error { return l.driver.ReadAt(ctx, key, p, offset) })
	if isMissing(err) {
		return fmt.Errorf("%w: %s", tier.ErrMissing, key)
	}
	return err
}

// List implements tier.Objects.
func (l *Location) List(ctx context.Context, dir string) (keys []string, err error) {
	err = l.do(ctx, func() error {
		all, err := l.driver.List(ctx, dir)
		for _, e := range all {
			keys = append(keys, e.Key)
		}
		return err
	})
	return keys, err
}

// Usage returns the number and the size of a store's objects.
func (l *Location) Usage(ctx context.Context, store string) (objects int, bytes int64, err error) {
	err = l.do(ctx, func() error {
		all, err := l.driver.List(ctx, path.Join(tier.TablesDir, store))
		for _, e := range all {
			objects, bytes = objects+1, bytes+e.Size
		}
		return err
	})
	return objects, bytes, err
}

// Remove implements tier.Objects.
func (l *Location) Remove(ctx context.Context, keys ...string) error {
	batch := func(ctx context.Context, keys []string) (left []string, err error) {
		err = l.do(ctx, func() error {
			left = l.driver.RemoveBatch(ctx, keys)
			return nil
		})
		return left, err
	}
	single := func(ctx context.Context, key string) error {
		return l.do(ctx, func() error { return l.driver.Remove(ctx, key) })
	}
	return objectstore.Remover{Batch: batch, Single: single}.RemoveAll(ctx, keys)
}

// Sweep implements tier.Objects. In a directory it also deletes the unfinished owner records of the same store.
func (l *Location) Sweep(ctx context.Context, dir string) error {
	return l.do(ctx, func() error {
		now := time.Now()
		err := l.driver.Sweep(ctx, dir+"/", now.AddDate(100, 0, 0)) // whatever the clock of the storage says
		if err != nil || !l.isDir {
			return err
		}
		store, before := path.Base(dir), now.Add(-recordWriteTime)
		return errors.Join(l.driver.Sweep(ctx, tier.OwnersDir+"/"+store+".", before), l.driver.Sweep(ctx, tier.RenewalsDir+"/"+store+"/", before))
	})
}
