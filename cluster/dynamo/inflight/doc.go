// Package inflight keeps the operations that are under way at one partition, from their creation through their answer to their end.
//
// An Op is the state of one request: its phase, the nodes that take part, and the tallies of their replies. The Table finds operations
// by id, moves their deadlines, and gives each answer to the local client or to the peer that has forwarded the request.
//
// The package decides nothing about rows. Package coord and the operation's Role move an operation from phase to phase.
package inflight
