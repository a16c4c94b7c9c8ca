package bench

import (
	"bytes"
	"context"
	"math/rand/v2"
	"slices"

	"github.com/rondokv/rondo/bench/load"
)

// steadyMix writes the requests of a step, and checks their replies. It implements raw.Requests.
// The tag of a GET is the number of its key. The tag of a SET is the complement of that number, which is negative.
type steadyMix struct {
	get, set *requests
	onlySets bool
	rng      *rand.Rand
}

// newSteadyMix returns the same requests for the same stream. Each step needs its own stream, or its keys would be cached.
func newSteadyMix(step SteadyStep, o Options, pool []byte, stream uint64) *steadyMix {
	m := &steadyMix{get: newRequests(Get, o, pool), set: newRequests(Set, o, pool), onlySets: step == SteadySet, rng: rand.New(rand.NewPCG(seed, stream))}
	choice := load.Options{Keys: o.Keys, Seed: seed}.WithDefaults()
	if step == SteadyZipfian || step == SteadyJoining {
		choice.Distribution = load.Zipfian
	}
	keys := load.NewChooser(choice, m.rng)
	m.get.chooser, m.set.chooser, m.set.keyed = keys, keys, true
	return m
}

func (m *steadyMix) Append(dst []byte) ([]byte, int64) {
	if m.onlySets || m.rng.IntN(2) == 0 {
		dst = m.set.append(dst)
		return dst, ^m.set.last
	}
	dst = m.get.append(dst)
	return dst, m.get.last
}

func (m *steadyMix) Expects(tag int64, reply []byte) bool {
	if tag < 0 {
		return m.set.Expects(tag, reply)
	}
	value, ok := bytes.CutPrefix(reply, m.get.want)
	return ok && bytes.HasPrefix(value, m.get.values.Of(tag))
}

// steadyRouter implements raw.Router for the tags of steadyMix.
type steadyRouter struct{ slots *slotMap }

// newSteadyRouter also lists the nodes that have no slots yet.
func newSteadyRouter(ctx context.Context, s *system) (steadyRouter, error) {
	slots, err := askSlots(ctx, s.entry())
	if err != nil {
		return steadyRouter{}, err
	}
	for _, n := range s.nodes {
		if !slices.Contains(slots.addrs, n.addr()) {
			slots.addrs = append(slots.addrs, n.addr())
		}
	}
	return steadyRouter{slots}, nil
}

func (r steadyRouter) Target(tag int64) int { return r.slots.of[slotOfTag(tag)] }

func (r steadyRouter) Follow(tag int64, addr string) bool {
	target := slices.Index(r.slots.addrs, addr)
	if target >= 0 {
		r.slots.of[slotOfTag(tag)] = target
	}
	return target >= 0
}

func slotOfTag(tag int64) int {
	var key [len(keyPrefix) + load.KeyDigits]byte
	return keySlot(load.AppendKey(key[:0], keyPrefix, max(tag, ^tag)))
}
