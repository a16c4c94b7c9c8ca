// Package stats records the figures behind INFO, SLOWLOG, LATENCY, the metrics and the hot keys, and formats them as Redis does.
//
// The zero value of every type is ready to use. The recorders are safe for concurrent use; [Snapshot] and [InfoWriter] belong to
// one goroutine. Callers pass in the time. The package knows neither sessions nor the node: the commands' handlers are in package
// server.
package stats
