// Package overload floods three real nodes with more commands than they can run. It needs Linux and redis-benchmark.
//
// Under each flood, no client may get an error, every write must take effect once, and every client must make progress. No node may be
// logged as down or sick, or exceed memory.limit. PING, INFO and the admin port must answer meanwhile. After a kill, the clients of the
// other two nodes must get no error either.
//
// The tests assert no times. They log the latency of a client that sends one command at a time beside the flood.
//
//	ROUNDS  how many pipelines each client of a flood completes at least (5, or 1 with -short)
package overload
