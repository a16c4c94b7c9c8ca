package repository

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/test/storetest"
)

func TestPrunePolicy(t *testing.T) {
	const day = 24 * time.Hour
	for _, c := range []struct {
		policy  Policy
		deleted string
	}{
		{Policy{}, "dead"},
		{Policy{Keep: 3}, "a1 dead"},
		{Policy{Keep: 1}, "a1 a2 dead"}, // a4 lacks a member, so a3 stays
		{Policy{OlderThan: time.Second}, "a1 a2 dead"},
		{Policy{OlderThan: 3*day + time.Hour}, "a1 dead"},
		{Policy{Keep: 1, OlderThan: 3*day + time.Hour}, "a1 dead"},
		{Policy{Keep: 4, OlderThan: time.Second}, "dead"},
		{Policy{Names: []string{"b1", "a4"}}, "b1 a4 dead"},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, r := t.Context(), inMemory()
			for _, name := range []string{"b1", "a1", "a2", "a3", "a4"} {
				b := record(name[:1], name, 1)
				if name == "a4" {
					b.Missing = []Member{{Node: 2}}
				}
				save(t, r, b, name, "shared")
				time.Sleep(day)
			}
			must(newCheckpoint(t, 1, "dead").upload(ctx, r, must(r.Begin(ctx, record("a", "dead", 1, 2)))))
			time.Sleep(day)
			must(r.Begin(ctx, record("a", "starting", 1)))
			want := len(strings.Fields(c.deleted))
			for _, c.policy.DryRun = range []bool{true, false} {
				if p := must(r.Prune(ctx, c.policy)); names(p.Deleted) != c.deleted || p.Files != want {
					t.Errorf("%+v deletes %q and %d files; want %q", c.policy, names(p.Deleted), p.Files, c.deleted)
				}
			}
			if left, files := must(r.List(ctx)), storetest.Keys(r.store, filesDir); len(left) != 7-want || len(files) != 7-want || len(must(r.Verify(ctx, "", nil)).Damages) > 0 {
				t.Errorf("%+v leaves %q and %d files", c.policy, names(left), len(files))
			}
		})
	}
}

func TestExtraBackupsDoNotShortenTheHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := inMemory()
		for _, name := range []string{"extra1", "daily1", "daily2", "extra2", "extra3", "daily3", "extra4"} {
			b := record("a", name, 1)
			b.Extra = strings.HasPrefix(name, "extra")
			save(t, r, b, name)
			time.Sleep(time.Hour)
		}
		if got := names(must(r.Prune(t.Context(), Policy{Keep: 2})).Deleted); got != "extra1 daily1" {
			t.Errorf("deleted %q", got)
		}
	})
}

func TestClockJumpExpiresNoBackup(t *testing.T) {
	const day, year = 24 * time.Hour, 365 * 24 * time.Hour
	for name, c := range map[string]struct{ nodeLead, storageLead time.Duration }{
		"no jump": {}, "the storage": {0, year}, "the node": {year, 0}, "one machine": {year, year}, "backwards": {-year, -year},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := inMemory()
			for i := range 8 {
				b := record("a", fmt.Sprint(i), 1)
				if i >= 6 {
					b.Began = b.Began.Add(c.nodeLead)
				}
				save(t, r, b)
				time.Sleep(day)
			}
			plan := must(r.planPrune(t.Context(), Policy{OlderThan: 5*day + time.Hour}, time.Now().Add(c.storageLead), nil))
			if got := names(plan.Deleted); !strings.HasPrefix("0 1", got) || name == "no jump" && got != "0 1" {
				t.Errorf("%s: the prune deletes %q", name, got)
			}
		})
	}
}

func TestPruneNeverChoosesAmongClusters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, r := t.Context(), inMemory()
		shop, blog := newNamesake(t, r, "same", 1), newNamesake(t, r, "same", 2)
		for _, name := range []string{"year-end", "monday", "tuesday"} {
			shop.save(name)
		}
		_, err := r.Prune(ctx, Policy{Keep: 1, Caller: "blog"})
		wantError(t, err, "no backup of a cluster named blog")

		blog.report.Ring = "other" // so that it may repeat a name
		for _, name := range []string{"sunday", "monday", "nightly-1", "nightly-2"} {
			blog.save(name)
		}
		for _, p := range []Policy{
			{Keep: 1}, {Keep: 1, DryRun: true}, {OlderThan: time.Second}, {Keep: 1, Caller: "rondo"}, {Keep: 1, Names: []string{"sunday"}},
			{Keep: 1, Cluster: "rondo"}, {Keep: 1, Cluster: hexID(3)},
		} {
			_, err := r.Prune(ctx, p)
			wantError(t, err, "--cluster "+hexID(2))
		}
		_, err = r.Prune(ctx, Policy{Cluster: hexID(2), Names: []string{"year-end"}})
		wantError(t, err, "no backup named")
		must(r.Prune(ctx, Policy{Cluster: hexID(2), Names: []string{"monday"}}))
		wantWhole(t, r, "year-end monday tuesday sunday nightly-1 nightly-2")
		must(r.Prune(ctx, Policy{Cluster: hexID(2), Keep: 1}))
		wantWhole(t, r, "year-end monday tuesday nightly-2")
	})
}

