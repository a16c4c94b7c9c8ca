// Package timing has the core's notion of time: instants of a monotonic clock, the pauses between repeated messages, and the additional
// time that large work gets. It reads no clock.
package timing
