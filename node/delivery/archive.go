package delivery

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/backup/archive"
	"github.com/rondokv/rondo/backup/repository"
	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/internal/backoff"
	"github.com/rondokv/rondo/internal/stdx"
)

// ArchiveOptions connect an Archive to its repository and its cluster.
type ArchiveOptions struct {
	Location string
	Storage  repository.Options
	Site     Site
	// Cluster returns repository.Backup.Ring, and whether this node only waits to leave. It must not block.
	Cluster func() (ring string, leaving bool)
	// Catalog returns the node's users, settings and functions. It must not block.
	Catalog func() *catalog.Snapshot
}

const (
	// archiveState is the name under which the store keeps a savedReport.
	archiveState = "archive"
	// uploadPause is the time between two segments that are not full, and between two reports.
	uploadPause = 5 * time.Second
	// idlePause is the time between two reports once they reach briskMillis past the cluster's latest write.
	idlePause, briskMillis = 20 * time.Second, 15_000
	// maxFailurePause limits the growing pause after a failed segment.
	maxFailurePause = 8 * time.Second
	// segmentBytes ends a segment. It leaves space for the last record within objectstore.PartBytes, so that one request uploads a segment.
	segmentBytes = 7 << 20
	// rivalMillis is how long a report that another process has written counts as a sign of its life.
	rivalMillis = 60_000
	// settleMillis is the least age of a vouched time. The rows of a transaction may still be on their way to a replica that has not voted.
	settleMillis = 1000
	// Finish waits up to finishRounds times for that age, and for open transactions.
	finishRounds, finishPause = 8, 260 * time.Millisecond
	// closingMillis is how long a period may stay open for its last uploads, after the setting was turned off.
	closingMillis = 10_000
)

// savedReport is a report, and the repository that it describes.
type savedReport struct {
	Location string
	Report   *archive.Report
	Site     Site
}

// loadReport has no Report unless the store has a report of this node for a repository. Without it, the node begins a new period.
func loadReport(store *engine.Store, o ArchiveOptions) (savedReport, error) {
	b, err := store.LoadState(archiveState)
	if err != nil && !errors.Is(err, object.ErrCorrupt) {
		return savedReport{}, fmt.Errorf("read the state of the continuous backup: %w", err)
	}
	var saved savedReport
	id, _, _ := store.Identity()
	if json.Unmarshal(b, &saved) != nil || saved.Report == nil || saved.Report.Node != id {
		return savedReport{}, nil
	}
	if saved.Location != o.Location { // the period must not go on if the node returns to that repository
		return savedReport{}, store.SaveState(archiveState, nil)
	}
	return saved, nil
}

// Archive uploads the rows of a node's writes to the backup repository, and reports for which times the node has done so.
//
// Invariant: while the saved report is open, each write gets a record, and no record is discarded that the report could vouch for.
type Archive struct {
	runner
	options  ArchiveOptions
	box      *outbox.Outbox
	resumed  bool          // an earlier life has used this repository
	known    object.HLC    // no report of an earlier life at this address has observed a later time
	finished bool          // set by Finish
	wake     chan struct{} // the setting has changed
	backedUp chan struct{} // see BackedUp

	uploading stdx.LongMutex         // gives the segments their order, and guards the next three fields
	repo      *repository.Repository // nil until it was opened
	reporter  *repository.Reporter
	rival     object.HLC // the observed time in the first live report of another process; archive.Forever once that report has changed
	saving    sync.Mutex // keeps an older report from replacing a newer report in the store

	mu        sync.Mutex
	wanted    bool       // the setting
	onAt      object.HLC // when the setting was last turned on; 0 if that was before Attach
	offAt     object.HLC // a time just after the setting was turned off; 0 while it is on
	dropping  bool       // no period begins until the outbox is empty
	ceiling   object.HLC // above the stamps of earlier lives; archive.Forever once records were discarded
	report    *archive.Report
	position  uint64               // see setPosition
	uploadErr error                // of the latest upload
	published object.HLC           // see ArchiveStatus.Until
	coverage  *repository.Coverage // nil until it was read

	opened    *repository.Repository // repo, for callers that must not wait for an upload
	uploaded  *archive.Report        // the latest report in the repository, which does not change; nil until this life has uploaded one
	cataloged *catalog.Snapshot      // the latest catalog that this life has uploaded for the cluster of uploaded
	recovered int                    // how often an upload has succeeded after a failure
	news      archive.News
	ring      *ring.Ring // of the next two fields
	members   []object.NodeID
	placement archive.Placement
}

