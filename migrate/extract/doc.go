// Package extract reads the keys of a backup without a running node, and writes them as an RDB file.
//
//	members ──> package merge ──> a store in a private directory ──> cluster.Node ──> package server/export ──> RDB
//
// The node has no server, no links and no settings. So it opens no port, and the backup's users and maxmemory have no effect.
// The backup itself is only read.
package extract
