package merge

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/backup"
	"github.com/rondokv/rondo/engine"
)

// tableCache is a file system with a member's copy. Each table is an empty file there, and is fetched when it is read.
//
// A scan needs one table of each level at a time, and their sizes are not known in advance. So the limit begins small, and grows by the size of
// each table that has to be fetched again.
type tableCache struct {
	vfs.FS
	fetch  func(f backup.File, path string) error
	dir    string
	tables map[string]*table

	mu          sync.Mutex // Pebble does not promise to read on one goroutine
	present     []*table   // the most recently read is last
	used, limit int64
}

type table struct {
	backup.File
	data    *os.File // nil unless it is present
	evicted bool
}

// firstLimit returns the first limit of a member's tableCache.
func firstLimit(m *backup.Manifest) int64 { return min(m.Bytes()/8, 1<<30) }

// newTableCache fetches all files except tables into engine.RowsPath(dir). The caller deletes dir.
func newTableCache(ctx context.Context, m Member, dir string) (*tableCache, error) {
	c := &tableCache{FS: vfs.Default, dir: dir, tables: map[string]*table{}, limit: firstLimit(m.Manifest)}
	c.fetch = func(f backup.File, path string) error { return m.Fetch(ctx, f, path) }
	err := os.MkdirAll(engine.RowsPath(dir), 0o700)
	for _, f := range m.Manifest.Files {
		switch path := filepath.Join(engine.RowsPath(dir), f.Name); {
		case err != nil:
			return nil, err
		case !filepath.IsLocal(f.Name) || filepath.Base(f.Name) != f.Name:
			err = fmt.Errorf("the backup is damaged: it has a file named %q", f.Name)
		case strings.HasSuffix(f.Name, ".sst"):
			c.tables[f.Name] = &table{File: f}
			err = os.WriteFile(path, nil, 0o600)
		default:
			err = c.fetch(f, path)
		}
	}
	return c, err
}

// Open implements vfs.FS.
func (c *tableCache) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := c.FS.Open(name, opts...)
	t := c.tables[filepath.Base(name)]
	if err != nil || t == nil {
		return f, err
	}
	return tableFile{f, c, t}, nil
}

func (c *tableCache) readAt(t *table, p []byte, offset int64) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t.data == nil {
		if err := c.loadLocked(t); err != nil {
			return 0, err
		}
	}
	c.present = append(slices.DeleteFunc(c.present, func(other *table) bool { return other == t }), t)
	return t.data.ReadAt(p, offset)
}

func (c *tableCache) loadLocked(t *table) (err error) {
	if t.evicted {
		c.limit += t.Bytes
	}
	if err := c.shrinkLocked(c.limit - t.Bytes); err != nil {
		return err
	}
	path := filepath.Join(c.dir, t.Name+".fetched")
	if err := c.fetch(t.File, path); err != nil {
		return err
	}
	c.used += t.Bytes
	t.data, err = os.Open(path)
	return err
}

func (c *tableCache) shrinkLocked(to int64) (err error) {
	for c.used > to && len(c.present) > 0 {
		t := c.present[0]
		err = errors.Join(err, t.data.Close(), os.Remove(t.data.Name()))
		c.present, c.used = c.present[1:], c.used-t.Bytes
		t.data, t.evicted = nil, true
	}
	return err
}

func (c *tableCache) close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.shrinkLocked(-1)
}

// tableFile is the empty file of a table, which shows the table's size and bytes.
type tableFile struct {
	vfs.File
	cache *tableCache
	table *table
}

func (f tableFile) ReadAt(p []byte, offset int64) (int, error) {
	return f.cache.readAt(f.table, p, offset)
}

func (f tableFile) Stat() (vfs.FileInfo, error) {
	info, err := f.File.Stat()
	return tableInfo{info, f.table.Bytes}, err
}

type tableInfo struct {
	vfs.FileInfo
	size int64
}

func (i tableInfo) Size() int64 { return i.size }
