// Package waitlist queues the clients that block on a key at the key's primary, and wakes them when the key is written.
//
// Package turn decides whose turn it is. This package adds the lock, the timers and the messages. See cluster.Waiter for the protocol.
package waitlist
