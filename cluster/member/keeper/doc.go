// Package keeper takes a node from one ring to the next. It drives the pure epoch.Machine with a goroutine and a timer.
//
//	links, gossip, admin commands ──> inbox ──> epoch.Machine ──> Save, then Send, then Adopt
//
// Invariant: a message is sent only after the state that it reports is on the disk.
//
// The inbox is bounded. When it is full, messages and reports are lost as on a network, and admin commands wait.
//
// This package moves no data and knows no partitions.
package keeper
