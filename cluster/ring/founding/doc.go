// Package founding makes the first ring: how nodes that were given the same list of founders agree on it without a leader. It also
// defines the ring document as a node stores it. It is pure.
//
//	m := founding.Machine{Charter: c, Self: id}
//	for each change of gossip's view {
//		v := m.Look(addresses of the founders, nodes that gossip shows)
//		v.Refused != nil:  stop
//		v.Agree != nil:    store it, synced; m.Vote(v.Agree); then announce its ConfigHash
//		v.Formed:          store it with the phase Formed; the ring exists
//		otherwise:         wait for v.Missing
//	}
//
// Invariant: when one node is formed, all members have stored the same ring. docs/design/membership.md#founding argues why that takes two
// steps.
//
// This package does not gossip, resolve names or store: its driver does (package member). It does not change a ring: package epoch
// does.
package founding
