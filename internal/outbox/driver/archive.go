package driver

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/backup/archive"
	"github.com/rondokv/rondo/internal/backup/repository"
	"github.com/rondokv/rondo/internal/outbox"
	"github.com/rondokv/rondo/internal/stdx/sleep"
)

// ArchiveOptions connect an Archive to its repository and its cluster.
type ArchiveOptions struct {
	Location string
	Storage  repository.Options
	// Cluster returns repository.Backup.Ring, and whether this node only waits to leave. It must not block.
	Cluster func() (ring string, leaving bool)
}

const (
	// archiveState is the name under which the store keeps a savedReport.
	archiveState = "archive"
	// uploadPause is the time between two segments that are not full, and between two reports.
	uploadPause = 5 * time.Second
)

// savedReport is a report, and the repository that it describes.
type savedReport struct {
	Location string
	Report   *archive.Report
}

// loadReport returns nil unless the store has a report of this node for a repository. Without it, the node begins a new period.
func loadReport(store *engine.Store, location string) (*archive.Report, error) {
	b, err := store.LoadState(archiveState)
	if err != nil && !errors.Is(err, object.ErrCorrupt) {
		return nil, fmt.Errorf("read the state of the continuous backup: %w", err)
	}
	var saved savedReport
	id, _, _ := store.Identity()
	if json.Unmarshal(b, &saved) != nil || saved.Report == nil || saved.Report.Node != id {
		return nil, nil
	}
	if saved.Location != location { // the period must not go on if the node returns to that repository
		return nil, store.SaveState(archiveState, nil)
	}
	return saved.Report, nil
}

// Archive uploads the rows of a node's writes to the backup repository, and reports for which times the node has done so.
//
// Invariant: while the saved report is open, each write gets a record, and no record is discarded that the report could vouch for.
type Archive struct {
	runner
	options ArchiveOptions
	box     *outbox.Outbox
	ceiling object.HLC    // above the stamps of earlier lives
	wake    chan struct{} // the setting has changed

	uploading sync.Mutex             // gives the segments their order, and guards repo
	repo      *repository.Repository // nil until it was opened
	saving    sync.Mutex             // keeps an older report from replacing a newer report in the store
	uploaded  atomic.Int64
	published atomic.Pointer[archive.Report] // nil until the repository has a report of this life

	mu     sync.Mutex
	wanted bool // the setting
	report *archive.Report
}

// NewArchive resumes the records of a starting node. REQUIRES: the node stores no write yet.
func NewArchive(store *engine.Store, box *outbox.Outbox, o ArchiveOptions) (*Archive, error) {
	report, err := loadReport(store, o.Location)
	if id, _, _ := store.Identity(); report == nil {
		report = archive.NewReport("", id)
	}
	box.SetArchives(report.Open)
	return &Archive{options: o, box: box, ceiling: store.Ceiling(), wake: make(chan struct{}, 1), report: report}, err
}

// Want applies the setting, and does not wait. A backup that begins after Want(true) is in the archived period.
func (a *Archive) Want(on bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.wanted = on; on {
		a.box.SetArchives(true)
	}
	if a.Core != nil {
		a.observeLocked()
	}
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

// Attach completes the archive once its node has a ring and a time.
func (a *Archive) Attach(n Node) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.Node, a.reader, a.ownPause, a.sparePause = n, "archive", uploadPause, 2*time.Second
	a.relay = outbox.Relay{
		Section: &a.box.Archive, Host: n,
		Limits: outbox.Limits{PageRecords: 32_000, PageBytes: 8 << 20, PatienceMillis: patience.Milliseconds()},
	}
	a.observeLocked()
}

// observeLocked opens a period if the setting wants one, and notes the ring.
func (a *Archive) observeLocked() {
	ring, _ := a.options.Cluster()
	now := a.Now()
	if a.report.Ring != ring { // the first period, or the survivors of a cluster have founded a new cluster
		a.report = archive.NewReport(ring, a.report.Node)
	}
	if a.wanted && !a.report.Open {
		since := now
		if !a.box.Skipped() { // a new member vouches for the time before its start
			since = min(a.ceiling, now)
		}
		a.box.Archive.Discard(0, 0)
		a.report.Begin(since)
		a.ceiling = archive.Forever
	}
	r := a.Core.Ring()
	var members []object.NodeID
	for _, m := range r.Members() {
		members = append(members, object.NodeID(m.ID))
	}
	if a.report.Open {
		a.report.Observe(now, members, r.Replicas())
	}
}

// Run returns when ctx has ended. REQUIRES: Attach was called.
func (a *Archive) Run(ctx context.Context) {
	a.relay.Sink = archiveSink{a, ctx}
	var loops sync.WaitGroup
	defer loops.Wait()
	loops.Go(func() { a.run(ctx) })
	for ctx.Err() == nil {
		if a.current().Open {
			a.runPeriod(ctx)
		}
		if idle := ctx.Err() == nil && a.stopRecords(); idle {
			select {
			case <-a.wake:
			case <-ctx.Done():
			}
		}
	}
}

// runPeriod keeps the report up to date, until the setting is off and the closed report is saved.
func (a *Archive) runPeriod(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	var publisher sync.WaitGroup
	defer publisher.Wait()
	defer cancel()
	publisher.Go(func() { // apart, since the outbox must not fill the disk while the repository hangs
		for ; ctx.Err() == nil; _ = sleep.For(ctx, uploadPause) {
			if err := a.publish(ctx); err != nil && ctx.Err() == nil {
				a.fail(err)
			}
		}
	})
	for sleep.For(ctx, retryPause) == nil {
		closed, err := a.advance()
		if err != nil {
			a.fail(err)
		} else if closed {
			return
		}
	}
}

