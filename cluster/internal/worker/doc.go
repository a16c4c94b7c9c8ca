// Package worker runs short tasks on goroutines that it keeps. A new goroutine would grow and copy its stack several times on its way
// through a partition and the store.
package worker
