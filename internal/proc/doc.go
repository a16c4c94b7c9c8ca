// Package proc starts, stops and measures child processes. The benchmarks, rondo dev and the black-box tests all run their servers
// through it. It also reserves the ports of those servers, and of the nodes of package rondotest.
//
// Pinning to a core and reading a process's CPU time, memory and system calls need Linux. On other systems those functions return an
// error that wraps errors.ErrUnsupported.
package proc
