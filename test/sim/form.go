package sim

import (
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	product "github.com/rondokv/rondo/server/command"
)

// form is how the commands of a record make one operation.
type form uint8

const (
	formCommand form = iota
	formKeys         // one command on several keys, such as MSET
	formMulti
	formShared // a stage of a pipeline
	formScript
	formFlush
)

func (r *record) form() form {
	switch {
	case r.commands[0].verb == verbFlush:
		return formFlush
	case r.script:
		return formScript
	case r.shared:
		return formShared
	case r.multi:
		return formMulti
	case len(r.commands) > 1:
		return formKeys
	}
	return formCommand
}

// build returns the value for op.real.
func (o *op) build() product.Op {
	switch o.rec.form() {
	case formFlush:
		return flushOp{o}
	case formScript:
		return product.NewProgram(o.declaredKeys(), o.runScript)
	case formMulti:
		multi := product.NewMulti(o.parts(), nil)
		execOptions().Apply(multi)
		return multi
	case formShared:
		return product.NewPipeline(o.parts())
	case formKeys:
		return severalKeys(o.parts())
	}
	return o.action(0)
}

func (o *op) parts() []product.Op {
	parts := make([]product.Op, len(o.rec.commands))
	for i := range parts {
		parts[i] = o.action(i).part()
	}
	return parts
}

// part returns the action as a part of its operation.
func (a *action) part() product.Op {
	if !a.cmd.scripted {
		return a
	}
	return product.NewProgram([]object.KeyRef{a.speller.key.ref()}, func(s *product.Steps) resp.Value { return s.Call(a) })
}

func execOptions() product.Options { return product.Options{Admission: product.AdmitWhole} }

// severalKeys runs a command on each of some keys, all with the same stamp.
type severalKeys []product.Op

// Reads implements product.Op.
func (s severalKeys) Reads() object.ReadSet {
	rs := object.ReadSet{Blind: true, Heads: true}
	for i, part := range s {
		own := part.Reads()
		rs.Keys = append(rs.Keys, own.Keys...)
		rs.Blind, rs.Heads = rs.Blind && own.Blind, rs.Heads && own.Heads
		rs.Local, rs.Strings = rs.Local || own.Local, rs.Strings || own.Strings
		for _, e := range own.Elements {
			e.Key = i
			rs.Elements = append(rs.Elements, e)
		}
	}
	return rs
}

// Eval implements product.Op.
func (s severalKeys) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	replies := make([]resp.Value, len(s))
	for i := 0; i < len(s) && !m.WantsMore(); i++ {
		from := len(m.Changes)
		replies[i] = s[i].Eval(in, &object.View{Keys: v.Keys[i : i+1]}, m)
		for j := from; j < len(m.Changes); j++ {
			m.Changes[j].Key = i
		}
	}
	return resp.Array(replies...)
}

// flushOp flushes database 0 in one partition.
type flushOp struct{ op *op }

// Reads implements product.Op.
func (flushOp) Reads() object.ReadSet { return object.ReadSet{Flush: object.DBSetOf(0)} }

// Eval implements product.Op.
func (f flushOp) Eval(in *object.Input, _ *object.View, _ *object.Mutation) resp.Value {
	if l := f.op.w.feed; l != nil {
		l.flushes[idOf(in.Stamp)] = f.op.rec
	}
	for i := range f.op.results {
		f.op.results[i] = result{stamp: in.Stamp, applied: true}
	}
	return resp.OK()
}
