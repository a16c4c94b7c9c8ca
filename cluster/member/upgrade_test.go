package member

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/member/peer"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

const nextLevel = wire.OwnFeatureLevel + 1

// nextRelease shares a cluster with this release, so it upgrades one node at a time.
func nextRelease() release { return release{oldest: wire.OwnFeatureLevel, own: nextLevel} }

// recordStore is the store of a node with the record of its upgrade.
type recordStore struct {
	Store
	record           []byte
	loadErr, syncErr error
}

func (s *recordStore) Identity() (object.NodeID, object.Incarnation, object.Secret) {
	return 1, 1, object.Secret{}
}

func (s *recordStore) LoadState(string) ([]byte, error) { return s.record, s.loadErr }

func (s *recordStore) SaveState(_ string, value []byte) error {
	s.record = value
	return nil
}

func (s *recordStore) Sync() error { return s.syncErr }

// upgradingCluster has three members that see each other's standing at once.
type upgradingCluster struct {
	t      *testing.T
	stores [3]recordStore
	nodes  [3]*Upgrade // nil: down
	log    strings.Builder
}

// start restarts a member, and lets all members advance.
func (c *upgradingCluster) start(i int, r release, hold bool) {
	c.t.Helper()
	c.nodes[i] = &Upgrade{
		release: r, store: &c.stores[i], log: slog.New(slog.NewTextHandler(&c.log, nil)), survey: c.survey, links: func() *peer.Links { return nil },
	}
	if err := c.nodes[i].load(hold); err != nil {
		c.t.Fatal(err)
	}
	c.advance()
}

func (c *upgradingCluster) advance() {
	for _, u := range c.nodes {
		if u != nil {
			u.check()
		}
	}
}

func (c *upgradingCluster) survey() (s survey, ok bool) {
	for i, u := range c.nodes {
		n := standing{id: object.NodeID(i), member: true}
		if u != nil {
			n = u.ownStanding(n.id)
		}
		s = append(s, n)
	}
	return s, true
}

// finish runs the admin command on a member.
func (c *upgradingCluster) finish(i int) (*UnfinishedUpgrade, error) {
	ended, cancel := context.WithCancel(c.t.Context())
	cancel()
	defer c.advance()
	return c.nodes[i].Finish(ended)
}

// wantFinished checks the switch of each running member of a release.
func (c *upgradingCluster) wantFinished(r release, want bool) {
	c.t.Helper()
	for i, u := range c.nodes {
		if u == nil || u.release != r {
			continue
		}
		if u.Finished() != want || (u.Unfinished() == nil) != want {
			c.t.Fatalf("member %d has finished: %t, and waits for %+v", i, u.Finished(), u.Unfinished())
		}
	}
}

// newUpgradingCluster starts this release on all members. They ask for a hold, which has no effect without a way back.
func newUpgradingCluster(t *testing.T) *upgradingCluster {
	c := &upgradingCluster{t: t}
	for i := range c.nodes {
		c.wantFinished(thisRelease(), false)
		c.start(i, thisRelease(), true)
	}
	c.wantFinished(thisRelease(), true)
	return c
}

func TestEachMemberOfANewClusterLogsTheFinish(t *testing.T) {
	c := newUpgradingCluster(t)
	if n := strings.Count(c.log.String(), "all members run this release"); n != len(c.nodes) {
		t.Errorf("%d members have logged the finish:\n%s", n, &c.log)
	}
}

func TestUpgradeFinishesWithTheLastMember(t *testing.T) {
	c := newUpgradingCluster(t)
	for i := range c.nodes {
		c.wantFinished(nextRelease(), false)
		c.start(i, nextRelease(), false)
	}
	c.wantFinished(nextRelease(), true)

	c.nodes = [3]*Upgrade{}
	c.start(0, nextRelease(), true) // the record needs no other member
	c.wantFinished(nextRelease(), true)
}

