package tracking

import (
	"sync"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/stdx"
	"github.com/rondokv/rondo/server/routing/topology"
)

const (
	checkInterval = 50 * time.Millisecond
	// staleInterval is how often keys are invalidated while this node may miss their writes, and how often it pings their replicas.
	staleInterval = time.Second
)

// Run sends the invalidations that no write causes, until done is closed.
func (t *Tracker) Run(done <-chan struct{}) {
	var peers sync.WaitGroup
	peers.Go(func() { t.watchPeers(done) })
	peers.Go(func() { t.subscribers.run(done, t.node, t.layout) })
	t.watchNode(done)
	peers.Wait()
}

// watchNode handles changes of the topology, flushes, expiry and a lowered limit.
func (t *Tracker) watchNode(done <-chan struct{}) {
	view := t.topology.Topology()
	checkedStale := time.Now()
	for tick := stdx.Tick(checkInterval); ; {
		select {
		case <-done:
			return
		case <-t.wake:
			t.Deliver()
			continue
		case <-tick:
			tick = stdx.Tick(checkInterval)
		}
		t.Deliver() // it forgets the outboxes of closed connections
		now := t.topology.Topology()
		changed := now.Version != view.Version
		view = now
		if t.Clients() == 0 {
			continue
		}
		if changed {
			t.mu.Lock()
			t.invalidateAllLocked()
			t.mu.Unlock()
			t.disconnectUncovered(now)
		}
		t.shrink()
		t.invalidateExpired(t.node.NowMillis())
		if time.Since(checkedStale) >= staleInterval {
			checkedStale = time.Now()
			t.checkReplicas(now)
		}
	}
}

// checkReplicas invalidates the keys whose replicas may not report a write.
func (t *Tracker) checkReplicas(view *topology.Topology) {
	t.mu.Lock()
	if answered := t.replicas.ping(); !answered {
		t.invalidateAllLocked()
	}
	t.mu.Unlock()
	if view.Alive() < len(view.Members) {
		t.invalidateIf(func(key object.KeyRef) bool {
			p := view.Place(t.layout.Slot(key))
			return 2*int(p.Alive) <= int(p.Replicas) // the others could be a quorum
		})
	}
}

// watchPeers invalidates all keys while another node does not send its writes here. It has its own goroutine, because it
// waits for the other nodes.
func (t *Tracker) watchPeers(done <-chan struct{}) {
	for {
		select {
		case <-done:
			return
		case <-stdx.Tick(staleInterval):
		}
		if t.Clients() > 0 && !t.node.Heard() {
			t.invalidateIf(func(object.KeyRef) bool { return true })
		}
	}
}

// disconnectUncovered disconnects the cluster-wide clients with BCAST if this node no longer holds all keys.
func (t *Tracker) disconnectUncovered(view *topology.Topology) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for c := range t.broadcasts {
		if c.client.ClusterWide && !view.HoldsAll() {
			c.client.outbox.Disconnect()
		}
	}
}
