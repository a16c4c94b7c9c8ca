package snapshot

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// PauseError says that no snapshot was taken although writes have waited for it. A caller that tries again should limit the sum of Took.
type PauseError struct {
	Took time.Duration
	Err  error
}

func (e *PauseError) Error() string { return "the pause of writes did not hold: " + e.Err.Error() }
func (e *PauseError) Unwrap() error { return e.Err }

// group is the members that have a part of one snapshot, as its leader sees them.
type group struct {
	holder  *Holder
	id      uint64
	ring    *ring.Ring
	level   quorum.Choice
	members []object.NodeID
}

// Take takes a snapshot that is read at a level. The caller closes the Reader.
//
// REQUIRES: the node is standalone, or the level needs a majority.
func (h *Holder) Take(level quorum.Choice) (*Reader, error) {
	g := &group{holder: h, id: rand.Uint64(), ring: h.o.Ring(), level: level}
	for _, m := range g.ring.Members() {
		g.members = append(g.members, object.NodeID(m.ID))
	}
	err := g.open()
	if err == nil && len(g.ring.Members()) > 1 {
		err = g.copy()
	}
	if err != nil {
		g.broadcast(stepClose)
		return nil, err
	}
	ctx, stop := context.WithCancel(h.stopped)
	r := &Reader{group: g, now: h.o.Now(), stop: stop, failed: make(map[object.NodeID]error)}
	r.renewing.Go(func() { g.renew(ctx) })
	return r, nil
}

// open leaves out the members that are down, and checks that the others meet the level in each partition.
func (g *group) open() error {
	views := g.askAll(stepOpen)
	maps.DeleteFunc(views, func(_ object.NodeID, r result) bool { return errors.Is(r.err, ask.ErrNoAnswer) })
	g.members = slices.DeleteFunc(g.members, func(id object.NodeID) bool {
		_, answered := views[id]
		return !answered
	})
	for p := range g.ring.Partitions() {
		if _, err := g.choose(ring.Partition(p), nil); err != nil {
			return err
		}
	}
	return g.check(views, true)
}

// copy leads the members from stepHoldFlushes to stepResume.
func (g *group) copy() error {
	if err := g.check(g.askAll(stepHoldFlushes), false); err != nil {
		return err
	}
	began := time.Now()
	for s := stepPause; s <= stepResume; s++ {
		if err := g.check(g.askAll(s), s == stepResume); err != nil {
			return &PauseError{Took: time.Since(began), Err: err}
		}
	}
	return nil
}

// check returns nil if all members have done a step under the leader's ring. With closed, no member may reach a node that is left out: that
// node is not paused, and could commit transactions with the member's vote.
func (g *group) check(views map[object.NodeID]result, closed bool) error {
	for _, id := range g.members {
		if err := views[id].err; err != nil {
			return fmt.Errorf("node %016x: %w", uint64(id), err)
		}
		in := codec.NewReader(views[id].answer, ask.ErrMalformed)
		if ring.Epoch(in.Uint64()) != g.ring.Epoch() || in.Err() != nil {
			return fmt.Errorf("node %016x has not finished the same change of the ring", uint64(id))
		}
		for closed && in.Len() >= 8 {
			if other := object.NodeID(in.Uint64()); !slices.Contains(g.members, other) {
				return fmt.Errorf("node %016x does not answer, but node %016x still reaches it", uint64(other), uint64(id))
			}
		}
	}
	return nil
}

// choose returns the fewest replicas of a partition that meet the level, without the failed ones. It prefers near and healthy replicas.
func (g *group) choose(p ring.Partition, failed map[object.NodeID]error) (chosen []object.NodeID, err error) {
	replicas := g.ring.PreferenceList(p)
	need := quorum.Requirement{Choice: g.level, Local: g.ring.DC(ring.NodeID(g.holder.o.ID))}
	order := make([]int, len(replicas))
	for i, id := range replicas {
		need.Nodes = append(need.Nodes, quorum.Node{DC: g.ring.DC(id), Of: quorum.Before})
		order[i] = i
	}
	var tally quorum.Tally
	if err := tally.Start(need); err != nil {
		return nil, err
	}
	slices.SortStableFunc(order, func(a, b int) int { return g.distance(replicas[a]) - g.distance(replicas[b]) })
	for _, i := range order {
		switch id := object.NodeID(replicas[i]); {
		case failed[id] != nil || !slices.Contains(g.members, id):
			tally.Fail(i)
		case tally.Needs(i):
			tally.Ack(i)
			chosen = append(chosen, id)
		}
	}
	return chosen, tally.Check()
}

func (g *group) distance(id ring.NodeID) int {
	switch o := &g.holder.o; {
	case o.Sick(object.NodeID(id)):
		return 3
	case object.NodeID(id) == o.ID:
		return 0
	case g.ring.DC(id) == g.ring.DC(ring.NodeID(o.ID)):
		return 1
	}
	return 2
}

// ask asks one member, which may be this node.
func (g *group) ask(id object.NodeID, question []byte, timeout time.Duration) ([]byte, error) {
	if id == g.holder.o.ID {
		return g.holder.answer(id, question)
	}
	return g.holder.o.Asks.Ask(id, ask.Snapshot, question, timeout)
}

// askAll lets all members do a step at the same time.
func (g *group) askAll(s step) map[object.NodeID]result {
	var mu sync.Mutex
	var asking sync.WaitGroup
	results := make(map[object.NodeID]result)
	for _, id := range g.members {
		asking.Go(func() {
			answer, err := g.ask(id, encodeQuestion(s, g.id, nil), ask.Timeout)
			mu.Lock()
			defer mu.Unlock()
			results[id] = result{answer, err}
		})
	}
	asking.Wait()
	return results
}

// broadcast sends a step to all members, and waits for no other node. The leases cover a message that is lost.
func (g *group) broadcast(s step) {
	o, question := &g.holder.o, encodeQuestion(s, g.id, nil)
	for _, id := range g.members {
		if id != o.ID {
			o.Asks.Send(id, 0, ask.Snapshot, question, ask.Timeout)
		}
	}
	_, _ = g.holder.answer(o.ID, question) // the next read gets the same error
}

// renew keeps the parts of all members until ctx ends, because any of them may have to replace a replica that fails.
func (g *group) renew(ctx context.Context) {
	tick := time.NewTicker(renewEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			g.broadcast(stepRenew)
		}
	}
}
