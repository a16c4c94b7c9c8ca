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
)

// expiringSet writes a key that expires after a minute.
type expiringSet struct{ key [1]object.KeyRef }

func (o *expiringSet) Reads() object.ReadSet { return object.ReadSet{Keys: o.key[:], Blind: true} }

func (*expiringSet) Eval(_ *object.Input, _ *object.View, m *object.Mutation) {
	m.Set(0, []byte("v"), time.Now().Add(time.Minute).UnixMilli())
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
					c := newTown(t, tc.replicas, tc.replicas, func(o *Options) {
						o.WriteLevel = func([]byte) Level { return Level{Level: tc.level} }
						if tc.cache {
							o.Lifetime = func([]byte) time.Duration { return time.Hour }
						}
					})
					n := c.nodes[0]
					write := func(key string, level quorum.Level) {
						op := &expiringSet{key: [1]object.KeyRef{{Name: []byte(key)}}}
						at := Level{Level: level}
						call := &Call{Request: dynamo.Request{Op: op, Slot: slotOf(key), Write: true, ReadLevel: at, WriteLevel: at}}
						n.Start(call)
						if n.Finish([]*Call{call}); call.Err != nil {
							t.Fatal(call.Err)
						}
					}
					key := "k"
					for !n.view.IsPrimary(slotOf(key)) {
						key += "k"
					}
					write(key, max(tc.past, quorum.Quorum))
					time.Sleep(time.Second)
					for i := 1; i < tc.replicas; i++ {
						c.Down[i].Store(true)
					}
					time.Sleep(50 * time.Second)
					if tc.client != 0 {
						write("other", tc.client)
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
