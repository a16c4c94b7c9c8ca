package member

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/peer"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// levelState is the name in the store of the feature level that all members have reached.
const levelState = "feature-level"

// upgrade records that every member has the feature level of this build. A member cannot go back, since older builds refuse its data
// directory. The record is durable, so a node that restarts while a member is down keeps the new protocol.
type upgrade struct {
	store Store
	log   *slog.Logger
	done  atomic.Bool
	mu    sync.Mutex // one call of finish at a time
}

// record returns the node's id and the level. A restore changes the id, so the record does not pass to a cluster that may run an older build.
func (u *upgrade) record() []byte {
	id, _, _ := u.store.Identity()
	return binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint64(nil, uint64(id)), uint16(wire.OwnFeatureLevel))
}

// load reads the record. A damaged record counts as absent, and the next handshakes restore it.
func (u *upgrade) load(store Store, log *slog.Logger) error {
	u.store, u.log = store, log
	b, err := store.LoadState(levelState)
	if err != nil && !errors.Is(err, object.ErrCorrupt) {
		return fmt.Errorf("read the feature level of the cluster: %w", err)
	}
	u.done.Store(err == nil && bytes.Equal(b, u.record()))
	return nil
}

// finish stores the record, and makes the links refuse older peers before any new message is sent. It reports whether this call did so.
func (u *upgrade) finish(links *peer.Links) (first bool, err error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.done.Load() {
		return false, nil
	}
	if err := u.store.SaveState(levelState, u.record()); err != nil {
		return false, err
	}
	if err := u.store.Sync(); err != nil {
		return false, err
	}
	links.RequireOwnLevel()
	u.done.Store(true)
	return true, nil
}

// Upgraded reports whether every member runs this release or a later one. From then on, older nodes get no link.
func (m *Membership) Upgraded() bool { return m.upgrade.done.Load() }

// check ends the upgrade when the handshakes have shown that no member is older, and no node that waits for admission.
func (u *upgrade) check(view *RingView, links *peer.Links) {
	if u.done.Load() || view == nil {
		return
	}
	self, _, _ := u.store.Identity()
	for i := range view.Document.Members {
		id := object.NodeID(view.Document.Members[i].ID)
		if level, _ := links.FeatureLevel(id); id != self && level < wire.OwnFeatureLevel {
			return
		}
	}
	for _, p := range links.Stats() {
		if level, known := links.FeatureLevel(p.ID); known && level < wire.OwnFeatureLevel {
			return
		}
	}
	first, err := u.finish(links)
	if err != nil { // the store reports its own failures, and the next check tries again
		u.log.Debug("cannot record the end of the upgrade", "error", err)
	}
	if first && len(view.Document.Members) > 1 {
		u.log.Info("all members run this release; older nodes can no longer join", "feature_level", int(wire.OwnFeatureLevel))
	}
}
