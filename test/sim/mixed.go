package sim

import (
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/datatype/stream"
)

// In a mixed run, transactions over several slots use the clients' ordinary keys. So they meet flushes, expiry, pages, siblings and
// writes at every level, and all checks of single keys apply to them.

// mixedLongBytes is local.Limits.LongBytes in a mixed run. A padded value is longer.
const mixedLongBytes = 4 << 10

// mix spreads the clients' keys over slots, and turns some hashes into paged strings.
func (p *plan) mix(r rng) {
	if !p.has(featureMixed) {
		return
	}
	p.ops, p.multi, p.flush = min(p.ops, 600), 0.4, 4*p.flush
	p.limits.InFlight, p.limits.LongBytes = 0, mixedLongBytes
	p.padded = r.chance(0.3)
	if p.profile == ProfileCalm {
		p.deadline, p.padded = 8*second, true
	}
	for i := range p.common {
		k := &p.keys[i]
		k.slot ^= object.Slot(r.IntN(3))
		k.paged = k.class == classHash && !k.resets && r.chance(0.7)
	}
	if k := &p.keys[0]; p.profile == ProfileChaos && r.chance(0.3) { // for hideIncrements
		*k = keyPlan{class: classTally, name: k.name, slot: k.slot}
	}
}

// mayJoin reports whether one operation may have two of the clients' keys. A standalone node does not use package span.
func (c *client) mayJoin(first, key int) bool {
	p := c.w.plan
	return p.keys[key].slot == p.keys[first].slot || p.has(featureMixed) && len(c.w.doc.Members) > 1
}

// levelsFor returns the levels at which a node runs commands: a transaction over several slots runs at QUORUM.
func (p *plan) levelsFor(commands []command, asked [2]quorum.Choice) [2]quorum.Choice {
	if commands[0].verb != verbFlush && p.spans(commands) {
		return [2]quorum.Choice{atQuorum, atQuorum}
	}
	return asked
}

// hideIncrements begins the storm of a mixed run with a split. One replica adds to a field of a tally at ONE, and a transaction over several slots then
// adds to that field without seeing it.
func (w *world) hideIncrements() {
	p, r := w.plan, w.plan.rng("hidden increments")
	if !p.has(featureMixed) || !w.maySplit() {
		return
	}
	for key, k := range p.keys[:p.common] {
		replicas := w.replicasOf(key)
		other := slices.IndexFunc(p.keys[:p.common], func(o keyPlan) bool { return o.slot != k.slot })
		if k.class != classTally || other < 0 || len(replicas) < 3 {
			continue
		}
		first, apart := replicas[0], replicas[1]
		add := func(*client) command { return command{verb: verbHIncr, key: key, field: fieldName(1), n: 1} }
		w.cut(second, func(from, to *node) bool { return from != to && (from == apart || to == apart) })
		apart.suspect(first, w.now+second)
		w.callWith(apart, r, [2]quorum.Choice{atOne, atOne}, func() {
			w.callWith(first, r, [2]quorum.Choice{atQuorum, atQuorum}, nil, add, command{verb: verbGet, key: other})
		}, add)
		return
	}
}

// forPages returns what a command is on a paged string, whose pages stand in for the fields of a hash. A page is never deleted, and
// never written blindly or appended to.
func forPages(c command) command {
	switch c.verb {
	case verbHDel, verbHSetBlind:
		c.verb = verbHSet
	case verbAppend:
		c.verb = verbGetSet
	}
	c.paged = true
	return c
}

// readsText reports whether a command asks for a paged string as GET does: it names no page, and the core finds that it lacks them.
func (c *command) readsText() bool { return c.paged && c.verb == verbGet && c.token>>3%2 == 0 }

// fieldOf returns the field that a sub names; 0 if it names none.
func fieldOf(sub []byte) byte {
	switch {
	case len(sub) < 2:
		return 0
	case sub[0] == object.SubStringPage:
		return fieldName(int(sub[len(sub)-1]))
	}
	return sub[1]
}

// ordered reports whether the links of a run keep the order of messages as real links do: see link.arrival.
func (p *plan) ordered() bool { return p.has(featureMixed) && p.profile == ProfileCalm }

// startFollowers lets a client of each node follow the stream of an ordered run, as with XREAD. Its read repairs bring a slow replica
// entries without the earlier entries.
func (l *streamLog) startFollowers() {
	if !l.w.plan.ordered() {
		return
	}
	for i, n := range l.w.nodes {
		s := &streamer{visitor{w: l.w, key: l.key, r: l.w.plan.rng("follower", i), ops: 200}}
		s.follow(n, stream.ID{Seq: 1})
	}
}

func (s *streamer) follow(n *node, from stream.ID) {
	if s.ops--; s.ops < 0 {
		return
	}
	c := client{w: s.w, r: s.r}
	s.w.after(c.think(), nil, func() {
		s.send(n, command{verb: verbXLen, key: s.key, entry: from}, c.drawLevels(), func(rec *record) {
			if rec != nil && rec.outcome == succeeded {
				for _, id := range rec.results[0].entries {
					from, _ = id.Next()
				}
			}
			s.follow(n, from)
		})
	})
}

// follows reports whether a command is a follower's read.
func (c *command) follows() bool { return c.verb == verbXLen && !c.entry.IsZero() }

// checkNoGap is I41: without faults, a read of a stream that shows an entry shows all earlier entries too, unless they were removed.
// The entry of an XADD that times out may come late, so an entry without an answer is judged when its answer comes.
func (l *streamLog) checkNoGap(rec *record, shown []stream.ID) {
	if !l.w.plan.ordered() || len(shown) == 0 {
		return
	}
	floor, deleted := l.removed()
	for _, e := range l.effects {
		_, stored := l.tokens[e.added]
		inRange := floor.Before(e.added) && !e.added.Before(rec.commands[0].entry) && e.added.Before(shown[len(shown)-1])
		if stored && inRange && !deleted[e.added] && !slices.Contains(shown, e.added) {
			l.skipped[e.added] = rec
			l.checkNotSkipped(e.rec)
		}
	}
}

func (l *streamLog) checkNotSkipped(add *record) {
	if add.outcome != succeeded {
		return
	}
	if id := add.results[0].added; l.skipped[id] != nil {
		l.w.fail("I41 gaps", l.key, "%v was acknowledged, and is missing before a later entry in %v", id, l.skipped[id])
	}
}
