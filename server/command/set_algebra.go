package command

import (
	"math"
	"slices"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// combination makes one set out of several, each sorted and without equals; so is the result. It may change the outer slices.
type combination func(sets [][]element) []element

// sources is the read set of an operation on several sets.
type sources struct {
	keyList
	tally
	first    int                 // which argument names the first set to combine; what is before it names the target
	elements []object.ElementRef // all of each set to combine
	combine  combination
}

// fill takes the names of the keys. It is called once, when o is where it will stay.
func (o *sources) fill(names [][]byte, first int, db uint8) {
	o.keyList.fill(names, 1, db)
	o.first = first
	seen := make([]bool, len(o.keys))
	for i := first; i < len(names); i++ {
		if p := o.at(i); !seen[p] {
			o.elements = append(o.elements, object.ElementRef{Key: p})
			seen[p] = true
		}
	}
}

// Reads implements Op.
func (o *sources) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.keys, Elements: o.elements}
}

// result returns the members of the combined set, sorted. Each set counts once, but for the first: SDIFF takes it from itself where it
// is named again.
func (o *sources) result(v *object.View) ([]element, resp.Error) {
	o.beginLookups()
	again, first := false, o.at(o.first)
	for i := o.first; i < o.named(); i++ {
		k := &v.Keys[o.at(i)]
		o.addLookup(k)
		if err := mismatch(k, object.TypeSet); err != "" {
			return nil, err
		}
		again = again || i > o.first && o.at(i) == first
	}
	sets := make([][]element, len(o.elements), len(o.elements)+1)
	for i := range o.elements {
		sets[i] = liveElements(&v.Keys[o.elements[i].Key], object.TypeSet)
	}
	if again {
		sets = append(sets, sets[0])
	}
	return o.combine(sets), ""
}

// intersect is SINTER: https://redis.io/commands/sinter
func intersect(sets [][]element) []element {
	all := sets[0]
	for _, s := range sets[1:] {
		all = merged(all, s, true)
	}
	return all
}

// unite is SUNION: https://redis.io/commands/sunion
func unite(sets [][]element) []element {
	if len(sets) == 1 {
		return sets[0]
	}
	all := slices.Concat(sets...)
	slices.SortFunc(all, byName)
	return slices.CompactFunc(all, sameName)
}

// subtract is SDIFF: https://redis.io/commands/sdiff
func subtract(sets [][]element) []element {
	if len(sets) == 1 {
		return sets[0]
	}
	return merged(sets[0], unite(sets[1:]), false)
}

// merged returns what of a is in b, or what is not.
func merged(a, b []element, inBoth bool) []element {
	kept := make([]element, 0, len(a))
	for _, e := range a {
		for len(b) > 0 && byName(b[0], e) < 0 {
			b = b[1:]
		}
		if found := len(b) > 0 && sameName(b[0], e); found == inBoth {
			kept = append(kept, e)
		}
	}
	return kept
}

// showCombined is SINTER, SUNION and SDIFF.
type showCombined struct{ sources }

// Eval implements Op.
func (o *showCombined) Eval(_ *object.Input, v *object.View, _ *object.Mutation) resp.Value {
	members, err := o.result(v)
	if err != "" {
		return err.Value()
	}
	return memberSet(members)
}

// storeCombined is SINTERSTORE, SUNIONSTORE and SDIFFSTORE. Key 0 is the target, of any type; it may be a source too.
type storeCombined struct{ sources }

// Eval implements Op.
func (o *storeCombined) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	members, err := o.result(v)
	if err != "" {
		return err.Value()
	}
	return storeResult(m, 0, &v.Keys[0], len(members), func(i int) (sub, value []byte) { return object.Member(members[i].name), nil })
}

// combining parses SINTER, SUNION or SDIFF.
func combining(c combination) Parser {
	return func(args [][]byte, db uint8) (Op, resp.Value) {
		o := &showCombined{sources{combine: c}}
		o.fill(args[1:], 0, db)
		return o, resp.Value{}
	}
}

// storing parses SINTERSTORE, SUNIONSTORE or SDIFFSTORE.
func storing(c combination) Parser {
	return func(args [][]byte, db uint8) (Op, resp.Value) {
		o := &storeCombined{sources{combine: c}}
		o.fill(args[1:], 1, db)
		return o, resp.Value{}
	}
}

// countCommon is SINTERCARD: https://redis.io/commands/sintercard
type countCommon struct {
	sources
	limit int64
}

func parseCountCommon(args [][]byte, db uint8) (Op, resp.Value) {
	n, ok := resp.ParseInt(args[1])
	switch {
	case !ok || n < 1:
		return nil, resp.ErrNumKeys.Value()
	case n > int64(len(args)-2):
		return nil, resp.ErrNumKeysArgs.Value()
	}
	o := &countCommon{sources: sources{combine: intersect}, limit: math.MaxInt64}
	keys, options := args[2:2+n], args[2+n:]
	for ; len(options) > 0; options = options[2:] {
		if len(options) < 2 || !isWord(options[0], "limit") {
			return nil, resp.ErrSyntax.Value()
		}
		if o.limit, ok = resp.ParseInt(options[1]); !ok || o.limit < 0 {
			return nil, resp.ErrNegativeLimit.Value()
		}
		if o.limit == 0 { // none
			o.limit = math.MaxInt64
		}
	}
	o.fill(keys, 0, db)
	return o, resp.Value{}
}

// Eval implements Op.
func (o *countCommon) Eval(_ *object.Input, v *object.View, _ *object.Mutation) resp.Value {
	members, err := o.result(v)
	if err != "" {
		return err.Value()
	}
	return resp.Int(min(int64(len(members)), o.limit))
}
