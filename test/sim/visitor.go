package sim

import "github.com/rondokv/rondo/cluster/quorum"

// visitor is a client of a key that has commands and checks of its own. It has its own random stream, so it changes no draw of other clients.
type visitor struct {
	w   *world
	key int
	r   rng
	ops int // how many commands it may still draw
}

func (p *plan) addVisitorKeys() {
	add := func(c class, wanted bool) {
		if wanted {
			p.addKey(keyPlan{class: c, name: []byte(c.String()), slot: p.keys[0].slot})
		}
	}
	add(classStream, p.has(featureStream) || p.ordered())
	add(classDocument, p.has(featureDocument))
	add(classFilter, p.has(featureFilter))
	add(classRoster, p.has(featureRoster))
}

// startVisitors starts three clients for a document or a filter, and one client for a roster.
func (c class) startVisitors(w *world, key int) {
	if c == classRoster {
		(&clerk{visitor: visitor{w: w, key: key}}).start()
		return
	}
	for number := range 3 {
		switch v := (visitor{w: w, key: key}); c {
		case classDocument:
			(&editor{visitor: v}).start(number)
		case classFilter:
			(&adder{v}).start(number)
		}
	}
}

// pause calls next after a time on the grid, so that two nodes write in one millisecond.
func (v *visitor) pause(next func()) {
	c := client{w: v.w, r: v.r}
	v.w.after(c.think()+v.r.around(4*millisecond)/millisecond*millisecond, nil, next)
}

// sendAnywhere sends a command to a random node, at random levels.
func (v *visitor) sendAnywhere(cmd command, then func(*record)) {
	c := client{w: v.w, r: v.r}
	v.send(v.w.nodes[v.r.IntN(len(v.w.nodes))], cmd, c.drawLevels(), then)
}

// sendAtOne sends a command at ONE, and ignores the answer.
func (v *visitor) sendAtOne(n *node, cmd command) {
	v.send(n, cmd, [2]quorum.Choice{atOne, atOne}, func(*record) {})
}

// send begins a command; then gets the answer, nil from a node that is down.
func (v *visitor) send(n *node, cmd command, levels [2]quorum.Choice, then func(*record)) {
	w := v.w
	if w.phase != chaos || !n.up || len(n.parts) == 0 {
		w.after(10*millisecond, nil, func() { then(nil) })
		return
	}
	w.guests++
	rec := w.invoke(w.plan.clients+w.guests, n, []command{cmd}, levels, false, w.plan.deadline)
	w.begin(n, rec, &client{w: w, guest: true, told: then})
}

// split cuts two replicas of the key off from each other, and calls act with them three times meanwhile.
func (v *visitor) split(act func(a, b *node)) {
	w, replicas := v.w, v.w.replicasOf(v.key)
	if len(replicas) < 2 {
		return
	}
	a, b := replicas[0], replicas[1]
	w.cut(40*millisecond, func(from, to *node) bool { return from != to && (from == b || to == b) })
	b.suspect(a, w.now+40*millisecond)
	for step := range Time(3) {
		w.after(step*10*millisecond, nil, func() { act(a, b) })
	}
}

// mustLast reports whether a visitor's write was acknowledged, and cannot have been lost with a node.
func (r *record) mustLast(w *world) bool {
	key := r.commands[0].key
	return r.outcome == succeeded && (!w.lost || w.writeNeed(r, key) >= w.majority(key))
}
