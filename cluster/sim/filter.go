package sim

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/bloom"
)

// Only adders act on the key of class filter. They run package bloom, as the commands do. An item is one byte.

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

// filterOp is one command on the filter. GET looks up all items.
type filterOp struct{ access *bloom.Access }

func (o *filterOp) accessOf(c *command) *bloom.Access {
	if o.access == nil {
		var items [][]byte
		for n := range int64(filterItems) {
			if c.verb == verbGet || n == c.n {
				items = append(items, []byte{byte(n)})
			}
		}
		o.access = bloom.NewAccess(items)
	}
	return o.access
}

// reads returns the elements that a command reads. No command reads the blocks of an expired layer, so only a round or an audit repairs them.
// The final read names them too, because the replicas are compared right after it.
func (o *filterOp) reads(of *op, c *command) []object.ElementRef {
	named := o.accessOf(c).Reads()
	if of.rec.client < 0 && slices.ContainsFunc(of.w.filter, filterClear.isExpiry) {
		return append(slices.Clone(named), object.ElementRef{})
	}
	return named
}

// eval runs the only command of an operation. The options of a new filter depend on the item. False positives are too rare to occur.
func (o *filterOp) eval(of *op, in *object.Input, k *object.KeyState, m *object.Mutation) {
	w, c := of.w, &of.rec.commands[0]
	access := o.accessOf(c)
	access.Open(k)
	var err error
	switch {
	case c.verb == verbGet:
		of.results[0].members, err = access.Contains()
	case c.verb == verbBFAdd:
		_, err = access.Add(in, m, bloom.Options{ErrorRate: 1e-12, Capacity: []uint32{2, 9, 200}[c.n%3], Expansion: 2})
	case !k.Exists():
	case c.n == 0:
		m.Delete(0)
		w.filter = append(w.filter, filterClear{of.rec, in.Stamp.HLC})
	default:
		m.Expire(0, in.Now()+c.n)
		w.filter = append(w.filter, filterClear{of.rec, endOf(in.Stamp, in.Now()+c.n).HLC})
	}
	if errors.Is(err, bloom.ErrLacking) {
		access.Extend()
		m.ReadMore()
	} else if err != nil {
		w.fail("I61 filter", c.key, "%v: %v", err, of.rec)
	}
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
				cleared = max(cleared, w.eras.carried[at].At(at+1)-1)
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
		*w.totals.ofCheck(checkFilter)++
		if !members[c.n] {
			w.fail("I61 filter", key, "item %d is absent: %v", c.n, t.rec)
		}
	}
	if n := slices.Index(unexplained, true); n >= 0 {
		w.fail("I61 filter", key, "nobody has added item %d", n)
	}
}
