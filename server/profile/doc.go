// Package profile serves the Go profiles of the process, at the addresses that go tool pprof expects.
//
// It does not use net/http/pprof. An import of that package also adds the profiles to http.DefaultServeMux, and that must not happen in a
// program that embeds a node.
package profile
