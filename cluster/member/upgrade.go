package member

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/member/peer"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// levelState is the name in the store of the feature level that all members have reached, until the upgrade is finished.
const levelState = "feature-level"

// holdState is the name in the store of a byte that says that a member has held the upgrade. Only Finish ends a hold, so the way back
// outlasts the removal of the setting or of that member.
const holdState = "upgrade-held"

// Upgrade records the feature level that every member has, from level 8 on. A member cannot go back, since the other members refuse its
// links. The record is durable, so a node that restarts while a member is down keeps the features of that level.
//
// Only raise finishes an upgrade, on members and on standalone nodes.
type Upgrade struct {
	store   Store
	log     *slog.Logger
	held    atomic.Bool
	survey  func() (s survey, ok bool) // false: the node has no ring or no links yet
	links   func() *peer.Links         // returns nil on a node that no other node can join
	reached atomic.Uint32
	mu      sync.Mutex // one call of raise at a time
}

// record returns the node's id and the level. Only release 0.8 reads the id.
func (u *Upgrade) record(level wire.FeatureLevel) []byte {
	id, _, _ := u.store.Identity()
	return binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint64(nil, uint64(id)), uint16(level))
}

// loadLevel reads the level from the store. A damaged record or a level below 8 counts as absent, and the next handshakes restore it.
// The level stays valid after a restore, because the restored rows may have its forms.
func (u *Upgrade) loadLevel() error {
	if u.store.UpgradeFinished() {
		u.reached.Store(uint32(wire.OwnFeatureLevel))
		return nil
	}
	b, err := u.store.LoadState(levelState)
	if err != nil && !errors.Is(err, object.ErrCorrupt) {
		return fmt.Errorf("read the feature level of the cluster: %w", err)
	}
	if err == nil && len(b) == 8+2 && wire.FeatureLevel(binary.BigEndian.Uint16(b[8:])) >= wire.FeatureLevel8 {
		u.reached.Store(uint32(wire.FeatureLevel8))
	}
	return nil
}

// load reads the level and the hold. hold is as in Options.HoldUpgrade.
func (u *Upgrade) load(hold bool) error {
	if err := u.loadLevel(); err != nil || u.CommonLevel() == wire.OwnFeatureLevel {
		return err
	}
	stored, err := u.store.LoadState(holdState)
	u.held.Store(len(stored) > 0 || err != nil) // a needless hold can be ended, but a finish cannot be undone
	if hold {
		return u.hold()
	}
	return nil
}

// hold keeps this node, and every member that greets it, from finishing by itself.
func (u *Upgrade) hold() error {
	if u.held.Swap(true) {
		return nil
	}
	if err := u.store.SaveState(holdState, []byte{1}); err != nil {
		return fmt.Errorf("record upgrade.finish: %w", err)
	}
	return u.store.Sync()
}

// saveLevel makes a level durable. The format of the store is the record of the finish, so release 0.8 refuses the store from then on.
func (u *Upgrade) saveLevel(level wire.FeatureLevel) error {
	if level == wire.OwnFeatureLevel {
		return u.store.FinishUpgrade()
	}
	if err := u.store.SaveState(levelState, u.record(level)); err != nil {
		return err
	}
	return u.store.Sync()
}

// forgetLevel lets a store without rows take the level of the cluster that it enters. Its own level could finish that cluster's upgrade.
func forgetLevel(store Store) error {
	if err := errors.Join(store.SaveState(levelState, nil), store.SaveState(holdState, nil)); err != nil {
		return err
	}
	return store.ForgetUpgrade()
}

// StandaloneUpgrade returns the upgrade of a node that has no Membership, because no other node can join it. The node is its only member, so
// the call finishes the upgrade unless it is held. hold is as in Options.HoldUpgrade.
func StandaloneUpgrade(store Store, log *slog.Logger, hold bool) (*Upgrade, error) {
	self, _, _ := store.Identity()
	u := &Upgrade{store: store, log: log, links: func() *peer.Links { return nil }}
	u.survey = func() (survey, bool) { return survey{u.ownStanding(self)}, true }
	if err := u.load(hold); err != nil {
		return nil, err
	}
	if err := u.advance(); err != nil {
		return nil, fmt.Errorf("record the end of the upgrade: %w", err)
	}
	return u, nil
}

