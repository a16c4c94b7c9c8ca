package peer

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/wire"
)

// laneBytes is how many bytes of messages may wait in a lane before the reader waits too.
const laneBytes = 128 << 10

// lanes spreads the short messages of one connection over several goroutines:
//
//	          ┌─> lane 0: partitions 0, n, 2n ... ────────────────────────────> Handler.Receive
//	reader ───┼─> lane 1: partitions 1, n+1 ... ──────────────────────────────> Handler.Receive
//	          └─ a read with a node-wide message waits until the lanes are empty ─> Handler.Receive
//
// Invariant: only messages of different lanes change their order. A keyspace event must not overtake its row, and a forwarded BLPOP must not
// overtake the request for its place in the queue.
type lanes struct {
	link    *link
	reader  source
	all     []lane
	running sync.WaitGroup
}

func newLanes(k *link, reader source, count int) *lanes {
	ls := &lanes{link: k, reader: reader, all: make([]lane, count)}
	for i := range ls.all {
		ls.all[i].changed.L = &ls.all[i].mu
	}
	return ls
}

// next implements source. It returns the messages that the reader must hand over itself. They all share one sync, whereas a wait at
// each node-wide message would cost a sync for each.
func (ls *lanes) next() ([]wire.Message, bool) {
	ms, ok := ls.reader.next()
	if !ok {
		ls.end()
		return nil, false
	}
	laneOf := ls.link.links.laneOf
	if slices.ContainsFunc(ms, func(m wire.Message) bool { _, has := laneOf(m); return !has }) {
		ls.await()
		return ms, true
	}
	for _, m := range ms {
		key, _ := laneOf(m)
		size, _ := wire.Size(m) // it has fitted into a frame
		l := &ls.all[key%len(ls.all)]
		l.staged, l.stagedBytes = append(l.staged, m), l.stagedBytes+size
	}
	for i := range ls.all {
		l := &ls.all[i]
		if len(l.staged) == 0 {
			continue
		}
		if !l.started { // most nodes of a large cluster share no partition
			l.started = true
			ls.running.Go(func() { ls.link.feed(l) })
		}
		l.submit()
	}
	return nil, true
}

// await waits until the handler has had all messages that are in the lanes now. Any goroutine may call it. ls may be nil.
func (ls *lanes) await() {
	if ls == nil {
		return
	}
	goals := make([]uint64, 0, 32)
	for i := range ls.all {
		goals = append(goals, ls.all[i].added.Load())
	}
	for i, goal := range goals {
		ls.all[i].await(goal)
	}
}

// end returns when the handler has had all messages.
func (ls *lanes) end() {
	for i := range ls.all {
		ls.all[i].end()
	}
	ls.running.Wait()
}

// lane is a queue between the reader and one goroutine. That goroutine takes all waiting messages at once, so they share a sync.
type lane struct {
	added atomic.Uint64 // messages

	// Only the reader uses these:
	staged      []wire.Message
	stagedBytes int
	started     bool

	mu             sync.Mutex
	changed        sync.Cond
	waiting, taken []wire.Message
	bytes          int    // of waiting
	handled        uint64 // messages
	ended          bool
}

// submit moves the staged messages into the queue. It waits while the queue is full.
func (l *lane) submit() {
	l.mu.Lock()
	for l.bytes >= laneBytes {
		l.changed.Wait()
	}
	l.waiting, l.bytes = append(l.waiting, l.staged...), l.bytes+l.stagedBytes
	l.added.Add(uint64(len(l.staged)))
	l.mu.Unlock()
	l.changed.Broadcast()
	l.staged, l.stagedBytes = emptied(l.staged), 0
}

func (l *lane) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ended = true
	l.changed.Broadcast()
}

// next implements source.
func (l *lane) next() ([]wire.Message, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.handled += uint64(len(l.taken))
	l.taken = emptied(l.taken)
	for l.changed.Broadcast(); len(l.waiting) == 0 && !l.ended; {
		l.changed.Wait()
	}
	if l.bytes >= laneBytes {
		l.changed.Broadcast()
	}
	l.taken, l.waiting, l.bytes = l.waiting, l.taken, 0
	return l.taken, len(l.taken) > 0
}

func (l *lane) await(handled uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.handled < handled {
		l.changed.Wait()
	}
}
