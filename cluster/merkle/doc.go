// Package merkle finds where two replicas of a partition differ, with hash trees and a few small messages. It is pure.
//
// # The tree
//
// A leaf covers the rows of one slot whose key hashes begin with the same bits. It holds the XOR of a keyed hash of each row, and
// the number of rows. With 16 slots and 1024 leaves, a slot has 64 leaves, told apart by 6 bits of the key hash:
//
//	level 0                          root                           a hash of its children; 0 where there are no rows
//	level 1        node 0          node 1     ...     node 31       the same, FanOut children each
//	level 2   leaf 0 ... leaf 31  32 ... 63        992 ... 1023     XOR of RowHash of the rows
//	          |<--- slot 0, key hashes by their 6 top bits -->|...
//
// The engine sorts rows by (slot, database, key hash, name), so a leaf is one contiguous run of keys in each of the databases. A
// partition's database rows have no key hash; they are in leaf 0. Scan the slot's databases from where Range.Databases says.
//
// The caller scans the rows of a leaf, adds them up in a Sum, and passes it to Tree.Set. Set marks the inner node above the leaf as
// old. Inner nodes are computed when they are read. So readers of the tree need the partition's lock too.
//
// # Invariants
//
//   - A tree is a function of the set of its rows. The order in which leaves are set does not matter.
//   - A scan must count each row once. A row that is counted twice vanishes, since XOR cancels it.
//   - The canonical bytes depend on the stored row alone, so that its hash can be computed again later. A row that a clear
//     elsewhere has killed (the database's, or for an element the key's) is in the tree until it leaves the store.
//   - A leaf without rows is 0, and the hash of a row never is.
//   - A Walk over trees that do not change finds exactly the leaves whose hashes differ. With concurrent writes it finds at least
//     those that differ all along. Two different leaves have the same hash once in 2^64.
//   - No message is longer than MaxMessage. None makes its receiver panic, or use more memory than the largest tree.
//
// # Why hashes are keyed
//
// Without a secret, XOR is no protection: among 65 rows with known hashes there is a set that cancels out, found by solving linear
// equations (Bellare and Micciancio, EUROCRYPT 1997, on XHASH). A client that chooses keys could hide a difference from repair. So
// the hash is SipHash-2-4 (Aumasson and Bernstein, 2012) under a key derived from the cluster's secret, in two steps: 128 bits of
// the row's engine key, which are then the key for the content. So a name cannot run into a content, and the two need not be copied
// together. Inner nodes hash secret values, with a constant key.
//
// # Finding what differs
//
//	asker                                            answerer (no state)
//	  |-- Question{level 0, root} ------------------------>|
//	  |<------------------------ Reply{same} --------------|    the end, where nothing differs
//	  |<------------------------ Reply{hashes of level 1} -|
//	  |-- Question{level 1, nodes that differ, <= 16} ---->|
//	  |<------------- Reply{hashes and counts of leaves} --|
//	  |   ... for other trees: more levels, more nodes     |
//
//	for w := merkle.Begin(shape, seq); ; {
//		q, ok := w.Next(tree)                    // the same until it is answered: ask again after a loss
//		if !ok { break }
//		send AppendQuestion(nil, &q), receive    // there: r, err := tree.Answer(&q)
//		err := w.Step(tree, &r)                  // ErrUnasked: late or doubled, wait on. Others: give up
//		use w.Take()                             // leaves that differ so far, ascending
//	}
//
// # Bytes
//
// Messages, all numbers big-endian, rows as uvarints; the peer link frames and checks them:
//
//	question     | version 1 | 'q' | seq u32 | log2 slots u8 | log2 leaves u8 | level 0 | root u64                 |
//	             |           |     |         |               |                | level   | count u8 | node u16 ...  |
//	reply        | version 1 | 'r' | seq u32 | log2 slots u8 | log2 leaves u8 | level   | count u16 | hash u64 ... | rows ... of leaves |
//
// A reply without hashes says that the roots are the same. Each message has one encoding; every other is refused.
//
// # Costs
//
// Measured for 1024 leaves on a cloud machine's core: RowHash 70 ns for 64 bytes of content and 0.6 us for 1 KiB; Root 0.5 us after
// one leaf has changed, 10 us after all. A tree takes 12.4 KiB, an empty one about 100 bytes. To find one leaf takes 2 round trips and
// 600 bytes in all; to find that all differ 3 and 9.6 KB, no message above 4.7 KB; to find nothing 1 and 28 bytes. RowHash and Root do
// not allocate.
//
// # Sources
//
// Merkle, A Digital Signature Based on a Conventional Encryption Function, CRYPTO 1987. DeCandia et al., Dynamo, SOSP 2007, section
// 4.7: one tree for each key range, compared between its replicas. Cassandra builds its trees by reading all data at each repair,
// with 2^15 leaves for a range, and sends some thirty rows of a million for one that differs: hence the counts here.
//
// # What this package is not
//
// It does not know rows: its caller provides canonical bytes, so that equal rows hash alike on all replicas. It does not compare
// deletion watermarks: trees are comparable only at the same watermark, so its caller compares watermarks first, and corrects or
// rebuilds a tree when its watermark rises. It sends no rows, keeps no schedule, and does not authenticate peers, which could claim
// that all is equal.
package merkle
