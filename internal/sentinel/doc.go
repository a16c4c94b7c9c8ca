// Package sentinel lets a node act as a Redis Sentinel, so that clients without cluster support survive the failure of their node.
//
//	client ── who is the master? ──> Sentinel port ──> Directory <── reports ──> other nodes of the datacenter
//	client ── commands ────────────> data port ──────> package server, as on the forwarding port
//	client ── reads ───────────────> replica port ───> the same, with the role of a replica
//
// A Sentinel names the data port of a node. Only clients of Sentinel use that port, so the node can close its connections when they
// must move, and no other client notices. Package choice has the rules, and docs/design/node.md#sentinel the reasons.
//
// Clients of one master are spread over the nodes, so Peers extends CLIENT LIST, KILL and UNBLOCK to the data ports of all nodes.
//
// Nothing is promoted or stored: every node serves every key at all times.
//
// # What client libraries need
//
//   - All nodes give a client the same answer, because Redisson reconnects whenever answers differ.
//   - Each move sends +switch-master for Jedis, and +sdown and +odown for node-redis.
//   - An unusable node closes its connections. redis-py, redis-rb and ioredis ask only when connecting, and Celery exits at an error reply.
//   - A Sentinel that can name no node closes the connection, because all libraries skip a dead Sentinel.
//
// # Messages between nodes
//
// Nodes of one datacenter exchange their pins and health after each change, and before their first answer.
//
// A node's report has the address of its replica port.
//
// The data port sends CLIENT LIST, KILL and UNBLOCK to all reachable nodes, as the question Clients. Each node applies the filter to its
// own data port, and answers in pages of 256 KB, each within a second. Each node adds
// a random number to the ids of these clients, so an id names one connection in the cluster without any agreement.
package sentinel
