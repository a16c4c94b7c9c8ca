package dynamo

import "github.com/rondokv/rondo/internal/route"

// A weak write is a write whose level is no strict majority: ONE, SLOPPY or a local level. It waits for the transactions of its own node,
// since both would take the next number of the same counter, sibling or stream. But it must not depend on a majority:
//
//	the key is locked ─┬─ a majority is alive ──> queued ─┬─ a stronger operation waits too ──> it runs as a transaction
//	                   │                            │     └─ only weak writes wait ──> it runs on its own path again
//	                   └─ no majority <─────────────┘
//	                        └──> it bypasses the lock, with numbers of its own

// weakWait is how far a weak write has got with a locked key.
type weakWait uint8

// The steps of a weak write.
const (
	notWaited weakWait = iota
	waitsFirst
	waitedBefore // it does not leave the queue a second time, or it could starve
)

// holdsUp is called for a plain write whose key a transaction of this node has or wants. It reports whether the write has to wait.
func (tx *transactions) holdsUp(op *operation) bool {
	r := op.req
	switch {
	case isStrictMajority(r.WriteLevel, tx.place.least()):
		return true
	case tx.leader.mayWin():
		r.weak = max(r.weak, waitsFirst)
		return true
	}
	if tx.leader.proposer != nil { // else the end of the ballot has done that
		tx.disowned = tx.host.Now()
	}
	op.bypassesLock = true
	return false
}

// release returns a weak write to its own path when it has its turn. As a transaction it would lock its key for the next weak write, so a
// hot key would never leave the register.
func (tx *transactions) release(op *operation) {
	r := op.req
	r.reroute(route.Unlocked)
	r.weak = waitedBefore
	tx.ops.detach(op)
	tx.ops.beginLater(r)
}