// NewArchive resumes the records of a starting node. REQUIRES: the node stores no write yet.
func NewArchive(store *engine.Store, box *outbox.Outbox, o ArchiveOptions) (*Archive, error) {
	saved, err := loadReport(store, o)
	if err == nil {
		err = checkSite(store, o, saved)
	}
	report := saved.Report
	id, _, _ := store.Identity()
	a := &Archive{options: o, box: box, resumed: report != nil, ceiling: store.Ceiling(), wake: make(chan struct{}, 1), report: archive.NewReport("", id)}
	a.backedUp = make(chan struct{}, 1)
	if report != nil && saved.Site.Addr == o.Site.Addr {
		a.known = report.Observed()
	}
	a.setPosition(nil) // without the saved segments, which may be those of an earlier cluster
	a.report, box.EndArchive = cmp.Or(report, a.report), a.end
	box.NoteFlush = a.noteFlush
	box.SetArchives(a.report.Open || a.ceiling == 0 && o.Location != "") // a new member gets writes before it has the cluster's settings
	return a, err
}

// Want applies the setting, and does not wait. A backup that begins after Want(true) is in the archived period.
func (a *Archive) Want(on bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.box.SetArchiveWanted(on)
	if a.Core != nil && !a.wanted {
		a.published = a.Now()
		a.onAt = a.published
	}
	if a.Core != nil && a.wanted && !on {
		a.offAt = a.Now().Add(1)
	} else if on && a.offAt != 0 {
		if a.offAt = 0; a.report.Open { // other nodes may have stopped counting the parts of their transactions
			a.report.Begin(a.Now())
		}
	}
	if a.wanted = on; a.Core != nil {
		a.observeLocked()
	} else if on {
		a.box.SetArchives(true)
	}
	notify(a.wake)
}

func notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Attach completes the archive once its node has a ring and a time.
func (a *Archive) Attach(n Node) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.Node, a.reader, a.ownPause, a.sparePause = n, "archive", uploadPause, 500*time.Millisecond
	a.relay = outbox.Relay{
		Section: &a.box.Archive, Host: archiveHost{n, a},
		Limits: outbox.Limits{PageRecords: 32_000, PageBytes: segmentBytes, PatienceMillis: patience.Milliseconds()},
	}
	a.published = a.Now()
	a.observeLocked()
	a.stopRecordsLocked()
}

// observeLocked opens a period if the setting wants one, and notes the ring.
func (a *Archive) observeLocked() {
	id, _ := a.options.Cluster()
	if a.report.Ring != id { // the first period, or the survivors of a cluster have founded a new cluster
		a.report, a.news = archive.NewReport(id, a.report.Node), archive.News{Changed: a.news.Changed + 1}
	}
	if a.wanted && !a.report.Open && !a.dropping {
		a.box.Archive.Discard(0, 0)
		a.box.SetArchives(true)
		since := a.Now()
		if !a.box.Skipped() { // a new member vouches for the time before its start
			since = min(a.ceiling, since)
		}
		a.report.Begin(since)
		a.ceiling = archive.Forever
	}
	now := a.Now()
	if r := a.Core.Ring(); r != a.ring {
		a.ring, a.members, a.placement = r, nil, placementOf(r)
		for _, m := range r.Members() {
			a.members = append(a.members, object.NodeID(m.ID))
		}
		a.news.Wrote = max(a.news.Wrote, now)
	}
	if a.report.Open {
		a.report.Place(now, a.placement)
		a.report.Observe(now, a.members, a.ring.Replicas())
	}
}

func placementOf(r *ring.Ring) archive.Placement {
	var lists [][]object.NodeID
	for p := range ring.Partition(r.Partitions()) {
		for _, list := range [][]ring.NodeID{r.PreferenceList(p), r.Moving(p)} {
			var ids []object.NodeID
			for _, id := range list {
				ids = append(ids, object.NodeID(id))
			}
			if len(ids) > 0 {
				lists = append(lists, ids)
			}
		}
	}
	return archive.NewPlacement(uint64(r.Epoch()), lists)
}

// Run returns when ctx has ended. REQUIRES: Attach was called.
func (a *Archive) Run(ctx context.Context) {
	a.relay.Sink = &patientSink{archiveSink: archiveSink{a, ctx}}
	var loops sync.WaitGroup
	defer loops.Wait()
	loops.Go(func() { a.run(ctx) })
	for ctx.Err() == nil {
		if a.isOn() {
			a.runWhileOn(ctx)
		}
		select {
		case <-a.wake:
		case <-ctx.Done():
		}
	}
}