func TestManualUpgrade(t *testing.T) {
	c := newUpgradingCluster(t)
	c.start(0, nextRelease(), true)
	c.start(1, nextRelease(), false)
	if waits, err := c.finish(1); err != nil || waits == nil || !slices.Equal(waits.Old, []object.NodeID{2}) {
		t.Fatalf("the finish beside an old member: %+v, %v", waits, err)
	}

	c.stores[0] = recordStore{} // the hold outlasts the setting, and the member that had it
	c.nodes[0] = nil
	c.start(1, nextRelease(), false)
	c.start(2, nextRelease(), false)
	if waits, err := c.finish(1); err != nil || waits == nil || !slices.Equal(waits.Down, []object.NodeID{0}) {
		t.Fatalf("the finish beside a member that is down: %+v, %v", waits, err)
	}
	c.start(0, nextRelease(), false)
	c.wantFinished(nextRelease(), false)
	if !c.nodes[0].Unfinished().Held {
		t.Fatal("the hold is lost")
	}

	c.stores[1].syncErr = errors.New("the disk has failed")
	if _, err := c.finish(1); !errors.Is(err, c.stores[1].syncErr) {
		t.Fatalf("the finish without a disk: %v", err)
	}
	c.wantFinished(nextRelease(), false)
	c.stores[1].syncErr = nil
	if waits, err := c.finish(1); err != nil || waits != nil {
		t.Fatalf("the finish: %+v, %v", waits, err)
	}
	c.wantFinished(nextRelease(), true)
}

func TestDamagedRecordHoldsTheUpgrade(t *testing.T) {
	c := newUpgradingCluster(t)
	c.stores[0].loadErr = object.ErrCorrupt
	for i := range c.nodes {
		c.start(i, nextRelease(), false)
	}
	c.wantFinished(nextRelease(), false)
}

func TestStandaloneNodeFinishesAtItsStart(t *testing.T) {
	u, err := StandaloneUpgrade(new(recordStore), slog.New(slog.DiscardHandler), true)
	if err != nil || !u.Finished() {
		t.Fatalf("the upgrade waits for %+v: %v", u.Unfinished(), err)
	}
}

func TestWhatAnUpgradeWaitsFor(t *testing.T) {
	ready := standing{member: true, up: true, greeted: true, level: nextLevel}
	with := func(change func(*standing)) standing {
		n := ready
		change(&n)
		return n
	}
	holding, finished := with(func(n *standing) { n.holds = true }), with(func(n *standing) { n.required = nextLevel })
	old, stopped := with(func(n *standing) { n.level-- }), with(func(n *standing) { n.up = false })
	unseen := standing{member: true}
	for name, c := range map[string]struct {
		survey
		byItself, mayFinish bool
	}{
		"all upgraded":             {survey{ready, ready}, true, true},
		"this node holds":          {survey{holding, ready}, false, true},
		"another member holds":     {survey{ready, holding}, false, true},
		"a member has finished":    {survey{holding, finished, holding}, true, true},
		"an old member":            {survey{holding, old}, false, false},
		"a stopped member":         {survey{holding, stopped}, false, false},
		"an unseen member":         {survey{ready, unseen}, false, false},
		"unseen beside a finished": {survey{holding, unseen, finished}, true, false},
		"an old node waits":        {survey{ready, standing{greeted: true, level: nextLevel - 1}}, false, false},
		"a waiting node holds":     {survey{ready, standing{greeted: true, level: nextLevel, holds: true}}, true, true},
	} {
		if got := c.finishes(nextLevel); got != c.byItself {
			t.Errorf("%s: it finishes by itself: %t", name, got)
		}
		u := Upgrade{
			release: nextRelease(), store: new(recordStore), log: slog.New(slog.DiscardHandler), links: func() *peer.Links { return nil },
			survey: func() (survey, bool) { return c.survey, true },
		}
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		obstacles, err := u.Finish(ended)
		if err != nil || (obstacles == nil) != c.mayFinish || u.Finished() != c.mayFinish {
			t.Errorf("%s: Finish returns %+v, %v, and leaves %+v", name, obstacles, err, u.Unfinished())
		}
	}
}
