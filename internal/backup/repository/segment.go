package repository

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/klauspost/compress/s2"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/backup/archive"
	"github.com/rondokv/rondo/internal/backup/encryption"
	"github.com/rondokv/rondo/internal/objectstore"
)

// listSegments returns the segments of a cluster, in the order of archive.Compare. It lists them only once, since they may be a million.
func (r *Repository) listSegments(ctx context.Context, ring string) ([]archive.Segment, error) {
	dir := segmentsDir + "/" + ringDir(ring)
	entries, err := r.listOnce(ctx, dir)
	listed := make([]archive.Segment, 0, len(entries))
	for _, e := range entries {
		node, name, _ := strings.Cut(strings.TrimPrefix(e.Key, dir+"/"), "/")
		id, _ := strconv.ParseUint(node, 16, 64)
		if s, ok := archive.ParseName(object.NodeID(id), name); ok && hexID(s.Node) == node && goodSum.MatchString(s.Sum) {
			s.Bytes, s.StoredMillis = e.Size, e.Modified.UnixMilli()
			listed = append(listed, s)
		}
	}
	slices.SortFunc(listed, archive.Compare)
	return listed, err
}

// segmentsFor is listSegments, with a second listing if a point lacks a segment.
func (r *Repository) segmentsFor(ctx context.Context, ring string, points ...Point) ([]archive.Segment, error) {
	listed, err := r.listSegments(ctx, ring)
	if err != nil || !slices.ContainsFunc(points, func(p Point) bool { return len(archive.Gaps(listed, p.Counts, p.Replayed)) > 0 }) {
		return listed, err
	}
	again, err := r.listSegments(ctx, ring)
	listed = append(listed, again...)
	slices.SortFunc(listed, archive.Compare)
	return slices.CompactFunc(listed, func(a, b archive.Segment) bool { return archive.Compare(a, b) == 0 }), err
}

// Segments returns the segments that take a backup to a point. It fails if a segment is missing.
func (r *Repository) Segments(ctx context.Context, b Backup, p Point) ([]archive.Segment, error) {
	listed, err := r.segmentsFor(ctx, b.Ring, p)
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

// addUnusedSegments adds the segments that no kept or future backup replays. It adds the other segments to used, if they are marked.
func (r *Repository) addUnusedSegments(ctx context.Context, plan *prunePlan, used map[string]bool, now time.Time) error {
	marked, err := r.marks(ctx)
	if err != nil {
		return err
	}
	archives, _, err := r.archives(ctx, plan.Kept)
	for _, a := range archives {
		listed, err := r.listSegments(ctx, a.Ring) // an omitted segment only makes the prune keep more
		if err != nil {
			return err
		}
		from := a.neededFrom(plan.Kept)
		for ofNode := range archive.ByNode(listed) {
			first := a.timeline.FirstKept(ofNode, from)
			for _, s := range ofNode {
				if s.Number < first && (from != archive.Forever || now.Sub(time.UnixMilli(s.StoredMillis)) > unclaimedAge) {
					plan.phases[phaseFiles] = append(plan.phases[phaseFiles], segmentKey(a.Ring, s))
					plan.Files, plan.Bytes = plan.Files+1, plan.Bytes+s.Bytes
				} else if marked[s.Sum] {
					used[s.Sum] = true
				}
			}
		}
	}
	return err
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
	for _, a := range archives {
		listed, err := r.segmentsFor(ctx, a.Ring, a.ends()...)
		if err != nil {
			return nil, err
		}
		needed := a.needed(listed)
		for _, s := range needed {
			v.Files, v.Bytes, progress.all = v.Files+1, v.Bytes+s.Bytes, progress.all+s.Bytes
		}
		var mu sync.Mutex
		found := map[segmentNumber]error{}
		err = each(ctx, needed, func(ctx context.Context, s archive.Segment) error {
			_, err := r.fetchSegment(ctx, a.Bases[0].Backup, s)
			if progress.add(s.Bytes); err != nil && !errors.Is(err, ErrDamaged) {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				found[segmentNumber{s.Node, s.Number}] = err
			}
			if marked[s.Sum] != (err != nil) {
				changed = append(changed, &use{file: storedFile{name: s.Sum}, damage: err})
			}
			return nil
		})
		if err == nil {
			err = r.reportGaps(ctx, v, a, listed, found)
		}
		if err != nil {
			return nil, err
		}
	}
	return changed, err
}

// segmentNumber stands for all uploads of a segment.
type segmentNumber struct {
	node   object.NodeID
	number uint64
}

func withoutDamaged(listed []archive.Segment, damaged map[segmentNumber]error) []archive.Segment {
	return slices.DeleteFunc(listed, func(s archive.Segment) bool { return damaged[segmentNumber{s.Node, s.Number}] != nil })
}

// needed returns the segments from the earliest replay on.
func (a *Archive) needed(listed []archive.Segment) (needed []archive.Segment) {
	for ofNode := range archive.ByNode(listed) {
		for _, b := range a.Bases[:min(len(a.Bases), 1)] {
			first := a.timeline.FirstKept(ofNode, b.end.Replayed.From)
			needed = append(needed, slices.DeleteFunc(slices.Clone(ofNode), func(s archive.Segment) bool { return s.Number < first })...)
		}
	}
	return needed
}

// reportGaps adds the damaged and the missing segments to v. The backups themselves are whole, so they get no Damage.
func (r *Repository) reportGaps(ctx context.Context, v *Verified, a *Archive, listed []archive.Segment, damaged map[segmentNumber]error) error {
	uses := map[string]*use{}
	add := func(b Backup, damage error) {
		if uses[damage.Error()] == nil {
			uses[damage.Error()] = &use{damage: damage}
		}
		uses[damage.Error()].backups = append(uses[damage.Error()].backups, &stored{Backup: b})
	}
	for _, b := range a.Bases {
		for _, gap := range archive.Gaps(listed, b.end.Counts, b.end.Replayed) {
			add(b.Backup, &damageError{fmt.Sprintf("%s/%s/%s/%012d-*", segmentsDir, ringDir(a.Ring), hexID(gap.Node), gap.Number), isMissing})
		}
		for ofNode := range archive.ByNode(listed) {
			first := a.timeline.FirstKept(ofNode, b.end.Replayed.From)
			for s, damage := range damaged {
				if s.node == ofNode[0].Node && s.number >= first {
					add(b.Backup, damage)
				}
			}
		}
	}
	for _, u := range uses {
		if err := r.report(ctx, v, u); err != nil {
			return err
		}
	}
	return nil
}
