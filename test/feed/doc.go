// Package feed tests the change feed with real processes.
//
//	TestCommands        the events of testdata/commands.txt equal the keyspace notifications of the Redis in REDIS_8
//	TestRandomCommands  the same for the random writes of package differential
//	TestCorners         expiry, eviction, blocked clients, failed transactions, large writes and trimming
//	TestReset           a consumer sees that the feed was off
//	TestLastValues      an expired entry has the key's last value, whoever finds the expired key
//	TestOnce            without faults, each event appears once, and in order for its key
//	TestMirror          a Redis that follows the feed equals the source after kills, a lost disk, a join and a leave
//	TestCost            measures CPU time, lag and disk space at a fixed rate of writes
//
// These variables change the tests:
//
//	FEED_EPOCHS   epochs of each kind in TestRandomCommands (8)
//	FEED_CLIENTS  connections in TestOnce (2000)
//	FEED_KILLS    kills in TestMirror (6)
//	FEED_TIME     how long TestCost runs with the feed on (10m)
//	FEED_RATE     SETs a second in TestCost (2000)
package feed
