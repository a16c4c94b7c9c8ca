// Package cacheload is an application that uses a cache: it reads keys, and stores each key that is missing.
//
// A Trace decides which keys are read, and is the same for every server. A Client speaks the protocol of Redis or memcached.
// A Driver sends a trace through several clients, and counts hits. The package starts and measures no server.
package cacheload
