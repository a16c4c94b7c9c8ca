package sim

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/operation/turn"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	product "github.com/rondokv/rondo/server/command"
)

// The keys of classes queue and board are a list and a sorted set, on which only workers act.

// boardMembers is how many members a board has at most.
const boardMembers = 8

func (c *command) popRun() object.Run {
	return object.Run{From: []byte{object.SubListElement}, To: []byte{object.SubListElement + 1}, Most: 1, Last: c.n > 0}
}

func (s speller) onQueue(c *command) []product.Invocation {
	end := "l"
	if c.n > 0 {
		end = "r"
	}
	if c.verb == verbPush {
		return s.call(end+"push", c.value(false))
	}
	return s.call(end + "pop")
}

func (s speller) onBoard(c *command) []product.Invocation {
	member := []byte{c.field}
	switch c.verb {
	case verbScore:
		return s.call("zadd", c.n, member)
	case verbBoost:
		return s.call("zincrby", c.n, member)
	case verbLeave:
		return s.call("zrem", member)
	}
	return slices.Concat(s.call("zcard"), s.call("zcount", "-inf", "+inf"), s.call("zcount", "-inf", fmt.Sprint("(", c.n)), s.call("zcount", c.n, "+inf"))
}

// expectQueue is the model of the commands on a list.
func (e *evaluation) expectQueue(want *object.Mutation) resp.Value {
	c, res, k := &e.cmd, e.res, &e.view.Keys[0]
	switch c.verb {
	case verbPush:
		side := object.Head
		if c.n > 0 {
			side = object.Tail
		}
		want.SetElement(0, object.ListElement(side, res.stamp, 0), c.value(false))
		res.length = k.Count(object.SubListElement) + 1
		return resp.Int(int64(res.length))
	case verbPop:
		run := c.popRun()
		for sub, value := range k.InRun(&run) {
			token, _ := lastToken(value)
			res.gone = []uint64{token}
			want.DropElement(0, sub)
			return resp.Bulk(value)
		}
		return resp.Nil()
	}
	var values []resp.Value
	for _, value := range k.Live(object.SubListElement) {
		values = append(values, resp.Bulk(value))
	}
	res.list = listOf(k)
	return resp.Array(values...)
}

// listOf returns the tokens of a list's elements, in order.
func listOf(k *object.KeyState) (tokens []uint64) {
	for _, value := range k.Live(object.SubListElement) {
		token, _ := lastToken(value)
		tokens = append(tokens, token)
	}
	return tokens
}

// expectBoard is the model of the commands on a sorted set.
func (e *evaluation) expectBoard(want *object.Mutation) resp.Value {
	c, member := &e.cmd, object.Ranked([]byte{e.cmd.field})
	score, there := e.key.Element(member)
	skips := there && e.in.SkipsRedundant()
	switch c.verb {
	case verbScore:
		if !skips || object.Score(score) != float64(c.n) {
			want.SetElement(0, member, object.AppendScore(nil, float64(c.n)))
		}
		return oneIf(!there)
	case verbBoost:
		sum := float64(c.n)
		if there {
			sum += object.Score(score)
		}
		switch {
		case skips && c.n == 0:
		case e.in.Alone:
			want.SetElement(0, member, object.AppendScore(nil, sum))
		default:
			want.AddToElement(0, member, c.n)
		}
		return resp.Double(sum)
	case verbLeave:
		if there {
			want.DropElement(0, member)
		}
		return oneIf(there)
	case verbDel:
		return e.expectLifetime(want)
	}
	return resp.Int(int64(e.key.Count(object.SubZSetMember)))
}

// judgeBoard includes I27: the members below a score and those from there on are all members, and as many as the summary says.
func (e *evaluation) judgeBoard() {
	if e.cmd.verb != verbRank {
		e.compare(e.expectBoard)
		return
	}
	w, n := e.op.w, e.reply.Elems
	w.totals.Checks[checkRanks]++
	if summary, all, below, above := n[0].Int, n[1].Int, n[2].Int, n[3].Int; all != summary || below+above != summary {
		w.fail("I27 ranks", e.cmd.key, "%d members, of which %d are below %d and %d are not; the summary has %d: %v", all, below, e.cmd.n, above, summary, e.op.rec)
	}
}

// popped returns the element that a pop gave its client; 0 for none.
func (r *record) popped(i int) uint64 {
	if r.outcome != succeeded {
		return 0
	}
	return r.results[i].popped()
}

func (r *result) popped() uint64 {
	if len(r.gone) == 0 {
		return 0
	}
	return r.gone[0]
}