// Two clusters make backups that often need a file again which only an expired backup has, while two prunes run all the time.
func TestPrunesBesideBackups(t *testing.T) {
	var members [3][2]checkpoint
	for i := range members {
		members[i] = [2]checkpoint{newCheckpoint(t, 1, fmt.Sprint("one", i)), newCheckpoint(t, 2, fmt.Sprint("two", i), "always")}
	}
	seeds := uint64(40)
	if testing.Short() {
		seeds = 6
	}
	for seed := range seeds {
		synctest.Test(t, func(t *testing.T) {
			ctx, truth := t.Context(), inMemory()
			var mu sync.Mutex
			random := rand.New(rand.NewPCG(seed, 0))
			pick := func(n int) int { mu.Lock(); defer mu.Unlock(); return random.IntN(n) }
			r := truth.with(func(string, string) error {
				time.Sleep(time.Millisecond << pick(11))
				return nil
			})
			var rings, prunes sync.WaitGroup
			var over atomic.Bool
			for range 2 {
				prunes.Go(func() {
					for !over.Load() {
						if _, err := r.Prune(ctx, Policy{Keep: 1}); err != nil && !errors.Is(err, ErrBusy) {
							t.Errorf("seed %d: %v", seed, err)
						}
						time.Sleep(time.Duration(pick(5000)) * time.Millisecond)
					}
				})
			}
			for _, ring := range []string{"a", "b"} {
				rings.Go(func() {
					for i := range 6 {
						b := must(r.Begin(ctx, record(ring, fmt.Sprint(i), 1, 2)))
						// As in a cluster, all members join before any of them uploads.
						chosen := members[pick(3)]
						var joined [len(chosen)]*Upload
						for i, c := range chosen {
							joined[i] = must(r.Join(ctx, b.Ref(), c.manifest.Node))
						}
						var uploads sync.WaitGroup
						for i, c := range chosen {
							uploads.Go(func() { must(joined[i].Run(ctx, c.dir, c.take)) })
						}
						uploads.Wait()
						if v, err := truth.Verify(ctx, b.Ref(), nil); err != nil || len(v.Damages) > 0 {
							t.Errorf("seed %d: %+v, %v", seed, v, err)
						}
					}
				})
			}
			rings.Wait()
			over.Store(true)
			prunes.Wait()
			if v := must(truth.Verify(ctx, "", nil)); len(v.Damages) > 0 {
				t.Errorf("seed %d: %+v", seed, v)
			}
		})
	}
}

// A prune that dies at any point leaves no damaged backup, and delays the next backup and the next prune only for a while.
func TestPruneDies(t *testing.T) {
	for survived, done := int64(0), false; !done; survived++ {
		synctest.Test(t, func(t *testing.T) {
			ctx, r := t.Context(), inMemory()
			save(t, r, record("a", "old", 1), "x", "y")
			time.Sleep(time.Hour)
			save(t, r, record("a", "new", 1), "z")
			var removes atomic.Int64
			_, err := r.with(func(op, _ string) error {
				if op == "remove" && removes.Add(1) > survived || op == "put" && removes.Load() > survived {
					return errors.New("killed")
				}
				return nil
			}).Prune(ctx, Policy{Keep: 1})
			if done = err == nil; len(must(r.Verify(ctx, "", nil)).Damages) > 0 {
				t.Errorf("damage after %d deletes", survived)
			}
			if _, err := r.Prune(ctx, Policy{}); !errors.Is(err, ErrBusy) {
				t.Errorf("beside the marker of the dead prune: %v", err)
			}
			save(t, r, record("a", "next", 1), "x")
			must(r.Prune(ctx, Policy{Keep: 1}))
			if wantWhole(t, r, "next"); len(storetest.Keys(r.store, filesDir)) != 1 {
				t.Errorf("left: %q", storetest.Keys(r.store, filesDir))
			}
		})
	}
}

func TestPruneThatLostItsMarkerDeletesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := inMemory()
		check(t, r.write(t.Context(), keyOf("x"), []byte("x")))
		var cut atomic.Bool
		_, err := r.with(func(op, key string) error {
			if op == "list" && key == filesDir { // it has read the manifests, and is cut off while a backup skips the file
				cut.Store(true)
				save(t, r, record("a", "monday", 1), "x")
				cut.Store(false)
				time.Sleep(2 * beat)
			}
			if op == "put" && cut.Load() {
				return errors.New("cut off")
			}
			return nil
		}).Prune(t.Context(), Policy{})
		wantError(t, err, "has stopped")
		wantWhole(t, r, "monday")
	})
}

func TestBackupThatWasTakenForDeadFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, r := t.Context(), inMemory()
		var cut atomic.Bool
		_, err := newCheckpoint(t, 1, "x").upload(ctx, r.with(func(op, key string) error {
			if op == "put" && key == keyOf("x") {
				cut.Store(true)
				time.Sleep(2 * lease)
				must(r.Prune(ctx, Policy{}))
				cut.Store(false)
			}
			if cut.Load() {
				return errors.New("cut off")
			}
			return nil
		}), must(r.Begin(ctx, record("a", "monday", 1))))
		wantError(t, err, "a prune has deleted the backup")
		wantWhole(t, r, "")
	})
}

func TestWrongClocksKeepTheOrderOfBackups(t *testing.T) {
	const year = 365 * 24 * time.Hour
	synctest.Test(t, func(t *testing.T) {
		ctx, r := t.Context(), inMemory()
		for i, ahead := range []time.Duration{0, -year, year, 0, -year, 0} {
			time.Sleep(time.Hour)
			b := record("a", fmt.Sprint(i), 1)
			b.Began = b.Began.Add(ahead)
			save(t, r, b)
			if got := must(r.Find(ctx, Latest)); got.Name != b.Name {
				t.Errorf("the latest backup is %s, want %s", got.Name, b.Name)
			}
		}
		if kept := names(must(r.Prune(ctx, Policy{Keep: 2})).Kept); kept != "4 5" {
			t.Errorf("a prune keeps %q", kept)
		}
	})
}
