// Package linear checks that the history of a key is linearizable, and that no lock has two holders. TestLinear in package chaos records the histories.
//
// A history has the operations on one register, counter, lock, list or group of accounts. Porcupine searches for an order of these operations that agrees
// with real time and with every reply (Herlihy and Wing, "Linearizability", 1990).
//
//	Done      took effect once, between its call and its return
//	Unknown   takes effect at any time after its call, or never
//	Refused   is left out, so a history in which it took effect has no valid order
//
// The search is exponential in the number of unknown outcomes. A caller must keep that number small.
package linear
