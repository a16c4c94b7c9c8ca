// Package embedded runs a Rondo node inside a Go program. Any Redis client connects to the node over TCP.
//
// The node is the same as that of rondo server, and so is its data directory. A process can run several nodes. For a cluster in a test,
// see [github.com/rondokv/rondo/embedded/rondotest].
//
// A node does not change the settings of the Go runtime, signal handlers, default loggers or resource limits, and never exits
// the process. It reads no configuration file and no RONDO_ variable.
//
// Rondo's metrics library imports package expvar, which adds /debug/vars to http.DefaultServeMux.
package embedded
