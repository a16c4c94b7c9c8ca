// Package cgroup limits the servers of benchmarks and tests with Linux control groups, of version 1 or 2.
package cgroup
