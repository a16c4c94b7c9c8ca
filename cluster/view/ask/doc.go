// Package ask carries questions that one node asks another, and their answers. A question concerns the whole node: a scan, the
// state of a scrub, a script. Operations on keys do not use it.
//
// A new question is one constant in question.go and one Handler. The package that owns the subject encodes the bodies.
//
// A question is delivered at most once and is not repeated. The wait for its answer ends when the asked node goes down.
// A node that has no handler for a question sends an empty answer.
//
// This package knows no sockets and no ring.
package ask
