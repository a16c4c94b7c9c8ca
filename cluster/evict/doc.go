// Package evict knows what a node needs to keep its data within a bound: which keys are used least. It is pure but
// for Uses, whose methods may be called concurrently.
//
//	Policy  which keys may go, and in which order: the names of Redis's maxmemory-policy
//	Uses    when, or how often, keys were used: 22 bits a key, lossy
//
// This package deletes nothing and reads nothing: package cluster does.
package evict
