//go:build !race

package testenv

// Slowdown is the factor for a timeout that a test must wait for, but that work must not reach. The race detector raises it.
const Slowdown = 1
