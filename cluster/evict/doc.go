// Package evict keeps a node's data within its memory limit, as Redis's maxmemory does.
//
//	Evictor  compares the size of the data with the limit, samples keys and has them deleted; slows writers that outpace it
//	Disk     sets a second limit as it fills
//	Policy   which keys may be evicted, and in which order: the names of Redis's maxmemory-policy
//	Uses     when, or how often, keys were used: 22 bits a key, lossy
//	sampler  draws the names of random keys: from a nameBook in memory, or else from stretches of the store
//	pool     keeps the best samples between batches
//	relay    sends the uses of this node's clients to the replicas of their keys
//
// A node evicts only keys whose primary it is, by an ordinary replicated delete. So replicas never differ because of eviction.
//
// This package takes no lock of a partition and writes no row: see Node.
//
// # Slowing writers
//
// At 1.6% above the limit, each write waits for up to 200 ms. An excess from a lowered limit, or one that lasts 400 ms, is a backlog, and
// raises that threshold. Half of all evicted bytes pay off the backlog, and writers may refill the other half.
//
// # The choice of victims
//
// The evictor samples maxmemory-samples names for each victim, in runs of up to 32. Each run comes from one group: the keys of a partition
// that have an expiry, or its keys that have none. The counts weigh the groups, so every key has about the same chance. The counts also
// decide about OOM.
//
// Names come from memory if the node knows all names of the group, except under volatile-ttl. Otherwise they come from the expiry index, or
// for keys without an expiry from the rows. Only the last source reads values.
//
// Writes and samples add names to memory, so after a restart the evictor learns the names again. Each kind of group has 12 MiB, which holds
// about 130,000 names of 20 bytes. At that limit, whole groups are dropped.
//
// Neighbours in the store are alike: index entries have the same age, and rows have the same hash tag. So a group is divided into stretches
// with equally many keys, which are read in random order.
//
// A pool keeps the best 256 samples, and ranks them again before each batch of up to 64 victims. The delete checks that a victim still has
// the expiry that the policy needs, and that its bytes are still wanted. The delete reads the victim's row on each replica, because the
// counts and the index need its size and expiry. If the sweep of expired keys is overdue, the evictor runs it first.
//
// With hash tags, one primary may have all idle keys. So a primary also samples the other keys that it stores, and spares its own victims
// if two fifths of those samples are better. The other primaries may be within their limits. So the primary evicts its own keys after all
// if the data grows by 6%, or stays in excess for a second without progress.
//
// # Uses of keys
//
// A script may run at another node, so its report lists the keys that it has used, up to 256 KiB. The keys that SORT finds by patterns
// count only if the client's node runs it.
//
// The client's node queues 8 bytes for each use. After 50 ms it sends them to all replicas of the keys, in messages that need feature level
// 5 and get no answer. A use is lost if 131,072 uses are queued, or if the link is crowded. That only makes a key look older. Nothing is
// queued unless the policy is LRU or LFU.
//
// Many replies do not say whether the key exists. Such a use only updates a key that the table has, so missing keys do not displace
// existing keys.
//
// Each replica adds a key to the table of uses when it stores the key, and removes it at the deletion.
package evict
