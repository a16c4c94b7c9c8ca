package repository

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/backup/archive"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/objectstore"
	"github.com/rondokv/rondo/test/storetest"
)

// paged counts the pages of walks, as S3 bills them. With throttle, it refuses the third page of each walk.
type paged struct {
	objectstore.Store
	pages    atomic.Int64
	removes  atomic.Int64 // of single keys
	throttle bool
}

func (p *paged) Remove(ctx context.Context, key string) error {
	p.removes.Add(1)
	return p.Store.Remove(ctx, key)
}

func (p *paged) Walk(ctx context.Context, dir, after string, fn func(objectstore.Entry) bool) (refusal error) {
	p.pages.Add(1)
	keys := 0
	err := p.Store.Walk(ctx, dir, after, func(e objectstore.Entry) bool {
		if keys++; keys > 2*pageKeys && p.throttle {
			refusal = objectstore.TransientError{Cause: errors.New("SlowDown")}
			return false
		} else if keys%pageKeys == 0 {
			p.pages.Add(1)
		}
		return fn(e)
	})
	return errors.Join(err, refusal)
}

func TestLongArchiveIsListedInPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const old = 20 * pageKeys
		ctx, r := t.Context(), inMemory()
		a := newArchiver(t, r, "a")
		a.backUp("monday")
		for range old {
			time.Sleep(5 * time.Second)
			must(r.PutSegment(ctx, "a", a.report.Next(), []byte("-")))
			a.report.Uploaded(archive.Summary{Latest: a.now() - 1})
			a.report.Advance(a.now())
		}
		a.write("a")
		a.backUp("tuesday")
		a.write("bc")
		store := &paged{Store: r.store}
		r.store = store
		if wantRestore(t, r, Query{}, "tuesday:abc."); store.pages.Load() > 12 {
			t.Errorf("a restore has listed %d pages", store.pages.Load())
		}
		store.throttle = true
		if ranges := must(r.Archives(ctx, must(r.List(ctx))))[0].Bases[0].Ranges; len(ranges) != 1 || ranges[0].To != a.now() {
			t.Errorf("the first backup has the ranges %v", ranges)
		}
		if v := must(r.Verify(ctx, "", nil)); v.Files != old+3 || len(v.Damages) > 0 {
			t.Errorf("verify has read %d files, and found %v", v.Files, v.Damages)
		}
		if p := must(r.Prune(ctx, Policy{Keep: 1})); p.Files != old || len(storetest.Keys(r.store, segmentsDir)) != 3 {
			t.Errorf("the prune has deleted %d files", p.Files)
		}
		if store.removes.Load() > 2*old/pageKeys {
			t.Errorf("the prune has deleted %d keys one by one", store.removes.Load())
		}
	})
}

// locked returns a repository that refuses deletes, and fails the test if a key gets too many versions.
func (r *Repository) locked(t *testing.T, before func(op, key string)) *Repository {
	var mu sync.Mutex
	versions := map[string]int{}
	return r.with(func(op, key string) error {
		before(op, key)
		mu.Lock()
		defer mu.Unlock()
		switch op {
		case "put":
			if versions[key]++; versions[key] == maxVersions+2 { // retire adds a version
				t.Errorf("%s has too many versions", key)
			}
		case "remove":
			return errors.New("AccessDenied")
		}
		return nil
	})
}

func TestReportsChangeTheirKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, r := t.Context(), inMemory()
		a := newArchiver(t, r.locked(t, func(string, string) {}), "a")
		a.backUp("monday")
		a.write(strings.Repeat("a", 3*maxVersions))
		for range 3 * pageKeys { // lives of the node
			a.writer.series.writes = maxVersions
			a.vouch()
		}
		a.write("b")
		store := &paged{Store: r.store}
		if wantRestore(t, &Repository{store: store, keys: r.keys}, Query{}, "aab."); store.pages.Load() > 10 {
			t.Errorf("a restore has listed %d pages", store.pages.Load())
		}
		must(r.Prune(ctx, Policy{}))
		wantKeys := func(want int) {
			t.Helper()
			if keys := storetest.Keys(r.store, reportsDir); len(keys) != want {
				t.Errorf("%d reports are left; want %d", len(keys), want)
			}
		}
		wantKeys(keptKeys)
		a.writer, _, _ = r.Reporter(ctx, "a", 1)
		a.write("c")
		wantKeys(keptKeys)
		wantRestore(t, r, Query{}, "abc.")

		a.report = archive.NewReport("refounded", 1)
		for range 2*maxVersions + 1 {
			a.vouch()
		}
		wantKeys(2 * keptKeys)
	})
}

func TestNewerKeyOfAReportCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, r := t.Context(), inMemory()
		a := newArchiver(t, r, "a")
		a.backUp("monday")
		check(t, r.writeSealed(ctx, reportPrefix("a", 1)+".json", a.report)) // as release 0.7 does
		a.write("a")
		wantRestore(t, r, Query{}, "monday:a.")
		a.writer = &Reporter{series{repo: inMemory(), limit: maxVersions}} // the node goes back to release 0.7
		a.write("b")
		check(t, r.writeSealed(ctx, reportPrefix("a", 1)+".json", a.report))
		wantRestore(t, r, Query{}, "monday:ab.")
	})
}

