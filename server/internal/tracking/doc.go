// Package tracking implements CLIENT TRACKING: it records which clients cache which keys, and sends an invalidation when
// a cached copy may be stale.
//
// An invalidation never overtakes the value that it is about. A key is recorded before its read begins, because the node
// may load a row long before it evaluates the read. The connection holds its outbox (push.Outbox.Hold) from then until
// the reply is written. The keys of a script are known only when it reads them. They are recorded then, and checked for
// changes since the script began.
//
// A replica that other nodes cannot reach receives writes late. So the Tracker also invalidates
//   - all keys, when the topology or the liveness of a node changes;
//   - the keys of slots with an unreachable replica, once a second;
//   - all keys once a second, while another node considers this node down.
package tracking
