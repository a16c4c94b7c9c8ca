package member

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/member/peer"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// levelState is the name in the store of the feature level that all members have reached.
const levelState = "feature-level"

// upgrade records the feature level that every member has, from level 8 on. A member cannot go back, since the other members refuse its
// links. The record is durable, so a node that restarts while a member is down keeps the features of that level.
//
// Only raise finishes an upgrade, on members and on standalone nodes.
type upgrade struct {
	store        Store
	log          *slog.Logger
	beforeFinish func() error // Options.BeforeFinish; may be nil
	seen         sources
	reached      atomic.Uint32
	mu           sync.Mutex // one call of raise at a time
}

// sources are the node's present ring and links. Each is nil at first.
type sources struct {
	view  *atomic.Pointer[RingView]
	links *atomic.Pointer[peer.Links]
}

// level returns a level that every member has. It never falls, and nodes below it get no link.
func (u *upgrade) level() wire.FeatureLevel { return wire.FeatureLevel(u.reached.Load()) }

// record returns the node's id and the level. Only release 0.8 reads the id.
func (u *upgrade) record(level wire.FeatureLevel) []byte {
	id, _, _ := u.store.Identity()
	return binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint64(nil, uint64(id)), uint16(level))
}

// loadLevel reads the record. A damaged record or a level below 8 counts as absent, and the next handshakes restore it.
func (u *upgrade) loadLevel(store Store, log *slog.Logger, beforeFinish func() error) error {
	u.store = store
	u.log = log
	u.beforeFinish = beforeFinish
	level, err := FeatureLevelOf(store)
	if err != nil {
		return err
	}
	u.reached.Store(uint32(level))
	return u.prepare(level) // a restore puts the record into a new directory
}

// prepare makes release 0.8 refuse the store, if the level finishes the upgrade.
func (u *upgrade) prepare(level wire.FeatureLevel) error {
	if level < wire.OwnFeatureLevel || u.beforeFinish == nil {
		return nil
	}
	return u.beforeFinish()
}

// StandaloneLevel returns the level of a node that has no Membership, because no other node can join it. The node is its only member, so
// the call finishes its upgrade. beforeFinish is as in Options.
func StandaloneLevel(store Store, log *slog.Logger, beforeFinish func() error) (wire.CommonLevel, error) {
	u := new(upgrade)
	if err := u.loadLevel(store, log, beforeFinish); err != nil {
		return nil, err
	}
	if _, err := u.raise(wire.OwnFeatureLevel, nil); err != nil {
		return nil, fmt.Errorf("record the end of the upgrade: %w", err)
	}
	return u.level, nil
}

// FeatureLevelOf returns the level that a node's store records for its cluster. It may be called while the node serves.
//
// The record stays valid after a restore, because the restored rows may have the forms of its level.
func FeatureLevelOf(store Store) (wire.FeatureLevel, error) {
	b, err := store.LoadState(levelState)
	if err != nil && !errors.Is(err, object.ErrCorrupt) {
		return 0, fmt.Errorf("read the feature level of the cluster: %w", err)
	}
	if err != nil || len(b) != 8+2 {
		return 0, nil
	}
	level := wire.FeatureLevel(binary.BigEndian.Uint16(b[8:]))
	if level < wire.FeatureLevel8 {
		return 0, nil
	}
	return min(level, wire.OwnFeatureLevel), nil
}

// raise stores a higher level, and makes the links refuse older peers before any new message is sent. It reports whether this call did so.
// links is nil on a node that no other node can join.
func (u *upgrade) raise(level wire.FeatureLevel, links *peer.Links) (raised bool, err error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if level < wire.FeatureLevel8 || level <= u.level() {
		return false, nil
	}
	if err := u.prepare(level); err != nil {
		return false, err
	}
	if err := u.store.SaveState(levelState, u.record(level)); err != nil {
		return false, err
	}
	if err := u.store.Sync(); err != nil {
		return false, err
	}
	if links != nil {
		links.RequireLevel(level)
	}
	u.reached.Store(uint32(level))
	return true, nil
}

// CommonLevel returns a level that every member has.
func (u *upgrade) CommonLevel() wire.FeatureLevel { return u.level() }

// checkLevel raises the level to the lowest that the handshakes have shown, among the members and the nodes that wait for admission.
func (u *upgrade) checkLevel() {
	view, links := u.seen.view.Load(), u.seen.links.Load()
	if u.level() == wire.OwnFeatureLevel || view == nil || links == nil {
		return
	}
	self, _, _ := u.store.Identity()
	lowest, vouched := wire.OwnFeatureLevel, wire.FeatureLevel(0)
	for i := range view.Document.Members {
		if id := object.NodeID(view.Document.Members[i].ID); id != self {
			level, _ := links.FeatureLevel(id)
			lowest, vouched = min(lowest, level), max(vouched, links.RequiredBy(id))
		}
	}
	lowest = max(lowest, vouched) // a node that joins while a member is down has no handshake with that member
	for _, p := range links.Stats() {
		if level, known := links.FeatureLevel(p.ID); known {
			lowest = min(lowest, level)
		}
	}
	raised, err := u.raise(lowest, links)
	if err != nil { // the store reports its own failures, and the next check tries again
		u.log.Debug("cannot record the end of the upgrade", "error", err)
	}
	if raised && lowest == wire.OwnFeatureLevel && len(view.Document.Members) > 1 {
		u.log.Info("all members run this release; older nodes can no longer join", "feature_level", int(lowest))
	}
}

// finishFor limits how long a starting node waits for members of release 0.8 to finish their upgrade. They may only have lacked its hello.
const finishFor = 10 * time.Second

// releases is what the handshakes have shown about the other members that are running.
type releases struct {
	tooOld, unfinished []object.NodeID
	linked             int
}

func (m *Membership) releases() (r releases) {
	view, links := m.View(), m.Links()
	if view == nil || links == nil {
		return r
	}
	for i := range view.Document.Members {
		switch id := object.NodeID(view.Document.Members[i].ID); {
		case links.TooOld(id):
			r.tooOld = append(r.tooOld, id)
		case links.Unfinished(id):
			r.unfinished = append(r.unfinished, id)
		case id != m.self && m.Linked(id):
			r.linked++
		}
	}
	return r
}

// checkReleases is releases.check. It first waits for unfinished members, unless a member that is too old keeps them from finishing.
func (m *Membership) checkReleases(ctx context.Context) (err error) {
	ctx, done := context.WithTimeout(ctx, finishFor)
	defer done()
	poll(ctx, func() bool {
		r := m.releases()
		err = r.check()
		return err == nil || len(r.tooOld) > 0
	})
	return err
}

// check refuses the start unless this node can work with a majority of the running members. A node that served nevertheless would let
// a rolling upgrade go on and split the cluster. A few old members are only logged, or they could keep an upgraded cluster from restarting.
func (r releases) check() error {
	if len(r.tooOld)+len(r.unfinished) <= r.linked {
		return nil
	}
	refused, reason := r.tooOld, peer.ErrTooOld
	if len(refused) == 0 {
		refused, reason = r.unfinished, peer.ErrUnfinished
	}
	return fmt.Errorf("this node cannot be upgraded yet, and its data is intact. Stop no further node: start release 0.8 on this node now. "+
		"Or stop all nodes, and then start this release on every node. It cannot work with node %s: %w", HexID(refused[0]), reason)
}
