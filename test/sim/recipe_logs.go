package sim

import (
	"github.com/rondokv/rondo/cluster/wire"
)

// coup is a duel in a takeover. A replica is made to campaign, and nodes fail as they send or get the next messages of one kind.
type coup struct {
	transactor
	key         int
	aimsAt      func(wire.Message) bool
	strikes     int // that are left
	lasts, trip Time
	until       Time
}

// The messages of a takeover.
var coupTargets = []func(wire.Message) bool{
	func(m wire.Message) bool { // a question for a promise, or for entries
		poll, ok := m.(*wire.Poll)
		return ok && poll.Ballot.Node != 0
	},
	func(m wire.Message) bool { return m.Kind() == wire.KindReport && m.Head().ID>>63 != 0 }, // a promise
	func(m wire.Message) bool { // the first entry of a ballot, or the entries of an earlier ballot
		frame, ok := m.(*wire.Append)
		return ok && len(frame.Entries) > 0 && frame.After.Ballot != frame.Leader
	},
	carriesRows,
}

// stageCoup lets the leader append entries that only some replicas get, and then lets another replica take over.
func (t transactor) stageCoup(key int, lasts, trip Time) {
	w, r := t.w, t.r
	owners := w.replicasOf(key)
	leader := owners[0]
	if d := leader.logOf(w.partitionOf(w.plan.keys[key].slot)); leader.up && d != nil {
		leader = w.nodeOf(d.Status().Leader)
	}
	deaf, candidate := oneOf(r, owners...), oneOf(r, owners...)
	w.cut(lasts, func(from, to *node) bool { return from == leader && (to == deaf || to == candidate) })
	for range r.between(1, 3) {
		t.guest(leader, t.commands(key, false), nil)
	}
	w.after(r.around(trip), nil, func() {
		w.coup = &coup{transactor: t, key: key, aimsAt: oneOf(r, coupTargets...), strikes: r.between(1, 3), lasts: lasts, trip: trip, until: w.now + 8*trip + lasts}
		if candidate != leader && w.phase == chaos {
			candidate.suspect(leader, w.now+lasts)
		}
		t.guest(candidate, t.commands(key, false), nil)
	})
}

// watch is called with each message that is sent. c may be nil.
func (c *coup) watch(from, to *node, m wire.Message) {
	if c == nil || c.strikes == 0 || c.w.now > c.until {
		return
	}
	w, r := c.w, c.r
	if !wire.IsOfLog(m) || !c.aimsAt(m) {
		return
	}
	c.strikes--
	victim := oneOf(r, from, to)
	w.after(oneOf(r, 0, r.around(c.trip/2)), nil, func() {
		if w.phase != chaos {
			return
		}
		w.totals.effects[coups]++
		c.strike(victim)
		for range 3 {
			w.after(r.around(c.lasts), nil, func() { c.guest(oneOf(r, w.replicasOf(c.key)...), c.commands(c.key, r.chance(0.5)), nil) })
		}
	})
}

func (c *coup) strike(victim *node) {
	w, r := c.w, c.r
	switch r.IntN(4) {
	case 0, 1:
		victim.crash(r, oneOf(r, millisecond, c.lasts))
		return
	case 2:
		victim.pause(c.lasts)
	default:
		w.cut(c.lasts, func(from, to *node) bool { return from == victim || to == victim })
	}
	for _, n := range w.nodes {
		if n != victim && r.chance(0.7) {
			n.suspect(victim, w.now+c.lasts)
		}
	}
}
