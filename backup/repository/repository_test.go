package repository

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/backup"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/objectstore"
	"github.com/rondokv/rondo/test/storetest"
)

func TestBackupIsFinishedByItsLastMember(t *testing.T) {
	ctx, location := t.Context(), filepath.Join(t.TempDir(), "repository")
	if _, err := Open(ctx, location, Options{}); !errors.Is(err, ErrNoRepository) || Exists(location) {
		t.Fatalf("before Create: %v", err)
	}
	r := must(Create(ctx, location, Options{}))
	b := must(r.Begin(ctx, record("a", "monday", 1, 2)))
	if must(newCheckpoint(t, 1, "x", "same", "same", "").upload(ctx, r, b)) {
		t.Error("finished with one member of two")
	}
	_, err := r.Find(ctx, "monday")
	wantError(t, err, "is unfinished")
	if !must(newCheckpoint(t, 2, "y", "same").upload(ctx, r, b)) {
		t.Error("unfinished with both members")
	}
	r = must(Open(ctx, location, Options{}))
	if b := must(r.Find(ctx, Latest)); b.Bytes() != 14 || len(storetest.Keys(r.store, filesDir)) != 4 || len(storetest.Keys(r.store, backupsDir)) != 4 {
		t.Errorf("%+v: %q %q", b, storetest.Keys(r.store, filesDir), storetest.Keys(r.store, backupsDir))
	}
	dir, done := filepath.Join(t.TempDir(), "new"), int64(0)
	check(t, r.Fetch(ctx, "monday", 1, Target{Dir: dir, Progress: func(n, _ int64) { done = n }}))
	if err := backup.Check(ctx, dir, func(int64, int64) {}); err != nil || done != 9 {
		t.Errorf("fetched %d bytes: %v", done, err)
	}
	wantError(t, r.Fetch(ctx, "monday", 3, Target{Dir: t.TempDir()}), "is not in the backup")
	check(t, r.write(ctx, versionKey, []byte(`{"version":3}`)))
	_, err = Create(ctx, location, Options{})
	wantError(t, err, "needs a newer rondo")
}

func TestFind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := inMemory()
		add := func(cluster, ring, name string) Backup {
			time.Sleep(time.Hour)
			b := record(ring, name, object.NodeID(cluster[0]))
			b.Cluster = cluster
			return save(t, r, b)
		}
		old, restored := add("a", "a1", "monday"), add("a", "a2", "monday")
		must(r.Begin(t.Context(), record("a2", "tuesday", 1)))
		if got := must(r.Find(t.Context(), Latest)); got.ID != restored.ID {
			t.Errorf("latest: %+v", got)
		}
		other := add("b", "b1", "friday")
		for name, want := range map[string]Backup{old.Ref(): old, "latest@a": restored, "latest@b": other, "friday": other} {
			if got := must(r.Find(t.Context(), name)); got.ID != want.ID {
				t.Errorf("%s: %+v", name, got)
			}
		}
		for name, text := range map[string]string{Latest: "several clusters", "monday": old.Ref(), "tuesday": "unfinished", "../x": "no backup named", "": "no backup named"} {
			_, err := r.Find(t.Context(), name)
			wantError(t, err, text)
		}
	})
}

func TestDamageIsFoundAndRepaired(t *testing.T) {
	for name, harm := range map[string]func(*Repository) error{
		"changed": func(r *Repository) error { return r.write(t.Context(), keyOf("shared"), []byte("Shared")) },
		"longer":  func(r *Repository) error { return r.write(t.Context(), keyOf("shared"), []byte("shared!")) },
		"missing": func(r *Repository) error { return r.remove(t.Context(), keyOf("shared")) },
	} {
		t.Run(name, func(t *testing.T) {
			ctx, r := t.Context(), inMemory()
			save(t, r, record("a", "a", 1), "own")
			save(t, r, record("a", "b", 1), "shared")
			save(t, r, record("a", "c", 1), "shared", "more")
			check(t, harm(r))
			dir := t.TempDir()
			if err := r.Fetch(ctx, "c", 1, Target{Dir: dir}); !errors.Is(err, ErrDamaged) || len(must(os.ReadDir(dir))) > 0 {
				t.Errorf("fetch: %v", err)
			}
			if v := must(r.Verify(ctx, "a", nil)); len(v.Damages) > 0 || v.Files != 1 {
				t.Errorf("a whole backup: %+v", v)
			}
			if v := must(r.Verify(ctx, "c", nil)); len(v.Damages) != 1 || v.Damages[0].Key != keyOf("shared") || names(v.Damages[0].Backups) != "b c" {
				t.Errorf("a damaged backup: %+v", v)
			}
			if p := must(r.Prune(ctx, Policy{Keep: 1, DryRun: true})); names(p.Kept) != "a c" {
				t.Errorf("a prune keeps %q, and must keep the last whole backup", names(p.Kept))
			}
			save(t, r, record("a", "d", 1), "shared")
			if marks := storetest.Keys(r.store, damagedDir); marks != nil {
				t.Errorf("marks are left: %q", marks)
			}
			wantWhole(t, r, "a b c d")
		})
	}
}

