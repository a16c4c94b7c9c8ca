// Package merkle hashes rows for the Merkle trees of repair. It is pure. The trees themselves are in cluster/rows/journal, and the
// trees of this package are deprecated.
//
// A leaf is the XOR of the hashes of its rows, so the hashes need a secret. Among 65 rows with known hashes, some set cancels out, and
// linear algebra finds it (Bellare and Micciancio, EUROCRYPT 1997). A client that chooses keys could then hide a difference from repair.
// So the hash is SipHash-2-4 (Aumasson and Bernstein, 2012), under a key that is derived from the cluster's secret.
//
// The package does not know rows. Its caller provides canonical bytes, so that equal rows have equal hashes on all replicas.
package merkle
