// Package translate rewrites the commands that Redis and Valkey write to an AOF or send to a replica, so that they have the same effect on Rondo. It is pure.
//
// Command handles the forms that only a replica accepts, and the newer commands and options of Redis 8. Shift handles expiry.
//
// One command always becomes at most one command, which may be a script. So it stays atomic, and it fits into a transaction.
package translate
