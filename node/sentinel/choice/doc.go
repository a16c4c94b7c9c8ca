// Package choice decides which node a Sentinel names as a client's master. It is pure.
//
// Each node of a datacenter publishes a Report. A View combines the reports, and View.Choose returns the node of a client:
//
//  1. The candidates are the nodes that are up and in the best condition.
//  2. If the client's latest Pin names a candidate, the client stays there.
//  3. Otherwise rendezvous hashing selects a candidate, and the new pin counts one move more.
//
// Invariant: nodes with the same reports make the same choice. A wrong choice costs a reconnection but no data, because every node
// serves every key. So the nodes need no consensus.
package choice
