// Package delay is a TCP proxy that delays the bytes in both directions, so that servers on one machine seem to be further apart.
//
// It needs no privileges. It can limit bandwidth, but does not model loss or jitter.
package delay
