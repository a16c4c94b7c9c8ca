package journal

import "github.com/dchest/siphash"

// A Hasher hashes rows for the Merkle trees of repair.
//
// A leaf is the XOR of the hashes of its rows, so the hashes need a secret. Among 65 rows with known hashes, some set cancels out, and
// linear algebra finds it (Bellare and Micciancio, EUROCRYPT 1997). A client that chooses keys could then hide a difference from repair.
// So the hash is SipHash-2-4 (Aumasson and Bernstein, 2012), under a key that is derived from the cluster's secret.
//
// It does not know rows. Its caller provides canonical bytes, so that equal rows have equal hashes on all replicas.

// Secret is the cluster's hash secret.
type Secret struct{ K0, K1 uint64 }

// Hasher makes the hashes of rows. It is a value, good for any number of goroutines.
type Hasher struct{ k0, k1 uint64 }

// NewHasher returns the hasher of a cluster. Its key is derived from the secret, so that hashes of rows tell nothing of
// key hashes and digests, which are made with the secret itself.
func NewHasher(s Secret) Hasher {
	k0, k1 := siphash.Hash128(s.K0, s.K1, []byte("rondo merkle row 1"))
	return Hasher{k0: k0, k1: k1}
}

// RowHash returns the hash of one version of the row under an engine key. It is 0 only for no bytes, which mean that there is no row.
//
// The hash of the engine key is the key for hashing the content. So no bytes of a row's name can pass for bytes of its content.
func (h Hasher) RowHash(key, canonical []byte) uint64 {
	if len(canonical) == 0 {
		return 0
	}
	k0, k1 := siphash.Hash128(h.k0, h.k1, key)
	return max(siphash.Hash(k0, k1, canonical), 1)
}
