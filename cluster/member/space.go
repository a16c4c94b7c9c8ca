package member

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/stdx/sleep"
)

// spaceEvery is how often a voter asks the members for their disk space while a node waits, and how long it waits for an answer.
// An automatic plan begins after ten seconds.
const spaceEvery = 3 * time.Second

// watchSpace keeps epoch.View.Growth current for the plans that admit nodes, until ctx ends.
func (m *Membership) watchSpace(ctx context.Context) {
	for sleep.For(ctx, spaceEvery) == nil {
		var growth map[ring.NodeID]float64
		if c := m.View(); m.Core() != nil && m.mayAdmit(c) {
			growth = m.askGrowth(c)
		}
		m.mu.Lock()
		m.growth = growth
		m.mu.Unlock()
	}
}

// mayAdmit reports whether this node is a voter, and another node waits to be admitted. c may be nil.
func (m *Membership) mayAdmit(c *RingView) bool {
	if c == nil || !slices.Contains(c.Document.Voters, ring.NodeID(m.self)) {
		return false
	}
	for g := range m.gossip.View().All() {
		if g.Waiting && m.Alive(g.ID) {
			return true
		}
	}
	return false
}

// askGrowth leaves out the members that do not answer, that do not know their free space, or whose data can move to a tier.
func (m *Membership) askGrowth(c *RingView) map[ring.NodeID]float64 {
	growth := map[ring.NodeID]float64{}
	var mu sync.Mutex
	var asked sync.WaitGroup
	for _, x := range c.Ring.Members() {
		id := object.NodeID(x.ID)
		if id != m.self && !m.Alive(id) {
			continue
		}
		asked.Go(func() {
			u, err := m.Core().Usage(id, spaceEvery)
			if err != nil || u.FreeBytes == 0 || u.DiskBytes == 0 || u.Tier.LimitBytes > 0 {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			growth[x.ID] = float64(u.FreeBytes-min(u.ReserveBytes, u.FreeBytes)) / float64(u.DiskBytes)
		})
	}
	asked.Wait()
	return growth
}
