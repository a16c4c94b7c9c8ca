// Package delivery runs the relays of a node's outbox with goroutines, timers, the store and the links.
package delivery
