package evict

import (
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

const (
	// maxRounds limits how often a batch chooses new victims because the last victims were gone.
	maxRounds = 12
	// firstSamples is how many keys are sampled for an empty pool, so that the first victims are the best of many places.
	firstSamples = 32 * runKeys
	// refillPart: the sampler finds out again where the keys are when 1/refillPart of them were evicted.
	refillPart = 8
	// excessPart: under a volatile policy, a node leaves at most 1/excessPart of its limit to other primaries.
	// They may never reach their limits, while keys without an expiry keep growing here.
	excessPart = 4
)

// evictBatch deletes a few keys, the least used of those that were sampled, and returns their bytes; 0 when it found none to delete,
// or yields to other primaries. It stops at the key that frees the last of over bytes.
func (e *Evictor) evictBatch(policy Policy, samples int, over int64) (freed int64, err error) {
	if freed = e.o.Node.RemoveExpired(); freed > 0 {
		return freed, nil
	}
	own, pool := &e.own, &e.own.pool
	if pool.policy != policy {
		*pool = newPool(policy, e.o.maxBatch())
	}
	if pool.evicted > own.eligible(policy).keys/refillPart {
		own.fill()
	}
	if own.eligible(policy).keys == 0 {
		return 0, nil
	}
	if pool.victimBytes == 0 {
		pool.victimBytes = max(1, own.bytes/own.keys())
	}
	maxBatch := int64(e.o.maxBatch())
	want, samples := int(min(maxBatch, 1+over/pool.victimBytes)), max(1, samples)
	for round := 0; round < maxRounds && freed == 0 && err == nil; round++ {
		// A batch takes a small part of few keys, or the victims would include the hottest.
		want = int(min(int64(want), maxBatch, 1+own.eligible(policy).keys/refillPart))
		if err = e.sample(want * samples); err != nil {
			break
		}
		chosen := pool.take(want)
		good := e.worthEvicting(chosen, samples, over)
		for _, c := range chosen[good:] {
			pool.putBack(c)
		}
		if good == 0 {
			break
		}
		freed, err = e.remove(chosen[:good], samples, over)
		want *= 2
	}
	return freed, err
}

// worthEvicting returns how many of the best candidates to evict now. The node leaves the rest of its share to other primaries.
func (e *Evictor) worthEvicting(chosen []candidate, samples int, over int64) int {
	own := &e.own
	cutoff := e.cutoff(own.pool.policy, samples)
	good := slices.IndexFunc(chosen, func(c candidate) bool { return c.rank < cutoff })
	if good < 0 || !own.yielder.yields(time.Now(), e.o.bytes(), int64(float64(over)/own.share)) {
		return len(chosen)
	}
	return good
}

// sample ranks the pool again, and offers it some more keys. The surplus of the last run counts for the next call.
func (e *Evictor) sample(keys int) error {
	own, pool := &e.own, &e.own.pool
	rank := e.ranking(pool.policy)
	pool.rerank(rank)
	if pool.owed += keys; len(pool.best) == 0 {
		pool.owed = max(pool.owed, firstSamples)
	}
	pool.owed = int(min(int64(pool.owed), 8*own.eligible(pool.policy).keys)) // that many draws miss hardly any key
	offer := func(key []byte, expires int64) {
		pool.owed--
		if e.admits(key) {
			pool.offer(candidate{key, expires, rank(key, expires)})
		}
	}
	for draws := 2 * pool.owed; draws > 0 && pool.owed > 0; draws-- { // a group may be empty by now
		if err := own.draw(pool.policy, offer); err != nil {
			pool.owed = 0
			return err
		}
	}
	pool.owed = min(pool.owed, 0)
	return nil
}

// ranking returns the order of a policy at this moment.
func (e *Evictor) ranking(policy Policy) rankFunc {
	uses, now := e.uses.Load(), ticksOf(e.o.Now())
	switch {
	case policy == VolatileTTL:
		return func(_ []byte, expires int64) int64 { return -expires }
	case uses != nil && (policy.Recent() || policy.Frequent()):
		return func(key []byte, _ int64) int64 { return uses.Idle(useHash(key), now) }
	}
	return func([]byte, int64) int64 { return rand.Int64() }
}

// remove evicts candidates until over bytes are freed, and returns the others to the pool. It returns an error only if it has freed nothing.
func (e *Evictor) remove(chosen []candidate, samples int, over int64) (freed int64, err error) {
	own, pool := &e.own, &e.own.pool
	victims, kept := make([]Victim, 0, len(chosen)), chosen[:0]
	for _, c := range chosen {
		rk, bad := object.ParseRowKey(c.key)
		if bad != nil || !e.o.Node.IsPrimary(rk.Slot) { // the ring may have changed
			continue
		}
		if e.o.spares(c.key) { // its name is from before the exemption
			own.forget(c.key)
			continue
		}
		v := Victim{Key: rk}
		if pool.policy == VolatileTTL {
			v.ExpiresBy = c.expires
		} else if pool.policy.Volatile() {
			v.ExpiresBy = math.MaxInt64
		}
		victims, kept = append(victims, v), append(kept, c)
	}
	e.o.Node.Remove(victims, over)
	for i, v := range victims {
		switch {
		case v.Err != nil: // the key is sampled again
			err = v.Err
		case v.Spared:
			pool.putBack(kept[i])
			pool.owed -= samples
		case v.Freed > 0:
			freed += v.Freed
			pool.evicted++
			pool.victimBytes = max(1, pool.victimBytes+(v.Freed-pool.victimBytes)/8)
		default:
			own.forget(kept[i].key)
		}
	}
	if freed > 0 {
		return freed, nil
	}
	return 0, err
}

// othersCanEvict reports whether the node may accept writes although a batch has found no key. The counts decide, so bad luck causes no OOM.
// Other primaries evict when they reach their own limits. A sick node depends on that, because it is the primary of no key.
func (e *Evictor) othersCanEvict(l *parsedLimit) (bool, error) {
	if e.own.fill(); e.own.eligible(l.policy).keys > 0 {
		return true, nil
	}
	if l.policy.Volatile() && e.o.bytes() > l.above(excessPart) {
		return false, nil
	}
	e.others.fill()
	return e.others.eligible(l.policy).keys > 0, nil
}
