package repository

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rondokv/rondo/backup/archive"
	"github.com/rondokv/rondo/backup/moment"
	"github.com/rondokv/rondo/datatype/object"
)

// Point says which records take a backup to a later time. All nodes of a restore get the same Point.
type Point struct {
	Replayed archive.Period           `json:"replayed"`
	Counts   map[object.NodeID]uint64 `json:"counts"` // see archive.Choose
	// Warnings are for the operator who has asked for the point.
	Warnings []string `json:"-"`
}

// Time returns the time before which the point has all writes.
func (p Point) Time() time.Time { return TimeOf(p.Replayed.To + 1) }

// TimeOf returns the time of a reading.
func TimeOf(h object.HLC) time.Time { return time.UnixMilli(h.UnixMilli()).UTC() }

// Archive is the continuous backup of one cluster.
type Archive struct {
	Ring     string
	Bases    []Base    // oldest first
	Reported time.Time // when a node last wrote its report, by the storage's clock
	// Growing reports that the cluster's next writes will continue a backup.
	Growing bool
	// Live reports that a node still uploads. It is false once the cluster was stopped or restored, or has turned the setting off.
	Live bool

	growing  []archive.Period // Backup.Taken of the backups whose ranges may grow
	reports  []*archive.Report
	timeline *archive.Timeline
}

// Base is a backup that an archive continues.
type Base struct {
	Backup
	Ranges []archive.Period // see archive.Timeline.Ranges
	end    Point
}

// Ranges returns the ranges of all bases, joined.
func (a *Archive) Ranges() (all []archive.Period) {
	for _, b := range a.Bases {
		all = append(all, b.Ranges...)
	}
	return archive.Join(all)
}

// UsersOf is archive.Timeline.UsersOf.
func (a *Archive) UsersOf(f archive.Flush) []string { return a.timeline.UsersOf(f) }

// Flushes returns the flushes that a restore within a range can undo.
func (a *Archive) Flushes(p archive.Period) []archive.Flush {
	return slices.DeleteFunc(slices.Clone(a.timeline.Flushes), func(f archive.Flush) bool { return !p.Has(f.From.Add(0)) })
}

// replayedFrom returns the earliest cut that a base replays; archive.Forever if there is no base.
func (a *Archive) replayedFrom() object.HLC {
	from := archive.Forever
	for _, b := range a.Bases {
		from = min(from, b.end.Replayed.From)
	}
	return from
}

// liveFor is how long the open report of a node counts as a sign of life.
const liveFor = time.Minute

// archives reads all reports, and finds the bases among some backups. A node with a damaged report counts as silent.
func (r *Repository) archives(ctx context.Context, backups []Backup) ([]*Archive, []Damage, error) {
	return r.archivesIn(ctx, reportsDir, backups)
}

func (r *Repository) archivesIn(ctx context.Context, dir string, backups []Backup) (all []*Archive, damages []Damage, _ error) {
	nodes, err := r.listReports(ctx, dir)
	if err != nil {
		return nil, nil, err
	}
	var mu sync.Mutex
	reports, reported, live := map[string][]*archive.Report{}, map[string]time.Time{}, map[string]bool{}
	err = each(ctx, nodes, func(ctx context.Context, k *reportKeys) error {
		report, written, err := r.newestReport(ctx, k)
		mu.Lock()
		defer mu.Unlock()
		if damage, ok := errors.AsType[*damageError](err); ok {
			ofOthers := func(b Backup) bool { return !strings.HasPrefix(damage.key, reportsDir+"/"+ringDir(b.Ring)) }
			if affected := slices.DeleteFunc(slices.Clone(backups), ofOthers); len(affected) > 0 {
				damages = append(damages, Damage{damage.key, isDamaged, affected})
			}
			return nil
		} else if err != nil {
			return err
		}
		live[report.Ring] = live[report.Ring] || report.Open && time.Since(written) < liveFor
		if reports[report.Ring] = append(reports[report.Ring], report); written.After(reported[report.Ring]) {
			reported[report.Ring] = written
		}
		return nil
	})
	if err != nil {
		return nil, nil, err
	}
	for _, ring := range slices.Sorted(maps.Keys(reports)) {
		a := &Archive{Ring: ring, Reported: reported[ring], Live: live[ring], reports: reports[ring], timeline: archive.NewTimeline(reports[ring])}
		for _, b := range backups {
			a.add(b)
		}
		all = append(all, a)
	}
	slices.SortStableFunc(all, func(a, b *Archive) int { return a.Reported.Compare(b.Reported) })
	return all, damages, nil
}

