// Package sentinel lets a node act as a Redis Sentinel, so that clients without cluster support survive the failure of their node.
//
//	client ── who is the master? ──> Sentinel port ──> Directory <── reports ──> other nodes of the datacenter
//	client ── commands ────────────> data port ──────> package server, as on the forwarding port
//	client ── reads ───────────────> replica port ───> the same, with the role of a replica
//
// A Sentinel names the data port of a node. Only clients of Sentinel use that port, so the node can close its connections when they
// must move, and no other client notices. Package choice has the rules, and docs/design/node.md#sentinel the reasons.
//
// Nothing is promoted or stored: every node serves every key at all times.
package sentinel
