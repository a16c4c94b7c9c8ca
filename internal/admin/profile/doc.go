// Package profile serves the Go profiles of the process.
//
// Only the rondo command may import it. It imports net/http/pprof, which also adds the profiles to http.DefaultServeMux, and that
// must not happen in a program that embeds a node.
package profile