// checkQueue is I26: a pop gives what somebody has pushed. At the end each element that was acknowledged is in the list, or a client has got it,
// or was told that it may have. What a client has got does not come back.
func (w *world) checkQueue(rec *record, i int) {
	key := rec.commands[i].key
	if w.plan.keys[key].class == classBoard {
		return
	}
	w.totals.Checks[checkQueue]++
	if token := rec.popped(i); token != 0 {
		if t, ok := w.byToken(token); !ok || t.command().verb != verbPush || t.command().key != key || t.rec.outcome == refused {
			w.fail("I26 queue", key, "it popped what nobody has pushed: %v", rec)
		}
	}
	if rec.client < 0 {
		w.checkQueueEnd(rec, i)
	}
}

// checkQueueEnd is the part of I26 that is of the end.
func (w *world) checkQueueEnd(rec *record, i int) {
	key := rec.commands[i].key
	taken, told, cleared := map[uint64]bool{}, map[uint64]*record{}, false
	for _, t := range w.keys[key].touched {
		switch {
		case t.rec.outcome == refused:
		case t.command().verb == verbFlush:
			cleared = true
		case t.command().verb == verbPop && t.rec.outcome == succeeded:
			told[t.rec.popped(t.i)] = t.rec
		case t.command().verb == verbPop:
			for _, token := range t.rec.gone[t.i] {
				taken[token] = true
			}
		}
	}
	kept := func(r *record) bool { return w.writeNeed(r, key) >= w.majority(key) || !w.lost }
	for _, t := range w.keys[key].touched {
		if t.command().verb != verbPush || t.rec.outcome != succeeded {
			continue
		}
		token := t.command().token
		renewed := w.renewals[t.rec.written[t.i]] // such an element may be delivered twice
		there, pop := slices.Contains(rec.results[i].list, token), told[token]
		switch {
		case kept(t.rec) && !there && pop == nil && !taken[token] && !cleared:
			w.fail("I26 queue", key, "an element is gone, and nobody has got it: %v", t.rec)
		case there && pop != nil && t.rec.finished < pop.invoked && kept(pop) && !renewed:
			w.fail("I26 queue", key, "what %v has popped is in the list: %v", pop, t.rec)
		}
	}
}

// runQueue is linear.run for a queue: the model's text is its elements, 8 bytes each.
func runQueue(m model, c *command, res *result) (model, bool) {
	n := len(m.text)
	switch c.verb {
	case verbFlush:
		m.text = ""
	case verbPush:
		element := string(binary.BigEndian.AppendUint64(nil, c.token))
		if c.n > 0 {
			m.text += element
		} else {
			m.text = element + m.text
		}
		return m, res == nil || res.length == len(m.text)/8
	case verbPop:
		first := uint64(0)
		switch {
		case n == 0:
		case c.n > 0:
			first, m.text = binary.BigEndian.Uint64([]byte(m.text[n-8:])), m.text[:n-8]
		default:
			first, m.text = binary.BigEndian.Uint64([]byte(m.text[:8])), m.text[8:]
		}
		return m, res == nil || res.popped() == first
	case verbGet:
		var all []byte
		for _, token := range res.list {
			all = binary.BigEndian.AppendUint64(all, token)
		}
		return m, string(all) == m.text
	}
	return m, true
}

// worker is a client that pushes to a queue and pops from it, and keeps a board. It waits where there is nothing to pop, as a session does for
// BLPOP: it stands in the queue of the primary, tries when it is woken, and each second all the same.
type worker struct {
	w    *world
	r    rng
	ops  int
	node *node

	// While it waits:
	key     int
	since   object.HLC
	until   Time
	place   *turn.Place // in the queue of a node; nil: in none
	at      *node
	life    uint32 // in which the node had the place
	trying  bool
	refused bool   // the last time
	woken   bool   // it was, and has not tried since
	rousing int    // wakes on their way
	idle    bool   // until it is woken, or a second has passed
	pauses  uint64 // so far
}

// drawWorkers adds a queue and a board. They follow the clients' keys.
func (p *plan) drawWorkers(r rng) {
	if !p.has(featureWorkers) {
		return
	}
	for _, class := range []class{classQueue, classBoard} {
		p.keys = append(p.keys, keyPlan{class: class, name: []byte(class.String()), slot: p.keys[r.IntN(p.common)].slot})
	}
	p.workers = r.between(2, 8)
	p.limits.RankBlock, p.limits.MinGap = 1, 1+p.workers%3
}

