package catalog

import (
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
)

const (
	// turnPatience is how long a change tries to get its turn. It outlasts the lease of a writer that hangs.
	turnPatience = 3 * lockLease
	// turnPause is the longest pause between two attempts, beside a part that grows with the time of an attempt.
	turnPause = 20 * time.Millisecond
)

// turn is the time in which one node holds the locks of a majority. docs/design/membership.md#the-catalog explains why no acknowledged change is lost.
type turn struct {
	replicator *Replicator
	ticket     ticket
	votes      map[ring.NodeID]vote // the answers to the request for the lock
}

// vote is the result of one step of a turn at one member.
type vote struct {
	verdict verdict
	floor   Stamp // a further attempt needs a later stamp
	err     error // of the exchange of records
}

// takeTurn returns once the catalog has every change that is, or will be, acknowledged with a stamp below that of the turn.
// The error is a *QuorumError. REQUIRES: this node has no other turn.
func (r *Replicator) takeTurn() (*turn, error) {
	othersWait := r.catalog.lock.wanted()
	if othersWait {
		time.Sleep(rand.N(turnPause)) // or a busy node would keep them waiting for ever
	}
	var floor Stamp
	for deadline := time.Now().Add(turnPatience); ; {
		began := time.Now()
		t := &turn{replicator: r, ticket: ticket{r.self, max(floor+1, r.catalog.nextStamp())}}
		t.votes = askEach(t.members(), t.acquire)
		short, contended := t.count(t.votes)
		if short == nil && r.catalog.Snapshot().latestOfAll() < t.ticket.stamp {
			return t, nil
		}
		t.abandon()
		if short != nil && (!contended || began.After(deadline)) {
			return nil, short
		}
		for _, v := range t.votes {
			floor = max(floor, v.floor)
		}
		pause := rand.N(turnPause + 4*min(time.Since(began), time.Second))
		time.Sleep(pause)
		floor += Stamp(time.Since(began) + turnPause) // the clock of a rival, which may be ahead, has moved on too
	}
}

// members returns the reachable members, this node included.
func (t *turn) members() []ring.NodeID {
	r := t.replicator
	return append(r.reachable(r.cluster.Ring()), r.self)
}

// acquire takes a member's lock first, and fetches its records then.
func (t *turn) acquire(id ring.NodeID) vote {
	v := t.ask(id, messageLock)
	if id != t.replicator.self && v.verdict == verdictYes {
		v.err = t.replicator.exchange(id)
	}
	return v
}

func (t *turn) release(id ring.NodeID) vote {
	if v := t.votes[id]; v.verdict != verdictYes {
		return vote{verdict: v.verdict}
	}
	return t.ask(id, messageUnlock)
}

// abandon ends a turn in which nothing was stored.
func (t *turn) abandon() { askEach(t.members(), t.release) }

// commit ends a turn. It sends the records to each member first, and releases its lock then.
func (t *turn) commit() (o outcome) {
	votes := askEach(t.members(), func(id ring.NodeID) vote {
		var err error
		if id != t.replicator.self {
			err = t.replicator.exchange(id)
		}
		return vote{verdict: t.release(id).verdict, err: err}
	})
	o.short, _ = t.count(votes)
	for _, v := range votes {
		if v.err == nil {
			o.stored++
		} else if errors.Is(v.err, errOtherFailed) {
			o.failed++
		}
	}
	return o
}

// count returns nil if a majority has agreed, and reports whether another writer was in the way.
func (t *turn) count(votes map[ring.NodeID]vote) (short *QuorumError, contended bool) {
	agreed := nodeSet{}
	for id, v := range votes {
		contended = contended || v.verdict == verdictNo
		if v.err == nil && v.verdict == verdictYes {
			agreed[id] = true
		}
	}
	return t.replicator.ownersIn(t.replicator.cluster.Ring()).shortfall(agreed), contended
}

func (t *turn) ask(id ring.NodeID, message byte) vote {
	answer, err := t.replicator.ask(id, appendTicket([]byte{message}, t.ticket))
	d := newDecoder(answer)
	first := d.Uint8()
	v := vote{verdict: verdict(d.Uint8()), floor: Stamp(d.Uint64())}
	if err != nil || first != answerVerdict || d.End() != nil {
		return vote{verdict: verdictFailed}
	}
	return v
}

// askEach calls ask for all members at once, and returns the results.
func askEach[T any](members []ring.NodeID, ask func(ring.NodeID) T) map[ring.NodeID]T {
	var mu sync.Mutex
	var asked sync.WaitGroup
	results := make(map[ring.NodeID]T, len(members))
	for _, id := range members {
		asked.Go(func() {
			result := ask(id)
			mu.Lock()
			defer mu.Unlock()
			results[id] = result
		})
	}
	asked.Wait()
	return results
}
