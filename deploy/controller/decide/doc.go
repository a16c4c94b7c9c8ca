// Package decide holds all decisions of the controller, as the pure function Next.
//
// Invariants:
//
//   - The number of pods falls below a member's ordinal only at size 0.
//   - The only change of the ring is the leave of live members. No decision can remove a dead member or accept data loss.
//   - Serving members stop together only in the upgrade from a release before 0.10, and only after its check has passed.
//   - Memory holds only waiting times and the last error. So a controller that restarts acts later, but not differently.
//
// Joins and replacements need no decision, because the nodes arrange them.
package decide
