// Package coretest has simple versions of the parts that a partition's core needs. Tests and the simulator complete their options with
// it, so they run all parts that a real node has. Package clustertest does the same for a whole cluster.Node.
package coretest
