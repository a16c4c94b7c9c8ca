package sim

import (
	"slices"

	"github.com/rondokv/rondo/engine/object"
)

// A script is an operation that names one key and goes on to others of the slot, depending on what it has seen. What it has to see is known
// only once it has run (object.ReadSet.Open). Each of its commands either runs or does not; the checks take one that did not for none.

// scripted is how far an operation has found out what it does.
type scripted struct {
	found []int // commands whose keys it has touched, in that order, which is that of its keys in the view
	ticks int   // how many stamps it takes: that of command i is i ticks above the first
	// shallow are the commands for whose elements it has not asked yet. It loads their keys first, and their elements by a second Load.
	shallow []int
}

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

// reads is Reads for a script.
func (o *op) reads() (rs object.ReadSet) {
	if len(o.script.found) == 0 {
		o.script = scripted{found: []int{0}, ticks: 1}
	}
	rs.Open, rs.Ticks = true, o.script.ticks
	for at, i := range o.script.found {
		known := len(rs.Elements)
		if o.readsOf(&rs, at, i); slices.Contains(o.script.shallow, i) {
			rs.Elements = rs.Elements[:known]
		}
	}
	return rs
}

// evalScript runs the commands of a script, up to the first that needs more than is in the view.
func (o *op) evalScript(in *object.Input, v *object.View, m *object.Mutation) {
	s := &o.script
	goesOn := true
	for i := range o.rec.commands {
		if !goesOn {
			o.results[i].skipped = true
			goesOn = true
			continue
		}
		at := slices.Index(s.found, i)
		if at < 0 {
			at = len(s.found)
			s.found = append(s.found, i)
		}
		if i >= s.ticks {
			s.ticks = i + 1
			m.ReadMore()
			return
		}
		if at >= len(v.Keys) && !o.load(in, at) {
			m.ReadMore()
			return
		}
		if j := slices.Index(s.shallow, i); j >= 0 {
			if s.shallow = slices.Delete(s.shallow, j, j+1); !o.load(in, at) {
				m.ReadMore()
				return
			}
		}
		o.runOne(in, v, m, at, i)
		if m.WantsMore() {
			return
		}
		goesOn = o.results[i].saw.odd()
	}
	o.w.evaluated(o, in.Stamp)
}

// load adds the key at a place of the view, if that is possible now.
func (o *op) load(in *object.Input, at int) bool {
	if in.Load == nil {
		return false
	}
	more := o.reads()
	more.Elements = slices.DeleteFunc(more.Elements, func(e object.ElementRef) bool { return e.Key != at })
	return in.Load(&more) == nil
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
