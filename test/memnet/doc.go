// Package memnet connects the nodes of a test cluster in one process. The tests of packages cluster and server put real nodes on it.
//
// Every message is encoded and decoded by package wire. Each node receives its messages in the order of sending, on one goroutine.
// The package does not import package cluster, whose own tests use it.
package memnet
