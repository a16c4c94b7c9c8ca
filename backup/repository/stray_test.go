package repository

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/objectstore"
	"github.com/rondokv/rondo/test/storetest"
)

// stray gives one wrong answer: an absent key, wrong bytes, an empty listing, or a listing without one key.
type stray struct {
	objectstore.Store
	wrong string // the name of that answer

	mu       sync.Mutex
	counts   map[string]int
	possible []string // the names of all wrong answers that the requests so far could have got
}

// gives names a wrong answer by its kind, its key and its number, so that the order of concurrent requests does not matter.
func (s *stray) gives(kind, key string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts[kind+key]++
	name := fmt.Sprintf("%s %s #%d", kind, key, s.counts[kind+key])
	s.possible = append(s.possible, name)
	return name == s.wrong
}

func (s *stray) Get(ctx context.Context, key string) (io.ReadCloser, error) {
	switch absent, garbled := s.gives("absent", key), s.gives("garbled", key); {
	case absent:
		return nil, objectstore.ErrAbsent
	case garbled:
		return io.NopCloser(strings.NewReader("back soon")), nil
	}
	return s.Store.Get(ctx, key)
}

func (s *stray) List(ctx context.Context, dir string) ([]objectstore.Entry, error) {
	all, err := s.Store.List(ctx, dir)
	empty := s.gives("empty", dir)
	return slices.DeleteFunc(all, func(e objectstore.Entry) bool { return s.gives("unlisted", e.Key) || empty }), err
}

func (s *stray) Walk(ctx context.Context, dir, after string, fn func(objectstore.Entry) bool) error {
	return walkList(ctx, s, dir, after, fn)
}

// eachStray runs a story on a copy of a repository: once without a fault, and then once for each wrong answer that its requests can get.
func eachStray(t *testing.T, base *Repository, story func(faulty, truth *Repository) error) {
	t.Helper()
	run := func(wrong string) []string {
		m := base.store.(*memory)
		truth := &Repository{location: base.location, store: &memory{data: maps.Clone(m.data), written: maps.Clone(m.written)}, keys: base.keys}
		s := &stray{Store: truth.store, wrong: wrong, counts: map[string]int{}}
		if err := story(&Repository{location: base.location, store: s, keys: base.keys}, truth); err != nil {
			t.Errorf("with the wrong answer %q: %v", wrong, err)
		}
		return s.possible
	}
	for _, wrong := range run("") {
		run(wrong)
	}
}

// lost returns an error that names the keys of base that r lacks, except spare keys.
func lost(base, r *Repository, spare ...string) error {
	var gone []string
	for key := range base.store.(*memory).data {
		_, has := r.store.(*memory).data[key]
		if !has && !slices.ContainsFunc(spare, func(prefix string) bool { return strings.HasPrefix(key, prefix) }) {
			gone = append(gone, key)
		}
	}
	if len(gone) > 0 {
		return fmt.Errorf("%q were deleted", gone)
	}
	return nil
}

func TestOneWrongAnswerDeletesNothingNeeded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, base := t.Context(), inMemory()
		for _, name := range []string{"expired", "whole", "damaged", "partial"} {
			b := record("a", name, 1)
			if name == "partial" {
				b.Missing = []Member{{Node: 2}}
			}
			save(t, base, b, name, "shared")
			<-time.After(time.Hour)
		}
		check(t, base.write(ctx, keyOf("damaged"), []byte("garbage")))
		must(base.Verify(ctx, "", nil))
		running := must(base.Begin(ctx, record("a", "running", 1, 2)))
		must(newCheckpoint(t, 1, "running").upload(ctx, base, running))
		must(base.Join(ctx, running.Ref(), 2))
		spare := []string{"backups/expired@", keyOf("expired"), "backups/damaged@", keyOf("damaged"), damagedDir}

		eachStray(t, base, func(faulty, truth *Repository) error {
			_, _ = faulty.Prune(ctx, Policy{Keep: 1}) // it may fail
			return lost(base, truth, spare...)
		})
		eachStray(t, base, func(faulty, truth *Repository) error {
			_, _ = faulty.Verify(ctx, "", nil)
			if p := must(truth.Prune(ctx, Policy{Keep: 1})); names(p.Deleted) != "expired damaged" {
				return fmt.Errorf("after a verify, a prune deletes %q", names(p.Deleted))
			}
			return lost(base, truth, spare...)
		})
		last := newCheckpoint(t, 2, "last")
		eachStray(t, base, func(faulty, truth *Repository) error {
			finished, err := last.upload(ctx, faulty, running)
			if err == nil && !finished {
				return errors.New("all members have succeeded, but the next prune would delete the backup as unfinished")
			}
			return nil
		})
	})
}

