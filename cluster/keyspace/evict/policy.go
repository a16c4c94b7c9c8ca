package evict

import "slices"

// Policy says which keys may be let go, and in which order. The zero Policy lets none go.
type Policy uint8

// The policies, by Redis's names.
const (
	None Policy = iota
	AllKeysLRU
	AllKeysLFU
	AllKeysRandom
	VolatileLRU
	VolatileLFU
	VolatileRandom
	VolatileTTL
)

var policies = [...]string{ //lint:global constant
	None: "noeviction", AllKeysLRU: "allkeys-lru", AllKeysLFU: "allkeys-lfu", AllKeysRandom: "allkeys-random",
	VolatileLRU: "volatile-lru", VolatileLFU: "volatile-lfu", VolatileRandom: "volatile-random", VolatileTTL: "volatile-ttl",
}

// String returns Redis's name.
func (p Policy) String() string { return policies[p] }

// ParsePolicy returns the policy of a name; None for a name that is unknown.
func ParsePolicy(name string) Policy { return Policy(max(0, slices.Index(policies[:], name))) }

// Volatile reports whether only keys with an expiry may go.
func (p Policy) Volatile() bool { return p >= VolatileLRU }

// Recent reports whether the order is by the time of the last use.
func (p Policy) Recent() bool { return p == AllKeysLRU || p == VolatileLRU }

// Frequent reports whether the order is by the number of uses.
func (p Policy) Frequent() bool { return p == AllKeysLFU || p == VolatileLFU }
