// Package testenv keeps the result of a test independent of its machine: it finds optional tools, reports skipped parts, detects virtual time, and measures CPU time.
//
// It imports only the standard library, so the tests of every package can use it.
package testenv
