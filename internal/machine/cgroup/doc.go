// Package cgroup reads the limits of this process from Linux control groups, of version 1 or 2. It also limits the servers of
// benchmarks and tests.
package cgroup
