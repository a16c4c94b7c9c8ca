// Package prefetch asks the processor to bring memory into its caches, without waiting for it. Go has no such function. It is a hint:
// nothing is read or changed, no address can fault, and on processors other than amd64 it does nothing.
package prefetch
