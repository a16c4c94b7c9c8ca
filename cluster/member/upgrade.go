package member

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/member/peer"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// upgradeState is the name in the store of two bytes: a feature level, and upgradeHeld or upgradeFinished. The record of another level
// says nothing about the upgrade to this release, so a later release needs no migration.
const upgradeState = "upgrade"

const (
	upgradeHeld     = 1 // only Finish ends a hold, so the way back outlasts the removal of the setting or of the holding member
	upgradeFinished = 2
)

// release has the feature levels that a build speaks.
type release struct{ oldest, own wire.FeatureLevel }

func thisRelease() release {
	return release{oldest: wire.OldestFeatureLevel, own: wire.OwnFeatureLevel}
}

// Upgrade records that every member runs this release. A member cannot go back afterwards, since the other members refuse its links.
// The record is durable, so a node that restarts while a member is down keeps the features of this release.
type Upgrade struct {
	release release
	store   Store
	log     *slog.Logger
	survey  func() (s survey, ok bool) // false: the node has no ring or no links yet
	links   func() *peer.Links         // returns nil on a node that no other node can join

	mu       sync.Mutex // one change of the record at a time
	held     atomic.Bool
	finished atomic.Bool
}

// StandaloneUpgrade returns the upgrade of a node that has no Membership, because no other node can join it. The node is its only member, so
// the call finishes the upgrade unless it is held. hold is as in Options.HoldUpgrade.
func StandaloneUpgrade(store Store, log *slog.Logger, hold bool) (*Upgrade, error) {
	self, _, _ := store.Identity()
	u := &Upgrade{release: thisRelease(), store: store, log: log, links: func() *peer.Links { return nil }}
	u.survey = func() (survey, bool) { return survey{u.ownStanding(self)}, true }
	if err := u.load(hold); err != nil {
		return nil, err
	}
	return u, u.advance()
}

// Finished reports whether all members run this release. It is the switch for stored forms and messages that a node of
// wire.OldestFeatureLevel cannot read. Once it is true, it stays true, also after a restart.
//
// A node must read the new forms in any case, because another member may finish first.
func (u *Upgrade) Finished() bool { return u.finished.Load() }

// Unfinished returns what an unfinished upgrade waits for; nil if the upgrade is finished, or the node has no ring yet.
func (u *Upgrade) Unfinished() *UnfinishedUpgrade {
	s, ok := u.survey()
	if !ok || u.Finished() {
		return nil
	}
	return s.unfinished(u.release.own)
}

// Finish finishes the upgrade although members hold it. Unless all nodes are up with this release, it only returns the obstacles,
// because a member that is down may have gone back. Otherwise it waits until the members that are up have followed, or ctx ends.
func (u *Upgrade) Finish(ctx context.Context) (obstacles *UnfinishedUpgrade, err error) {
	s, ok := u.survey()
	if !ok {
		return nil, errors.New("this node has no ring yet")
	}
	if waits := s.unfinished(u.release.own); !u.Finished() && len(waits.Old)+len(waits.Down) > 0 {
		return waits, nil
	}
	if err := u.finish(s); err != nil {
		return nil, err
	}
	poll(ctx, func() bool {
		s, _ = u.survey()
		return !slices.ContainsFunc(s, func(n standing) bool { return n.member && n.up && n.required < u.release.own })
	})
	return nil, nil
}

// load reads the record. hold is as in Options.HoldUpgrade. A damaged record counts as a hold, because a needless hold can be ended, but a
// finish cannot be undone. The record stays valid after a restore, because the restored rows may have the new forms.
func (u *Upgrade) load(hold bool) error {
	record, err := u.store.LoadState(upgradeState)
	damaged := errors.Is(err, object.ErrCorrupt)
	if err != nil && !damaged {
		return fmt.Errorf("read the state of the upgrade: %w", err)
	}
	u.finished.Store(slices.Equal(record, u.record(upgradeFinished)))
	u.held.Store(slices.Equal(record, u.record(upgradeHeld)))
	if hold || damaged {
		return u.hold()
	}
	return nil
}

func (u *Upgrade) record(state byte) []byte { return []byte{byte(u.release.own), state} }

// save makes a state durable.
func (u *Upgrade) save(state byte) error {
	err := u.store.SaveState(upgradeState, u.record(state))
	if err == nil {
		err = u.store.Sync()
	}
	if err != nil {
		return fmt.Errorf("record the state of the upgrade: %w", err)
	}
	return nil
}

// forgetUpgrade lets a store without rows follow the cluster that it enters. Its own record could finish that cluster's upgrade.
func forgetUpgrade(store Store) error { return store.SaveState(upgradeState, nil) }

// hold keeps this node, and every member that greets it, from finishing by itself. A release that links to no earlier release has no way
// back to keep open.
func (u *Upgrade) hold() error {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.release.oldest == u.release.own || u.Finished() || u.held.Swap(true) {
		return nil
	}
	return u.save(upgradeHeld)
}

// finish turns the switch on. The links refuse earlier releases before any new message is sent.
func (u *Upgrade) finish(s survey) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.Finished() {
		return nil
	}
	if err := u.save(upgradeFinished); err != nil {
		return err
	}
	if links := u.links(); links != nil {
		links.RequireLevel(u.release.own)
	}
	u.finished.Store(true)
	if len(s) > 1 {
		u.log.Info("all members run this release; older nodes can no longer join", "feature_level", int(u.release.own))
	}
	return nil
}

// required returns the level that this node demands of all peers, and announces. Before the finish it announces none, because a member of
// an earlier release would take any level for the finish of its own upgrade.
func (u *Upgrade) required() wire.FeatureLevel {
	if u.Finished() {
		return u.release.own
	}
	return 0
}

// advance finishes the upgrade if the node may do so without an operator.
func (u *Upgrade) advance() error {
	if u.Finished() {
		return nil
	}
	s, ok := u.survey()
	switch {
	case !ok:
		return nil
	case s.finishes(u.release.own):
		return u.finish(s)
	case s.held():
		return u.hold()
	}
	return nil
}

// check is advance for callers that try again.
func (u *Upgrade) check() {
	if err := u.advance(); err != nil { // the store reports its own failures
		u.log.Debug("cannot advance the upgrade", "error", err)
	}
}

func (u *Upgrade) ownStanding(self object.NodeID) standing {
	return standing{id: self, member: true, up: true, greeted: true, level: u.release.own, required: u.required(), holds: u.held.Load()}
}

// runsOldRelease reports whether the links refuse a running node because of its release.
func (m *Membership) runsOldRelease(id object.NodeID) bool {
	return m.Links().Mismatch(id) == peer.OldRelease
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
		greeted = greeted || member && m.runsOldRelease(id) // with level 0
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
