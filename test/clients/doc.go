// Package clients runs the client libraries that Redis users have, on their
// default settings, against both ports of a node.
//
// Every client takes the same steps: set, get, expire, a pipeline, MULTI, WATCH,
// a scan over all keys, MGET within a slot and over several, INCR, DEL. The
// result is a table of client, port and step. A step may fail only as written
// down in findings.go; README.md has the table of results.
//
// The same steps, and the tools of Redis, run on clusters of three and five nodes.
//
// TestFailover runs all cluster clients at once through a kill, a return, a clean restart, a join and a leave, on Rondo and on Redis Cluster.
// TestRingPlainClients runs plain clients through a kill and a return. In both tests, a library only sends each [Pipeline]. The test
// chooses the keys, measures the pauses, and judges the lists with [Check].
//
// Frameworks and cache libraries do on the default port of a node that is alone
// what applications do with them. Libraries that live on hashes and sets run the
// test suites of their makers there, and on the forwarding port of a ring. So do
// leaderboards, and queues have workers do their jobs.
//
// TestCachesShowOwnWrites lets Jedis, redis-py and node-redis read their own writes with their client-side caches on.
//
// TestJava runs functional checks of Jedis, Lettuce, Redisson and Spring Boot. TestRedissonSubscriptions keeps Redisson's local caches and
// lock waiters through a kill and a return.
//
// TestDocuments calls the JSON and Bloom methods of go-redis, redis-py and node-redis.
//
// Go's clients run in the test itself. Others are scripts in testdata; they
// print one JSON object a line: {"version": "1.2.3"}, then
// {"step": "set", "error": ""} for each step.
//
// Variables:
//
//	CLIENTS_RATE        the pipelines a second of each client (20)
//	FAILOVER_LIBRARIES  a regular expression for the names of the libraries that TestFailover runs (all)
//	FAILOVER_PHASE      the least time after each event of TestFailover (10s; short: 1s)
//	FAILOVER_RETURN     the same for the phase "return" alone; FAILOVER_DOWN and so on for the other phases
//	JAVA_LIBRARIES      the directory with the Java libraries; .ci/tools java installs them
//	REDISSON_SHARDED    the shardedSubscriptionMode of TestRedissonSubscriptions (OFF)
//	REDIS_PYTHON        a Python with the libraries of .ci/requirements.txt; .ci/tools redis-py installs it
//	REDIS_8             the redis-server of the control, with redis-cli beside it; .ci/tools servers installs it
package clients
