package corecmd

import (
	"github.com/rondokv/rondo/datatype/hll"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// A HyperLogLog is a string. PFADD and PFMERGE write it as a sibling, also without the rule conflict: siblings. So the values of two sides
// of a split both stay, and the commands here read their union. See "HyperLogLogs" in docs/design/rows.md.

// sketchesOf returns the HyperLogLogs of a key, none if it is missing. The value that GET shows must be a HyperLogLog. An older sibling that is
// none has lost against it, and is left out.
func sketchesOf(k *object.KeyState) ([]hll.Value, resp.Error) {
	if bad := command.Mismatch(k, object.TypeString); bad != "" {
		return nil, bad
	}
	var values []hll.Value
	for i, sibling := range k.NewestFirst() {
		v, ok := hll.Parse(sibling.Bytes)
		if ok {
			values = append(values, v)
		} else if i == 0 {
			return nil, resp.ErrNotHyperLogLog
		}
	}
	return values, ""
}

func mergeSketches(union *hll.Sketch, values []hll.Value) resp.Error {
	for _, v := range values {
		if union.Merge(v) != nil {
			return resp.ErrDamagedHyperLogLog
		}
	}
	return ""
}

// putSketch replaces all values that key 0 shows. The expiry stays.
func putSketch(m *object.Mutation, value []byte) {
	if m.Fits(len(value)) {
		m.PutSibling(0, nil, false, value)
	}
}

// addSketch is PFADD: https://redis.io/commands/pfadd
type addSketch struct {
	command.OneKey
	elements [][]byte
	changed  bool // the latest Eval has made the key, or raised a register
}

func parsePFAdd(args [][]byte, db uint8) (command.Op, resp.Value) {
	return &addSketch{OneKey: command.OnKey(args[1], db), elements: args[2:]}, resp.Value{}
}

// Eval implements Op.
func (o *addSketch) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	values, bad := sketchesOf(&v.Keys[0])
	o.changed = false
	var result []byte
	switch {
	case bad != "", len(values) == 1 && len(o.elements) == 0:
	case len(values) == 1 && values[0].Dense():
		result = values[0].AddDense(o.elements)
		o.changed = result != nil
	default:
		result, bad = o.addToUnion(values)
	}
	if bad != "" {
		return bad.Value()
	}
	if result != nil {
		putSketch(m, result)
	}
	if o.changed {
		return resp.Int(1)
	}
	return resp.Int(0)
}

// addToUnion returns the value to write, or nil. Several values are replaced by their union even if no register changes.
func (o *addSketch) addToUnion(values []hll.Value) ([]byte, resp.Error) {
	var union hll.Sketch
	if bad := mergeSketches(&union, values); bad != "" {
		return nil, bad
	}
	o.changed = len(values) == 0
	for _, e := range o.elements {
		o.changed = union.Add(e) || o.changed
	}
	if !o.changed && len(values) == 1 {
		return nil, ""
	}
	return union.Bytes(), ""
}

// notifyPFAdd is the notifier of PFADD, which has an event only if it answers 1.
func notifyPFAdd(o *command.Noting, ts []command.Touch) {
	if o.Op.(*addSketch).changed {
		o.Changed("pfadd", ts)
	}
}

// countSketch returns the count of a HyperLogLog; false if it is damaged.
func countSketch(value []byte) (int64, bool) {
	var s hll.Sketch
	if v, ok := hll.Parse(value); !ok || s.Merge(v) != nil {
		return 0, false
	}
	return s.Count(), true
}

// evalPFCount is PFCOUNT: https://redis.io/commands/pfcount. Like Redis it trusts the count in the header of a single key. Unlike Redis
// it stores no count, since that would make every read a replicated write.
func (l settings) evalPFCount(o *keysOp, v *object.View, _ *object.Mutation) resp.Value {
	if values, _ := sketchesOf(&v.Keys[0]); o.Named() == 1 && len(values) == 1 {
		n, ok := values[0].Cached()
		if !ok && l.Counts != nil {
			n, ok = l.Counts(values[0].Bytes(), countSketch)
		}
		if ok {
			o.LookUp(&v.Keys[0])
			return resp.Int(n)
		}
	}
	var union hll.Sketch
	if bad := uniteKeys(&union, o, v); bad != "" {
		return bad.Value()
	}
	return resp.Int(union.Count())
}

// evalPFMerge is PFMERGE: https://redis.io/commands/pfmerge. The target is one of the sources.
func evalPFMerge(o *keysOp, v *object.View, m *object.Mutation) resp.Value {
	var union hll.Sketch
	if bad := uniteKeys(&union, o, v); bad != "" {
		return bad.Value()
	}
	putSketch(m, union.Bytes())
	return resp.OK()
}

// uniteKeys merges all keys of an operation, each once, and counts a lookup for each argument.
func uniteKeys(union *hll.Sketch, o *keysOp, v *object.View) resp.Error {
	o.BeginLookups()
	next := 0 // keys are in the order of their first mention
	for i := range o.Named() {
		k := &v.Keys[o.At(i)]
		if o.AddLookup(k); o.At(i) < next {
			continue
		}
		next++
		values, bad := sketchesOf(k)
		if bad == "" {
			bad = mergeSketches(union, values)
		}
		if bad != "" {
			return bad
		}
	}
	return ""
}
