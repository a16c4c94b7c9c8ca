// Package view holds one node's view of its cluster: its own identity and clocks, the ring in force, and which members it can use.
//
// The other parts of a node read the view. It calls none of them, and any goroutine may use it, also with a partition's mutex held.
package view
