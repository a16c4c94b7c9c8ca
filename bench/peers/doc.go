// Peers measures three replicas of Rondo, Redis, etcd, MongoDB and Cassandra, each through its usual Go driver. Run it with
// make bench NAME=peers, which also installs the servers. docs/design/benchmarks.md explains the settings and the guarantees.
//
// It is a module of its own, so that Rondo depends on none of the drivers. Each system has one file with its settings and its driver.
// The measurement is in bench/rival, where CI tests it.
//
// The result of each system is saved when that system has finished. The tables show all saved results, so one system can be repeated alone.
package main