// stopRecords reports whether the report is closed. The outbox then makes and keeps no records.
func (a *Archive) stopRecords() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.report.Open {
		a.box.SetArchives(false)
		a.box.Archive.Discard(0, archive.Forever)
	}
	return !a.report.Open
}

// advance extends the vouched period, or ends it.
func (a *Archive) advance() (closed bool, err error) {
	section := &a.box.Archive
	_, leaving := a.options.Cluster()
	applied := a.Core.AppliedBefore() // first, because an entry becomes a record
	stats := section.Stats()
	positions, lost := section.Positions(), section.TakeDamage() || a.box.Full(section)

	a.mu.Lock()
	a.observeLocked()
	r, oldest := a.report, cmp.Or(stats.Oldest, archive.Forever)
	dropped := archive.Period{From: min(oldest, r.Until()+1), To: a.Now()}
	if lost {
		r.Drop(dropped)
	} else if stats.Loaded && applied != 0 {
		r.Advance(min(applied, oldest) - 1)
		r.Retired = leaving && stats.Oldest == 0
	}
	for node, position := range positions {
		if node != r.Node {
			r.Segments[node] = max(r.Segments[node], position)
		}
	}
	r.Open, closed = a.wanted, !a.wanted
	a.mu.Unlock()

	if lost || closed {
		_, err = a.save()
	}
	if lost && err == nil {
		section.Discard(dropped.From, dropped.To)
		a.Log.Error("the outbox is full or damaged, so the continuous backup loses writes: check the repository, and then run rondo admin backup")
	}
	return closed, err
}

func (a *Archive) current() *archive.Report {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.report.Clone()
}

// save syncs the report, and returns the saved copy.
func (a *Archive) save() (*archive.Report, error) {
	a.saving.Lock()
	defer a.saving.Unlock()
	report := a.current()
	b, err := json.Marshal(savedReport{a.options.Location, report})
	if err == nil {
		err = a.Store.SaveState(archiveState, b)
	}
	if err == nil {
		err = a.Store.Sync()
	}
	return report, err
}

// publish uploads the report.
func (a *Archive) publish(ctx context.Context) error {
	a.uploading.Lock()
	defer a.uploading.Unlock()
	opening := a.openLocked(ctx)
	report, err := a.save() // also during an outage, so that the period survives a restart
	if err = cmp.Or(opening, err); err == nil {
		err = a.repo.PutReport(ctx, report)
	}
	if err == nil {
		a.published.Store(report)
		a.box.SetRetired(report.Retired)
	}
	return err
}

// openLocked opens the repository once. If it has more segments of this node than the node knows of, the disk is an old copy or has lost the
// report. The node then continues the numbers, but not the period. REQUIRES: uploading is locked.
func (a *Archive) openLocked(ctx context.Context) error {
	if a.repo != nil {
		return nil
	}
	if a.options.Location == "" {
		return errors.New("backup.to is not set on this node")
	}
	repo, err := repository.Create(ctx, a.options.Location, a.options.Storage)
	if err != nil {
		return err
	}
	own := a.current()
	stored, err := repo.Report(ctx, own.Ring, own.Node)
	if err != nil && !errors.Is(err, repository.ErrDamaged) {
		return err
	}
	if a.repo = repo; stored != nil && stored.Segments[own.Node] > own.Segments[own.Node] {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.report, stored.Open, a.ceiling = stored, false, archive.Forever
		a.observeLocked()
	}
	return nil
}

// archiveSink implements outbox.Sink.
type archiveSink struct {
	*Archive
	ctx context.Context
}

// Confirm lets all records pass: a restore may have a write that was not acknowledged.
func (archiveSink) Confirm([]outbox.Record) []bool { return nil }

func (s archiveSink) Deliver(records []outbox.Record) error {
	content, summary, err := archive.Encode(records)
	s.uploading.Lock()
	defer s.uploading.Unlock()
	if err = cmp.Or(err, s.openLocked(s.ctx)); err != nil {
		return err
	}
	s.mu.Lock()
	report, segment := s.report, s.report.Next()
	s.mu.Unlock()
	size, err := s.repo.PutSegment(s.ctx, report.Ring, segment, content)
	if err != nil {
		return err
	}
	s.uploaded.Add(int64(size))
	s.mu.Lock()
	report.Uploaded(summary)
	s.mu.Unlock()
	s.box.Archive.SetPosition(segment.Node, segment.Number)
	_, err = s.save()
	return err
}

// ArchiveStatus describes a node's part in the continuous backup.
type ArchiveStatus struct {
	On bool
	// Since is the start of the node's present period. Until is how far the repository knows it to be archived, as of this life.
	Since, Until object.HLC
	Dropped      object.HLC // see archive.Report
	Uploaded     int64      // bytes since the start
}

// Status returns the present figures.
func (a *Archive) Status() ArchiveStatus {
	r := a.current()
	s := ArchiveStatus{On: r.Open, Dropped: r.Dropped, Uploaded: a.uploaded.Load()}
	if r.Open {
		s.Since = r.Vouched[len(r.Vouched)-1].From
	}
	if published := a.published.Load(); published != nil {
		s.Until = published.Until()
	}
	return s
}
