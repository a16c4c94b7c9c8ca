package evict

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/rondokv/rondo/engine/object"
)

const (
	// maxBatch bounds how many keys are evicted at once.
	maxBatch = 64
	// runKeys is how many keys that follow each other are sampled at once: finding the first costs as much as reading the others.
	runKeys = 64
	// excessPart: under a volatile policy, a node leaves at most 1/excessPart of its limit to other primaries.
	// They may never reach their limits, while keys without an expiry keep growing here.
	excessPart = 4
)

// evictBatch deletes a few keys, the least used of those that it samples, and returns their bytes; 0 when there were none to delete.
func (e *Evictor) evictBatch(policy Policy, samples int, over int64) (freed int64, err error) {
	own := &e.own
	if own.keys() == 0 {
		return 0, nil
	}
	want := int(min(maxBatch, 1+over/max(1, own.bytes/own.keys())))
	keys, err := own.candidates(policy, max(runKeys, want*max(1, samples)))
	if err != nil || len(keys) == 0 {
		return 0, err
	}
	e.order(keys, policy)
	// Where few were found all of them would be evicted otherwise.
	want = min(want, max(1, len(keys)/max(1, samples)))
	keys = slices.DeleteFunc(keys[:want], func(k candidate) bool { return !e.o.Node.IsPrimary(k.rk.Slot) }) // the ring may have changed
	var victims []object.RowKey
	for _, k := range keys {
		victims = append(victims, k.rk)
		if freed += k.bytes; freed >= over {
			break
		}
	}
	for i, failed := range e.o.Node.Delete(victims) {
		if failed != nil {
			freed -= keys[i].bytes // it is found again
			err = failed
		}
	}
	if freed > 0 {
		return freed, nil
	}
	return 0, err
}

// othersCanEvict reports whether the node can leave its excess to other primaries, which evict when they reach their own limits.
// A sick node depends on that, because it is the primary of no key.
func (e *Evictor) othersCanEvict(l *parsedLimit) (bool, error) {
	if l.policy.Volatile() && e.o.Counts.Bytes() > l.above(excessPart) {
		return false, nil
	}
	e.others.fill()
	if e.others.keys() == 0 {
		return false, nil
	}
	keys, err := e.others.candidates(l.policy, runKeys)
	return len(keys) > 0, err
}

// candidates draws keys that the policy may evict.
func (s *sampler) candidates(policy Policy, want int) (found []candidate, err error) {
	seen := map[string]bool{}
	// Where few keys have an expiry many are looked at in vain.
	for tries := 4 + 4*want/runKeys; tries > 0 && len(found) < want; tries-- {
		keys, err := s.draw(runKeys)
		if err != nil {
			return nil, err
		}
		for _, k := range keys {
			if policy.Volatile() && k.expires == 0 && !k.expired || seen[string(k.key)] {
				continue
			}
			seen[string(k.key)] = true
			found = append(found, k)
		}
	}
	return found, nil
}

// order sorts keys, in the order of their eviction: first the expired, then by the policy.
func (e *Evictor) order(keys []candidate, policy Policy) {
	uses, now := e.uses.Load(), ticksOf(e.o.Now())
	for i := range keys {
		k := &keys[i]
		switch {
		case k.expired:
			k.rank = math.MaxInt64
		case policy == VolatileTTL:
			k.rank = -k.expires
		case uses != nil:
			k.rank = uses.Idle(useHash(k.key), now)
		default:
			k.rank = rand.Int64()
		}
	}
	slices.SortFunc(keys, func(a, b candidate) int { return cmp.Compare(b.rank, a.rank) })
}