func (w *world) startWorkers() {
	for i := range w.plan.workers {
		h := &worker{w: w, r: w.plan.rng("worker", i), ops: 120, key: w.plan.common}
		w.workers = append(w.workers, h)
		w.after(h.r.around(10*millisecond), nil, h.next)
	}
	w.watchTurns()
}

// next does something on the queue or on the board.
func (h *worker) next() {
	w := h.w
	if w.phase != chaos || h.ops == 0 {
		return
	}
	h.ops--
	if h.node = w.nodes[h.r.IntN(len(w.nodes))]; h.r.chance(0.4) {
		h.node = w.replicasOf(h.key)[0] // where those who wait keep their places
	}
	if w.maySplit() {
		switch recipe := h.r.Float64(); {
		case recipe < 0.04:
			h.rankRefused()
			return
		case recipe < 0.06:
			w.cutScore(h.key+1, h.r)
		}
	}
	cmd := command{key: h.key, n: oneOf(h.r, int64(-1), 1)}
	if h.r.chance(0.3) {
		cmd.key++
		cmd.verb = []verb{verbScore, verbBoost, verbLeave, verbRank, verbDel}[h.r.pick([]int{20, 30, 10, 38, 2})]
		cmd.field, cmd.n = fieldName(h.r.IntN(boardMembers)), int64(h.r.between(-9, 9))
	} else if cmd.verb = oneOf(h.r, verbPush, verbPop, verbPop); cmd.verb == verbPop && h.r.chance(0.9) { // mostly there is nothing
		h.wait(cmd)
		return
	}
	h.trying = cmd.verb == verbPop
	h.do(cmd, func(*record) {
		h.trying, h.refused = false, false
		h.rest()
	})
}

// rankRefused asks for a rank at the board's primary before and after its store has refused a change.
func (h *worker) rankRefused() {
	key := h.key + 1
	h.node = h.w.replicasOf(key)[0]
	full := &h.node.fullUntil
	rank := command{verb: verbRank, key: key, n: int64(h.r.between(-9, 9))}
	change := command{verb: verbScore, key: key, field: fieldName(h.r.IntN(boardMembers)), n: rank.n}
	h.do(rank, func(*record) {
		until := *full
		*full, h.node.fullShare = h.w.now+100*millisecond, 1
		h.do(change, func(*record) {
			*full = until
			h.do(rank, func(*record) { h.rest() })
		})
	})
}

// cutScore deletes a board on one side of a split, while the other goes on counting a member's score: the deletion takes a part of the score.
func (w *world) cutScore(key int, r rng) {
	replicas := w.replicasOf(key)
	if len(replicas) < 2 {
		return
	}
	a, b, member := replicas[0], replicas[1], fieldName(r.IntN(boardMembers))
	send := func(in Time, n *node, v verb, by int64) {
		w.after(in, nil, func() {
			w.callWith(n, r, [2]quorum.Choice{atOne, atOne}, nil, func(*client) command {
				return command{verb: v, key: key, field: member, n: by}
			})
		})
	}
	send(0, a, verbScore, 5)
	send(10*millisecond, a, verbBoost, 2)
	w.after(20*millisecond, nil, func() {
		w.cut(60*millisecond, func(from, to *node) bool { return from == a && to == b || from == b && to == a })
		b.suspect(a, w.now+60*millisecond)
	})
	send(21*millisecond, b, verbDel, 0)
	send(40*millisecond, a, verbBoost, 3)
}

func (h *worker) rest() { h.w.after(h.r.around(10*millisecond), nil, h.next) }

// do sends a command; then gets the answer, nil from a node that is down.
func (h *worker) do(cmd command, then func(*record)) {
	w, n := h.w, h.node
	if !n.up || len(n.parts) == 0 {
		w.after(100*millisecond, nil, func() { then(nil) })
		return
	}
	levels := [2]quorum.Choice{atQuorum, atQuorum}
	if w.plan.profile == ProfileChaos && h.r.chance(0.2) {
		levels[1] = atOne
	}
	w.guests++
	rec := w.invoke(w.plan.clients+w.guests, n, []command{cmd}, levels, false, w.plan.deadline)
	w.begin(n, rec, &client{w: w, guest: true, told: then})
}

// wait pops once there is something, within a time.
func (h *worker) wait(cmd command) {
	h.until = h.w.now + Time(h.r.between(500, 3000))*millisecond
	if h.since = 0; h.node.up {
		h.since = h.node.clock.Read()
	}
	h.try(cmd)
}

