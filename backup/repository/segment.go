package repository

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/klauspost/compress/s2"

	"github.com/rondokv/rondo/backup/archive"
	"github.com/rondokv/rondo/backup/encryption"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/objectstore"
)

// Segments returns the segments that take a backup to a point. It fails if a segment is missing.
func (r *Repository) Segments(ctx context.Context, b Backup, p Point) ([]archive.Segment, error) {
	var mu sync.Mutex
	var listed []archive.Segment
	err := each(ctx, r.streams(b.Ring, p.Counts), func(ctx context.Context, st stream) error {
		first, err := st.firstNeeded(ctx, p.Replayed.From)
		if err != nil {
			return err
		}
		return st.list(ctx, first, func(s archive.Segment) error {
			mu.Lock()
			defer mu.Unlock()
			if listed = append(listed, s); s.Number > st.count || s.Until >= p.Replayed.To { // its name proves that the rest is needless
				return errEnough
			}
			return nil
		})
	})
	if err != nil {
		return nil, err
	}
	chosen, err := archive.Choose(listed, p.Counts, p.Replayed)
	if err != nil {
		return nil, r.explainGap(err)
	}
	return chosen, nil
}

func (r *Repository) explainGap(err error) error {
	return fmt.Errorf("that time cannot be restored from %s: %w. Run rondo backup verify, and then choose a time from rondo backup list", r.location, err)
}

// ReadSegments holds at most so many segments and stored bytes, or one larger segment.
const aheadSegments, aheadBytes = 16, 32 << 20

// ReadSegments calls use with the content of each segment of a backup's cluster, in order, until use fails.
func (r *Repository) ReadSegments(ctx context.Context, b Backup, all []archive.Segment, use func(archive.Segment, []byte) error) error {
	type download struct {
		packed []byte
		err    error
	}
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	var ahead []chan download
	var held int64
	for i, s := range all {
		for _, next := range all[i+len(ahead):] {
			if len(ahead) == aheadSegments || len(ahead) > 0 && held+next.Bytes > aheadBytes {
				break
			}
			done := make(chan download, 1)
			ahead, held = append(ahead, done), held+next.Bytes
			running.Go(func() {
				packed, err := r.fetchSegment(ctx, b, next)
				done <- download{packed, err}
			})
		}
		d := <-ahead[0]
		if ahead, held = ahead[1:], held-s.Bytes; errors.Is(d.err, ErrDamaged) {
			return r.explainGap(d.err)
		} else if d.err != nil {
			return d.err
		}
		content, err := s2.Decode(nil, d.packed)
		if err == nil {
			err = use(s, content)
		}
		if err != nil {
			return fmt.Errorf("replay %s: %w", segmentKey(b.Ring, s), err)
		}
	}
	return nil
}

// fetchSegment returns a segment that is verified and decrypted, but still compressed.
func (r *Repository) fetchSegment(ctx context.Context, b Backup, s archive.Segment) ([]byte, error) {
	stored, err := r.readSegment(ctx, b.Ring, s)
	if errors.Is(err, ErrDamaged) { // perhaps on its way
		stored, err = r.readSegment(ctx, b.Ring, s)
	}
	if err != nil || !b.Encrypted() {
		return stored, err
	}
	keys, err := r.keys.decrypter(ctx, b)
	if err != nil {
		return nil, err
	}
	packed, err := io.ReadAll(keys.Decrypt(bytes.NewReader(stored)))
	if errors.Is(err, encryption.ErrUnreadable) {
		return nil, fmt.Errorf("%s %w that %s lacks: add the keys from before and after a change of backup.public-keys", segmentKey(b.Ring, s), ErrKey, r.keys.file)
	}
	return packed, err
}

func (r *Repository) readSegment(ctx context.Context, ring string, s archive.Segment) (stored []byte, err error) {
	key := segmentKey(ring, s)
	err = objectstore.Retry(ctx, func() (err error) { stored, err = readUpTo(ctx, r.store, key, s.Bytes+1); return err })
	switch {
	case errors.Is(err, objectstore.ErrAbsent):
		return nil, &damageError{key, isMissing}
	case err == nil && sumOf(stored) != s.Sum:
		return nil, &damageError{key, isDamaged}
	}
	return stored, r.failed("read", key, err)
}

// unclaimedAge is how long a segment stays without a backup. A backup that begins during the prune replays archive.OverlapMillis of the past.
const unclaimedAge = 5 * time.Minute

