package delivery

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondokv/rondo/backup/archive"
	"github.com/rondokv/rondo/backup/repository"
	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/test/clustertest"
)

// uploader is the archive of a standalone node. The test moves its clock, and runs its steps.
type uploader struct {
	*Archive
	t       *testing.T
	node    Node
	id      object.NodeID
	seconds atomic.Int64
	catalog *catalog.Catalog
}

func newUploader(t *testing.T, location string) *uploader {
	u := &uploader{t: t, catalog: catalog.New(catalog.Options{})}
	store, err := engine.Open(t.TempDir(), engine.Options{})
	u.must(err)
	t.Cleanup(func() { u.must(store.Close()) })
	o := cluster.Options{Store: store, Logger: slog.New(slog.DiscardHandler), RaiseCeiling: store.RaiseCeiling, SlotsPerPartition: 1024}
	o.Engine, o.Deferrer = engine.NewAdapter(store), engine.Deferrer{Store: store}
	o.ID, o.Inc, o.Secret = store.Identity()
	o.Now = func() time.Time { return time.Unix(1_800_000_000+u.seconds.Load(), 0) }
	core, err := cluster.NewNode(clustertest.Complete(o))
	u.must(err)
	t.Cleanup(func() { core.Close() })
	u.node, u.id = Node{Core: core, Store: store, Log: o.Logger}, o.ID
	u.open(location)
	u.attach()
	u.tick()
	u.must(u.publish(t.Context()))
	return u
}

func (u *uploader) must(err error) {
	u.t.Helper()
	if err != nil {
		u.t.Fatal(err)
	}
}

// open begins a new life of the archive.
func (u *uploader) open(location string) {
	var err error
	u.Archive, err = NewArchive(u.node.Store, outbox.New(u.id, 0), ArchiveOptions{
		Location: location, Cluster: func() (string, bool) { return "ring", false }, Catalog: u.catalog.Snapshot,
	})
	u.must(err)
}

func (u *uploader) attach() {
	u.Want(true)
	u.Attach(u.node)
	u.relay.Sink = archiveSink{u.Archive, u.t.Context()}
	u.must(u.relay.Load())
}

// write stores a record if the outbox wants one, and returns its stamp.
func (u *uploader) write(owner object.NodeID) object.HLC {
	u.seconds.Add(1)
	now := u.node.Now()
	if u.box.Archives() {
		ws := []object.Write{outbox.Write(outbox.Archive, owner, outbox.ID{HLC: now, Node: owner}, outbox.BeginRows(now, 0))}
		u.must(u.node.Apply(ws))
		u.box.Stored(ws)
	}
	return now
}

// tick lets ten seconds pass without an upload.
func (u *uploader) tick() {
	u.seconds.Add(10)
	_, err := u.advance()
	u.must(err)
}

// work runs each step of the relay, which may fail, and then ticks.
func (u *uploader) work() {
	for _, step := range []func() (bool, error){u.relay.DeliverOwn, u.relay.CheckSpares, u.relay.DeliverOrphans} {
		_, _ = step()
	}
	u.tick()
}

func (u *uploader) vouches(at object.HLC, want bool) {
	u.t.Helper()
	if periods := u.current().Vouched; slices.ContainsFunc(periods, func(p archive.Period) bool { return p.Has(at) }) != want {
		u.t.Fatalf("the node vouches for %v; want %t for %v", periods, want, at)
	}
}

func (u *uploader) unmount() (mount func()) {
	marker := filepath.Join(u.options.Location, "repository.json")
	u.must(os.Rename(marker, marker+".hidden"))
	return func() { u.must(os.Rename(marker+".hidden", marker)) }
}

func TestFailedSegmentIsUploadedAgain(t *testing.T) {
	u := newUploader(t, t.TempDir())
	mount, at := u.unmount(), u.write(u.id)
	u.work()
	u.vouches(at, false)
	u.open(u.options.Location)
	u.attach()
	u.work()
	u.vouches(at, false)
	mount()
	u.work()
	u.vouches(at, true)
}

func TestRangeIsPendingUntilItPassesTheSwitch(t *testing.T) {
	u := newUploader(t, t.TempDir())
	pending := func(when string, want bool) {
		t.Helper()
		if s := u.Status(); s.Pending != want {
			t.Errorf("%s: %+v", when, s)
		}
	}
	pending("before a survey", true)
	u.coverage = &repository.Coverage{Growing: true, Until: u.node.Now()}
	pending("just after a backup", true)
	u.coverage.Restorable = u.node.Now()
	pending("with a range", false)
	u.Want(false)
	u.tick()
	u.Want(true)
	pending("turned on again", true)
}

func TestFlushIsReportedWithItsSegment(t *testing.T) {
	u := newUploader(t, t.TempDir())
	flush := object.DatabaseRow{Tombstone: object.Stamp{HLC: u.node.Now(), Node: u.id, Inc: 1}}
	payload := wire.AppendSlotRows(outbox.BeginRows(flush.Tombstone.HLC, 0), 0, []wire.Row{{Database: true, Bytes: flush.AppendRow(nil)}})
	u.must(u.relay.Sink.Deliver([]outbox.Record{{Payload: payload}}))
	if _, report, err := u.repo.Reporter(t.Context(), "ring", u.id); err != nil || len(report.Flushes) != 1 {
		t.Errorf("the repository has %+v: %v", report, err)
	}
}

