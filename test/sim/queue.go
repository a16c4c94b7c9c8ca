package sim

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	product "github.com/rondokv/rondo/server/command"
)

// The keys of classes queue and board are a list and a sorted set, on which workers act (worker.go) and no others.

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
	switch c.verb {
	case verbScore:
		want.SetElement(0, member, object.AppendScore(nil, float64(c.n)))
		return oneIf(!there)
	case verbBoost:
		sum := float64(c.n)
		if there {
			sum += object.Score(score)
		}
		if e.in.Alone {
			want.SetElement(0, member, object.AppendScore(nil, sum))
		} else {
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
