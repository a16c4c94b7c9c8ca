package repository

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"

	"github.com/rondokv/rondo/backup/archive"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/objectstore"
)

// A cluster can have millions of segments, so no function here holds a whole listing.

// pageKeys is how many keys one request of S3 lists.
const pageKeys = 1000

// stream is the segments of one node.
type stream struct {
	repo  *Repository
	ring  string
	node  object.NodeID
	count uint64 // of the segments that the node is known to have uploaded
}

func (r *Repository) streams(ring string, counts map[object.NodeID]uint64) (all []stream) {
	for node, count := range counts {
		all = append(all, stream{r, ring, node, count})
	}
	return all
}

func (st stream) dir() string { return segmentsDir + "/" + ringDir(st.ring) + "/" + hexID(st.node) }

// before returns a key that sorts just before the segments of a number.
func (st stream) before(number uint64) string { return fmt.Sprintf("%s/%012d", st.dir(), number) }

// parseSegment reads a key of a cluster's segment.
func parseSegment(ring string, e objectstore.Entry) (archive.Segment, bool) {
	rest, inRing := strings.CutPrefix(e.Key, segmentsDir+"/"+ringDir(ring)+"/")
	node, name, _ := strings.Cut(rest, "/")
	id, _ := strconv.ParseUint(node, 16, 64)
	s, ok := archive.ParseName(object.NodeID(id), name)
	s.Bytes, s.StoredMillis = e.Size, e.Modified.UnixMilli()
	return s, inRing && ok && hexID(s.Node) == node && goodSum.MatchString(s.Sum)
}

// listOnce calls fn for the segments from a number on, until fn returns an error or errEnough.
func (st stream) listOnce(ctx context.Context, first uint64, fn func(archive.Segment) error) error {
	return st.repo.walk(ctx, st.dir(), st.before(first), func(e objectstore.Entry) (string, error) {
		if s, ok := parseSegment(st.ring, e); ok {
			return "", fn(s)
		}
		return "", nil
	})
}

// list is listOnce, but omits a number up to count only if a second listing omits it too.
func (st stream) list(ctx context.Context, first uint64, fn func(archive.Segment) error) error {
	next := first
	var ended error // by fn
	take := func(s archive.Segment) error {
		next, ended = s.Number+1, fn(s)
		return ended
	}
	listAgain := func(limit uint64) error {
		if next >= limit || next > st.count || ended != nil {
			return nil
		}
		return st.listOnce(ctx, next, func(s archive.Segment) error {
			if s.Number >= limit {
				return errEnough
			}
			return take(s)
		})
	}
	err := st.listOnce(ctx, first, func(s archive.Segment) error {
		if err := listAgain(s.Number); err != nil || ended != nil {
			return cmp.Or(err, ended)
		}
		return take(s)
	})
	if err != nil {
		return err
	}
	return listAgain(math.MaxUint64)
}

// firstNeeded returns archive.FirstNeeded of all segments, by a binary search. An omitted key only lowers the result.
func (st stream) firstNeeded(ctx context.Context, from object.HLC) (first uint64, err error) {
	first = 1
	for limit := st.count; limit > first+pageKeys && err == nil; {
		middle, before := first+(limit-first)/2, first
		err = st.listOnce(ctx, middle, func(s archive.Segment) error {
			first = max(first, archive.FirstNeeded([]archive.Segment{s}, from))
			return errEnough
		})
		if first == before {
			limit = middle
		}
	}
	if err != nil {
		return 0, err
	}
	err = st.listOnce(ctx, first, func(s archive.Segment) error {
		if s.Earlier >= from {
			return errEnough
		}
		first = s.Number
		return nil
	})
	return first, err
}

// inBatches calls do with a page of the items that list yields, again and again.
func inBatches[T any](list func(func(T) error) error, do func([]T) error) error {
	var batch []T
	err := list(func(item T) error {
		if batch = append(batch, item); len(batch) < pageKeys {
			return nil
		}
		full := batch
		batch = nil
		return do(full)
	})
	if err != nil {
		return err
	}
	return do(batch)
}

// gaps returns the gaps from a number on. marked has the checksums of damaged segments.
func (st stream) gaps(ctx context.Context, first uint64, marked map[string]bool) ([]archive.Gap, error) {
	finder := archive.GapFinder{Node: st.node, Next: first}
	err := st.list(ctx, first, func(s archive.Segment) error {
		finder.Add(s, marked[s.Sum])
		return nil
	})
	return finder.End(st.count), err
}

// gaps returns the gaps in the segments that the bases of an archive replay.
func (r *Repository) gaps(ctx context.Context, a *Archive, marked map[string]bool) (all []archive.Gap, _ error) {
	var mu sync.Mutex
	from := a.replayedFrom()
	err := each(ctx, r.streams(a.Ring, a.timeline.Counts(from)), func(ctx context.Context, st stream) error {
		first, err := st.firstNeeded(ctx, from)
		if err != nil {
			return err
		}
		gaps, err := st.gaps(ctx, first, marked)
		mu.Lock()
		defer mu.Unlock()
		all = append(all, gaps...)
		return err
	})
	return all, err
}

// listedNodes returns the nodes of a cluster that have segments, with a request for each node.
func (r *Repository) listedNodes(ctx context.Context, ring string) (nodes []object.NodeID, _ error) {
	err := r.walk(ctx, segmentsDir+"/"+ringDir(ring), "", func(e objectstore.Entry) (next string, _ error) {
		if s, ok := parseSegment(ring, e); ok {
			nodes, next = append(nodes, s.Node), stream{ring: ring, node: s.Node}.dir()+"/~"
		}
		return next, nil
	})
	return nodes, err
}

// markedSegments returns the segments of a cluster that verify has found damaged. A mark begins with the key of its file.
func (r *Repository) markedSegments(ctx context.Context, ring string, marked map[string]bool) (all []archive.Segment, _ error) {
	for sum := range marked {
		text, err := r.read(ctx, damagedDir+"/"+sum)
		if err != nil && !errors.Is(err, objectstore.ErrAbsent) {
			return nil, err
		}
		key, _, _ := strings.Cut(string(text), " ")
		if s, ok := parseSegment(ring, objectstore.Entry{Key: key}); ok {
			all = append(all, s)
		}
	}
	return all, nil
}