// try pops.
func (h *worker) try(cmd command) {
	if h.w.phase != chaos {
		h.leave(true)
		return
	}
	h.join(cmd)
	h.woken, h.trying = false, true
	h.do(cmd, func(rec *record) {
		h.trying = false
		token := uint64(0)
		gone := rec == nil || rec.outcome == unknown // the node, or the connection
		if !gone {
			token = rec.popped(0)
		}
		h.refused = !gone && rec.outcome == refused
		switch {
		case token != 0, gone, h.w.now >= h.until, h.w.phase != chaos:
			h.leave(token == 0 || h.woken)
			h.woken = false
			h.rest()
		case h.woken:
			h.try(cmd)
		default:
			h.pause(cmd)
		}
	})
}

// pause tries again after a second, unless the worker is woken before.
func (h *worker) pause(cmd command) {
	h.pauses++
	h.idle = true
	pause := h.pauses
	h.w.after(min(second, h.until-h.w.now), nil, func() {
		if h.idle && h.pauses == pause {
			h.idle = false
			h.try(cmd)
		}
	})
}

func (h *worker) queue() string {
	plan := &h.w.plan.keys[h.key]
	return turn.NameOf(object.AppendRowKey(nil, h.w.secret, plan.slot, plan.ref(), nil), object.TypeList)
}

// join makes sure that the worker stands in the queue of the primary.
func (h *worker) join(cmd command) {
	w := h.w
	primary := w.replicasOf(h.key)[0]
	if h.place != nil && (h.at != primary || h.life != primary.life) {
		h.leave(true)
	}
	if h.place != nil && h.place.Woken() {
		primary.turns.Refresh(h.place)
	}
	if h.place != nil || !primary.up {
		return
	}
	p := &turn.Place{Since: h.since, Queues: []string{h.queue()}}
	h.place, h.at, h.life = p, primary, primary.life
	delay := Time(0)
	if h.node != primary {
		w.guests++
		p.ID = turn.ID{Node: h.node.id, N: uint64(w.guests)}
		p.Left = func() { h.place = nil }
		delay = h.r.around(millisecond)
	}
	p.Wake = func() bool {
		if h.woken {
			return true
		}
		h.woken = true
		h.rousing++
		w.after(delay, nil, func() {
			if h.rousing--; h.idle {
				h.idle = false
				h.try(cmd)
			}
		})
		return true
	}
	primary.turns.Add(p)
}

func (h *worker) leave(wakeNext bool) {
	switch p := h.place; {
	case p != nil:
		h.place = nil
		h.at.turns.Leave(p, wakeNext)
	case wakeNext && h.at != nil:
		h.at.turns.LeaveAway(turn.ID{}, []string{h.queue()})
	}
}

// watchTurns looks every few milliseconds whether somebody waits in vain.
func (w *world) watchTurns() {
	if w.phase != chaos || w.plan.profile == ProfileChaos || w.plan.handovers || w.plan.workers == 0 {
		return
	}
	w.checkTurns()
	w.after(3*millisecond, nil, w.watchTurns)
}

// checkTurns is I28: where no node fails, there is no element beside which somebody waits while nobody pops, or was woken to do so.
func (w *world) checkTurns() {
	key, waits := w.plan.common, false
	for _, h := range w.workers {
		if h.trying || h.woken || h.rousing > 0 || h.refused {
			return
		}
		waits = waits || h.idle && h.place != nil && h.at == w.replicasOf(key)[0]
	}
	if !waits || w.keys[key].moved {
		return
	}
	w.totals.Checks[checkTurns]++
	k := w.replicasOf(key)[0].keyState(key)
	clear := object.MaxOf(k.Database, k.Row.Tombstone)
	var pushed object.Stamp
	for i := range k.Elements {
		row := &k.Elements[i].Row
		if !row.Alive(clear, 0) {
			continue
		}
		// The follower with the deciding vote answers a pop first. The pop ends when the primary stores the removal, which wakes the next waiter.
		token, _ := lastToken(row.Value)
		if slices.ContainsFunc(w.keys[key].touched, func(t touch) bool { return t.rec.popped(t.i) == token }) {
			return
		}
		pushed = row.Stamp
	}
	// That pop may also have taken an element of its own batch, which the primary has never stored.
	stored := max(k.Latest().HLC, k.Forgotten)
	unstored := func(t touch) bool { return t.rec.popped(t.i) != 0 && t.rec.at(t.i).HLC > stored }
	if !pushed.IsZero() && !slices.ContainsFunc(w.keys[key].touched, unstored) {
		w.fail("I28 turns", key, "nobody was woken for the element that was pushed at %v, and workers wait", pushed)
	}
}
