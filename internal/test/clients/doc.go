// Package clients runs the client libraries that Redis users have, on their
// default settings, against both ports of a node.
//
// Every client takes the same steps: set, get, expire, a pipeline, MULTI, WATCH,
// a scan over all keys, MGET within a slot and over several, INCR, DEL. The
// result is a table of client, port and step. A step may fail only as written
// down in findings.go; README.md has the table of results.
//
// Then the same on rings of three and of five nodes: the steps, the tools of
// Redis, and a steady load of every client at once while a node is killed and
// comes back. For each client the errors, the longest call and the part of its
// commands that the returned node runs are printed; the part is counted by the
// nodes themselves, with MONITOR. What must hold whatever the machine: clients
// work without the node and after its return, every reply is one that can be,
// and within 60 s the node gets its part again.
//
// Frameworks and cache libraries do on the default port of a node that is alone
// what applications do with them. Libraries that live on hashes and sets run the
// test suites of their makers there, and on the forwarding port of a ring. So do
// leaderboards, and queues have workers do their jobs, all without a script.
//
// The cluster clients also live through a join and through the leave of the node that they were given: no call fails while
// the one joins, and next to none, for a connection that has just ended, while the other leaves.
//
// TestDocuments calls the JSON and Bloom methods of go-redis, redis-py and node-redis.
//
// Go's clients run in the test itself. Others are scripts in testdata; they
// print one JSON object a line: {"version": "1.2.3"}, then
// {"step": "set", "error": ""} for each step, or a Report twice a second under
// load.
package clients
