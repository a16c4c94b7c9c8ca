package transfer

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

const (
	// runningSyncs is how many syncs of a partition run at a time. At maxSyncs, further keys wait until they are wanted again.
	runningSyncs, maxSyncs = 4, 256
	// syncLingers is how long a sync goes on without a waiting operation. The client of an operation that has timed out may try again.
	syncLingers = 2000 * timing.Millisecond
	// longSync is the age from which a sync makes its node busy.
	longSync = 50 * timing.Millisecond
)

// SyncOf names the sync of a key with another replica.
type SyncOf struct {
	Peer object.NodeID
	Slot object.Slot
	Ref  object.KeyRef
}

// Equal reports whether both name the same sync.
func (s SyncOf) Equal(other SyncOf) bool {
	return s.Peer == other.Peer && s.Slot == other.Slot && local.SameRef(s.Ref, other.Ref)
}

// Waiters has the operations that wait for syncs.
type Waiters interface {
	// Synced is called within a step when a sync has ended, and must not make a batch. helped is false if the sync has failed, or has found
	// no difference.
	Synced(now timing.Time, ended SyncOf, helped bool)
}

// Syncs brings single keys in sync with other replicas, once for all operations that wait. A nil *Syncs has no sync, and supports all methods
// except Want and Work.
type Syncs struct {
	en      *local.Env
	waiters Waiters
	all     []*keySync // oldest first
	merging *keySync   // has made the batch of this step
	kicked  bool       // Work is on the agenda
}

// NewSyncs returns the role without a sync.
func NewSyncs(en *local.Env, w Waiters) *Syncs { return &Syncs{en: en, waiters: w} }

// Want begins a sync unless it is under way. An operation waits for it until some time.
func (ss *Syncs) Want(now timing.Time, of SyncOf, until timing.Time) {
	s := ss.find(of)
	if s == nil {
		if len(ss.all) == maxSyncs {
			return
		}
		of.Ref.Name = bytes.Clone(of.Ref.Name)
		s = &keySync{Env: ss.en, SyncOf: of, began: now}
		ss.all = append(ss.all, s)
		ss.kick()
	}
	s.endAt = max(s.endAt, until+syncLingers)
	ss.en.Agenda.Wake(s.endAt)
}

func (ss *Syncs) list() []*keySync {
	if ss == nil {
		return nil
	}
	return ss.all
}

func (ss *Syncs) find(of SyncOf) *keySync {
	for _, s := range ss.list() {
		if s.Equal(of) {
			return s
		}
	}
	return nil
}

// Has reports whether a sync is under way.
func (ss *Syncs) Has(of SyncOf) bool { return ss.find(of) != nil }

// Running reports whether any sync is under way.
func (ss *Syncs) Running() bool { return len(ss.list()) > 0 }

func (ss *Syncs) kick() {
	if !ss.kicked {
		ss.kicked = true
		ss.en.Agenda.Add(local.Work{Kind: local.WorkSyncs})
	}
}

// Work sends the next questions, and removes the syncs that have ended. It makes no batch.
func (ss *Syncs) Work(now timing.Time) {
	ss.kicked, ss.merging = false, nil
	for i := 0; i < len(ss.all); {
		s := ss.all[i]
		if i < runningSyncs {
			s.advance(now)
		}
		if !s.ended() {
			i++
			continue
		}
		ss.all = slices.Delete(ss.all, i, i+1)
		ss.waiters.Synced(now, s.SyncOf, s.moved && !s.failed)
	}
}

// Receive takes a Compared, a Fetched or a WriteReply. It reports whether the message answers a question of a sync.
func (ss *Syncs) Receive(now timing.Time, from object.NodeID, m wire.Message) bool {
	for _, s := range ss.list() {
		a := s.answered(from, m.Head())
		if a == nil {
			continue
		}
		s.take(now, a, m)
		if ss.en.Out.Step.Batch {
			ss.merging, s.moved = s, true
		}
		if now-s.began >= longSync {
			ss.en.Opts.Progress(0)
		}
		ss.kick()
		return true
	}
	return false
}

// Refused ends the sync whose rows the store has refused, if this step's batch was of a sync.
func (ss *Syncs) Refused() {
	if ss != nil && ss.merging != nil {
		ss.merging.failed = true
	}
}

// PeerDown ends the syncs with a node.
func (ss *Syncs) PeerDown(node object.NodeID) {
	for _, s := range ss.list() {
		if s.Peer == node {
			s.failed = true
			ss.kick()
		}
	}
}

// Cancel drops all syncs without notifying their waiters, which begin again when the owners change.
func (ss *Syncs) Cancel() {
	if ss != nil {
		ss.all = nil
	}
}

// Tick repeats the questions that were not answered, and ends the syncs for which nobody waits.
func (ss *Syncs) Tick(now timing.Time) {
	for _, s := range ss.list() {
		s.tick(now)
		if s.failed {
			ss.kick()
		}
	}
}

// Wake lets the next tick come when a sync needs it.
func (ss *Syncs) Wake() {
	for _, s := range ss.list() {
		ss.en.Agenda.Wake(s.endAt)
		for _, a := range s.asks {
			ss.en.Agenda.Wake(a.due)
		}
	}
}
