package catalog

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/internal/stdx"
)

// Cluster is how a catalog reaches the other members. Its methods are called concurrently.
type Cluster interface {
	// Ring returns the ring by which this node works now.
	Ring() *ring.Ring
	// Alive reports whether a member is thought to be reachable.
	Alive(id ring.NodeID) bool
	// Ask passes a message to Answer at another member, and waits for the result.
	Ask(to ring.NodeID, message []byte, timeout time.Duration) ([]byte, error)
	// Settled reports that Replicator.Settled has become true. It must not wait.
	Settled()
}

// repairInterval is how often a node compares its catalog with one other member's.
const repairInterval = time.Second

// Replicator keeps a catalog in sync with those of the other members.
type Replicator struct {
	catalog *Catalog
	self    ring.NodeID
	cluster Cluster
	wake    chan struct{}
	settled atomic.Uint64 // the latest epoch for which Settled is true
	begun   atomic.Uint64 // counts rounds
	// informed is what Catalog.Informed reports.
	informed atomic.Bool
	owners   atomic.Pointer[owners] // the last result of ownersIn

	mu     stdx.LongMutex // held during a round: callers wait for its result anyway
	result outcome        // of the last round
}

// outcome is the result of a round.
type outcome struct {
	short  *QuorumError // nil if a majority has answered. Callers share it
	stored int          // members that are in sync, this one included
	failed int          // members that have answered with an error
}

// err returns the missing majority as an error of the caller's own.
func (o outcome) err(stored bool) error {
	if o.short == nil {
		return nil
	}
	short := *o.short
	short.Stored = stored
	return &short
}

// Replicate makes the catalog that of member self. The caller must Run the replicator. REQUIRES: one call, before the first Change.
func (c *Catalog) Replicate(self ring.NodeID, cluster Cluster) *Replicator {
	r := &Replicator{catalog: c, self: self, cluster: cluster, wake: make(chan struct{}, 1)}
	c.replicator.Store(r)
	return r
}

// Run repairs the catalog in the background until ctx ends.
func (r *Replicator) Run(ctx context.Context) {
	tick := time.NewTicker(repairInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.wake:
			_ = r.round() // the ticks make up for a failure
		case <-tick.C:
			r.repair()
		}
	}
}

// Wake makes Run get in sync with all reachable members now. Call it when a member comes back or the ring changes. It does not wait.
func (r *Replicator) Wake() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// Settled reports whether the catalog lets the ring change of an epoch go on: a new owner has fetched the records, and a leaving node
// has handed them over.
func (r *Replicator) Settled(e ring.Epoch) bool { return r.settled.Load() >= uint64(e) }

func (r *Replicator) repair() {
	now := r.cluster.Ring()
	if !r.Settled(now.Epoch()) || !r.informed.Load() {
		_ = r.round() // the next tick tries again
	} else if peers := r.reachable(now); len(peers) > 0 {
		_ = r.exchange(peers[rand.IntN(len(peers))]) // the same
	}
}

func (r *Replicator) reachable(now *ring.Ring) (peers []ring.NodeID) {
	for _, m := range now.Members() {
		if m.ID != r.self && r.cluster.Alive(m.ID) {
			peers = append(peers, m.ID)
		}
	}
	return peers
}

func (r *Replicator) ownersIn(now *ring.Ring) *owners {
	o := r.owners.Load()
	if o == nil || o.epoch != now.Epoch() {
		o = ownersOf(now)
		r.owners.Store(o)
	}
	return o
}

// ask sends a message of a turn to a member, which may be this node.
func (r *Replicator) ask(to ring.NodeID, message []byte) ([]byte, error) {
	if to == r.self {
		return r.catalog.Answer(message), nil
	}
	return r.cluster.Ask(to, message, lockTimeout)
}

func (r *Replicator) exchange(with ring.NodeID) error {
	return r.catalog.exchange(func(message []byte, timeout time.Duration) ([]byte, error) {
		return r.cluster.Ask(with, message, timeout)
	})
}

// round exchanges records with all reachable members, and reports a missing majority. Callers that arrive during one round share the next
// one, so any number of clients causes one message to each member at a time.
func (r *Replicator) round() outcome {
	before := r.begun.Load()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.begun.Load() == before {
		r.begun.Add(1)
		r.result = r.roundLocked()
	}
	return r.result
}

func (r *Replicator) roundLocked() outcome {
	now := r.cluster.Ring()
	owners := r.ownersIn(now)
	type answer struct {
		peer ring.NodeID
		err  error
	}
	peers := r.reachable(now)
	answers := make(chan answer, len(peers))
	for _, id := range peers {
		go func() { answers <- answer{id, r.exchange(id)} }()
	}
	answered, failed := nodeSet{r.self: true}, 0
	for left := len(peers); ; left-- {
		// This is checked after each answer, so that a silent member does not delay a ring change.
		if !r.Settled(now.Epoch()) && owners.allowChange(now, answered, len(answered) > len(peers)) {
			r.settled.Store(uint64(now.Epoch()))
			r.cluster.Settled()
		}
		if owners.inform(now, answered, left == 0 && len(answered) > len(peers)) {
			r.informed.Store(true)
		}
		if left == 0 {
			return outcome{owners.shortfall(answered), len(answered), failed}
		}
		if a := <-answers; a.err == nil {
			answered[a.peer] = true
		} else if errors.Is(a.err, errOtherFailed) {
			failed++
		}
	}
}