// Finish uploads the records and the last report of a stopping node, until ctx ends. It asks no owner about the spare records, because all
// members may be stopping. REQUIRES: Run has returned.
func (a *Archive) Finish(ctx context.Context) error {
	if !a.current().Open {
		return nil
	}
	a.relay.Host, a.relay.Sink, a.relay.Limits.PatienceMillis = lonelyHost{a.Node}, archiveSink{a, ctx}, 0
	end := a.Now().Add(1)
	for range finishRounds {
		for _, step := range []func() (bool, error){a.relay.DeliverOwn, a.relay.CheckSpares, a.relay.DeliverOrphans} {
			for more := true; more; {
				var err error
				if more, err = step(); err != nil || ctx.Err() != nil {
					return cmp.Or(err, ctx.Err())
				}
			}
		}
		if _, err := a.advance(); err != nil {
			return err
		}
		if a.current().Until() >= end || stdx.Sleep(ctx, finishPause) != nil {
			break
		}
	}
	a.finished = true
	return a.publish(ctx)
}

func (a *Archive) isOn() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.wanted || a.report.Open
}

// runWhileOn keeps the report up to date, until the setting is off and the closed report is saved.
func (a *Archive) runWhileOn(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	var loops sync.WaitGroup
	defer loops.Wait()
	defer cancel()
	loops.Go(func() { a.watchCoverage(ctx) })
	loops.Go(func() { a.spreadNews(ctx) })
	loops.Go(func() { // apart, since the outbox must not fill the disk while the repository hangs
		for last := (time.Time{}); ctx.Err() == nil; _ = stdx.Sleep(ctx, uploadPause) {
			if time.Since(last) < idlePause && a.idle() {
				continue
			}
			last = time.Now()
			if err := a.publish(ctx); err != nil && ctx.Err() == nil {
				a.fail(err)
			}
		}
	})
	for stdx.Sleep(ctx, retryPause) == nil {
		off, err := a.advance()
		if err != nil {
			a.fail(err)
		} else if off {
			last, stop := context.WithTimeout(ctx, uploadPause)
			err = a.publish(last)
			if stop(); err != nil {
				a.fail(err)
			}
			return
		}
	}
}

