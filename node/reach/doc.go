// Package reach decides whether a node reaches enough replicas to be given clients. The package is pure.
//
// A node cannot tell dead members from members behind a split. If it failed whenever one partition lacks its quorum, two dead nodes would
// take all nodes of a large cluster out of the load balancer. So a node passes in either of two cases:
//
//   - It can serve at least 90% of the partitions.
//   - It can serve some partitions, and reaches at least half of the members. No larger side of a split exists then.
//
// At a local level, only the members of the node's datacenter count. The package knows nothing of disks or load.
package reach