func TestUserOfAFlushIsReported(t *testing.T) {
	u := newUploader(t, t.TempDir())
	u.box.NoteFlush("ann", object.DBSetOf(2), u.node.Now())
	u.must(u.publish(t.Context()))
	_, report, err := u.repo.Reporter(t.Context(), "ring", u.id)
	if err != nil || len(report.Flushers) != 1 || report.Flushers[0].User != "ann" {
		t.Errorf("the repository has %+v: %v", report, err)
	}
}

func TestCatalogIsUploadedBeforeTheReport(t *testing.T) {
	u := newUploader(t, t.TempDir())
	copies := func(want int) {
		t.Helper()
		u.tick()
		u.must(u.publish(t.Context()))
		if got, _ := filepath.Glob(filepath.Join(u.options.Location, "catalogs", "*", "*")); len(got) != want {
			t.Fatalf("the repository has %q; want %d copies", got, want)
		}
	}
	copies(1)
	u.must(u.catalog.Import(catalog.Users, 1, map[string]string{"app": "rotated"}))
	copies(2)
	copies(2)
}

func TestDiscardedRecordsAreNotVouchedFor(t *testing.T) {
	u := newUploader(t, t.TempDir())
	u.open(u.options.Location)
	u.attach()
	at := u.write(u.id) // the saved period ends before it
	u.Want(false)
	u.tick()
	u.work()
	u.Want(true)
	u.work()
	u.vouches(at, false)
	u.vouches(at+1000, false)
}

func TestNewMemberVouchesForItsFirstWrites(t *testing.T) {
	u := newUploader(t, t.TempDir())
	u.open(t.TempDir())
	u.Want(false) // it lacks the cluster's settings
	at := u.write(u.id)
	u.attach()
	u.work()
	u.vouches(at, true)
}

func TestFullOutboxStopsGrowing(t *testing.T) {
	u := newUploader(t, t.TempDir())
	u.box.SetMaxBytes(1)
	dropped := u.write(u.id)
	u.tick()
	skipped := u.write(u.id)
	u.tick()
	if n := u.box.Archive.Stats().Records; n != 1 {
		t.Errorf("the outbox has %d records while its upload hangs; want 1", n)
	}
	u.work()
	later := u.write(u.id)
	u.work()
	u.vouches(dropped, false)
	u.vouches(skipped, false)
	u.vouches(later, true)
}

func TestDamageEndsThePeriodDespiteACrash(t *testing.T) {
	location := t.TempDir()
	u := newUploader(t, location)
	u.work()
	lost := u.write(u.id)
	u.must(u.box.BeforeLoss(outbox.Span()))
	u.open(location)
	u.Want(true)
	u.attach()
	u.work()
	later := u.write(u.id)
	u.work()
	u.vouches(lost, false)
	u.vouches(later, true)
}

// linked is a host with one peer.
type linked struct {
	Node
	peer *outbox.Outbox
}

func (l linked) Ask(_ object.NodeID, question []byte) ([]byte, error) {
	return l.peer.Answer(0, question)
}

func TestPeerUploadsForItsOwner(t *testing.T) {
	for name, c := range map[string]struct {
		fault    func(owner *uploader)
		segments uint64
	}{
		"that works":              {func(o *uploader) { o.work() }, 0},
		"that is slow":            {func(*uploader) {}, 0},
		"that fails":              {func(o *uploader) { defer o.unmount()(); o.work() }, 1},
		"with another repository": {func(o *uploader) { o.open(o.t.TempDir()); o.attach(); o.work() }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			location := t.TempDir()
			owner, peer := newUploader(t, location), newUploader(t, location)
			owner.write(owner.id)
			peer.write(owner.id)
			c.fault(owner)
			peer.relay.Host = archiveHost{linked{peer.node, owner.box}, peer.Archive}
			peer.work()
			peer.work()
			if got := peer.current().Segments[peer.id]; got != c.segments {
				t.Errorf("the peer has uploaded %d segments; want %d", got, c.segments)
			}
		})
	}
}

func TestReportsPauseUntilAPeerWrites(t *testing.T) {
	location := t.TempDir()
	writer, peer := newUploader(t, location), newUploader(t, location)
	publish := func(idle bool) {
		t.Helper()
		peer.work()
		if peer.must(peer.publish(t.Context())); peer.idle() != idle {
			t.Fatalf("idle is %t after %d s", !idle, peer.seconds.Load())
		}
	}
	publish(true)
	writer.seconds.Store(peer.seconds.Load())
	writer.write(writer.id)
	writer.work()
	_, err := peer.Answer(writer.id, writer.tell())
	peer.must(err)
	publish(false)
	publish(true)

	if _, err := peer.Answer(0, newUploader(t, t.TempDir()).tell()); err == nil {
		t.Error("the news of another repository counts")
	}
}

func TestCopyBesideItsOriginalUploadsNothing(t *testing.T) {
	location := t.TempDir()
	original := newUploader(t, location)
	snapshot, err := original.Store.LoadState(archiveState)
	original.must(err)
	startCopy := func() *uploader {
		c := &uploader{t: t, node: original.node, id: original.id, catalog: original.catalog}
		c.must(c.node.Store.SaveState(archiveState, snapshot))
		c.open(location)
		c.attach()
		return c
	}
	report := func() {
		original.tick()
		original.must(original.publish(t.Context()))
	}
	refuses := func(c *uploader, want bool) {
		t.Helper()
		if err := c.publish(t.Context()); errors.Is(err, ErrRival) != want || !want && err != nil {
			t.Fatalf("the copy's upload: %v", err)
		}
	}
	report()
	beside := startCopy()
	refuses(beside, true)
	report()
	refuses(beside, true)

	successor := startCopy() // of an original that has died
	refuses(successor, true)
	original.seconds.Add(60)
	refuses(beside, true)
	refuses(successor, false)
}
