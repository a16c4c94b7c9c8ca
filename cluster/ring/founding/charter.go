package founding

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"strings"

	"github.com/rondokv/rondo/datatype/object"
)

// ClusterID names a cluster. Links between nodes of different clusters are refused.
type ClusterID [16]byte

// Charter is what the founders of a cluster have in common by their settings. Nodes with equal charters form one ring.
type Charter struct {
	Name     string
	Founders []string // sorted host:port, as written
	Replicas int
	ByDC     map[string]int // replicas by datacenter; nil: one number
	Slots    int            // in a partition
	Peers    int            // as in ring.Options. It is in no hash, because the hashes must stay those of earlier releases
	Key      []byte         // encrypts gossip; nil: none
}

// digest hashes the charter for a purpose. With the gossip key in it, the result is unknown to readers of the list.
func (c Charter) digest(purpose string, key []byte) [sha256.Size]byte {
	b := append([]byte("rondo "), purpose...)
	for _, part := range append([]string{c.Name, string(key)}, c.Founders...) {
		b = binary.BigEndian.AppendUint32(b, uint32(len(part)))
		b = append(b, part...)
	}
	for _, dc := range slices.Sorted(maps.Keys(c.ByDC)) {
		b = fmt.Appendf(b, "%q=%d ", dc, c.ByDC[dc])
	}
	return sha256.Sum256(b)
}

// ClusterID derives the id of the cluster.
func (c Charter) ClusterID() ClusterID {
	sum := c.digest("cluster id", c.Key)
	return ClusterID(sum[:16])
}

// Secret derives the key of the cluster's key hashes. It is the same on all founders, so a SCAN cursor is valid on every node.
func (c Charter) Secret() object.Secret {
	sum := c.digest("hash secret", c.Key)
	s := object.Secret{K0: binary.BigEndian.Uint64(sum[:8]), K1: binary.BigEndian.Uint64(sum[8:16])}
	s.K1 |= 1 // never the zero secret, which stands for none
	return s
}

// ConfigHash is what a founder announces of its charter, and of the ring that it has voted for, as the ring hash of gossip:
//
//	list 22 bits | replicas 5 | log2 of slots 5 | ring 32 bits, 0 = none yet
type ConfigHash uint64

const (
	ringBits     = 32
	slotsBits    = 5
	replicasBits = 5
)

// ConfigHash returns the hash of the charter, without a ring.
func (c Charter) ConfigHash() ConfigHash {
	sum := c.digest("founders", nil)
	w := uint64(binary.BigEndian.Uint32(sum[:4]) >> 10)
	w = w<<replicasBits | uint64(c.Replicas)
	w = w<<slotsBits | uint64(bits.TrailingZeros(uint(c.Slots)))
	return ConfigHash(w << ringBits)
}

// With returns the hash of the same charter with a ring, given by the first 32 bits of the ring's hash.
func (h ConfigHash) With(ring uint32) ConfigHash { return h.Charter() | ConfigHash(ring) }

// Ring returns the part of the ring; 0 for none.
func (h ConfigHash) Ring() uint32 { return uint32(h) }

// Charter returns the hash without the ring.
func (h ConfigHash) Charter() ConfigHash { return h >> ringBits << ringBits }

func (h ConfigHash) slots() int    { return 1 << (h >> ringBits & (1<<slotsBits - 1)) }
func (h ConfigHash) replicas() int { return int(h >> (ringBits + slotsBits) & (1<<replicasBits - 1)) }
func (h ConfigHash) list() uint32  { return uint32(h >> (ringBits + slotsBits + replicasBits)) }

// Difference names the settings in which a node with the hash theirs differs from one with h; empty if there are none.
func (h ConfigHash) Difference(theirs ConfigHash) string {
	var parts []string
	if h.list() != theirs.list() {
		parts = append(parts, "another list of --founders")
	}
	if h.replicas() != theirs.replicas() {
		parts = append(parts, fmt.Sprintf("--replicas %d, here %d", theirs.replicas(), h.replicas()))
	}
	if h.slots() != theirs.slots() {
		parts = append(parts, fmt.Sprintf("--partition.slots %d, here %d", theirs.slots(), h.slots()))
	}
	return strings.Join(parts, ", ")
}