// raise stores a higher level, and makes the links refuse older peers before any new message is sent.
func (u *Upgrade) raise(level wire.FeatureLevel, s survey) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	if level < wire.FeatureLevel8 || level <= u.CommonLevel() {
		return nil
	}
	if err := u.saveLevel(level); err != nil {
		return err
	}
	if links := u.links(); links != nil {
		links.RequireLevel(level)
	}
	before := wire.FeatureLevel(u.reached.Swap(uint32(level)))
	if level == wire.OwnFeatureLevel && (len(s) > 1 || before == wire.FeatureLevel8) { // a new standalone node has had no upgrade
		u.log.Info("all members run this release; older nodes can no longer join", "feature_level", int(level))
	}
	return nil
}

// CommonLevel returns a level that every member has. It never falls, and nodes below it get no link.
func (u *Upgrade) CommonLevel() wire.FeatureLevel { return wire.FeatureLevel(u.reached.Load()) }

// advance raises the level as far as the node may without an operator.
func (u *Upgrade) advance() error {
	if u.CommonLevel() == wire.OwnFeatureLevel {
		return nil
	}
	s, ok := u.survey()
	if !ok {
		return nil
	}
	if s.held() {
		if err := u.hold(); err != nil {
			return err
		}
	}
	return u.raise(s.level(), s)
}

// checkLevel is advance for callers that try again.
func (u *Upgrade) checkLevel() {
	if err := u.advance(); err != nil { // the store reports its own failures
		u.log.Debug("cannot record the end of the upgrade", "error", err)
	}
}

// Unfinished returns what an unfinished upgrade waits for; nil if the upgrade is finished, or the node has no ring yet.
func (u *Upgrade) Unfinished() *UnfinishedUpgrade {
	s, ok := u.survey()
	if !ok || u.CommonLevel() == wire.OwnFeatureLevel {
		return nil
	}
	return s.unfinished()
}

// Finish finishes the upgrade although members hold it. Unless all nodes are up with this release, it only returns the obstacles,
// because a member that is down may have gone back. Otherwise it waits until the members that are up have followed, or ctx ends.
func (u *Upgrade) Finish(ctx context.Context) (obstacles *UnfinishedUpgrade, err error) {
	s, ok := u.survey()
	if !ok {
		return nil, errors.New("this node has no ring yet")
	}
	if waits := s.unfinished(); u.CommonLevel() < wire.OwnFeatureLevel && len(waits.Old)+len(waits.Down) > 0 {
		return waits, nil
	}
	if err := u.raise(wire.OwnFeatureLevel, s); err != nil {
		return nil, fmt.Errorf("record the end of the upgrade: %w", err)
	}
	poll(ctx, func() bool {
		s, _ = u.survey()
		return !slices.ContainsFunc(s, func(n standing) bool { return n.member && n.up && n.required < wire.OwnFeatureLevel })
	})
	return nil, nil
}

func (u *Upgrade) ownStanding(self object.NodeID) standing {
	return standing{id: self, member: true, up: true, greeted: true, level: wire.OwnFeatureLevel, required: u.CommonLevel(), holds: u.held.Load()}
}

// surveyReleases returns the standing of all members, and of the other nodes that this node has met, such as those that wait for admission.
func (m *Membership) surveyReleases() (survey, bool) {
	view, links := m.View(), m.Links()
	if view == nil || links == nil {
		return nil, false
	}
	s := survey{m.Upgrade.ownStanding(m.self)}
	add := func(id object.NodeID, member bool) {
		release, greeted := links.Release(id)
		if id != m.self && (member || greeted) {
			s = append(s, standing{
				id: id, member: member, up: m.Linked(id), greeted: greeted, holds: release.Holds, level: release.Level, required: links.RequiredBy(id),
			})
		}
	}
	for i := range view.Document.Members {
		add(object.NodeID(view.Document.Members[i].ID), true)
	}
	for _, p := range links.Stats() {
		if view.Member(p.ID) == nil {
			add(p.ID, false)
		}
	}
	return s, true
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
