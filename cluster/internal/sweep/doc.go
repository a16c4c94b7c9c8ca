// Package sweep decides how hard the sweep of expired rows works, and how much it slows the writers down. It is pure.
//
// The decision follows a debt, not the backlog. While the sweep is behind, writers may replace three of every four expiries that it removes.
// Each further expiry is debt. So a mass expiry beside light traffic causes no debt, however late the sweep is.
//
//	debt    0 ──────────────── hurryDebt ─────────────────>
//	sweep   half of the time … all of the time
//	writers no delay           a delay that grows with the square of the further debt
//
// The debt levels off where the writers add expiries more slowly than the sweep removes them. So the backlog shrinks.
package sweep