// idle reports whether a new report would only add times at which nothing has happened.
func (a *Archive) idle() bool {
	_, leaving := a.options.Cluster()
	if leaving || a.box.Archive.Stats().Records > 0 || a.owedCatalog(a.current().Ring) != nil {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	r, was := a.report, a.uploaded
	if a.uploadErr != nil || was == nil || !was.Open || !r.Open || len(was.Vouched) != len(r.Vouched) || !slices.Equal(was.Lost, r.Lost) {
		return false
	}
	return was.Until().Sub(max(a.news.Wrote, was.Vouched[len(was.Vouched)-1].From)) >= briskMillis
}

// stopRecordsLocked lets the outbox make and keep no records, unless the report is open. REQUIRES: a closed report is saved.
func (a *Archive) stopRecordsLocked() {
	if !a.report.Open {
		a.box.SetArchives(false)
		a.box.Archive.Discard(0, archive.Forever)
		a.ceiling = archive.Forever
	}
}

// advance extends the vouched period, or ends it. A full outbox gets no more records, since a hanging upload holds up their deletion.
func (a *Archive) advance() (off bool, err error) {
	section := &a.box.Archive
	_, leaving := a.options.Cluster()
	applied := a.Core.AppliedBefore() // first, because an entry becomes a record
	stats := section.Stats()
	positions, full := section.Positions(), a.box.Full(section)

	a.mu.Lock()
	a.dropping = a.dropping && stats.Oldest != 0
	a.observeLocked()
	r, oldest := a.report, cmp.Or(stats.Oldest, archive.Forever)
	if full {
		a.dropLocked()
		a.coverage = cmp.Or(a.coverage, new(repository.Coverage))
	} else if r.Open && stats.Loaded && applied != 0 {
		r.Advance(min(applied.Add(-settleMillis), oldest-1, cmp.Or(a.offAt, archive.Forever)))
		r.Retired = leaving && stats.Oldest == 0
	}
	for node, p := range positions {
		if node != r.Node {
			r.Rely(a.Now(), node, p&positionSegments)
		}
	}
	closing := r.Open && r.Until() < a.offAt && a.Now() < a.offAt.Add(closingMillis-1)
	open, off := closing || a.wanted && !a.dropping, !a.wanted
	r.Open = open
	a.mu.Unlock()

	if open {
		return false, nil
	}
	if _, err := a.save(); err != nil {
		return false, err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.stopRecordsLocked()
	return off, nil
}

// dropLocked ends an open period before the records that the outbox holds.
func (a *Archive) dropLocked() {
	r := a.report
	if !r.Open {
		return
	}
	r.Drop(archive.Period{From: min(cmp.Or(a.box.Archive.Stats().Oldest, archive.Forever), r.Until()+1), To: a.Now()})
	a.dropping, r.Open, r.Retired = true, false, false
	a.Log.Error("the outbox is full or damaged, so the continuous backup loses writes: check the repository")
}

// end implements Outbox.EndArchive.
func (a *Archive) end() error {
	a.mu.Lock()
	attached := a.Core != nil
	if attached {
		a.dropLocked()
	}
	a.mu.Unlock()
	if !attached {
		return errors.New("the continuous backup has not started yet")
	}
	_, err := a.save()
	return err
}

// noteFlush implements Outbox.NoteFlush. The next report has the user.
func (a *Archive) noteFlush(user string, dbs object.DBSet, began object.HLC) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.Core == nil || !a.report.Open {
		return
	}
	ran := archive.Period{From: began, To: max(began, a.Now())}
	a.report.NoteFlusher(archive.Flusher{Flush: archive.Flush{Period: ran, Databases: dbs}, User: user})
	a.news.Wrote = max(a.news.Wrote, ran.To) // so the report is not put off as idle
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
	b, err := json.Marshal(savedReport{a.options.Location, report, a.options.Site})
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
	if errors.Is(opening, ErrRival) { // a newer saved report would hide the rival from the next life
		a.setPosition(opening)
		return opening
	}
	report, err := a.save() // also during an outage, so that the period survives a restart
	report.Open = report.Open && !a.finished
	if err = cmp.Or(opening, err); err == nil {
		err = a.putReportLocked(ctx, report)
	}
	a.setPosition(err)
	return err
}

// putReportLocked uploads a saved report. REQUIRES: uploading is locked, and the repository is open.
func (a *Archive) putReportLocked(ctx context.Context, report *archive.Report) error {
	records := a.owedCatalog(report.Ring)
	if records != nil { // first, so that a restorable time has all earlier revocations
		if err := a.repo.PutCatalog(ctx, report, a.Now(), records); err != nil {
			return err
		}
	}
	if err := a.reporter.Put(ctx, report); err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.cataloged = cmp.Or(records, a.cataloged)
	if a.uploaded != nil && !slices.Equal(a.uploaded.Lost, report.Lost) {
		a.news.Changed = max(a.news.Changed+1, a.Now())
	}
	if n := len(report.Vouched); n > 0 {
		a.news.Note(report.Node, report.Vouched[n-1])
	}
	a.opened, a.uploaded, a.published = a.repo, report, max(a.published, report.Until())
	a.box.SetRetired(report.Retired)
	return nil
}

// owedCatalog returns the catalog if this life has not uploaded it for a cluster, and otherwise nil.
func (a *Archive) owedCatalog(cluster string) *catalog.Snapshot {
	records := a.options.Catalog()
	a.mu.Lock()
	defer a.mu.Unlock()
	if records == a.cataloged && a.uploaded.Ring == cluster {
		return nil
	}
	return records
}

// ErrRival is the failure of a standalone node whose continuous backup another process writes.
var ErrRival = errors.New("another process with this node's id has just uploaded to backup.to: " +
	"if this node is a copy, remove backup.to, or name another repository. Otherwise the uploads begin within a minute")

// hasRivalLocked reports whether the stored report of a standalone node is of a copy that still runs. The members of a cluster notice a copy
// themselves. REQUIRES: uploading is locked.
func (a *Archive) hasRivalLocked(stored *archive.Report) bool {
	if stored == nil || len(a.Core.Ring().Members()) > 1 {
		return false
	}
	observed := stored.Observed()
	if age := a.Now().UnixMilli() - observed.UnixMilli(); !stored.Open || observed <= a.known || max(age, -age) >= rivalMillis {
		return false
	}
	if a.rival = cmp.Or(a.rival, observed); a.rival != observed { // the histories have parted, so the rival's end must not help
		a.rival = archive.Forever
	}
	return true
}

// openLocked opens the repository once. If it has more segments of this node than the node knows of, the disk is an old copy or has lost the
// report. The node then continues the numbers, but not the period. REQUIRES: uploading is locked.
func (a *Archive) openLocked(ctx context.Context) error {
	if a.repo != nil {
		return nil
	}
	if a.rival == archive.Forever {
		return ErrRival
	}
	if a.options.Location == "" {
		return errors.New("backup.to is not set on this node")
	}
	if a.resumed { // a new repository in an empty mount point would swallow segments
		if _, err := repository.Open(ctx, a.options.Location, a.options.Storage); err != nil {
			return err
		}
	}
	repo, err := repository.Create(ctx, a.options.Location, a.options.Storage)
	if err != nil {
		return err
	}
	own := a.current()
	reporter, stored, err := repo.Reporter(ctx, own.Ring, own.Node)
	if err != nil {
		return err
	}
	if a.hasRivalLocked(stored) {
		return ErrRival
	}
	if a.repo, a.reporter = repo, reporter; stored != nil && stored.Segments[own.Node] > own.Segments[own.Node] {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.report, stored.Open, a.ceiling = stored, false, archive.Forever
		a.observeLocked()
	}
	return nil
}

// The bits of the position with which an owner ends its answers.
const (
	positionSegments uint64 = 1<<32 - 1                             // how many segments the owner has uploaded
	positionFailing  uint64 = 1 << 32                               // its latest upload has failed
	positionLocation        = ^(positionSegments | positionFailing) // a hash of its backup.to
)

// setPosition notes the result of an upload.
func (a *Archive) setPosition(failure error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	sum := sha256.Sum256([]byte(path.Clean(a.options.Location)))
	a.position = binary.BigEndian.Uint64(sum[:])&positionLocation | a.report.Segments[a.report.Node]
	if a.uploadErr != nil && failure == nil {
		a.recovered++
	}
	if a.uploadErr = failure; failure != nil {
		a.position |= positionFailing
	}
	a.box.Archive.SetPosition(a.report.Node, a.position)
}

// archiveHost is the outbox.Host of an Archive.
type archiveHost struct {
	outbox.Host
	archive *Archive
}

var errNoUploader = errors.New("the owner does not upload to this repository")

// Ask treats an owner as silent if it uploads elsewhere, or fails while this node does not. So this node uploads the spare records.
func (h archiveHost) Ask(owner object.NodeID, question []byte) ([]byte, error) {
	answer, err := h.Host.Ask(owner, question)
	if err != nil || len(answer) < 8 {
		return nil, err
	}
	h.archive.mu.Lock()
	defer h.archive.mu.Unlock()
	own, theirs := h.archive.position, binary.BigEndian.Uint64(answer[len(answer)-8:])
	if theirs&positionLocation != own&positionLocation || theirs&positionFailing > own&positionFailing {
		return nil, errNoUploader
	}
	return answer, nil
}

// lonelyHost treats all owners as silent.
type lonelyHost struct{ outbox.Host }

func (lonelyHost) Ask(object.NodeID, []byte) ([]byte, error) { return nil, errNoUploader }

// archiveSink implements outbox.Sink.
type archiveSink struct {
	*Archive
	ctx context.Context
}

// Confirm lets all records pass: a restore may have a write that was not acknowledged.
func (archiveSink) Confirm([]outbox.Record) []bool { return nil }

func (s archiveSink) Deliver(records []outbox.Record) (err error) {
	content, summary, err := archive.Encode(records)
	s.uploading.Lock()
	defer s.uploading.Unlock()
	defer func() { s.setPosition(err) }()
	if err = cmp.Or(err, s.openLocked(s.ctx)); err != nil {
		return err
	}
	s.mu.Lock()
	report, segment := s.report, s.report.Next()
	s.mu.Unlock()
	_, err = s.repo.PutSegment(s.ctx, report.Ring, segment, content)
	if err != nil {
		return err
	}
	s.mu.Lock()
	report.Uploaded(summary)
	s.news.Wrote = max(s.news.Wrote, summary.Latest)
	s.mu.Unlock()
	saved, err := s.save()
	if err == nil && len(summary.Flushes) > 0 { // or the peers could extend the range, and list only their later stamps of the flush
		err = s.putReportLocked(s.ctx, saved)
	}
	return err
}

// patientSink pauses after a failure, longer each time, so that a bucket that throttles requests gets fewer of them.
type patientSink struct {
	archiveSink
	pause atomic.Int64 // a time.Duration
}

func (s *patientSink) Deliver(records []outbox.Record) error {
	err := s.archiveSink.Deliver(records)
	if err == nil {
		s.pause.Store(0)
		return nil
	}
	pause := time.Duration(s.pause.Load())
	s.pause.Store(int64(backoff.Doubling[time.Duration]{First: retryPause, Longest: maxFailurePause}.Next(pause)))
	_ = stdx.Sleep(s.ctx, pause/2+rand.N(pause/2+1))
	return err
}
