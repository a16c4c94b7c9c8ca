//go:build !linux

package node

// reserveHeap does nothing: see the file for Linux.
func reserveHeap(int64) {}
