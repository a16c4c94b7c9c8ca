package admission

import (
	"slices"
	"time"
)

// A large operation can seem stuck although it is only slow. If it then made room for the next large operation, both would be slower still,
// and the node would end up finishing none. So it gives way to smaller work as usual, but later to work of its own size.

// longestPatience keeps a large operation that does wait for a lock from having others refused.
const longestPatience = MaxWait / 4

func (c Cost) large() bool { return c.Places > firstPlaces }

// patience returns how long work of so many places may run until it counts as stuck for work of that size.
func (g *Gate) patience(places int) time.Duration {
	usual := g.limit.stuckAfter
	return max(usual, min(usual*time.Duration(places)/firstPlaces, longestPatience))
}

// countLargeLocked is countLocked for Gate.large.
func (g *Gate) countLargeLocked(t *Ticket, sign int) {
	if sign > 0 {
		g.large = append(g.large, t)
		return
	}
	at := slices.Index(g.large, t)
	g.large = slices.Delete(g.large, at, at+1)
}

// awaitsSlowLocked reports whether a large ticket must wait for slow operations that have given up their places.
func (g *Gate) awaitsSlowLocked(now time.Duration, t *Ticket) bool {
	slow, places := 0, g.runningLocked()
	for _, r := range g.large {
		aged := g.generation-r.generation >= generations && r.lateness == g.lateness
		if aged && now-r.since < g.patience(min(r.cost.Places, t.cost.Places)) {
			slow, places = slow+1, places+r.cost.Places
		}
	}
	if slow == 0 || places < int(g.limit.places) {
		return false
	}
	explained := roundTrips * g.limit.roundTrip() / g.step // so many are slow by distance alone
	return slow > int(explained)
}
