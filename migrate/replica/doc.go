// Package replica receives a Redis server's snapshot and replication stream, and keeps them in a directory.
//
// Receiving never waits for the target of the import. So the source's output buffer for this replica stays small, however slow the target is.
//
//	history.json     the source's replication id, and the offset at which the snapshot was taken; written once the snapshot is whole
//	snapshot.rdb     the snapshot, until it is loaded
//	stream.OFFSET    the stream's bytes after that offset, in segments; deleted once they are applied
//
// Offsets are those of Redis: the number of bytes of the stream so far, as in master_repl_offset of INFO.
// The protocol is described at https://redis.io/docs/latest/operate/oss_and_stack/management/replication/.
package replica
