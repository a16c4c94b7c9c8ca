// Package share measures the serial shares of a cluster's node: the CPU time of a command in each single goroutine, and under each mutex.
// One core must do all work of such a part, so the largest share limits the cores that a node can use. "make serial-share" runs it.
//
// The product has no instruments. The test builds it with an overlay, in which Go's mutex notes its holder, and the CPU profiler adds the
// goroutine and its mutexes to each sample. So the test also sees the locks of libraries, and counts no time in which a thread did not run.
// The first build compiles everything anew, which takes some minutes.
//
// Variables:
//
//	CORES      the nodes' setting cores (32)
//	MEMORY     their memory.limit (2gb). From 8gb on they have the largest write buffers, which need a longer TURN
//	CLIENTS    connections to each node (256)
//	PIPELINE   commands that a client sends at once (1)
//	KEYS       keys of each workload (300000)
//	VALUE      bytes of a value (100)
//	FORWARD    1 sends each command to a random node's forwarding port, and not to its primary
//	TURN       seconds of each measurement (16)
//	SHARE_BIN  where to keep the instrumented binary. An existing file is used as it is
//	PROFILES   a directory for the profiles
package share
