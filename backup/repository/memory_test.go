package repository

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rondokv/rondo/backup"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/objectstore"
	"github.com/rondokv/rondo/test/storetest"
)

// memory is a store for tests with synctest's clock.
type memory struct {
	mu      sync.Mutex
	data    map[string][]byte
	written map[string]time.Time
}

func newMemory() *memory { return &memory{data: map[string][]byte{}, written: map[string]time.Time{}} }

func (m *memory) Put(_ context.Context, key string, size int64, r io.Reader) error {
	b, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	if int64(len(b)) != size {
		return io.ErrUnexpectedEOF
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.data[key], m.written[key] = b, time.Now()
	return nil
}

func (m *memory) Get(_ context.Context, key string) (io.ReadCloser, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if b, ok := m.data[key]; ok {
		return io.NopCloser(bytes.NewReader(b)), nil
	}
	return nil, objectstore.ErrAbsent
}

func (m *memory) List(ctx context.Context, dir string) (all []objectstore.Entry, _ error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for key, b := range m.data {
		if strings.HasPrefix(key, dir+"/") {
			all = append(all, objectstore.Entry{Key: key, Size: int64(len(b)), Modified: m.written[key]})
		}
	}
	return all, ctx.Err()
}

// walkList implements Walk by a store's List.
func walkList(ctx context.Context, s objectstore.Store, dir, after string, fn func(objectstore.Entry) bool) error {
	all, err := s.List(ctx, dir)
	slices.SortFunc(all, func(a, b objectstore.Entry) int { return strings.Compare(a.Key, b.Key) })
	for _, e := range all {
		if e.Key > after && !fn(e) {
			break
		}
	}
	return err
}

func (m *memory) Walk(ctx context.Context, dir, after string, fn func(objectstore.Entry) bool) error {
	return walkList(ctx, m, dir, after, fn)
}

func (h hooked) Walk(ctx context.Context, dir, after string, fn func(objectstore.Entry) bool) error {
	return walkList(ctx, h, dir, after, fn)
}

func (m *memory) Remove(_ context.Context, key string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.data, key)
	return nil
}

func (m *memory) Probe(ctx context.Context, key string) error {
	_, err := m.Get(ctx, key)
	return err
}

func (m *memory) RemoveBatch(ctx context.Context, keys []string) (left []string) {
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return m.Remove(ctx, key) == nil })
}

func (m *memory) Sweep(context.Context, string, time.Time) error { return nil }

func TestMemoryStore(t *testing.T) { storetest.Run(t, newMemory()) }

// hooked calls before ahead of each operation, which then fails with its error.
type hooked struct {
	objectstore.Store
	before func(op, key string) error
}

func (h hooked) Put(ctx context.Context, key string, size int64, r io.Reader) error {
	if err := h.before("put", key); err != nil {
		return err
	}
	return h.Store.Put(ctx, key, size, r)
}

func (h hooked) Get(ctx context.Context, key string) (io.ReadCloser, error) {
	if err := h.before("get", key); err != nil {
		return nil, err
	}
	return h.Store.Get(ctx, key)
}

func (h hooked) List(ctx context.Context, dir string) ([]objectstore.Entry, error) {
	if err := h.before("list", dir); err != nil {
		return nil, err
	}
	return h.Store.List(ctx, dir)
}

func (h hooked) Remove(ctx context.Context, key string) error {
	if err := h.before("remove", key); err != nil {
		return err
	}
	return h.Store.Remove(ctx, key)
}

func (h hooked) Probe(ctx context.Context, key string) error {
	if err := h.before("get", key); err != nil {
		return err
	}
	return h.Store.Probe(ctx, key)
}

// RemoveBatch leaves each key to Remove, and so to the hook.
func (hooked) RemoveBatch(_ context.Context, keys []string) (left []string) { return keys }

func inMemory() *Repository {
	return &Repository{location: "memory", store: newMemory(), keys: new(keyring)}
}

// with returns the repository as another process sees it.
func (r *Repository) with(before func(op, key string) error) *Repository {
	return &Repository{location: r.location, store: hooked{r.store, before}, keys: r.keys}
}

// checkpoint is a local backup.
type checkpoint struct {
	dir      string
	manifest backup.Manifest
}

func newCheckpoint(t *testing.T, node object.NodeID, contents ...string) checkpoint {
	c := checkpoint{t.TempDir(), backup.Manifest{Version: 3, Node: node}}
	check(t, os.Mkdir(backup.Rows(c.dir), 0o700))
	for i, text := range contents {
		f := backup.File{Name: fmt.Sprintf("%06d.sst", i), Bytes: int64(len(text)), SHA256: sumOf([]byte(text))}
		check(t, os.WriteFile(filepath.Join(backup.Rows(c.dir), f.Name), []byte(text), 0o600))
		c.manifest.Files = append(c.manifest.Files, f)
	}
	return c
}

func (c checkpoint) take() (*backup.Manifest, error) { return &c.manifest, nil }

// upload does one member's part of a backup.
func (c checkpoint) upload(ctx context.Context, r *Repository, b Backup) (finished bool, err error) {
	u, err := r.Join(ctx, b.Ref(), c.manifest.Node)
	if err != nil {
		return false, err
	}
	return u.Run(ctx, c.dir, c.take)
}

func record(ring, name string, nodes ...object.NodeID) Backup {
	b := Backup{Name: name, Began: time.Now(), Cluster: ring, Ring: ring}
	for _, node := range nodes {
		b.Members = append(b.Members, Member{Node: node})
	}
	return b
}

// save makes a finished backup of its only member.
func save(t *testing.T, r *Repository, b Backup, contents ...string) Backup {
	t.Helper()
	b = must(r.Begin(t.Context(), b))
	if !must(newCheckpoint(t, b.Members[0].Node, contents...).upload(t.Context(), r, b)) {
		t.Fatal("not finished")
	}
	return b
}

func names(all []Backup) string {
	var names []string
	for _, b := range all {
		names = append(names, b.Name)
	}
	return strings.Join(names, " ")
}

func keyOf(contents string) string { return fileKey(sumOf([]byte(contents))) }

func wantWhole(t *testing.T, r *Repository, want string) {
	t.Helper()
	if v := must(r.Verify(t.Context(), "", nil)); names(v.Backups) != want || len(v.Damages) > 0 {
		t.Fatalf("verified %q with the damage %v; want %q without", names(v.Backups), v.Damages, want)
	}
}
