// Package bulkload writes the records of package rdb into a Rondo, or into a Redis for the way back.
//
// A small key is one SET or RESTORE. These commands go in pipelines over a few connections, and one key always uses the same worker, so
// its writes keep their order. A large key is deleted, written part by part with ordinary commands, and counted. It gets its expiry last,
// so it cannot expire half-way and come back in part. Other clients can see it while it grows.
//
// After a lost connection or a TIMEOUT a command may or may not have run, so every step is safe to repeat:
//
//	SET, RESTORE, SETRANGE, ZADD, HSET, XCLAIM ...   are sent again, with the commands after them
//	RPUSH, XADD                                      run in a MULTI that watches the key, and only if the key has the expected length
//	SET with CTX                                     runs in a MULTI, after a SET that replaces the key
//
// A large stream passes through temporary files: see stream.go.
package bulkload
