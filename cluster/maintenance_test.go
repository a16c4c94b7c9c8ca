package cluster

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/maintain"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/epoch"
	"github.com/rondokv/rondo/datatype/object"
)

// Without a workspace, each partition would keep buffers of its own.
func TestMaintenanceBorrowsAWorkspace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &newTestCluster(t, 1, 1).nodes[0].partitions[0]
		p.mu.Lock()
		defer p.mu.Unlock()
		locked, during := lockedPartition{p: p}, false
		locked.Step(func(timing.Time) { during = p.core.Borrowing() })
		if after := p.core.Borrowing(); !during || after {
			t.Errorf("the partition has a workspace during the step: %v, and after it: %v", during, after)
		}
	})
}

func TestScrubRate(t *testing.T) {
	const week, tb = 7 * 24 * time.Hour, 1 << 40
	for _, c := range []struct {
		configured int64
		interval   time.Duration
		data, mb   int64
	}{{0, week, tb, 0}, {1 << 20, week, 10 * tb, 1}, {-1, week, 0, 8}, {-1, week, 10 * tb, 69}, {-1, 0, 10 * tb, 69}, {-1, week / 7, tb, 48}} {
		if got := scrubRate(c.configured, c.interval, c.data) >> 20; got != c.mb {
			t.Errorf("%+v: %d MB a second", c, got)
		}
	}
}

// withAudits runs a test in virtual time on founders with two replicas.
func withAudits(t *testing.T, founders []ring.Member, tune func(*Options), test func(*testing.T, *hamlet)) {
	synctest.Test(t, func(t *testing.T) {
		v := &hamlet{t: t, homes: map[object.NodeID]*cottage{}, tune: tune}
		defer v.close()
		d, err := ring.Found(ring.Founding{Cluster: "aa", Name: "n", Replicas: 2, Slots: 1024, Members: founders})
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range founders {
			v.settler(object.NodeID(m.ID), d)
		}
		test(t, v)
	})
}

func (h *cottage) audits() maintain.Audit { return h.node.Repairer().Auditor().Status() }

func (h *cottage) wantUnaudited(t *testing.T, want int) {
	t.Helper()
	if got := h.audits(); got.Unaudited != want {
		t.Fatalf("want %d unaudited partitions: %+v", want, got)
	}
}

// A standalone node keeps no journal, so each join needs an audit of the partitions that have rows.
func TestJoinToStandaloneNodeIsAudited(t *testing.T) {
	withAudits(t, []ring.Member{member(1)}, func(*Options) {}, func(t *testing.T, v *hamlet) {
		first := v.homes[1]
		for _, id := range []object.NodeID{2, 3} {
			first.writeAll(t, "1")
			other := v.settler(id, nil)
			stop := v.admit(other)
			time.Sleep(20 * time.Second)
			stop()
			first.wantUnaudited(t, len(hamletKeys()))
			if id == 2 {
				first.node.Repairer().RepairAll(nil)
			} else {
				first.node.Repairer().SetPace(10*time.Second, 0)
				other.node.Repairer().SetPace(10*time.Second, 0)
			}
			time.Sleep(20 * time.Second)
			first.wantUnaudited(t, 0)
			other.wantUnaudited(t, 0)
			v.look(nil)
			out, err := first.keeper.Do(t.Context(), epoch.Command{Kind: epoch.CommandChange, Changes: []ring.Change{{Kind: ring.Leave, ID: ring.NodeID(id)}}})
			if err != nil || out.Code != epoch.CodeOK {
				t.Fatal(err, out.Code, out.Text)
			}
			<-other.gone
			time.Sleep(time.Second)
		}
	})
}

func TestScheduledAuditsFollowTheRate(t *testing.T) {
	const rate, seconds = 2 << 10, 100
	tune := func(o *Options) { o.ScrubInterval, o.ScrubRate = time.Second, rate }
	withAudits(t, []ring.Member{member(1), member(2)}, tune, func(t *testing.T, v *hamlet) {
		v.homes[1].wantUnaudited(t, 0)
		v.homes[1].writeAll(t, strings.Repeat("x", 12_500)) // a longer string is detached, and an audit does not read it
		time.Sleep(seconds * time.Second)
		if got := max(v.homes[1].audits().Bytes, v.homes[2].audits().Bytes); got < rate*seconds/2 || got > rate*seconds*3/2 {
			t.Errorf("%d bytes in %d virtual seconds", got, seconds)
		}
	})
}

func TestOutgrownJournalIsDropped(t *testing.T) {
	withAudits(t, []ring.Member{member(1), member(2)}, func(*Options) {}, func(t *testing.T, v *hamlet) {
		h := v.homes[1]
		h.writeAll(t, "1")
		for range 100 {
			if _, err := h.do("SET "+strings.Repeat("k", 4000)+" 1", quorum.Choice{Level: quorum.All}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(2 * time.Second)
		}
		h.wantUnaudited(t, 0)
		time.Sleep(30 * time.Minute)
		h.wantUnaudited(t, 1)
	})
}
