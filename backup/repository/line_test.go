package repository

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/backup/archive"
	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/storetest"
)

// namesake is a cluster of one node, with the default name.
type namesake struct {
	*archiver
	lineage Lineage
}

func newNamesake(t *testing.T, r *Repository, id string, node object.NodeID) *namesake {
	time.Sleep(time.Minute)
	check(t, r.write(t.Context(), versionKey, []byte(`{"version":1}`)))
	c := &namesake{archiver: &archiver{t: t, repo: r, report: archive.NewReport(id, node)}}
	var err error
	c.writer, _, err = r.Reporter(t.Context(), id, node)
	check(t, err)
	c.report.Begin(0)
	c.upload("")
	return c
}

// upload writes a segment for each letter, and a report.
func (c *namesake) upload(letters string) time.Time {
	for _, letter := range []byte(letters) {
		time.Sleep(2 * time.Minute)
		must(c.repo.PutSegment(c.t.Context(), c.report.Ring, c.report.Next(), []byte{letter}))
		c.report.Uploaded(archive.Summary{Latest: c.now() - 1})
	}
	c.report.Observe(c.now(), []object.NodeID{c.report.Node}, 1)
	c.report.Advance(c.now())
	check(c.t, c.writer.Put(c.t.Context(), c.report))
	return time.Now()
}

func (c *namesake) record(name string) Backup {
	b := record(c.report.Ring, name, c.report.Node)
	b.Cluster, b.Lineage = "rondo", c.lineage
	return b
}

// save makes a backup, which is automatic without a name.
func (c *namesake) save(name string) Backup {
	time.Sleep(time.Minute)
	ctx, b, files := c.t.Context(), c.record(name), newCheckpoint(c.t, c.report.Node)
	if b.Manual = name != ""; !b.Manual {
		b.Name = AutomaticName(time.Now())
	}
	b = must(c.repo.Begin(ctx, b))
	u := must(c.repo.Join(ctx, b.Ref(), c.report.Node))
	u.Checkpoint.Taken = archive.Period{From: c.now(), To: c.now()}
	must(u.Run(ctx, files.dir, files.take))
	return b
}

// wantLatest expects the name of a backup, or a part of an error.
func wantLatest(t *testing.T, r *Repository, name, want string, running ...object.NodeID) {
	t.Helper()
	b, err := r.FindFor(t.Context(), name, running)
	if err != nil && !strings.Contains(err.Error(), want) || err == nil && b.Name != want || err != nil && !strings.Contains(want, " ") {
		t.Errorf("%s is %q (%v); want %s", name, b.Name, err, want)
	}
}

func TestLatestRefusesUnrelatedClusters(t *testing.T) {
	for _, sameSettings := range []bool{false, true} { // founders derive the cluster's id from their settings
		synctest.Test(t, func(t *testing.T) {
			r := inMemory()
			lost := newNamesake(t, r, "first", 1)
			lost.save("precious")
			end := lost.upload("ab")
			id := "second"
			if sameSettings {
				id = "first"
			}
			empty := newNamesake(t, r, id, 2)
			empty.save("empty")
			later := empty.upload("AB")
			wantLatest(t, r, Latest, "several clusters")
			wantLatest(t, r, Latest+"@rondo", "several clusters")
			wantLatest(t, r, Latest+"@"+hexID(1), "precious")
			wantRestore(t, r, Query{}, "several clusters")
			wantRestore(t, r, Query{At: later}, "several clusters")
			wantRestore(t, r, Query{At: end}, "precious:ab.")
			wantRestore(t, r, Query{Name: "precious"}, "precious:ab.")

			restored := newNamesake(t, r, "third", 3)
			restored.lineage = Lineage{Nodes: []object.NodeID{2}}
			restored.save("restored")
			restored.upload("C")
			wantLatest(t, r, Latest+"@"+hexID(2), "restored")
			wantRestore(t, r, Query{Name: Latest + "@" + hexID(2)}, "restored:C.")
		})
	}
}

func TestLatestNeverFollowsACopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := inMemory()
		newNamesake(t, r, "original", 1).save("monday")
		newNamesake(t, r, "staging", 2).save("test")
		wantLatest(t, r, Latest, "whose newest backup is monday")
		wantLatest(t, r, Latest, "(this cluster)", 1)
	})
}

func TestLineOutlivesItsMembers(t *testing.T) {
	all := []Backup{record("a", "0.8", 1, 2), record("a", "other", 9), record("a", "upgraded", 2, 3), record("a", "renewed", 5, 6)}
	all[3].Lineage = Lineage{}.With([]object.NodeID{3, 4})
	line := LineOf(record("a", "", 6, 7), all)
	for _, b := range all {
		if line.Has(b) != (b.Name != "other") {
			t.Errorf("%s: %t", b.Name, line.Has(b))
		}
	}
}