func TestDamagedRecordsStopAPrune(t *testing.T) {
	for _, name := range []string{finishedName, hexID(1) + manifestSuffix} {
		ctx, r := t.Context(), inMemory()
		b := save(t, r, record("a", "monday", 1), "x")
		check(t, r.write(ctx, b.key(name), []byte(strings.Replace(string(must(r.read(ctx, b.key(name)))), "1,", "2,", 1))))
		if v := must(r.Verify(ctx, "", nil)); len(v.Damages) != 1 || v.Damages[0].Key != b.key(name) {
			t.Errorf("%s: %+v", name, v)
		}
		if _, err := r.Prune(ctx, Policy{}); len(storetest.Keys(r.store, filesDir)) != 1 {
			t.Errorf("%s: the prune has deleted a file: %v", name, err)
		}
		if p := must(r.Prune(ctx, Policy{Names: []string{b.Ref()}})); p.Files != 1 || storetest.Keys(r.store, backupsDir) != nil {
			t.Errorf("%s: by name: %+v", name, p)
		}
	}
}

// The manifests have valid checksums: whoever can write to a repository can compute them.
func TestNamesFromARepositoryAreNotTrusted(t *testing.T) {
	sum := sumOf([]byte("x"))
	for _, f := range []backup.File{{Name: "../../escaped", SHA256: sum}, {Name: "..", SHA256: sum}, {Name: "/escaped", SHA256: sum}, {Name: "a", SHA256: "../x"}, {Name: "a"}} {
		ctx, r, top := t.Context(), inMemory(), t.TempDir()
		b := save(t, r, record("a", "monday", 1), "x")
		f.Bytes = 1
		check(t, r.write(ctx, b.nodeKey(1, manifestSuffix), must((&backup.Manifest{Version: 3, Node: 1, Files: []backup.File{f}}).Encode())))
		check(t, r.writeRecord(ctx, b, finishedName))
		if err := r.Fetch(ctx, "monday", 1, Target{Dir: filepath.Join(top, "dir")}); !errors.Is(err, ErrDamaged) || len(must(os.ReadDir(top))) > 0 {
			t.Errorf("%+v: %v", f, err)
		}
	}
	r, foreign := inMemory(), []string{"backups/..@0123456789ab/x", "backups/a@0123456789ab/../../x", "backups/notes/x", "files/notes", "files/00/" + sum}
	for _, key := range foreign {
		check(t, r.write(t.Context(), key, nil))
	}
	if p := must(r.Prune(t.Context(), Policy{})); len(p.Deleted)+len(p.Kept) > 0 || len(storetest.Keys(r.store, backupsDir))+len(storetest.Keys(r.store, filesDir)) != len(foreign) {
		t.Errorf("a prune has touched foreign keys: %+v", p)
	}
}

func TestChangedLocalFileIsNotStored(t *testing.T) {
	r, c := inMemory(), newCheckpoint(t, 1, "good")
	check(t, os.WriteFile(filepath.Join(backup.Rows(c.dir), c.manifest.Files[0].Name), []byte("evil"), 0o600))
	if _, err := c.upload(t.Context(), r, must(r.Begin(t.Context(), record("a", "monday", 1)))); !errors.Is(err, ErrChanged) || storetest.Keys(r.store, filesDir) != nil {
		t.Errorf("%v: %q", err, storetest.Keys(r.store, filesDir))
	}
}

func TestUploadRetriesOnlyTransientFailures(t *testing.T) {
	lost := objectstore.TransientError{Cause: errors.New("lost")}
	for _, c := range []struct {
		err      error
		lasts    time.Duration
		want     string
		attempts int64 // 0: several
	}{{lost, objectstore.Patience / 2, "", 0}, {lost, time.Hour, "lost", 0}, {syscall.ENOSPC, time.Hour, "disk is full", 1}} {
		synctest.Test(t, func(t *testing.T) {
			var attempts atomic.Int64
			until := time.Now().Add(c.lasts)
			r := inMemory().with(func(op, key string) error {
				if op == "put" && key == keyOf("x") && attempts.Add(1) > 0 && time.Now().Before(until) {
					return c.err
				}
				return nil
			})
			finished, err := newCheckpoint(t, 1, "x").upload(t.Context(), r, must(r.Begin(t.Context(), record("a", "monday", 1))))
			if finished != (c.want == "") || (attempts.Load() == 1) != (c.attempts == 1) || must(r.List(t.Context()))[0].Running {
				t.Errorf("%v: finished %v after %d attempts", c.err, finished, attempts.Load())
			}
			if c.want != "" {
				wantError(t, err, c.want)
			}
		})
	}
}

func TestSlowUploadKeepsToItsRateAndStaysAlive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, r, c := t.Context(), inMemory(), newCheckpoint(t, 1, strings.Repeat("a", 300), strings.Repeat("b", 300), "old")
		save(t, r, record("a", "monday", 1), "old")
		u := must(r.Join(ctx, must(r.Begin(ctx, record("a", "tuesday", 1))).Ref(), 1))
		var progress []int64
		u.Rate, u.Progress = func() int64 { return 1 }, func(stored, uploaded int64) { progress = []int64{stored, uploaded} }
		go func() {
			time.Sleep(2 * lease)
			// The file that the upload has skipped is found damaged meanwhile.
			_ = r.write(ctx, keyOf("old"), []byte("odd"))
			must(r.Verify(ctx, "", nil))
			must(r.Prune(ctx, Policy{}))
		}()
		began := time.Now()
		must(u.Run(ctx, c.dir, c.take))
		if took := time.Since(began).Round(time.Second); took != 603*time.Second || !slices.Equal(progress, []int64{603, 603}) {
			t.Errorf("took %v on the test's clock; progress %v", took, progress)
		}
		if v := must(r.Verify(ctx, "tuesday", nil)); len(v.Damages) > 0 {
			t.Error(v.Damages)
		}
	})
}
