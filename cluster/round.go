package cluster

import (
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/ticker"
	"github.com/rondokv/rondo/cluster/internal/view"
	"github.com/rondokv/rondo/engine/object"
)

// corker is Links that can hold messages back: see peer.Links.Cork.
type corker interface {
	Cork() bool
	Flush()
}

// polledCommit is a commit that knows whether its Wait would return at once.
type polledCommit interface {
	Done() bool
}

// rounds lets the goroutines of a quiet node write their messages themselves, because waking a link's writer costs more than the write. The
// goroutine that begins a round corks the links. At the end of the round it writes each socket once:
//
//	link's reader   steps · write the sockets · wait for the log · steps · write the sockets
//	client          Start · Start · Finish: write the sockets · wait for the answers
//
// A node is crowded while calls of several clients overlap. It then runs no rounds: further goroutines are about to send, and the writers
// let them go first.
//
// A round never spans a wait for the log or for other nodes. Each tick ends the round too, which limits the delay by a long step.
type rounds struct {
	links  corker // nil: no rounds
	view   *view.View
	ticker *ticker.Ticker

	crowded    atomic.Bool // calls have overlapped since the last tick but one
	overlapped atomic.Bool // calls have overlapped since the last tick
	ofCall     atomic.Bool // Start has begun the round, so Finish ends it

	_       [64]byte     // every call writes waiting
	waiting atomic.Int32 // goroutines in Finish
}

// round is the part of one goroutine in the rounds of a node. The zero value takes no part.
type round struct {
	of    *rounds
	began bool // this goroutine has begun the present round
}

// linked reports whether the node has links for rounds.
func (rs *rounds) linked() bool { return rs.links != nil && !rs.view.Alone() }

// join returns the part of the calling goroutine, which must call end.
func (rs *rounds) join() round {
	if rs.crowded.Load() || !rs.linked() {
		return round{}
	}
	return round{of: rs}
}

// begin begins a round, unless one is under way.
func (r *round) begin() {
	if r.of != nil && !r.began && r.of.links.Cork() {
		r.began = true
		r.of.ticker.Need(r.of.view.Time() + dynamo.Time(ticker.MinInterval))
	}
}

// end ends the round if this goroutine has begun it.
func (r *round) end() {
	if r.began {
		r.began = false
		r.of.links.Flush()
	}
}

// await is c.Wait, between two rounds.
func (r *round) await(c object.Commit) error {
	if r.of == nil {
		return c.Wait()
	}
	polled, known := c.(polledCommit)
	if !known || !polled.Done() {
		r.end()
	}
	err := c.Wait()
	if known { // otherwise each batch would get a write of its own
		r.begin()
	}
	return err
}

// startCall begins a round, which the next awaitCalls ends.
func (rs *rounds) startCall() {
	r := rs.join()
	if r.begin(); r.began {
		rs.ofCall.Store(true)
	}
}

// awaitCalls comes before a goroutine waits for its calls. If it returns true, endCalls must follow the wait.
func (rs *rounds) awaitCalls() (counted bool) {
	if counted = rs.linked(); counted && rs.waiting.Add(1) > 1 {
		setFlag(&rs.overlapped, true)
		setFlag(&rs.crowded, true)
	}
	if rs.ofCall.Load() && rs.ofCall.Swap(false) {
		rs.links.Flush()
	}
	return counted
}

func (rs *rounds) endCalls() { rs.waiting.Add(-1) }

// tick ends the round, and finds out whether the node is still crowded.
func (rs *rounds) tick() {
	if rs.links == nil {
		return
	}
	rs.links.Flush()
	crowded := rs.overlapped.Swap(false) || rs.waiting.Load() > 1
	setFlag(&rs.crowded, crowded)
}

// setFlag writes a flag only if it changes, because all processors read it.
func setFlag(flag *atomic.Bool, to bool) {
	if flag.Load() != to {
		flag.Store(to)
	}
}
