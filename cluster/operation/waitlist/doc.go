// Package waitlist queues the clients that block on a key at the key's primary, and wakes them when the key is written.
//
// Package turn decides whose turn it is. This package adds the lock, the timers and the messages. See cluster.Waiter for the protocol.
//
// Later commands yield to a woken waiter, so that they do not take its element. The push waits for the end of the turn too.
// docs/design/collections.md#pops-that-wait has the overview.
package waitlist
