package repository

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/backup/archive"
	"github.com/rondokv/rondo/backup/encryption"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/objectstore"
	"github.com/rondokv/rondo/test/storetest"
)

// archiver is a standalone node of the cluster "rondo", on synctest's clock.
type archiver struct {
	t      *testing.T
	repo   *Repository
	report *archive.Report
	writer *Reporter
	era    object.Era
	behind time.Duration
}

func newArchiver(t *testing.T, r *Repository, ring string) *archiver {
	a := &archiver{t: t, repo: r, report: archive.NewReport(ring, 1)}
	if r.location == "memory" {
		check(t, r.write(t.Context(), versionKey, []byte(`{"version":1}`)))
	}
	var err error
	a.writer, _, err = r.Reporter(t.Context(), ring, 1)
	check(t, err)
	a.report.Begin(0)
	a.vouch()
	return a
}

func (a *archiver) now() object.HLC { return a.era.At(time.Now().Add(-a.behind).UnixMilli()) }

func (a *archiver) vouch() {
	a.report.Observe(a.now(), []object.NodeID{1}, 1)
	a.report.Advance(a.now())
	check(a.t, a.writer.Put(a.t.Context(), a.report))
}

// write uploads a segment for each letter, two minutes apart, and returns the time afterwards.
func (a *archiver) write(letters string) time.Time {
	for _, letter := range []byte(letters) {
		time.Sleep(2 * time.Minute)
		must(a.repo.PutSegment(a.t.Context(), a.report.Ring, a.report.Next(), []byte{letter}))
		a.report.Uploaded(archive.Summary{Latest: a.now() - 1})
		a.vouch()
	}
	return time.Now()
}

func (a *archiver) backUp(name string) {
	ctx, b, c := a.t.Context(), record(a.report.Ring, name, 1), newCheckpoint(a.t, 1)
	b.Cluster = "rondo"
	u := must(a.repo.Join(ctx, must(a.repo.Begin(ctx, b)).Ref(), 1))
	u.Checkpoint.Taken = archive.Period{From: a.now(), To: a.now()}
	must(u.Run(ctx, c.dir, c.take))
}

// wantRestore expects "base:letters.", or a part of an error.
func wantRestore(t *testing.T, r *Repository, q Query, want string) {
	t.Helper()
	var segments []archive.Segment
	b, p, err := r.FindAt(t.Context(), q)
	if err == nil {
		segments, err = r.Segments(t.Context(), b, p)
	}
	got := b.Name + ":"
	err = errors.Join(err, r.ReadSegments(t.Context(), b, segments, func(_ archive.Segment, content []byte) error { got += string(content); return nil }))
	if got += "."; err != nil {
		got = err.Error()
	}
	if !strings.Contains(got, want) {
		t.Errorf("%+v: %s; want %s", q, got, want)
	}
}

func TestTakenCoversAllMembers(t *testing.T) {
	for first, want := range map[archive.Period]archive.Period{{From: 3, To: 9}: {From: 3, To: 9}, {From: 6, To: 6}: {From: 5, To: 7}, {}: {}} {
		ctx, r := t.Context(), inMemory()
		b := must(r.Begin(ctx, record("a", "monday", 1, 2)))
		for i, taken := range []archive.Period{first, {From: 5, To: 7}} {
			c := newCheckpoint(t, object.NodeID(i+1))
			u := must(r.Join(ctx, b.Ref(), c.manifest.Node))
			u.Checkpoint.Taken = taken
			must(u.Run(ctx, c.dir, c.take))
		}
		if got := must(r.Find(ctx, Latest)).Taken; got != want {
			t.Errorf("with %v: %v", first, got)
		}
	}
}

func TestTimeChoosesTheBase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := inMemory()
		a := newArchiver(t, r, "old")
		first := a.write("ab")
		wantRestore(t, r, Query{}, "no restorable range")
		a.backUp("monday")
		second := a.write("cd")
		a.backUp("tuesday")
		end := a.write("efghijklmnopqrstuvw")
		wantRestore(t, r, Query{At: first}, "ranges\nrestorable  2000-01-01T00:04:00.001Z to 2000-01-01T00:46:00.000Z")
		wantRestore(t, r, Query{At: first.Add(time.Millisecond)}, "monday:bc.")
		wantRestore(t, r, Query{At: second}, "monday:bcd.")
		wantRestore(t, r, Query{At: end}, "tuesday:defghijklmnopqrstuvw.")
		wantRestore(t, r, Query{At: end, Name: "monday"}, "monday:bcde")
		wantRestore(t, r, Query{At: end, Name: "sunday"}, "no backup named")
		wantRestore(t, r, Query{At: end.Add(time.Millisecond)}, "not uploaded yet")

		restored := newArchiver(t, r, "new")
		restored.write("A")
		restored.backUp("friday")
		both := restored.write("B")
		wantRestore(t, r, Query{}, "friday:AB.")
		wantRestore(t, r, Query{At: second, Cluster: "rondo"}, "monday:bcd.")
		a.vouch()
		wantRestore(t, r, Query{At: both}, "several clusters")
		wantRestore(t, r, Query{}, "several clusters")

		restored.era, restored.behind = 1, 2*time.Minute
		restored.vouch()
		wantRestore(t, r, Query{At: both, Name: "friday"}, "cannot be restored")
		restored.write("CD")
		wantRestore(t, r, Query{At: both, Name: "friday"}, "friday:ABC.")
	})
}

