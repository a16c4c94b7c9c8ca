package cluster

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/evict"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/stdx/parallel"
)

// expiringSet writes a key that expires after a minute.
type expiringSet struct{ key [1]object.KeyRef }

func (o *expiringSet) Reads() object.ReadSet { return object.ReadSet{Keys: o.key[:], Blind: true} }

func (*expiringSet) Eval(_ *object.Input, _ *object.View, m *object.Mutation) {
	m.Set(0, []byte("v"), time.Now().Add(time.Minute).UnixMilli())
}

func setExpiring(t *testing.T, n *Node, key string, level quorum.Level) {
	t.Helper()
	op, at := &expiringSet{key: [1]object.KeyRef{{Name: []byte(key)}}}, Level{Level: level}
	call := &Call{Request: dynamo.Request{Op: op, Slot: slotOf(key), Write: true, ReadLevel: at, WriteLevel: at}}
	n.Start(call)
	if n.Finish([]*Call{call}); call.Err != nil {
		t.Fatal(call.Err)
	}
}

// Keys that need a majority do not hide the keys that can be evicted, although the policy prefers them.
func TestEvictionPassesOverKeysThatNeedAMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const sessions, pages = 400, 100
		c := newTestCluster(t, 3, 3, func(o *Options) {
			o.WriteLevel = func(name []byte) Level {
				if name[0] == 'p' {
					return Level{Level: quorum.One}
				}
				return Level{Level: quorum.Quorum}
			}
		})
		n := c.nodes[0]
		c.Down[1].Store(true)
		c.Down[2].Store(true)
		for i := range sessions {
			setExpiring(t, n, fmt.Sprint("session", i), quorum.One)
		}
		limit := evict.Limit{Bytes: n.DataBytes(), Policy: evict.VolatileTTL.String(), Samples: 5}
		time.Sleep(time.Second)
		for i := range pages {
			setExpiring(t, n, fmt.Sprint("page", i), quorum.One)
		}
		n.evictor.SetLimit(limit)
		if time.Sleep(time.Second); n.DataBytes() > limit.Bytes || n.counts.Keys(0) != sessions {
			t.Errorf("%d keys are left, with %d of %d bytes", n.counts.Keys(0), n.DataBytes(), limit.Bytes)
		}
		for i := range 2 * pages {
			setExpiring(t, n, fmt.Sprint("session", sessions+i), quorum.One)
			time.Sleep(10 * time.Millisecond)
		}
		if time.Sleep(2 * time.Second); !n.evictor.Full() {
			t.Errorf("writes are accepted with %d of %d bytes", n.DataBytes(), limit.Bytes)
		}
	})
}

// A node without a majority evicts and sweeps the keys of a cache that clients may write, and no other keys.
func TestRemovalWithoutMajority(t *testing.T) {
	for _, tc := range []struct {
		name         string
		replicas     int
		policy       evict.Policy
		level        quorum.Level // of the keys
		cache        bool         // the keys have the rule "cache"
		client, past quorum.Level // of a write after and before the failure; 0: none
		removes      bool
	}{
		{name: "keys at ONE", replicas: 3, policy: evict.VolatileLRU, level: quorum.One, removes: true},
		{name: "keys at QUORUM", replicas: 2, policy: evict.AllKeysLRU, level: quorum.Quorum},
		{name: "a client at ONE", replicas: 3, policy: evict.AllKeysLRU, level: quorum.Quorum, client: quorum.One, removes: true},
		{name: "a majority may have persisted the keys", replicas: 3, policy: evict.VolatileLRU, level: quorum.Quorum, client: quorum.One},
		{name: "each majority has this node", replicas: 2, policy: evict.VolatileLRU, level: quorum.Quorum, client: quorum.One, removes: true},
		{name: "the keys may be leases", replicas: 2, policy: evict.AllKeysLRU, level: quorum.One, past: quorum.Linear},
		{name: "no cache", replicas: 2, level: quorum.One, client: quorum.One},
		{name: "a cache rule", replicas: 2, level: quorum.One, cache: true, removes: true},
	} {
		for _, sweep := range []bool{false, true} {
			if !sweep && tc.policy == evict.None {
				continue
			}
			t.Run(fmt.Sprintf("%s/sweep=%v", tc.name, sweep), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := newTestCluster(t, tc.replicas, tc.replicas, func(o *Options) {
						o.WriteLevel = func([]byte) Level { return Level{Level: tc.level} }
						if tc.cache {
							o.Lifetime = func([]byte) time.Duration { return time.Hour }
						}
					})
					n := c.nodes[0]
					key := "k"
					for !n.view.IsPrimary(slotOf(key)) {
						key += "k"
					}
					setExpiring(t, n, key, max(tc.past, quorum.Quorum))
					time.Sleep(time.Second)
					for i := 1; i < tc.replicas; i++ {
						c.Down[i].Store(true)
					}
					time.Sleep(50 * time.Second)
					if tc.client != 0 {
						setExpiring(t, n, "other", tc.client)
					}
					limit := evict.Limit{Bytes: 1, Policy: tc.policy.String(), Samples: 5}
					if sweep {
						limit.Bytes = 0
					}
					n.evictor.SetLimit(limit)
					kept := func() bool { return n.counts.In(slotOf(key), 0).Keys == 1 }
					if sweep {
						if time.Sleep(12 * time.Second); !kept() {
							t.Error("the sweep has not waited for a majority")
						}
					}
					if time.Sleep(4 * time.Second); kept() == tc.removes {
						t.Errorf("the key is kept: %v", kept())
					}
				})
			})
		}
	}
}

// The release check also runs this test under the race detector.
func TestWorkersShareTheWaitForAMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, 2, 2, func(o *Options) {
			o.WriteLevel = func([]byte) Level { return Level{Level: quorum.One} }
			o.Lifetime = func([]byte) time.Duration { return time.Hour }
		})
		time.Sleep(time.Second)
		c.Down[1].Store(true)
		parallel.Run(4, func(worker int) {
			time.Sleep(time.Duration(worker) * time.Second)
			for second := worker; second < 8; second++ {
				level := c.nodes[0].sweeper.Levels.OfSweep(object.RowKey{})
				if alone := level == quorum.One; alone != (second >= 5) {
					t.Errorf("after %d s, worker %d sweeps at %v", second, worker, level)
				}
				time.Sleep(time.Second)
			}
		})
	})
}
