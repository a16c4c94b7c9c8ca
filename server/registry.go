package server

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/server/info"
	"github.com/rondokv/rondo/server/push"
	"github.com/rondokv/rondo/server/routing/topology"
)

// sessionSet holds the open connections.
type sessionSet struct {
	mu     sync.Mutex
	byID   map[int64]*session
	hidden int           // number of sessions in byID that were killed but have not ended yet
	serial int64         // of the latest id
	idle   chan struct{} // closed when the set becomes empty; nil: nobody waits for that

	closedIn, closedOut       atomic.Int64 // the traffic of removed connections, in bytes
	closedReads, closedWrites atomic.Int64
}

// A client id is a serial number and the tag of its node. A client may send an id to another node than the one that issued it, so the
// members' tags differ. The serial number is at least the time in ms, so ids also differ from those before a restart, and from those of
// a former owner of the tag, unless that node took over 1,000 connections a second.
const (
	nodeTags = 2 * ring.MaxNodes
	// serialPeriod is when that time begins again at 0, about once a year. Ids then stay below 10^14, which Lua prints exactly.
	serialPeriod = 32_000_000_000
)

// leastClientID returns the id of a client that connects now, unless an earlier client has that serial number.
func leastClientID(now time.Time, t *topology.Topology) int64 {
	var taken [nodeTags]bool
	var tag uint64
	for i := range t.Members[:t.SelfIndex+1] { // all nodes list the members in the same order
		for tag = uint64(t.Members[i].Node) % nodeTags; taken[tag]; {
			tag = (tag + 1) % nodeTags
		}
		taken[tag] = true
	}
	return now.UnixMilli()%serialPeriod*nodeTags + int64(tag)
}

// add raises the session's id above all earlier ids, and adds the session, unless there are limit sessions already.
func (t *sessionSet) add(s *session, limit int) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.byID) >= limit {
		return false
	}
	if t.byID == nil {
		t.byID = make(map[int64]*session)
	}
	t.serial = max(t.serial+1, s.id/nodeTags)
	s.id = t.serial*nodeTags + s.id%nodeTags
	t.byID[s.id] = s
	return true
}

// find returns an open connection; nil if there is none of that id, or it was killed.
func (t *sessionSet) find(id int64) *session {
	t.mu.Lock()
	defer t.mu.Unlock()
	if s := t.byID[id]; s != nil && !s.hidden {
		return s
	}
	return nil
}

// outboxOf returns the outbox of the connection that find returns, or nil.
func (t *sessionSet) outboxOf(id int64) *push.Outbox {
	if s := t.find(id); s != nil {
		return &s.out.box
	}
	return nil
}

// hide hides a killed session from clients. It stays in the set until it has ended.
func (t *sessionSet) hide(s *session) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byID[s.id] == s && !s.hidden {
		s.hidden = true
		t.hidden++
	}
}

func (t *sessionSet) remove(s *session) {
	t.closedIn.Add(s.conn.BytesIn())
	t.closedOut.Add(s.conn.BytesOut())
	t.closedReads.Add(s.conn.Reads())
	t.closedWrites.Add(s.conn.Writes())
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byID[s.id] == s && s.hidden {
		t.hidden--
	}
	delete(t.byID, s.id)
	if len(t.byID) == 0 && t.idle != nil {
		close(t.idle)
		t.idle = nil
	}
}

// Count returns the number of open connections, without those that were killed.
func (t *sessionSet) Count() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.byID) - t.hidden
}

// NetBytes implements info.Clients.
func (t *sessionSet) NetBytes() (in, out int64) {
	in, out = t.closedIn.Load(), t.closedOut.Load()
	for _, s := range t.all() {
		in += s.conn.BytesIn()
		out += s.conn.BytesOut()
	}
	return in, out
}

// NetCalls implements info.Clients.
func (t *sessionSet) NetCalls() (reads, writes int64) {
	reads, writes = t.closedReads.Load(), t.closedWrites.Load()
	for _, s := range t.all() {
		reads += s.conn.Reads()
		writes += s.conn.Writes()
	}
	return reads, writes
}

// Usage implements info.Clients.
func (t *sessionSet) Usage() (u info.ClientUsage) {
	for _, s := range t.shown() {
		m := s.memory()
		u.MaxQueryBytes, u.MaxOutputBytes = max(u.MaxQueryBytes, m.query), max(u.MaxOutputBytes, m.output)
		u.MemoryBytes += m.total
		if s.blocked.active.Load() {
			u.Blocked++
		}
	}
	return u
}

// all returns the connections whose goroutine has not ended, ordered by id.
func (t *sessionSet) all() []*session { return t.list(true) }

// shown returns the same, without those that were killed.
func (t *sessionSet) shown() []*session { return t.list(false) }

func (t *sessionSet) list(hidden bool) []*session {
	t.mu.Lock()
	list := make([]*session, 0, len(t.byID))
	for _, s := range t.byID {
		if hidden || !s.hidden {
			list = append(list, s)
		}
	}
	t.mu.Unlock()
	slices.SortFunc(list, func(a, b *session) int { return cmp.Compare(a.id, b.id) })
	return list
}

// wait returns when no connection is open, or with ctx's error.
func (t *sessionSet) wait(ctx context.Context) error {
	t.mu.Lock()
	if len(t.byID) == 0 {
		t.mu.Unlock()
		return nil
	}
	if t.idle == nil {
		t.idle = make(chan struct{})
	}
	idle := t.idle
	t.mu.Unlock()
	select {
	case <-idle:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
