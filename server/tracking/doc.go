// Package tracking implements CLIENT TRACKING: it records which clients cache which keys, and sends an invalidation when
// a cached copy may be stale. docs/design/tracking.md gives the reasons.
//
// # Order
//
// An invalidation never overtakes the value that it is about. A key is recorded before its read begins, because the node
// may load a row long before it evaluates the read. While an unanswered command of the client names the key, its invalidation waits
// for that reply (order.go). Any other invalidation is queued at once, and precedes the next reply of every connection: see Tracker.Deliver.
// The keys of a script are known only when it reads them. They are recorded then, and checked for changes since the script began.
//
// # Other nodes
//
// A node hears of a change when its own replica stores it. If that may not suffice, the node announces the key to the live replicas before
// the read (replicas.go). It is then their subscriber, and each of them reports the key's next change (subscribers.go).
//
//	kind u8 | session u64 | uvarint number | (db u8 | uvarint length | name)*
//
// The subscriber chooses the session at random. Each side numbers its messages from 1, and the subscriber pings once a second.
//
// Invariant: a copy stays only while this node is sure to hear of a change. So the Tracker also invalidates
//   - a key that it could not announce, right after the read;
//   - all keys after a gap in the numbers, a missing pong, or the end of a session;
//   - all keys, when the topology or the liveness of a node changes;
//   - the keys of slots without a live majority, once a second;
//   - all keys of clients with BCAST once a second, while any node is down;
//   - all keys once a second, while another node considers this node down.
package tracking
