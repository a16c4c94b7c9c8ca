package tier

import (
	"container/list"
	"slices"
	"sync"
	"time"
)

const (
	// Each read that continues an extent fetches growth times as much. From scanExtent on, it passes the cache.
	growth     = 4
	scanExtent = 256 << 10
	// The memory of scans holds about so many of the largest extents, or so many first extents of sequential reads.
	largestExtents, firstExtents = 5, 80
	// The extents of point reads and of scans have separate memory, so that many point reads do not end a scan's read-ahead.
	pointMemory = 2 << 20
	extentLife  = 30 * time.Second // without a use
)

// span is the bytes from lo up to, but without, hi.
type span struct{ lo, hi int64 }

func (s span) size() int64 { return s.hi - s.lo }

// request is a read of an object.
type request struct {
	span
	object     ObjectID
	limit      int64 // the end of the rows
	sequential bool
}

// extent is a part of an object that is being fetched, or was fetched lately.
type extent struct {
	span
	object ObjectID
	scan   bool
	done   chan struct{} // closed when data or err is set
	data   []byte
	err    error

	// Under the mutex of extents:
	place *list.Element // nil once it is dropped
	used  time.Time
}

// extents lets concurrent reads share a request, and lets consecutive reads fetch ever more. It knows no file handles, so it also serves a scan
// that opens a new iterator for each batch of rows.
type extents struct {
	scanMemory int64

	mu            sync.Mutex
	byObject      map[ObjectID][]*extent
	points, scans extentQueue
}

// extentQueue has the least recently used extent at its front.
type extentQueue struct {
	list.List
	bytes int64
}

func (x *extents) queue(e *extent) *extentQueue {
	if e.scan {
		return &x.scans
	}
	return &x.points
}

// obtain returns an extent that covers a request. If it is fresh, the caller must fetch it.
func (x *extents) obtain(r request) (e *extent, fresh bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	defer x.trimLocked()
	var neighbour *extent
	for _, old := range x.byObject[r.object] {
		switch {
		case r.sequential && !old.scan: // a scrub must not see what a point read fetched earlier
		case old.lo <= r.lo && r.hi <= old.hi:
			old.used = time.Now()
			x.queue(old).MoveToBack(old.place)
			return old, false
		case r.lo <= old.hi && old.lo <= r.hi:
			neighbour = old
		}
	}
	e = r.plan(neighbour, x.scanMemory)
	if neighbour != nil && neighbour.scan {
		x.dropLocked(neighbour)
	}
	x.byObject[r.object] = append(x.byObject[r.object], e)
	q := x.queue(e)
	e.place, e.used = q.PushBack(e), time.Now()
	q.bytes += e.size()
	return e, true
}

// plan chooses the bytes to fetch. neighbour is an extent that the request continues, or nil.
func (r request) plan(neighbour *extent, scanMemory int64) *extent {
	s, ahead := r.span, int64(0)
	if neighbour != nil {
		ahead = min(growth*neighbour.size(), scanMemory/largestExtents)
	}
	if r.sequential {
		ahead = max(ahead, scanMemory/firstExtents)
	}
	if neighbour != nil && r.lo < neighbour.lo {
		s.lo = max(min(s.lo, s.hi-ahead), 0)
	} else {
		s.hi = max(s.hi, s.lo+ahead)
	}
	scan := r.sequential || ahead >= scanExtent
	return &extent{span: span{pageStart(s.lo), min(pageEnd(s.hi), r.limit)}, object: r.object, scan: scan, done: make(chan struct{})}
}

func (x *extents) drop(e *extent) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.dropLocked(e)
}

func (x *extents) dropLocked(e *extent) {
	if e.place == nil {
		return
	}
	q := x.queue(e)
	q.Remove(e.place)
	q.bytes -= e.size()
	e.place = nil
	x.byObject[e.object] = slices.DeleteFunc(x.byObject[e.object], func(other *extent) bool { return other == e })
	if len(x.byObject[e.object]) == 0 {
		delete(x.byObject, e.object)
	}
}

func (x *extents) forget(id ObjectID) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for len(x.byObject[id]) > 0 {
		x.dropLocked(x.byObject[id][0])
	}
}

// trim frees the memory of idle extents.
func (x *extents) trim() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.trimLocked()
}

func (x *extents) trimLocked() {
	x.shortenLocked(&x.points, pointMemory)
	x.shortenLocked(&x.scans, x.scanMemory)
}

func (x *extents) shortenLocked(q *extentQueue, limit int64) {
	for q.Len() > 0 {
		oldest := q.Front().Value.(*extent)
		if q.bytes <= limit && time.Since(oldest.used) < extentLife {
			return
		}
		x.dropLocked(oldest)
	}
}
