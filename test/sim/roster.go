package sim

import (
	"encoding/binary"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
)

// Only the clerk acts on the key of class roster. It adds elements at QUORUM and removes them one by one, so the key's existence and type
// change while its key row does not. Each element has a new number, which also decides its type.

// outageLength is how long each replica of the roster is cut off in its turn.
const outageLength = 80 * millisecond

// clerk is the client of the roster.
type clerk struct {
	visitor
	added []int64 // the elements that it has yet to remove
	down  *node   // the replica that is cut off; nil for none
}

func (c *clerk) start() {
	c.r, c.ops = c.w.plan.rng("clerk"), 110
	c.pause(c.next)
}

func (c *clerk) next() {
	w := c.w
	if w.phase != chaos || c.ops == 0 {
		return
	}
	c.ops--
	if c.down == nil && w.maySplit() && c.r.chance(0.15) {
		c.cutOff(0)
	}
	cmd := command{key: c.key, verb: verbEnrol, n: int64(c.ops)}
	switch {
	case c.r.chance(0.3):
		cmd.verb = verbHGet // of an element that is never added
	case len(c.added) > 0 && c.r.chance(0.7):
		cmd.verb, cmd.n = verbStrike, c.added[0]
	}
	replicas := w.replicasOf(c.key)
	at := c.r.IntN(len(replicas))
	if replicas[at] == c.down {
		at = (at + 1) % len(replicas)
	}
	c.send(replicas[at], cmd, [2]quorum.Choice{atQuorum, atQuorum}, func(rec *record) {
		switch {
		case rec == nil:
		case cmd.verb == verbEnrol && (rec.outcome == unknown && namesElement(&cmd) || len(rec.evaluations) > 0):
			c.added = append(c.added, cmd.n)
		case cmd.verb == verbStrike && rec.outcome == succeeded:
			c.added = c.added[1:]
		}
		c.pause(c.next)
	})
}

// cutOff isolates one replica after the other. Each returns as the next goes down, which may hold its hints.
func (c *clerk) cutOff(turn int) {
	w, replicas := c.w, c.w.replicasOf(c.key)
	c.down = nil
	if w.phase != chaos || turn >= len(replicas) || len(replicas) < 3 {
		return
	}
	c.down = replicas[turn]
	w.cut(outageLength, func(from, to *node) bool { return from == c.down || to == c.down })
	for _, n := range replicas {
		if n != c.down {
			n.suspect(c.down, w.now+outageLength)
		}
	}
	w.after(outageLength, nil, func() { c.cutOff(turn + 1) })
}

func rosterType(element int64) object.Type {
	return [...]object.Type{object.TypeHash, object.TypeSet}[element/2%2]
}

func rosterSub(element int64) []byte {
	return binary.BigEndian.AppendUint16([]byte{rosterType(element).Kind()}, uint16(element))
}

// rosterReads returns the elements that a command reads. Some commands name none, like TYPE, or only count them, like a push.
func rosterReads(c *command) []object.ElementRef {
	switch {
	case c.verb == verbGet:
		return []object.ElementRef{{}}
	case countsRoster(c):
		return []object.ElementRef{{Count: true}}
	case c.verb != verbStrike && c.n%3 == 0:
		return nil
	}
	return []object.ElementRef{{Sub: rosterSub(c.n)}}
}

// namesElement reports whether an addition reads its element. Otherwise the element must be new, so no removal may overtake the addition.
func namesElement(c *command) bool {
	reads := rosterReads(c)
	return len(reads) > 0 && reads[0].Sub != nil
}

func countsRoster(c *command) bool { return c.verb == verbEnrol && c.n%5 == 0 }

// runRoster runs the only command of an operation.
func runRoster(c *command, res *result, k *object.KeyState, m *object.Mutation) {
	res.keyType, res.length = k.Type(), k.Alive()
	switch {
	case c.verb == verbStrike:
		m.DropElement(0, rosterSub(c.n))
	case c.verb == verbEnrol && (!k.Exists() || res.keyType == rosterType(c.n)):
		m.SetElement(0, rosterSub(c.n), nil)
	}
}

// checkRoster is I64. A command sees a type only if an element of that type may be alive, and sees no key only if no element must be alive.
// A count lies between the numbers of these elements.
func (w *world) checkRoster(rec *record) {
	key, saw := rec.commands[0].key, rec.results[0].keyType
	w.totals.Checks[checkType]++
	explained, least, most := saw == object.TypeNone, 0, 0
	for _, t := range w.keys[key].touched {
		if t.rec == rec || t.command().verb != verbEnrol || t.rec.outcome == refused {
			continue
		}
		must, may := w.keys[key].enrolled(t, rec)
		if must && saw == object.TypeNone {
			w.fail("I64 type", key, "it finds no key, despite %v: %v", t.rec, rec)
		}
		explained = explained || may && rosterType(t.command().n) == saw
		least, most = least+int(b2u(must)), most+int(b2u(may))
	}
	if n := rec.results[0].length; countsRoster(&rec.commands[0]) && (n < least || n > most) {
		w.fail("I64 type", key, "it counts %d elements, not %d to %d: %v", n, least, most, rec)
	}
	if !explained {
		w.fail("I64 type", key, "it finds a %v, whose elements were all removed: %v", saw, rec)
	}
}

// enrolled reports whether the element of an addition must, and whether it may, be alive for a later operation.
func (k *keyHistory) enrolled(add touch, later *record) (must, may bool) {
	var added, removed object.Stamp
	for _, s := range add.stamps() {
		added = object.MaxOf(added, s)
	}
	must = add.rec.outcome == succeeded && add.rec.results[0].applied
	for _, t := range k.touched {
		if c := t.command(); t.rec == later || c.verb != verbStrike || c.n != add.command().n || t.rec.outcome == refused {
			continue
		}
		must = false
		if t.rec.outcome == succeeded {
			removed = object.MaxOf(removed, t.rec.at(0))
		}
	}
	return must, removed.Before(added)
}
