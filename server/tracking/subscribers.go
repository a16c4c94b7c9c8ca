package tracking

import (
	"bytes"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/stdx"
	"github.com/rondokv/rondo/server/command"
)

const (
	// subscriberTimeout is how long the keys of a silent subscriber stay tracked.
	subscriberTimeout = 10 * staleInterval
	// maxUnchecked limits the keys whose expiry is not looked up yet. Further keys are reported as changed.
	maxUnchecked = 1 << 16
)

// subscribers are the other nodes whose clients cache keys of this node's replicas. Its methods may be called concurrently.
type subscribers struct {
	cluster Node
	limits  *limits
	count   atomic.Int32 // of byID

	mu        sync.Mutex
	byID      map[object.NodeID]*subscriber
	table     table
	unchecked []object.KeyRef
}

type subscriber struct {
	session
	node  object.NodeID
	cache clientCache // it outlives a session, because removing many keys would hold up the link
	heard time.Time
}

// receive handles kindTrack and kindPing.
func (ss *subscribers) receive(from object.NodeID, m message) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	s := ss.byID[from]
	if s == nil {
		s = &subscriber{node: from}
		s.cache.node = s
		if ss.byID == nil {
			ss.byID = make(map[object.NodeID]*subscriber)
		}
		ss.byID[from] = s
		ss.count.Store(int32(len(ss.byID)))
	}
	if s.id != m.session {
		s.session = session{id: m.session}
	}
	s.heard = time.Now()
	switch {
	case !s.follows(m):
		ss.endLocked(s)
	case m.kind == kindPing:
		s.send(ss.cluster, from, kindPong, nil)
	default:
		for _, key := range m.keys {
			ss.trackLocked(s, key)
		}
	}
}

func (ss *subscribers) trackLocked(s *subscriber, key object.KeyRef) {
	if len(ss.unchecked) == maxUnchecked {
		s.send(ss.cluster, s.node, kindChanged, []object.KeyRef{key})
		return
	}
	if k := ss.table.keys[string(key.Name)]; k == nil || !k.dbs.Has(key.DB) {
		ss.unchecked = append(ss.unchecked, object.KeyRef{DB: key.DB, Name: bytes.Clone(key.Name)})
	}
	ss.table.add(&s.cache, key)
	for most := evictionsPerKey(key); most > 0 && ss.table.exceeds(ss.limits); most-- {
		ss.reportLocked(ss.table.random())
	}
}

// endLocked ends a session, so that the subscriber invalidates all keys.
func (ss *subscribers) endLocked(s *subscriber) {
	if s.id != 0 {
		s.send(ss.cluster, s.node, kindEnded, nil)
		s.session = session{}
	}
}

// reportLocked reports a key to its subscribers, and stops tracking it.
func (ss *subscribers) reportLocked(k *trackedKey) {
	keys := []object.KeyRef{{Name: []byte(k.name)}}
	for _, c := range slices.Backward(k.caches) { // remove fills the gap from the end
		ss.table.remove(c, k)
		if s := c.node; s.id != 0 {
			s.send(ss.cluster, s.node, kindChanged, keys)
		}
	}
}

// changed reports keys whose rows were stored. The reports leave before the write is acknowledged.
func (ss *subscribers) changed(keys [][]byte) {
	if ss.count.Load() == 0 {
		return
	}
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for _, key := range keys {
		if k := ss.table.keys[string(key)]; k != nil {
			ss.reportLocked(k)
		}
	}
}

// size returns the number of tracked keys.
func (ss *subscribers) size() int {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	return len(ss.table.keys)
}

// flushed ends all sessions.
func (ss *subscribers) flushed() {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for _, s := range ss.byID {
		ss.endLocked(s)
	}
}

// run reports expired keys and removes silent subscribers, until done is closed. It may wait for the disk.
func (ss *subscribers) run(done <-chan struct{}, node Node, layout command.Layout) {
	for {
		select {
		case <-done:
			return
		case <-stdx.Tick(checkInterval):
		}
		if ss.count.Load() > 0 {
			ss.checkExpiries(layout)
			ss.reportExpired(node.NowMillis())
			ss.removeSilent()
		}
	}
}

// checkExpiries looks up when the newly tracked keys expire. A subscriber does not learn that from a forwarded read.
func (ss *subscribers) checkExpiries(layout command.Layout) {
	ss.mu.Lock()
	keys := ss.unchecked
	ss.unchecked = nil
	ss.mu.Unlock()
	for _, key := range keys {
		at, err := ss.cluster.FirstExpiry(key, layout.Slot(key))
		ss.mu.Lock()
		switch k := ss.table.keys[string(key.Name)]; {
		case k != nil && err != nil:
			ss.reportLocked(k)
		case k != nil && at != 0:
			ss.table.expire(k, at)
		}
		ss.mu.Unlock()
	}
}

func (ss *subscribers) reportExpired(now int64) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for k := ss.table.expired(now); k != nil; k = ss.table.expired(now) {
		ss.reportLocked(k)
	}
}

// removeSilent removes the subscribers that have stopped their pings. Their next message finds no session.
func (ss *subscribers) removeSilent() {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for id, s := range ss.byID {
		if time.Since(s.heard) < subscriberTimeout {
			continue
		}
		delete(ss.byID, id)
		s.session = session{}
		ss.table.removeAll(&s.cache, &ss.mu)
	}
	ss.count.Store(int32(len(ss.byID)))
	if len(ss.byID) == 0 {
		ss.table = table{} // a map keeps its memory
	}
}
