package sim

import (
	"fmt"
	"strings"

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
		return flushOp{op: o}
	case formScript:
		return product.NewProgram(o.declaredKeys(), o.runScript)
	case formMulti:
		multi := product.NewMulti(o.parts(), nil)
		execOptions().Apply(multi)
		return multi
	case formShared:
		return product.NewPipeline(o.parts())
	case formKeys:
		return severalKeys{parts: o.parts()}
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
type severalKeys struct {
	product.Defaults
	parts []product.Op
}

// Reads implements product.Op.
func (s severalKeys) Reads() object.ReadSet {
	rs := object.ReadSet{Blind: true, Heads: true, Overwrites: true}
	for i, part := range s.parts {
		own := part.Reads()
		rs.Keys = append(rs.Keys, own.Keys...)
		rs.Blind, rs.Heads = rs.Blind && own.Blind, rs.Heads && own.Heads
		rs.Overwrites = rs.Overwrites && own.Overwrites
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
	replies := make([]resp.Value, len(s.parts))
	for i := 0; i < len(s.parts) && !m.WantsMore(); i++ {
		from := len(m.Changes)
		replies[i] = s.parts[i].Eval(in, &object.View{Keys: v.Keys[i : i+1]}, m)
		for j := from; j < len(m.Changes); j++ {
			m.Changes[j].Key = i
		}
	}
	return resp.Array(replies...)
}

// flushOp flushes database 0 in one partition.
type flushOp struct {
	product.Defaults
	op *op
}

// Reads implements product.Op.
func (flushOp) Reads() object.ReadSet { return object.ReadSet{Flush: new(object.DBSetOf(0))} }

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

// speller writes the commands on one key as a client would send them.
type speller struct {
	key    *keyPlan
	padded bool          // see command.value
	secret object.Secret // seals contexts
}

// spell returns the real commands that a command stands for. It returns none if the simulator makes the changes itself.
func (s speller) spell(c *command) []product.Invocation {
	if s.key.class == classStrict {
		return s.onStrict(c)
	}
	switch c.verb {
	case verbGet:
		return s.get(c)
	case verbSet:
		return s.call("set", s.value(c))
	case verbSetEx:
		return s.call("set", s.value(c), "px", c.n)
	case verbSetKeepTTL:
		return s.call("set", s.value(c), "keepttl")
	case verbSetNX:
		if c.n > 0 {
			return s.call("set", s.value(c), "nx", "px", c.n)
		}
		return s.call("set", s.value(c), "nx")
	case verbGetSet:
		return s.call("getset", s.value(c))
	case verbAppend:
		return s.call("append", s.value(c))
	case verbIncr:
		if c.n < 0 {
			return s.call("decrby", -c.n)
		}
		return s.call("incrby", c.n)
	case verbDel:
		return s.call("del")
	case verbExpire:
		return s.call("pexpire", c.n)
	case verbPersist:
		return s.call("persist")
	case verbHGet, verbHSet, verbHDel, verbHIncr, verbHExpire, verbHPersist:
		return s.onField(c)
	case verbPut, verbPutBlind, verbDrop:
		return s.onSiblings(c)
	case verbPush, verbPop:
		return s.onQueue(c)
	case verbScore, verbBoost, verbLeave, verbRank:
		return s.onBoard(c)
	case verbXAdd, verbXDel, verbXTrim, verbXLen, verbXRead, verbXCreate:
		return s.onStream(c)
	case verbBFAdd, verbBFClear:
		return s.onFilter(c)
	}
	return nil
}

// get spells the read of a whole key.
func (s speller) get(c *command) []product.Invocation {
	switch class := s.key.class; {
	case class == classRoster:
		return nil
	case c.paged:
		return s.call("get")
	case class == classHash, class == classTally:
		return s.call("hgetall")
	case class == classSiblings && c.token>>3%2 == 1: // the other reads may be multi-reads, which cannot seal a context
		return s.call("getctx")
	case class == classQueue:
		return s.call("lrange", 0, -1)
	case class == classBoard:
		return s.call("zcard")
	case class == classStream:
		return s.onStream(c)
	case class == classFeed:
		return s.call("xrange", "-", "+")
	case class == classFilter:
		return s.onFilter(c)
	case class == classDocument:
		return s.call("json.get", strings.Join(strings.Split("$"+c.path, ""), "."))
	case c.needsString():
		return s.call("get")
	}
	return s.call("pttl")
}

// call returns one command. The key comes before the other arguments.
func (s speller) call(name string, more ...any) []product.Invocation {
	return s.callWith(name, append([]any{s.key.name}, more...)...)
}

// callWith returns one command with exactly these arguments.
func (s speller) callWith(name string, more ...any) []product.Invocation {
	args := append(make([][]byte, 0, 1+len(more)), []byte(name))
	for _, arg := range more {
		b, ok := arg.([]byte)
		if !ok {
			b = fmt.Append(nil, arg)
		}
		args = append(args, b)
	}
	return []product.Invocation{{Name: name, DB: s.key.db, Args: args}}
}

// value is what a command writes. A counter's value is a number, so that increments add to it.
func (s speller) value(c *command) []byte {
	if s.key.class == classCounter {
		return appendInt(c.token * tokenBase)
	}
	return c.value(s.padded)
}

// parse makes the product's operation of the result of spell. It returns nil for no commands.
func parse(table product.Table, calls []product.Invocation) product.Op {
	var all []product.Op
	for _, call := range calls {
		op, refusal := table[call.Name].Parse(call.Args, call.DB)
		if op == nil {
			panic(fmt.Sprintf("sim: %.40q: %s", call.Args, refusal.Str))
		}
		all = append(all, op)
	}
	switch len(all) {
	case 0:
		return nil
	case 1:
		return all[0]
	}
	return together{ops: all}
}

// together runs several reads of one key on the same view, so that a check can compare their replies.
type together struct {
	product.Defaults
	ops []product.Op
}

// Reads implements product.Op.
func (t together) Reads() (rs object.ReadSet) {
	for _, op := range t.ops {
		own := op.Reads()
		rs.Keys, rs.Elements = own.Keys, append(rs.Elements, own.Elements...)
	}
	return rs
}

// Eval implements product.Op.
func (t together) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	replies := make([]resp.Value, len(t.ops))
	for i, op := range t.ops {
		replies[i] = op.Eval(in, v, m)
	}
	return resp.Array(replies...)
}