func TestMarkersInABucketThatRefusesDeletes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, truth := t.Context(), inMemory()
		r := truth.locked(t, func(op, key string) {
			for i := 0; op == "put" && key == keyOf("slow") && i < 3*maxVersions; i++ {
				if time.Sleep(beat); !must(truth.List(ctx))[1].Running {
					t.Fatalf("the backup seems dead after %d beats", i)
				}
			}
		})
		save(t, r, record("a", "monday", 1), "x")
		time.Sleep(time.Second)
		save(t, r, record("a", "tuesday", 1), "slow")
		_, err := r.Prune(ctx, Policy{Keep: 1})
		wantError(t, err, "AccessDenied")
		began := time.Now()
		if save(t, r, record("a", "wednesday", 1), "y"); time.Since(began) > 0 {
			t.Error("a backup has waited for the prune that has ended")
		}
		wantWhole(t, r, "monday tuesday wednesday")
	})
}

func TestPruneByAgeKeepsItsWindow(t *testing.T) {
	for age, kept := range map[time.Duration]string{time.Minute: "c d", 5 * time.Minute: "b c d", 9 * time.Minute: "a b c d"} {
		synctest.Test(t, func(t *testing.T) {
			r := inMemory()
			a := newArchiver(t, r, "a")
			for _, name := range []string{"a", "b", "c", "d"} {
				a.backUp(name)
				a.write("xy")
			}
			start := time.Now().Add(-age)
			for _, dryRun := range []bool{true, false} {
				p := must(r.Prune(t.Context(), Policy{OlderThan: age, DryRun: dryRun}))
				if names(p.Kept) != kept || len(p.Earliest) != 1 || p.Earliest[0].Time.After(start) {
					t.Fatalf("a prune of %v keeps %q, from %v", age, names(p.Kept), p.Earliest)
				}
				wantRestore(t, r, Query{At: p.Earliest[0].Time}, kept[:1]+":")
			}
			wantRestore(t, r, Query{At: start}, kept[2:3]+":") // the backup before it stays, because one pause does not count
		})
	}
}

// survey does what a node does, and returns the coverage.
func (a *archiver) survey() Coverage {
	s := must(a.repo.Survey(a.t.Context(), a.report))
	a.report.Lose(s.Lost)
	a.vouch()
	return s.Coverage(a.report, new(archive.News))
}

func TestBackupAfterALostSegmentBeginsARange(t *testing.T) {
	for _, later := range []int{0, 1, pageKeys} {
		synctest.Test(t, func(t *testing.T) {
			ctx, r := t.Context(), inMemory()
			a := newArchiver(t, r, "a")
			a.backUp("monday")
			a.write("abc")
			if c := a.survey(); !c.Growing || c.Restorable != a.now() {
				t.Errorf("at first: %+v", c)
			}
			lostAt, key := a.now(), slices.Max(storetest.Keys(r.store, segmentsDir))
			a.write(strings.Repeat("-", later))
			if check(t, r.remove(ctx, key)); later > 0 {
				check(t, r.write(ctx, key, []byte("garbage")))
				must(r.Verify(ctx, "", nil))
			}
			if c := a.survey(); c.Growing || c.Restorable >= lostAt {
				t.Errorf("%d segments after the loss: %+v", later, c)
			}
			time.Sleep(time.Second)
			a.backUp("tuesday")
			a.write("d")
			if c := a.survey(); !c.Growing || c.Restorable != a.now() {
				t.Errorf("after the next backup: %+v", c)
			}
			wantRestore(t, r, Query{}, "d.")
		})
	}
}

// slowBatches takes a second for each batch.
type slowBatches struct{ objectstore.Store }

func (s slowBatches) RemoveBatch(ctx context.Context, keys []string) []string {
	time.Sleep(time.Second)
	return s.Store.RemoveBatch(ctx, keys)
}

func TestPruneDeletesTheSegmentsOfSeveralNodesAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := inMemory()
		for node := range object.NodeID(3) {
			newNamesake(t, r, "a", node+1).upload("abcd")
		}
		time.Sleep(time.Hour)
		r.store = slowBatches{r.store}
		began := time.Now()
		if p := must(r.Prune(t.Context(), Policy{})); p.Files != 12 || time.Since(began) != time.Second {
			t.Errorf("the prune has deleted %d segments in %v", p.Files, time.Since(began))
		}
	})
}

func TestPruneDeletesTheOldSegmentsOfANodeWithoutReports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, r := t.Context(), inMemory()
		c := newNamesake(t, r, "a", 1)
		must(r.PutSegment(ctx, "a", archive.Segment{Node: 2, Number: 1}, []byte("of a former member")))
		time.Sleep(time.Hour)
		c.save("base")
		must(r.PutSegment(ctx, "a", archive.Segment{Node: 3, Number: 1}, []byte("of a member that has yet to report")))
		time.Sleep(time.Hour)
		c.upload("")
		must(r.Prune(ctx, Policy{}))
		if left := storetest.Keys(r.store, segmentsDir); len(left) != 1 || !strings.Contains(left[0], "/"+hexID(3)+"/") {
			t.Errorf("%q are left", left)
		}
	})
}