func TestWhyATimeIsNotRestorable(t *testing.T) {
	for _, c := range []struct {
		want  string
		fault func(*archiver)
	}{
		{"not uploaded yet", func(*archiver) {}},
		{"uploads no more", func(*archiver) { time.Sleep(time.Hour) }},
		{"was restored", func(a *archiver) { a.report.Open = false; a.vouch(); newArchiver(a.t, a.repo, "restored") }},
		{"outbox was full", func(a *archiver) {
			a.report.Drop(archive.Period{From: a.now(), To: a.now()})
			a.write("b")
			a.backUp("later")
		}},
	} {
		synctest.Test(t, func(t *testing.T) {
			a := newArchiver(t, inMemory(), "a")
			a.backUp("monday")
			at := a.write("a").Add(time.Second)
			c.fault(a)
			wantRestore(t, a.repo, Query{At: at}, c.want)
		})
	}
}

func TestBadSegmentEndsTheRange(t *testing.T) {
	for _, problem := range []string{isMissing, isDamaged} {
		synctest.Test(t, func(t *testing.T) {
			ctx, r := t.Context(), inMemory()
			a := newArchiver(t, r, "a")
			a.backUp("monday")
			a.write("abcde")
			key := storetest.Keys(r.store, segmentsDir)[2]
			check(t, r.remove(ctx, key))
			if problem == isDamaged {
				check(t, r.write(ctx, key, []byte("\x01\x00C")))
			}
			wantRestore(t, r, Query{}, problem)
			a.backUp("tuesday")
			a.write("f")
			if d := must(r.Verify(ctx, "", nil)).Damages; len(d) != 1 || d[0].Problem != problem || names(d[0].Backups) != "monday" {
				t.Fatalf("verify finds %+v", d)
			}
			must(r.Prune(ctx, Policy{}))
			ranges := must(r.Archives(ctx, must(r.List(ctx))))[0].Ranges()
			wantRestore(t, r, Query{At: TimeOf(ranges[0].To)}, "monday:a.")
			wantRestore(t, r, Query{At: TimeOf(ranges[1].To)}, "tuesday:ef.")
		})
	}
}

// shortListings omits a key from every other listing of segments.
type shortListings struct {
	objectstore.Store
	short bool
}

func (s *shortListings) List(ctx context.Context, dir string) ([]objectstore.Entry, error) {
	all, err := s.Store.List(ctx, dir)
	if strings.HasPrefix(dir, segmentsDir) {
		if s.short = !s.short; s.short {
			all = all[1:]
		}
	}
	return all, err
}

func (s *shortListings) Walk(ctx context.Context, dir, after string, fn func(objectstore.Entry) bool) error {
	return walkList(ctx, s, dir, after, fn)
}

func TestPruneOfSegments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, r := t.Context(), inMemory()
		prune := func(p Policy, want string) {
			t.Helper()
			must(r.Prune(ctx, p))
			left := ""
			for _, key := range storetest.Keys(r.store, segmentsDir) {
				left += string(must(r.read(ctx, key))[2:])
			}
			if left != want {
				t.Errorf("%+v leaves %q; want %q", p, left, want)
			}
		}
		(&archiver{t: t, repo: r, report: archive.NewReport("a", 1)}).backUp("before")
		time.Sleep(time.Hour)
		a := newArchiver(t, r, "a")
		a.write("abcde")
		running := must(r.Begin(ctx, record("a", "running", 1)))
		prune(Policy{}, "abcde")
		r.Abort(ctx, running)
		prune(Policy{}, "cde")

		a.backUp("monday")
		a.write("fg")
		a.backUp("tuesday")
		a.write("hi")
		prune(Policy{}, "efghi")
		prune(Policy{Keep: 1}, "ghi")
		wantRestore(t, &Repository{store: &shortListings{Store: r.store}, keys: r.keys}, Query{}, "tuesday:ghi.")

		time.Sleep(time.Hour)
		a.backUp("idle")
		time.Sleep(time.Hour)
		a.vouch()
		prune(Policy{Keep: 1}, "")
		wantRestore(t, r, Query{}, "idle:.")
		a.write("j")
		wantRestore(t, r, Query{}, "idle:j.")
		wantWhole(t, r, "idle")
		time.Sleep(time.Hour)
		prune(Policy{Names: []string{"idle"}}, "")
	})
}

func TestEncryptedSegments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, dir := t.Context(), t.TempDir()
		var keys [2]Options
		for i := range keys {
			keys[i].KeyFile = filepath.Join(dir, fmt.Sprint(i))
			keys[i].PublicKeys = []string{must(encryption.CreateKeyFile(keys[i].KeyFile))}
		}
		newArchiver(t, must(Create(ctx, dir+"/plain", Options{})), "a").write("a")
		_, err := Create(ctx, dir+"/plain", keys[0])
		wantError(t, err, "not encrypted")

		r := must(Create(ctx, dir+"/secret", keys[0]))
		a := newArchiver(t, r, "a")
		check(t, r.remove(ctx, versionKey))
		_, err = Create(ctx, r.location, Options{})
		wantError(t, err, "was not found")
		check(t, directoryAt(r.location).Put(ctx, versionKey, 13, strings.NewReader(`{"version":2}`)))
		_, err = must(Open(ctx, r.location, Options{})).PutSegment(ctx, "a", a.report.Next(), nil)
		wantError(t, err, "is encrypted")

		a.backUp("monday")
		a.write("ab")
		wantRestore(t, r, Query{}, "monday:ab.")
		wantRestore(t, must(Open(ctx, r.location, Options{})), Query{}, "backup.key-file is not set")
		a.repo = must(Open(ctx, r.location, keys[1]))
		a.write("c")
		wantRestore(t, r, Query{}, "a change of backup.public-keys")
	})
}
