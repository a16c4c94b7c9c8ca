// Package endpoint connects the migration tools to a server: Redis, Valkey, a Redis Cluster or Rondo.
//
// An Endpoint is an address with credentials. A Server is what was found there, as a list of shards that each take plain commands.
// A Rondo cluster is one shard, since any of its nodes serves any key.
//
// No client of this package sends a command twice by itself. Callers know which commands are idempotent, and use Retry for them.
package endpoint
