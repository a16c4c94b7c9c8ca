package member

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"github.com/rondokv/rondo/cluster/member/peer"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

func TestStartBesideRefusedMembers(t *testing.T) {
	one := []object.NodeID{7}
	for _, c := range []struct {
		releases
		want error
	}{
		{releases{}, nil},
		{releases{tooOld: one}, peer.ErrTooOld},
		{releases{unfinished: one}, peer.ErrUnfinished},
		{releases{tooOld: one, linked: 1}, nil},
		{releases{unfinished: one, linked: 1}, nil},
		{releases{tooOld: one, unfinished: one, linked: 1}, peer.ErrTooOld},
		{releases{tooOld: one, unfinished: one, linked: 2}, nil},
	} {
		if err := c.check(); !errors.Is(err, c.want) {
			t.Errorf("%+v: got %v, want %v", c.releases, err, c.want)
		}
	}
}

// levelStore is the store of a node with its level and its hold.
type levelStore struct {
	Store
	id          object.NodeID
	saved, hold []byte
	finished    bool
	failure     error // of FinishUpgrade
}

func (s *levelStore) Identity() (object.NodeID, object.Incarnation, object.Secret) {
	return s.id, 1, object.Secret{}
}

func (s *levelStore) state(name string) *[]byte {
	if name == holdState {
		return &s.hold
	}
	return &s.saved
}

func (s *levelStore) LoadState(name string) ([]byte, error) { return *s.state(name), nil }

func (s *levelStore) SaveState(name string, value []byte) error {
	*s.state(name) = value
	return nil
}

func (s *levelStore) Sync() error { return nil }

func (s *levelStore) FinishUpgrade() error {
	s.finished = s.failure == nil
	return s.failure
}

func (s *levelStore) UpgradeFinished() bool { return s.finished }

func TestRecordedLevelAfterARestore(t *testing.T) {
	for recorded, want := range map[wire.FeatureLevel]wire.FeatureLevel{3: 0, 4: 0, 7: 0, 8: 8} {
		for _, finished := range []bool{false, true} {
			u := Upgrade{store: &levelStore{id: 2, saved: (&Upgrade{store: &levelStore{id: 1}}).record(recorded), finished: finished}}
			if finished {
				want = wire.OwnFeatureLevel
			}
			if err := u.loadLevel(); err != nil || u.CommonLevel() != want {
				t.Errorf("level %d is loaded as %d, and the store is finished: %t, %v", recorded, u.CommonLevel(), finished, err)
			}
		}
	}
}

// Release 0.8 must refuse the store before the store has anything that 0.8 cannot read.
func TestStandaloneNodeHoldsUntilFinish(t *testing.T) {
	store := &levelStore{id: 1, failure: errors.New("the disk has failed")}
	u, err := StandaloneUpgrade(store, nil, true)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := u.Finish(t.Context()); !errors.Is(err, store.failure) || u.Unfinished() == nil {
		t.Fatalf("the upgrade is finished without the store: %v", err)
	}
	store.failure = nil
	for _, finished := range []bool{false, true} {
		u, err := StandaloneUpgrade(store, slog.New(slog.DiscardHandler), false) // the hold outlasts the setting
		if err != nil || store.finished != finished || (u.Unfinished() == nil) != finished {
			t.Fatalf("the start has level %d, and waits for %+v: %v", u.CommonLevel(), u.Unfinished(), err)
		}
		if _, err := u.Finish(t.Context()); err != nil || !store.finished || u.CommonLevel() != wire.OwnFeatureLevel {
			t.Fatalf("the finish has level %d: %v", u.CommonLevel(), err)
		}
	}
}

func TestWhatAnUpgradeWaitsFor(t *testing.T) {
	ready := standing{member: true, up: true, greeted: true, level: 9, required: 8}
	with := func(change func(*standing)) standing {
		n := ready
		change(&n)
		return n
	}
	holding, finished := with(func(n *standing) { n.holds = true }), with(func(n *standing) { n.required = 9 })
	old, stopped, unseen := with(func(n *standing) { n.level = 8 }), with(func(n *standing) { n.up = false }), standing{member: true}
	for name, c := range map[string]struct {
		survey
		level     wire.FeatureLevel
		mayFinish bool
	}{
		"all upgraded":             {survey{ready, ready}, 9, true},
		"this node holds":          {survey{holding, ready}, 8, true},
		"another member holds":     {survey{ready, holding}, 8, true},
		"a member has finished":    {survey{holding, finished, holding}, 9, true},
		"an old member":            {survey{holding, old}, 8, false},
		"a stopped member":         {survey{holding, stopped}, 8, false},
		"an unseen member":         {survey{ready, unseen}, 8, false},
		"unseen beside a finished": {survey{holding, unseen, finished}, 9, false},
		"an old node waits":        {survey{ready, standing{greeted: true, level: 8}}, 8, false},
		"a waiting node holds":     {survey{ready, standing{greeted: true, level: 9, holds: true}}, 9, true},
	} {
		if got := c.survey.level(); got != c.level {
			t.Errorf("%s: level %d, want %d", name, got, c.level)
		}
		u := Upgrade{
			store: &levelStore{}, log: slog.New(slog.DiscardHandler), links: func() *peer.Links { return nil },
			survey: func() (survey, bool) { return c.survey, true },
		}
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		if obstacles, err := u.Finish(ended); err != nil || (obstacles == nil) != c.mayFinish || (u.Unfinished() == nil) != c.mayFinish {
			t.Errorf("%s: Finish returns %+v, %v, and leaves %+v", name, obstacles, err, u.Unfinished())
		}
	}
}
