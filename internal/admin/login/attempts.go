package login

import (
	"maps"
	"net/netip"
	"time"
)

const (
	freeAttempts = 5               // failed logins in a row
	attemptEvery = 5 * time.Second // after these
	maxSources   = 4096            // at the limit, all further sources share one allowance
)

// attempts slows failed logins, for each source.
type attempts struct {
	paidAt map[netip.Prefix]time.Time // when the source has its whole allowance again
}

// take reports whether an address may try a password now.
func (a *attempts) take(from netip.Addr, now time.Time) bool {
	if a.paidAt == nil {
		a.paidAt = map[netip.Prefix]time.Time{}
	}
	if len(a.paidAt) >= maxSources {
		maps.DeleteFunc(a.paidAt, func(_ netip.Prefix, at time.Time) bool { return !at.After(now) })
	}
	source := a.source(from)
	debt := max(a.paidAt[source].Sub(now), 0) + attemptEvery
	if debt > freeAttempts*attemptEvery {
		return false
	}
	a.paidAt[source] = now.Add(debt)
	return true
}

// giveBack returns the attempt of a login that succeeded. Earlier failures still count, or one known password would allow guesses at
// all others.
func (a *attempts) giveBack(from netip.Addr) {
	source := a.source(from)
	if at, known := a.paidAt[source]; known {
		a.paidAt[source] = at.Add(-attemptEvery)
	}
}

// source returns an IPv4 address, or the /64 network of an IPv6 address: one host can use all of that network.
func (a *attempts) source(from netip.Addr) netip.Prefix {
	source, _ := from.Prefix(min(from.BitLen(), 64)) // the length fits the address
	if _, known := a.paidAt[source]; !known && len(a.paidAt) >= maxSources {
		return netip.Prefix{}
	}
	return source
}
