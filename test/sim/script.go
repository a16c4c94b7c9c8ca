package sim

import (
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	product "github.com/rondokv/rondo/server/command"
)

// A script is an operation that names one key and goes on to others of the slot, depending on what it has seen. What it has to see is known
// only once it has run (object.ReadSet.Open). Each of its commands either runs or does not; the checks take one that did not for none.

// drawScript returns a script in place of a command, if it is time for one and there are other keys in the slot.
func (c *client) drawScript(commands []command) ([]command, bool) {
	p := c.w.plan
	if first := commands[0]; !c.scripts.chance(p.scripts) || first.verb == verbFlush || first.verb.blind() {
		return commands, false
	}
	for k := range p.common {
		has := false
		for i := range commands {
			has = has || commands[i].key == k
		}
		if !has && p.keys[k].slot == p.keys[commands[0].key].slot && len(commands) < 4 {
			commands = append(commands, c.drawCommand(k))
		}
	}
	return commands, len(commands) > 1
}

// declaredKeys returns the keys that a script declares. Over several slots, it may touch other keys and need not touch these.
func (o *op) declaredKeys() []object.KeyRef {
	p := o.w.plan
	first := &p.keys[o.rec.commands[0].key]
	keys := []object.KeyRef{first.ref()}
	if !o.rec.spans || o.rec.id%2 == 0 {
		return keys
	}
	r := p.rng("declared keys", int(o.rec.id))
	for i := range p.keys {
		if k := &p.keys[i]; k.group == first.group && r.chance(0.7) {
			keys = append(keys, k.ref())
		}
	}
	return keys
}

// leavesBatches reports whether the operation is a script that dissolves its batch.
func (r *record) leavesBatches() bool { return r.script && r.id%7 < 2 }

// runScript is the main function of a script's Program. What a command sees decides whether the next command is skipped.
func (o *op) runScript(s *product.Steps) resp.Value {
	if o.rec.leavesBatches() {
		s.LeaveBatch()
	}
	replies := make([]resp.Value, len(o.results))
	for i := range replies {
		a := o.action(i)
		if i == 0 || o.results[i-1].skipped || o.results[i-1].saw.odd() {
			replies[i] = s.Call(a)
			continue
		}
		o.results[i] = result{stamp: o.results[i-1].stamp, skipped: true}
		replies[i], a.reply = resp.Nil(), resp.Nil()
	}
	return resp.Array(replies...)
}

// odd is what a script decides by: something about what shows, which half of all writes change.
func (s *seen) odd() bool {
	odd := s.number
	for _, b := range s.text {
		odd += int64(b)
	}
	for f := range s.elements {
		if e := &s.elements[f]; e.alive {
			odd += int64(e.token>>3) + e.number
		}
	}
	return odd%2 != 0
}
