// Package migrate tests a move from Redis to Rondo and back, with real servers and the real command line: make migrate.
//
// TestMove fills a source, writes to it 2,000 times a second, and imports it into a ring of three while the importer and a node are killed.
// It then compares both sides with a checker of its own, exports the ring, loads the file into a new server, and compares again.
//
//	MIGRATE_KEYS        keys of the source: 1,000,000, and 4,000 with -short
//	MIGRATE_RATE        writes a second: 2,000, and 500 with -short
//	MIGRATE_CROSS_SLOT  the percentage of the writes of several keys that span slots, unless the source is a cluster: 10
//	MIGRATE_KILLS       when the importer and a node are killed: snapshot, follow, or both (the default)
//	MIGRATE_SOURCES     some of redis,cluster,redis8,valkey. The default is all, and the first two with -short
//	REDIS_8, VALKEY     the paths of those servers. A source whose variable is not set is skipped
//	KVROCKS             the path of Kvrocks, for TestImportFromKvrocks
//
// TestTwoServersMoveInAndBack merges two sources under writes into one ring, and copies the ring into a running Redis. The sources share
// MIGRATE_KEYS, which is 200,000 here, and MIGRATE_RATE, which is 1,000.
//
// The TestFiles tests import RDB files and AOFs. MIGRATE_SEED chooses other stream commands of Redis 8 for them.
//
// The other tests plant differences for rondo compare and for the checker, and copy by SCAN and DUMP.
package migrate
