// Package bench starts servers, loads them and compares what they cost. It knows a server only through the Redis protocol and the
// operating system's accounting, so it measures Rondo and redis-server alike. Package load generates the go-redis load, and package
// proc runs the processes. Package disk uses Host to measure data larger than memory.
//
//   - Compare starts several servers, gives them short turns, pins servers and
//     client to a core each, and prints what every server costs. It drives them
//     through the epoll client of package raw, because go-redis spends more CPU on a lone
//     request than the servers need to answer it: on a core it would measure
//     itself.
//   - MeasureCluster starts a cluster and says what an operation costs all its
//     nodes together, at each level, beside a Redis primary with replicas, and
//     from profiles of the nodes where the time went.
//   - MeasureWorkloads does the same for the scripts, transactions and queues of applications, and counts messages and round trips.
//   - MeasureCache uses Rondo, Redis and memcached as a cache, and compares their hits and costs.
//   - MeasureSteady sends GET and SET at fixed rates to servers whose data exceeds their memory, including the page cache.
//   - MeasureUsers measures a light user's latency on a cluster, while another user runs a batch job.
//   - MeasureOutage loads a cluster at a constant rate while one of its nodes is killed and comes back.
//   - Probe puts single loads of Compare on a server that its caller runs.
//
// # Keys
//
// Compare's hashes and sets are a tenth as many, with ten elements each; its values of 10 KB a hundredth as many.
// After a command that leaves keys, TTLs or tombstones behind, every server is replaced by a new one and filled again.
//
// # CPU per operation
//
// Compare's main figure is the CPU time of the server process divided by the
// operations done. It hardly moves when the client is the bottleneck or the
// machine is busy, where throughput follows both. What does move it, the
// kernel's share on a virtual machine whose cores the host moves about, Compare
// cancels by taking ratios between turns that are a second apart.
//
// # What this package is not
//
// Except in MeasureCache and MeasureSteady, it does not check what values hold, only that replies are of the kind that
// a cell is named for, and it holds no flags: the command line belongs to its caller.
// It needs Linux.
package bench