func TestOwnerDeletesOnlyItsAutomaticBackups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, r := t.Context(), inMemory()
		original := newNamesake(t, r, "original", 1)
		original.upload("ab") // no backup needs them
		all := []Backup{original.save("")}
		original.upload("cd")
		must(r.Begin(ctx, original.record("interrupted")))
		foreign := len(storetest.Keys(r.store, segmentsDir))

		replaced := newNamesake(t, r, "replaced", 2)
		all = append(all, replaced.save(""))
		replaced.upload("ef")
		staging := newNamesake(t, r, "staging", 3)
		staging.lineage = Lineage{Nodes: []object.NodeID{2}}
		all = append(all, staging.save("year-end"), staging.save("auto-20200101T000000Z"), staging.save(""))
		early := staging.upload("ghi")
		time.Sleep(time.Hour)
		base := staging.save("")
		staging.upload("j")

		owner := staging.record("")
		p := Policy{Owner: &owner}
		for _, b := range all {
			p.Names = append(p.Names, b.Ref())
		}
		if got, want := names(must(r.Prune(ctx, p)).Deleted), all[1].Name+" "+all[4].Name; got != want {
			t.Errorf("deleted %q; want %q", got, want)
		}
		if got := len(storetest.Keys(r.store, segmentsDir)); got != foreign+1 {
			t.Errorf("%d segments are left; want the original's %d, and the last one", got, foreign)
		}
		wantWhole(t, r, all[0].Name+" year-end auto-20200101T000000Z "+base.Name)
		wantRestore(t, r, Query{At: early, Name: "year-end"}, "cannot be restored")
		wantRestore(t, r, Query{Name: base.Name}, ":j.")
	})
}

func TestJobDeletesOnlyItsOwnSeries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := inMemory()
		own, twin := newNamesake(t, r, "same", 1), newNamesake(t, r, "same", 2)
		twin.save("cron-01")
		own.save("cron-02")
		own.save("manual")
		own.save("cron-03")
		last := own.save("cron-04")
		twin.save("cron-05")
		twin.save("cron-06")
		if got := names(must(r.Prune(t.Context(), Policy{Keep: 2, Owner: &last})).Deleted); got != "cron-02" {
			t.Errorf("deleted %q", got)
		}
	})
}

func TestLaterCatalog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, r := t.Context(), inMemory()
		c, twin := newNamesake(t, r, "same", 1), newNamesake(t, r, "same", 2)
		records := catalog.New(catalog.Options{})
		set := func(value string) {
			time.Sleep(time.Hour)
			check(t, records.ChangeEverywhere(func(*catalog.Snapshot) (catalog.Edits, error) {
				edit := catalog.Edit{Put: map[string]string{"x": value}}
				return catalog.Edits{catalog.Users: edit, catalog.Settings: edit}, nil
			}))
			time.Sleep(5 * time.Second)
		}
		upload := func(c *namesake) { check(t, r.PutCatalog(ctx, c.report, c.now(), records.Snapshot())) }
		b := c.save("base")
		var points []*Point
		for _, value := range []string{"1", "2", "3"} {
			set(value)
			points = append(points, &Point{Replayed: archive.Period{To: c.now() - 1}})
			upload(c)
			time.Sleep(time.Minute)
			points = append(points, &Point{Replayed: archive.Period{To: c.now()}})
		}
		set("of the twin")
		upload(twin)
		want := func(p *Point, setting string) {
			t.Helper()
			got := must(r.LaterCatalog(ctx, b, p)).Records
			if text := fmt.Sprint(maps.Collect(got.All(catalog.Users)), maps.Collect(got.All(catalog.Settings))); text != "map[x:3] map["+setting+"]" {
				t.Errorf("%+v: %s", p, text)
			}
		}
		want(nil, "")
		for i, p := range points {
			want(p, fmt.Sprint("x:", i/2+1))
		}

		b = c.save("next")
		c.upload("a")
		must(r.Prune(ctx, Policy{Keep: 1}))
		want(points[5], "x:3")
		left := storetest.Keys(r.store, catalogsDir)
		if len(left) != 2 {
			t.Fatalf("%q are left; want the newest copy of each node", left)
		}
		for _, key := range left {
			check(t, r.write(ctx, key, []byte("damaged")))
		}
		if got := must(r.LaterCatalog(ctx, b, nil)).Warnings; len(got) != 1 {
			t.Errorf("the warnings of a damaged copy are %q", got)
		}
	})
}
