// Package redirect decides when a client of the cluster port gets MOVED. docs/design/redirection.md has the rules and their reasons.
//
// A [History] is the slot map with the times of its changes, and a [Recorder] keeps it current. Each connection has a [Router].
// The package reads no clock: all times are durations since a fixed start.
package redirect
