// Package waitlist queues the clients that block on a key at the key's primary, and wakes them when the key is written.
//
// Package turn decides whose turn it is. This package adds the lock, the timers and the messages. See cluster.Waiter for the protocol.
//
// Later commands yield to a woken waiter, so that they do not take its element. docs/design/collections.md#pops-that-wait has the overview.
//
// # Yielding
//
// A command yields by waiting until the turn of a woken waiter has ended.
//
// On a standalone node, every command on the key yields. It checks for a turn under the partition's lock, so no pop comes between a push
// and the waiter. Pipelined writes of a key with waiters are not coalesced. A script yields for its declared keys.
//
// In a cluster, only pops, moves and XREADGROUP yield, also within MULTI:
//
//  1. A waiter's node announces the key's hash to all members, at most every 2 s. They remember the hash for 5 s. A pop of any other key
//     costs nothing extra. A node with too many such keys announces the rest only to their replicas, and notifies all members of that once.
//     The members then treat every key of which they are no replica as awaited.
//  2. Before a pop of such a key, the client's node finishes the client's earlier commands, and sends WaitYield to the primary.
//  3. The primary wakes the first waiter, because a transaction can be acknowledged before the primary has stored its rows.
//  4. The primary answers when the queue is empty, or when a try that began after the question has found nothing. A remote waiter reports
//     that with WaitRest.
//
// So a pop yields for every push that was acknowledged before the pop began. An older node answers these questions at once, and its clients
// do not yield.
package waitlist
