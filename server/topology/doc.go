// Package topology describes the cluster as Redis clients see it: which node serves each slot, and the replies to CLUSTER SLOTS,
// SHARDS and NODES.
//
// A [Topology] is immutable. [New] makes the next one whenever the epoch or the liveness of a node changes, and a [Source] hands
// the current one to the server. The package does not decide when a client is redirected: package server does.
//
// # What clients demand
//
//   - Every member is a primary, because several clients never revise a node's role. A [Replica] has a port of its own.
//   - Jedis refuses a map with holes. So a slot without live replicas belongs to its first live fallback, and counts in cluster_slots_fail.
//     cluster_state stays ok.
//   - CLUSTER NODES keeps the exact fields of Redis, because Lettuce drops the whole map for one unreadable line.
//   - Dead nodes list no slots, because StackExchange.Redis takes the first node that names a slot.
//   - A standalone node reports redis_mode:standalone and 16 databases for StackExchange.Redis, but cluster_enabled:1 for redis-py.
//   - MULTI gets MOVED only at EXEC, since a command on another slot may follow.
//
// An earlier CLUSTER SLOTS on the connection changes none of these replies. Clients fetch the map on any connection of a pool, so with a
// rule for each connection, the same call would sometimes succeed and sometimes fail.
package topology