func (a *Archive) add(b Backup) {
	if b.Ring != a.Ring || b.Taken.To == 0 || b.Damage != "" {
		return
	}
	t := a.timeline
	if t.MayGrow(b.Taken) {
		a.Growing, a.growing = true, append(a.growing, b.Taken)
	}
	if p, ok := t.Extends(b.Taken); ok {
		a.Bases = append(a.Bases, Base{b, t.Ranges(b.Taken, p.To), Point{Replayed: p, Counts: t.Counts(p.From)}})
	}
}

// Archives returns the archives that continue the result of List. A range ends before a segment that is missing, or marked as damaged.
func (r *Repository) Archives(ctx context.Context, backups []Backup) ([]*Archive, error) {
	marked, err := r.marks(ctx)
	if err != nil {
		return nil, err
	}
	all, _, err := r.archives(ctx, backups)
	all = apart(all, backups)
	for _, a := range all {
		gaps, err := r.gaps(ctx, a, marked)
		if err != nil {
			return nil, err
		}
		for i, b := range a.Bases {
			end := b.end.Replayed.To
			for _, gap := range gaps {
				if gap.Affects(b.end.Counts, b.end.Replayed) {
					end = min(end, gap.Until)
				}
			}
			a.Bases[i].Ranges = a.timeline.Ranges(b.Taken, end)
			a.Growing = a.Growing && (end == b.end.Replayed.To || i+1 < len(a.Bases))
		}
	}
	return all, err
}

// Query asks for a time to restore.
type Query struct {
	At      time.Time // zero: the latest restorable time
	Name    string    // of the base, as for Find. With Latest or no name, the base is the newest backup before the time
	Cluster string    // without a Name, other clusters count only if no backup has this cluster.name
	// Running is as for FindFor.
	Running []object.NodeID
}

// FindAt returns the base and the point of a restore. It lists no segments, which can take minutes: Segments finds a gap.
// The point is earlier than the query's time if that time is within a flush.
func (r *Repository) FindAt(ctx context.Context, q Query) (Backup, Point, error) {
	backups, err := r.List(ctx)
	if err != nil {
		return Backup{}, Point{}, err
	}
	if q.Name == "" && q.Cluster != "" && slices.ContainsFunc(backups, func(b Backup) bool { return b.Cluster == q.Cluster }) {
		q.Name = Latest + "@" + q.Cluster
	}
	backups = slices.DeleteFunc(backups, func(b Backup) bool { return !b.matches(cmp.Or(q.Name, Latest)) })
	if len(backups) == 0 && q.Name != "" {
		return Backup{}, Point{}, fmt.Errorf("%s has no backup named %q: see rondo backup list", r.location, q.Name)
	}
	archives, damages, err := r.archives(ctx, backups)
	if err != nil {
		return Backup{}, Point{}, err
	}
	archives = apart(archives, backups)
	var found []Base
	for _, a := range archives {
		if b, ok := a.baseFor(q.At); ok {
			found = append(found, b)
		}
	}
	if len(found) == 0 {
		return Backup{}, Point{}, r.outsideError(q.At, archives, damages)
	}
	b := slices.MaxFunc(found, func(a, b Base) int { return a.end.Time().Compare(b.end.Time()) })
	for _, other := range found {
		succeeded := other.Cluster == b.Cluster && other.end.Time().Before(TimeOf(b.Taken.To)) // as after a restore
		if other.Ref() != b.Ref() && (!succeeded || !q.At.IsZero()) {
			return Backup{}, Point{}, fmt.Errorf("%s has that time of several clusters: also name a backup, such as %s of the cluster %s, or %s of the cluster %s",
				r.location, other.Ref(), other.Cluster, b.Ref(), b.Cluster)
		}
	}
	if err := r.requireSole(q.namesakes(b.Backup, backups), q.Running); err != nil {
		return Backup{}, Point{}, err
	}
	a := archives[slices.IndexFunc(archives, func(a *Archive) bool {
		return slices.ContainsFunc(a.Bases, func(base Base) bool { return base.Ref() == b.Ref() })
	})]
	b, err = a.outsideFlush(b, q.At.IsZero())
	if q.At.IsZero() {
		b.end.Warnings = append(b.end.Warnings, a.recentFlush(b.end)...)
	}
	return b.Backup, b.end, err
}

