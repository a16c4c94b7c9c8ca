// Package ledger records the writes of a test's clients, and judges what later reads show. It does no I/O.
//
// The Outcome of a write decides what a read may show:
//
//	acknowledged   must show, unless a later write has replaced it
//	refused        must never show
//	unknown        may take effect once, at any later time, or never
//
// A Register is a key that one client overwrites. A Counter is a key that any clients increment. Items are unique elements, such as the
// jobs of a queue. Their zero values are empty, and any goroutine may use them.
//
// A reader takes the Floor before it sends its read, and gives it to Judge with the reply. So reads may overlap writes.
//
// Packages linear and serial check whole histories, which costs more.
package ledger