func TestOneWrongAnswerHidesNoPrune(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, base := t.Context(), inMemory()
		check(t, base.write(ctx, prunesDir+"/"+newID(), nil))
		eachStray(t, base, func(faulty, _ *Repository) error {
			if _, err := faulty.Prune(ctx, Policy{}); err == nil {
				return errors.New("two prunes ran at once")
			}
			return nil
		})
		eachStray(t, base, func(faulty, _ *Repository) error {
			short, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			if faulty.awaitPrunes(short) == nil {
				return errors.New("a backup did not wait for the prune")
			}
			return nil
		})
	})
}

// hiding returns a repository in which no read finds the keys with some names, although listings show them.
func (r *Repository) hiding(names ...string) *Repository {
	return r.with(func(op, key string) error {
		if op == "get" && slices.Contains(names, path.Base(key)) {
			return objectstore.ErrAbsent
		}
		return nil
	})
}

func TestListedKeyThatIsNotFoundStopsAPrune(t *testing.T) {
	ctx, r := t.Context(), inMemory()
	b := save(t, r, record("a", "monday", 1), "x")
	running := must(r.Begin(ctx, record("a", "tuesday", 2, 3)))
	must(newCheckpoint(t, 2, "y").upload(ctx, r, running))
	must(r.Join(ctx, running.Ref(), 3))
	for _, hidden := range [][]string{{finishedName}, {finishedName, begunName}, {hexID(1) + manifestSuffix}, {hexID(2) + manifestSuffix}} {
		_, err := r.hiding(hidden...).Prune(ctx, Policy{Keep: 14})
		wantError(t, err, "nothing was deleted")
	}
	wantWhole(t, r, "monday")
	must(r.hiding(finishedName).Prune(ctx, Policy{Names: []string{b.Ref()}}))
	if left := storetest.Keys(r.store, filesDir); !slices.Equal(left, []string{keyOf("y")}) {
		t.Errorf("a prune by name has left %q", left)
	}
}

func TestVersionThatIsNotFoundIsNotOverwritten(t *testing.T) {
	ctx, base := t.Context(), inMemory()
	check(t, base.write(ctx, versionKey, fmt.Appendf(nil, `{"version":%d}`, encryptedVersion)))
	eachStray(t, base, func(faulty, truth *Repository) error {
		if faulty.prepare(ctx) == nil || must(truth.version(ctx)) != encryptedVersion {
			return errors.New("the repository accepts backups that are not encrypted")
		}
		return nil
	})
	save(t, base, record("a", "monday", 1), "x")
	wantError(t, base.hiding(versionKey).prepare(ctx), "has backups, but its repository.json was not found")

	foreign := inMemory()
	check(t, foreign.write(ctx, "backups/mysql/dump.sql", nil))
	check(t, foreign.prepare(ctx))
}

func TestUnmountedDirectoryIsNotAnEmptyRepository(t *testing.T) {
	ctx, dir := t.Context(), filepath.Join(t.TempDir(), "mount")
	created := must(Create(ctx, dir, Options{}))
	save(t, created, record("a", "monday", 1), "x")
	for _, r := range []*Repository{created, must(Open(ctx, dir, Options{}))} {
		check(t, os.Rename(dir, dir+".disk"))
		check(t, os.Mkdir(dir, 0o700))
		if all, err := r.List(ctx); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("list: %v, %v", all, err)
		}
		if _, err := r.Prune(ctx, Policy{}); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("prune: %v", err)
		}
		check(t, os.Remove(dir)) // it is still empty
		check(t, os.Rename(dir+".disk", dir))
		wantWhole(t, r, "monday")
	}
}
