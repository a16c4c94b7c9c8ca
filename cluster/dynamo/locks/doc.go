// Package locks is the queue in which the transactions of one partition wait for their keys. It knows tickets and keys, but no operation.
//
// The queue keeps no table of owners. Each pass goes through the tickets from the oldest to the youngest, and collects the keys that
// later tickets cannot have.
package locks
