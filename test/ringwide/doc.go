// Package ringwide checks with real processes that users and ring-wide settings reach every node, and survive kills, restarts, joins and
// restores. TestSplit of package chaos checks them in a split network.
// It also checks that every live setting takes effect.
package ringwide