// baseFor returns the newest base that reaches a time, with that time as its end. Of two eras with that time, the later era counts.
func (a *Archive) baseFor(at time.Time) (best Base, found bool) {
	for _, b := range a.Bases {
		for _, p := range b.Ranges {
			before := p.To
			if !at.IsZero() {
				before = p.To.EraID().At(at.UnixMilli())
			}
			if p.Has(before) && (at.IsZero() || !a.recurred(before)) && before > best.end.Replayed.To {
				best, found = b, true
				best.end.Replayed.To = before - 1
			}
		}
	}
	return best, found
}

// recurred reports whether a corrected clock has shown the time of a reading again, even if that is not uploaded yet.
func (a *Archive) recurred(t object.HLC) bool {
	return time.Until(TimeOf(t)) <= time.Second && slices.ContainsFunc(a.timeline.Eras, func(era archive.Period) bool {
		return era.From.EraID() > t.EraID() && era.From.UnixMilli() <= t.UnixMilli()
	})
}

// whyEnded explains the end of a range.
func (a *Archive) whyEnded(p archive.Period) string {
	switch {
	case a.timeline.Dropped >= p.To:
		return "an outbox was full or damaged"
	case a.Live:
		return "backup.continuous was off, or nodes were lost"
	}
	return "its cluster was restored or stopped, or uploads no more"
}

// outsideError explains why no archive has a time.
func (r *Repository) outsideError(at time.Time, archives []*Archive, damages []Damage) error {
	lines, ended, pending, stalled := "", "", false, false
	for _, a := range archives {
		var end time.Time
		for _, p := range a.Ranges() {
			lines, end = lines+"\n"+RangeLine(p), TimeOf(p.To)
			if end.Before(at) {
				ended = a.whyEnded(p)
			}
		}
		earlier := func(taken archive.Period) bool { return at.IsZero() || TimeOf(taken.To).Before(at) }
		if a.Live && !at.Before(end) && slices.ContainsFunc(a.growing, earlier) {
			pending, stalled = true, !end.IsZero() && a.Reported.Sub(end) > liveFor
		}
	}
	why := "it is outside the restorable ranges"
	switch {
	case len(damages) > 0:
		why += ", and " + damages[0].Key + " " + isDamaged
	case time.Until(at) > time.Second && lines != "":
		why += ", and in the future"
	case stalled:
		why = "it is not uploaded yet, because most replicas of some keys are down or fail to upload. See rondo status"
	case pending:
		why = "it is not uploaded yet. Try again in a few seconds, or in half a minute if the cluster is idle, and see rondo status"
	case ended != "":
		why += ". The previous range has ended because " + ended + ". A new range begins only at a backup"
	case lines == "":
		why = "there is no restorable range. A range begins at a backup that is made while backup.continuous is on"
	}
	asked := "the latest time"
	if !at.IsZero() {
		asked = moment.Format(at)
	}
	return fmt.Errorf("%s cannot be restored from %s: %s%s", asked, r.location, why, lines)
}

// RangeLine describes a range.
func RangeLine(p archive.Period) string {
	return "restorable  " + moment.Format(TimeOf(p.From)) + " to " + moment.Format(TimeOf(p.To))
}