// unusedSegments are the segments of a node that no kept or future backup replays.
type unusedSegments struct {
	stream
	firstKept    uint64
	storedBefore time.Time // zero: any time
}

// firstKept is firstNeeded, except that a report can prove a node's last segment needless too.
func (a *Archive) firstKept(ctx context.Context, st stream, from object.HLC) (uint64, error) {
	first, err := st.firstNeeded(ctx, from)
	return max(first, a.timeline.Needless(st.node, from)+1), err
}

func (r *Repository) addUnusedSegments(ctx context.Context, plan *prunePlan, a *Archive, now time.Time) error {
	nodes, err := r.listedNodes(ctx, a.Ring) // an omitted segment only makes the prune keep more
	if err != nil {
		return err
	}
	from := a.neededFrom(plan.Kept)
	var found []*unusedSegments
	for _, node := range nodes {
		unused := &unusedSegments{stream: stream{r, a.Ring, node, a.timeline.Segments[node]}}
		if from == archive.Forever {
			unused.storedBefore = now.Add(-unclaimedAge)
		}
		found = append(found, unused)
	}
	plan.segments = append(plan.segments, found...)
	return each(ctx, found, func(ctx context.Context, u *unusedSegments) (err error) {
		if a.knows(u.node) {
			u.firstKept, err = a.firstKept(ctx, u.stream, from)
			return err
		}
		// No restore reads these segments. The node may have joined a moment ago, and then has no segment from before the kept backups.
		u.firstKept = math.MaxUint64
		u.storedBefore = slices.MinFunc([]time.Time{now, TimeOf(from)}, time.Time.Compare).Add(-unclaimedAge)
		return nil
	})
}

// knows reports whether a report names a node, as a member or for its segments.
func (a *Archive) knows(node object.NodeID) bool {
	return a.timeline.Segments[node] > 0 || slices.ContainsFunc(a.reports, func(report *archive.Report) bool {
		return slices.Contains(reportedNodes(report), node)
	})
}

// addUsedMarks adds the marked segments of a cluster to used, unless the plan deletes them.
func (r *Repository) addUsedMarks(ctx context.Context, plan *prunePlan, ring string, marked, used map[string]bool) error {
	damaged, err := r.markedSegments(ctx, ring, marked)
	for _, s := range damaged {
		keeps := func(u *unusedSegments) bool { return u.ring == ring && u.node == s.Node && s.Number >= u.firstKept }
		used[s.Sum] = used[s.Sum] || slices.ContainsFunc(plan.segments, keeps)
	}
	return err
}

// pruneSegments counts and deletes unused segments. The pages of one node follow each other, so it works on several nodes at once.
func (r *Repository) pruneSegments(ctx context.Context, plan *prunePlan, dryRun bool) error {
	var mu sync.Mutex
	return each(ctx, plan.segments, func(ctx context.Context, u *unusedSegments) error {
		list := func(fn func(objectstore.Entry) error) error { return u.entries(ctx, fn) }
		return inBatches(list, func(batch []objectstore.Entry) (err error) {
			if !dryRun {
				batch, err = r.removeOld(ctx, batch)
			}
			mu.Lock()
			defer mu.Unlock()
			for _, e := range batch {
				plan.Files, plan.Bytes = plan.Files+1, plan.Bytes+e.Size
			}
			return err
		})
	})
}

// entries calls fn for each unused segment, oldest first.
func (u *unusedSegments) entries(ctx context.Context, fn func(objectstore.Entry) error) error {
	return u.listOnce(ctx, 1, func(s archive.Segment) error {
		if s.Number >= u.firstKept || !u.storedBefore.IsZero() && s.StoredMillis >= u.storedBefore.UnixMilli() {
			return errEnough
		}
		return fn(objectstore.Entry{Key: segmentKey(u.ring, s), Size: s.Bytes, Modified: time.UnixMilli(s.StoredMillis)})
	})
}

// neededFrom returns the earliest cut that one of some backups may replay; archive.Forever if there is none. kept is sorted, oldest first.
// A backup counts even if no range continues it yet, because a node can report late.
func (a *Archive) neededFrom(kept []Backup) object.HLC {
	from := archive.Forever
	for _, b := range kept {
		switch {
		case b.Ring != a.Ring && b.Ring != "": // an unreadable record may be of any cluster
		case !b.Finished && from == archive.Forever:
			return 0
		case b.Taken.To != 0 && !a.timeline.BeganAfter(b.Taken):
			from = min(from, b.Taken.From.Add(-archive.OverlapMillis))
		}
	}
	return from
}

