package sim

import (
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	product "github.com/rondokv/rondo/server/command"
)

// Only adders act on the key of class filter. An item is one byte.

// filterItems is so low that some items are added twice.
const filterItems = 200

// adder is a client of the Bloom filter.
type adder struct{ visitor }

func (a *adder) start(number int) {
	a.r, a.ops = a.w.plan.rng("adder", number), 30
	a.pause(a.next)
}

func (a *adder) next() {
	if a.w.phase != chaos || a.ops == 0 {
		return
	}
	a.ops--
	if a.w.maySplit() && a.r.chance(0.08) {
		a.split(func(one, other *node) {
			a.sendAtOne(one, a.drawCommand())
			a.sendAtOne(other, a.drawCommand())
		})
	}
	a.sendAnywhere(a.drawCommand(), func(*record) { a.pause(a.next) })
}

func (a *adder) drawCommand() command {
	c := command{key: a.key, verb: []verb{verbBFAdd, verbGet, verbBFClear}[a.r.pick([]int{88, 9, 3})]}
	switch c.verb {
	case verbBFAdd:
		c.n = int64(a.r.IntN(filterItems))
	case verbBFClear:
		c.n = oneOf[int64](a.r, 0, 15)
	}
	return c
}

// onFilter spells a command on the filter. GET looks up all items. The options of a new filter depend on the item. False positives are too
// rare to occur.
func (s speller) onFilter(c *command) []product.Invocation {
	switch {
	case c.verb == verbBFAdd:
		return s.call("bf.insert", "error", "1e-12", "capacity", []int{2, 9, 200}[c.n%3], "expansion", 2, "items", []byte{byte(c.n)})
	case c.verb == verbBFClear && c.n == 0:
		return s.call("del")
	case c.verb == verbBFClear:
		return s.call("pexpire", c.n)
	}
	items := make([]any, filterItems)
	for n := range items {
		items[n] = []byte{byte(n)}
	}
	return s.call("bf.mexists", items...)
}

// judgeFilter records a command for I61. The model does not know which bits an item sets.
func (e *evaluation) judgeFilter() {
	if e.cmd.verb == verbBFClear {
		e.judgeClear()
		return
	}
	for _, item := range e.reply.Elems {
		if item.Kind == resp.KindBool {
			e.res.members = append(e.res.members, item.Int == 1)
		}
	}
	items := filterItems
	if e.cmd.verb == verbBFAdd {
		items = 1
	}
	if len(e.res.members) != items {
		e.fail("replies %.200q", e.reply.AppendTo(nil, 3))
	}
}

func (e *evaluation) judgeClear() {
	e.compare(e.expectLifetime)
	if !e.key.Exists() {
		return
	}
	w, upTo := e.op.w, e.in.Stamp
	if e.res.at != 0 {
		upTo = endOf(upTo, e.res.at)
	}
	w.filter = append(w.filter, filterClear{e.op.rec, upTo.HLC})
}

// filterClear is an evaluation that has deleted the filter, or has given it an expiry.
type filterClear struct {
	rec  *record
	upTo object.HLC
}

func (c filterClear) isExpiry() bool { return c.rec.commands[0].n != 0 }

// filterLog is all clears of a run.
type filterLog []filterClear

// answered is I61 for the final read. An acknowledged item shows unless a later clear may have taken effect. No item shows that nobody added.
func (l filterLog) answered(w *world, rec *record) {
	if rec.client >= 0 {
		return
	}
	var cleared object.HLC
	for _, c := range l {
		if c.rec.outcome != refused {
			cleared = max(cleared, c.upTo)
			if at := c.upTo.UnixMilli(); c.isExpiry() {
				cleared = max(cleared, w.eras.carried[at].At(at).EndOfMilli())
			}
		}
	}
	key, members := rec.commands[0].key, rec.results[0].members
	unexplained := slices.Clone(members)
	for _, t := range w.keys[key].touched {
		c := t.command()
		if c.verb != verbBFAdd || t.rec.outcome == refused {
			continue
		}
		unexplained[c.n] = false
		if !t.rec.mustLast(w) || t.rec.results[0].stamp.HLC <= cleared {
			continue
		}
		w.totals.Checks[checkFilter]++
		if !members[c.n] {
			w.fail("I61 filter", key, "item %d is absent: %v", c.n, t.rec)
		}
	}
	if n := slices.Index(unexplained, true); n >= 0 {
		w.fail("I61 filter", key, "nobody has added item %d", n)
	}
}
