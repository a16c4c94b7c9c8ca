package peer

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// claim tells a node from a copy of its data directory.
type claim struct {
	proof      uint64     // that the sender has the cluster's key; 0: it has no key
	generation uint64     // see Options.Generation
	passwords  string     // a proof of 8 bytes for each of Options.Passwords; only in a hello
	protection Protection // Options.Protection; only in a hello
}

const (
	claimLen     = 2 * 8 // without the passwords
	maxPasswords = 16
)

// proofOf returns what a life of a node shows for a key. It guards against mistakes: only TLS keeps it from being replayed.
func proofOf(key []byte, id object.NodeID, inc object.Incarnation) uint64 {
	mac := hmac.New(sha256.New, key)
	_, _ = fmt.Fprintf(mac, "rondo link %016x %016x", uint64(id), uint64(inc)) // a hash never fails
	return binary.BigEndian.Uint64(mac.Sum(nil))
}

// claim returns the claim for this node's greetings.
func (l *Links) claim() claim {
	c := claim{generation: l.generation()}
	if len(l.keys) > 0 {
		c.proof = proofOf(l.keys[0], l.self, l.inc)
	}
	return c
}

// sharesKey reports whether the node at the other end of h has a key of this node.
func (l *Links) sharesKey(id object.NodeID, h *half) bool {
	if len(l.keys) == 0 {
		return h.proof == 0
	}
	return slices.ContainsFunc(l.keys, func(key []byte) bool { return proofOf(key, id, h.inc) == h.proof })
}

// passwordProofs returns claim.passwords for a life of a node.
func passwordProofs(passwords [][]byte, id object.NodeID, inc object.Incarnation) string {
	var proofs []byte
	for _, p := range passwords {
		proofs = binary.BigEndian.AppendUint64(proofs, proofOf(p, id, inc))
	}
	return string(proofs)
}

// checkWaiting returns why the sender of a hello may not wait for admission; 0 if it may.
func (l *Links) checkWaiting(h *hello) Refusal {
	if l.demand == nil {
		return 0
	}
	d := l.demand()
	switch {
	case d.Unknown && (!d.Open || h.protection.Password):
		return RefusedUnknown
	case d.Protection.Certificates && !h.protection.Certificates:
		return RefusedLax
	case h.protection.Password && !d.Protection.Password:
		return RefusedOpen
	case d.Open:
		return 0
	}
	wanted := []byte(passwordProofs(d.Passwords, h.from, h.inc))
	for want := range slices.Chunk(wanted, 8) {
		for given := range slices.Chunk([]byte(h.passwords), 8) {
			if hmac.Equal(given, want) {
				return 0
			}
		}
	}
	return RefusedPassword
}

// contest returns why the life at the other end of h must not take the link; 0 if it may.
func (k *link) contest(h *half) Refusal {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.contestLocked(h)
}

func (k *link) contestLocked(h *half) Refusal {
	switch {
	case h.inc == k.life:
	case k.up && k.broken == 0:
		if !k.ping.open { // the present life may have lost its power, and an idle link would notice that late
			k.pingLocked(k.links.now())
			k.wakeLocked()
		}
		return RefusedInUse
	case h.inc > k.life && h.generation != 0 && h.generation < k.generation && !k.resumesLocked(h): // an earlier life is the original
		return RefusedStale
	}
	return 0
}

// keptEnds is for how many earlier lives a link remembers their last generation.
const keptEnds = 16

// resumesLocked reports whether h comes from the directory that an earlier life has left. A copy of it may have run meanwhile.
// That life may have ended before it could send its last generation.
func (k *link) resumesLocked(h *half) bool {
	return slices.Contains(k.ends, h.generation) || slices.Contains(k.ends, h.generation-1)
}

// meetLocked gives the link to the life at the other end of h, and returns the connections of another life, which the link drops.
// The handler sees this as Down and Up.
func (k *link) meetLocked(h *half) (stale []*half) {
	if h.inc == k.life {
		k.generation = max(k.generation, h.generation)
		return nil
	}
	if k.generation != 0 {
		k.ends = append(k.ends[max(len(k.ends)-keptEnds+1, 0):], k.generation)
	}
	k.life, k.generation = h.inc, h.generation
	if k.in != nil {
		stale = append(stale, k.in)
		k.in = nil
	}
	if k.out != nil {
		stale = append(stale, k.out)
		k.dropOutLocked()
	}
	k.fallLocked("another incarnation came")
	return stale
}

// sendGenerationLocked queues this node's generation if it has changed. REQUIRES: there is a connection out.
func (k *link) sendGenerationLocked() {
	if g := k.links.generation(); g != k.out.toldGeneration {
		k.out.toldGeneration = g
		k.queue.control(kindGeneration, beat(g))
	}
}

// receiveGeneration takes in a generation that came over h.
func (k *link) receiveGeneration(h *half, generation uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.in == h {
		k.generation = max(k.generation, generation)
	}
}

// generation returns Options.Generation.
func (l *Links) generation() uint64 {
	if l.generations == nil {
		return 0
	}
	return l.generations()
}
