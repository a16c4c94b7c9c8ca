package sim

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/rondokv/rondo/engine/object"
)

// The keys of classes queue and board are a list and a sorted set, on which workers act (worker.go) and no others.

// boardMembers is how many members a board has at most.
const boardMembers = 8

// lineReads returns what a command on a queue or a board has to see of its elements.
func (o *op) lineReads(i int, c *command) []object.ElementRef {
	switch c.verb {
	case verbPush, verbDel, verbFlush:
		return nil
	case verbPop:
		run := c.popRun()
		run.Most += o.more
		return []object.ElementRef{{Key: i, Run: &run}}
	case verbScore, verbBoost, verbLeave:
		return []object.ElementRef{{Key: i, Sub: object.Ranked([]byte{c.field})}}
	case verbRank:
		if o.more < 4 {
			refs := []object.ElementRef{{Key: i, Count: true}}
			for _, run := range c.rankRuns() {
				refs = append(refs, object.ElementRef{Key: i, Run: &run})
			}
			return refs
		}
	}
	return []object.ElementRef{{Key: i}}
}

func (c *command) popRun() object.Run {
	return object.Run{From: []byte{object.SubListElement}, To: []byte{object.SubListElement + 1}, Most: 1, Last: c.n > 0}
}

// rankRuns are all members, those below a score, and those from there on.
func (c *command) rankRuns() [3]object.Run {
	all := object.ByRank()
	all.Tally = true
	below, above := all, all
	below.To = object.ScoreBound(float64(c.n), false)
	above.From = below.To
	return [3]object.Run{all, below, above}
}

// runLine is the meaning of the commands on queues and boards.
func (o *op) runLine(i int, c *command, res *result, k *object.KeyState, m *object.Mutation) {
	member := object.Ranked([]byte{c.field})
	switch c.verb {
	case verbPush:
		side := object.Head
		if c.n > 0 {
			side = object.Tail
		}
		m.SetElement(i, object.ListElement(side, res.stamp, 0), c.value(false))
	case verbPop:
		o.pop(i, c, res, k, m)
	case verbScore:
		m.SetElement(i, member, object.AppendScore(nil, float64(c.n)))
	case verbBoost:
		m.AddToElement(i, member, c.n)
	case verbLeave:
		if _, there := k.Element(member); there {
			m.DropElement(i, member)
		}
	case verbRank:
		o.rank(c, k, m)
	case verbGet:
		for _, value := range k.Live(object.SubListElement) {
			token, _ := lastToken(value)
			res.list = append(res.list, token)
		}
	}
}

func (o *op) pop(i int, c *command, res *result, k *object.KeyState, m *object.Mutation) {
	run := c.popRun()
	if !k.Reaches(&run) {
		o.more = 2*o.more + 1
		m.ReadMore()
		return
	}
	for sub, value := range k.InRun(&run) {
		token, _ := lastToken(value)
		res.gone = []uint64{token}
		m.DropElement(i, bytes.Clone(sub))
		return
	}
}

// rank is I27: the members below a score and those from there on are all members, and as many as the summary says.
func (o *op) rank(c *command, k *object.KeyState, m *object.Mutation) {
	var n [3]int
	for i, run := range c.rankRuns() {
		var ok bool
		if n[i], ok = k.Tally(&run); !ok {
			o.more++
			m.ReadMore()
			return
		}
	}
	o.w.totals.Checks[checkRanks]++
	if all := k.Count(object.SubZSetMember); n[0] != all || n[1]+n[2] != all {
		o.w.fail("I27 ranks", c.key, "%d members, of which %d are below %d and %d are not; the summary has %d: %v", n[0], n[1], c.n, n[2], all, o.rec)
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
