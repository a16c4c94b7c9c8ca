package repository

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/objectstore"
	"github.com/rondokv/rondo/test/storetest"
)

const retention = 24 * time.Hour

// retaining returns a repository that refuses to replace or delete a key during the retention period. REQUIRES: r is in memory.
func (r *Repository) retaining() *Repository {
	m := r.store.(*memory)
	return r.with(func(op, key string) error {
		m.mu.Lock()
		defer m.mu.Unlock()
		if _, exists := m.data[key]; exists && (op == "put" || op == "remove") && time.Since(m.written[key]) < retention {
			return objectstore.ErrRetained
		}
		return nil
	})
}

// forgetful stores each key, but loses the reply to the first request for it.
type forgetful struct{ objectstore.Store }

func (f forgetful) Put(ctx context.Context, key string, size int64, r io.Reader) error {
	err := f.Store.Put(ctx, key, size, r)
	if err == nil && !strings.HasSuffix(key, runningSuffix) {
		return objectstore.TransientError{Cause: errors.New("lost")}
	}
	return err
}

func TestRetentionAllowsRepeatedWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, r := t.Context(), inMemory().retaining()
		r.store = forgetful{r.store}
		b := must(r.Begin(ctx, record("a", "monday", 1)))
		must(r.Join(ctx, b.Ref(), 1)) // the leader asks again after a timeout
		must(newCheckpoint(t, 1, "x").upload(ctx, r, b))
		wantWhole(t, r, "monday")
		if err := r.write(ctx, b.key(begunName), []byte("other")); !errors.Is(err, objectstore.ErrRetained) {
			t.Errorf("a write of other bytes: %v", err)
		}
	})
}

func TestMarkersLiveAndEndWithRetention(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, r := t.Context(), inMemory().retaining()
		save(t, r.with(func(op, key string) error {
			if op == "put" && key == keyOf("slow") {
				if time.Sleep(3 * lease); !must(r.List(ctx))[0].Running {
					t.Error("the backup seems dead")
				}
			}
			return nil
		}), record("a", "monday", 1), "slow")

		prune := must(mark(ctx, r.pruneSeries(newID())))
		var waited atomic.Bool
		go func() { waited.Store(r.awaitPrunes(ctx) == nil) }()
		time.Sleep(3 * lease)
		if _, err := r.Prune(ctx, Policy{}); !errors.Is(err, ErrBusy) || waited.Load() {
			t.Errorf("beside a long prune, a prune returns %v, and a backup has stopped waiting: %v", err, waited.Load())
		}
		prune.release(ctx)
		if time.Sleep(beat); !waited.Load() {
			t.Error("a backup waits for a prune that has ended")
		}
		must(r.Prune(ctx, Policy{}))

		check(t, r.write(ctx, prunesDir+"/"+newID(), nil)) // of a killed prune
		for _, want := range []bool{true, false} {
			began := time.Now()
			if check(t, r.awaitPrunes(ctx)); time.Since(began) > 0 != want {
				t.Errorf("a backup has waited for %v", time.Since(began))
			}
		}
		time.Sleep(retention)
		must(r.Prune(ctx, Policy{}))
		if left := storetest.Keys(r.store, prunesDir); len(left) != 2 {
			t.Errorf("markers of earlier prunes are left: %q", left)
		}
	})
}

func TestPruneLeavesRetainedObjectsForLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, r := t.Context(), inMemory().retaining()
		save(t, r, record("a", "old", 1), "old", "shared")
		time.Sleep(retention)
		save(t, r, record("a", "young", 1), "shared")
		must(newCheckpoint(t, 1, "dead").upload(ctx, r, must(r.Begin(ctx, record("a", "dead", 1, 2)))))
		check(t, r.write(ctx, keyOf("unused"), []byte("unused")))
		time.Sleep(time.Hour)
		save(t, r, record("a", "new", 1), "new")

		p, err := r.Prune(ctx, Policy{Keep: 1})
		wantError(t, err, "young cannot be deleted yet")
		if names(p.Deleted) != "old" || p.Files != 1 {
			t.Errorf("deleted %q and %d files", names(p.Deleted), p.Files)
		}
		wantWhole(t, r, "young new")
		must(r.Prune(ctx, Policy{Keep: 2}))

		time.Sleep(retention)
		must(r.Prune(ctx, Policy{Keep: 1}))
		if wantWhole(t, r, "new"); len(storetest.Keys(r.store, filesDir)) != 1 {
			t.Errorf("left: %q", storetest.Keys(r.store, filesDir))
		}
	})
}

func TestArchiveWithRetention(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, r := t.Context(), inMemory().retaining()
		a := newArchiver(t, r, "a")
		a.backUp("monday")
		a.write("abc")
		time.Sleep(retention)
		a.write("def")
		wantRestore(t, r, Query{}, "monday:abcdef.")
		a.backUp("tuesday")
		a.write("g")
		if p := must(r.Prune(ctx, Policy{Keep: 1})); p.Files != 3 {
			t.Errorf("the prune has deleted %d segments; want the 3 old ones", p.Files)
		}
		wantRestore(t, r, Query{}, "fg.")
		if reports := storetest.Keys(r.store, reportsDir); len(reports) != 4 {
			t.Errorf("want only the 4 young reports: %q", reports)
		}
	})
}

func TestBackupReusesOnlyReadableFiles(t *testing.T) {
	for _, cause := range []error{objectstore.ErrArchived, errors.New("the KMS key is disabled")} {
		synctest.Test(t, func(t *testing.T) {
			ctx, truth := t.Context(), inMemory()
			save(t, truth, record("a", "january", 1), "cold", "warm")
			var uploaded atomic.Bool
			flaw := func(op, key string) error {
				switch {
				case op == "put" && key == keyOf("warm"):
					t.Error("a readable file is uploaded again")
				case op == "get" && key == keyOf("cold") && !uploaded.Load():
					return cause
				}
				return nil
			}
			retaining := truth.retaining().with(flaw)
			_, err := newCheckpoint(t, 1, "cold", "warm").upload(ctx, retaining, must(retaining.Begin(ctx, record("a", "may", 1))))
			if !errors.Is(err, cause) || !errors.Is(err, objectstore.ErrRetained) {
				t.Errorf("if the file cannot be replaced: %v", err)
			}

			r := truth.with(func(op, key string) error {
				uploaded.CompareAndSwap(false, op == "put" && key == keyOf("cold"))
				return flaw(op, key)
			})
			c := newCheckpoint(t, 1, "cold", "warm")
			u := must(r.Join(ctx, must(r.Begin(ctx, record("a", "june", 1))).Ref(), 1))
			if must(u.Run(ctx, c.dir, c.take)); !errors.Is(u.Unreadable, cause) {
				t.Errorf("the backup reports %v", u.Unreadable)
			}
			wantWhole(t, r, "january june")
		})
	}
}