// verifySegments reads the segments that continue the backups of v. It returns them for updateMarks, if their marks must change.
func (r *Repository) verifySegments(ctx context.Context, v *Verified, progress *meter) (changed []*use, _ error) {
	marked, err := r.marks(ctx)
	if err != nil {
		return nil, err
	}
	archives, damages, err := r.archives(ctx, v.Backups)
	v.Damages = append(v.Damages, damages...)
	for _, a := range slices.DeleteFunc(archives, func(a *Archive) bool { return len(a.Bases) == 0 }) {
		check := segmentCheck{archive: a, marked: marked, progress: progress, firsts: map[stream]uint64{}, damages: map[segmentNumber]error{}}
		for _, st := range r.streams(a.Ring, a.timeline.Segments) {
			if err := check.count(ctx, st, v); err != nil {
				return nil, err
			}
		}
		for st, first := range check.firsts {
			if err := check.read(ctx, st, first); err != nil {
				return nil, err
			}
		}
		if err := r.reportGaps(ctx, v, &check); err != nil {
			return nil, err
		}
		changed = append(changed, check.changed...)
	}
	return changed, err
}

// segmentNumber stands for all uploads of a segment.
type segmentNumber struct {
	node   object.NodeID
	number uint64
}

// segmentCheck verifies the segments of one archive.
type segmentCheck struct {
	archive  *Archive
	marked   map[string]bool
	progress *meter

	firsts  map[stream]uint64 // the first segment to read
	gaps    []archive.Gap
	damages map[segmentNumber]error
	changed []*use
}

// count adds the segments of a node to the totals, so that the progress has its end from the start.
func (c *segmentCheck) count(ctx context.Context, st stream, v *Verified) (err error) {
	if c.firsts[st], err = c.archive.firstKept(ctx, st, c.archive.replayedFrom()); err != nil {
		return err
	}
	return st.listOnce(ctx, c.firsts[st], func(s archive.Segment) error {
		v.Files, v.Bytes, c.progress.all = v.Files+1, v.Bytes+s.Bytes, c.progress.all+s.Bytes
		return nil
	})
}

// read verifies the segments of a node, page by page.
func (c *segmentCheck) read(ctx context.Context, st stream, first uint64) error {
	var mu sync.Mutex
	finder := archive.GapFinder{Node: st.node, Next: first}
	list := func(fn func(archive.Segment) error) error { return st.list(ctx, first, fn) }
	err := inBatches(list, func(batch []archive.Segment) error {
		err := each(ctx, batch, func(ctx context.Context, s archive.Segment) error {
			_, err := st.repo.fetchSegment(ctx, c.archive.Bases[0].Backup, s)
			if c.progress.add(s.Bytes); err != nil && !errors.Is(err, ErrDamaged) {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				c.damages[segmentNumber{s.Node, s.Number}] = err
			}
			if c.marked[s.Sum] != (err != nil) {
				c.changed = append(c.changed, &use{file: storedFile{name: s.Sum}, damage: err})
			}
			return nil
		})
		for _, s := range batch {
			finder.Add(s, c.damages[segmentNumber{s.Node, s.Number}] != nil)
		}
		return err
	})
	c.gaps = append(c.gaps, finder.End(st.count)...)
	return err
}

// reportGaps adds the damaged and the missing segments to v. The backups themselves are whole, so they get no Damage.
func (r *Repository) reportGaps(ctx context.Context, v *Verified, c *segmentCheck) error {
	for _, gap := range c.gaps {
		damage := c.damages[segmentNumber{gap.Node, gap.Number}]
		u := &use{damage: cmp.Or[error](damage, &damageError{stream{ring: c.archive.Ring, node: gap.Node}.before(gap.Number) + "-*", isMissing})}
		for _, b := range c.archive.Bases {
			// The range may soon reach a damaged segment, while a missing segment may only be late.
			if gap.Affects(b.end.Counts, b.end.Replayed) || damage != nil && gap.Latest >= b.end.Replayed.From {
				u.backups = append(u.backups, &stored{Backup: b.Backup})
			}
		}
		if err := r.report(ctx, v, u); err != nil {
			return err
		}
	}
	return nil
}
