// Package servertest starts a whole server, or a cluster of servers, in the process of a test, and connects clients to it.
//
// The nodes are real, and their stores are in memory. Everything stops at the end of the test. Three key prefixes have rules:
// "cart:" keeps siblings, "linear:" accepts only writes at LINEAR, and on a standalone server "cached:" has a lifetime of an hour.
//
// The tests in server/test and in package server_test share this package. A helper that only one of them uses belongs there.
package servertest
