package command

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// Pop is SPOP: https://redis.io/commands/spop
//
// To pop from a long set it needs names. Whoever runs it offers those that a walk has drawn (see drawer), and runs it again with others
// when it is Short. Each member is popped once: what counts is whether it lives when the operation is evaluated.
type Pop struct {
	oneKey
	count    int64
	one      bool                // without a count: the reply is no set
	elements []object.ElementRef // those that were offered, or all
	offered  bool
	short    bool
	doubt    bool // a long collection is there that is no set, as far as one node knows
	long     *Long
}

var wholeSet = object.ElementRef{Long: true}

func parsePop(args [][]byte, db uint8) (Op, resp.Value) {
	o := &Pop{oneKey: onKey(args[1], db), count: 1, one: len(args) == 2, elements: []object.ElementRef{wholeSet}}
	if len(args) > 3 {
		return nil, resp.ErrSyntax.Value()
	}
	if !o.one {
		count, ok := resp.ParseInt(args[2])
		if !ok || count < 0 {
			return nil, resp.ErrNotPositive.Value()
		}
		o.count = count
		o.elements[0].Long, o.elements[0].Count = count <= drawMax, count == 0
	}
	if o.count <= drawMax {
		o.elements[0].Sample = uint16(o.count)
	}
	return o, resp.Value{}
}

// Reads implements Op.
func (o *Pop) Reads() object.ReadSet { return object.ReadSet{Keys: o.keys[:], Elements: o.elements} }

// Eval implements Op.
func (o *Pop) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	o.short, o.long = false, nil
	k := &v.Keys[0]
	err := mismatch(k, object.TypeSet)
	switch {
	case err != "" && k.Long: // evaluated on one node's rows
		o.short, o.doubt = true, true
		return resp.None()
	case err != "":
		return err.Value()
	case k.Long:
		o.long = describe(o.keys[0], k)
		d := drawer{random: in.Rand, now: in.Now(), size: o.long.Count, version: o.long.Version}
		o.long.Draws, o.long.Answer = true, d.refill
		return resp.None()
	}
	all := o.members(k)
	if o.offered && int64(len(all)) < o.count {
		o.short = true
		return resp.None()
	}
	popped := choose(in.Rand, all, o.count)
	if len(popped) > 0 {
		dropOthers(m, 0, k)
	}
	// By name, also when all go: a member that was added elsewhere and is not seen here stays.
	for _, e := range popped {
		m.DropElement(0, object.Member(e.name))
	}
	if o.one {
		return firstOrNil(popped)
	}
	return memberSet(popped)
}

// members returns the living ones of those that were offered, else all.
func (o *Pop) members(k *object.KeyState) (alive []element) {
	if !o.offered {
		return liveElements(k, object.TypeSet)
	}
	for i := range o.elements {
		if _, found := k.Element(o.elements[i].Sub); found {
			alive = append(alive, element{name: o.elements[i].Sub[1:]})
		}
	}
	return alive
}

// refill draws names, unless some are there by now.
func (d *drawer) refill(all Elements, m Memory) (resp.Value, error) {
	names, ok := m.Take(drawnAt)
	var err error
	if !ok {
		names, err = d.walk(all, drawMax)
	}
	if err == nil {
		m.Keep(drawnAt, names)
	}
	return resp.None(), err
}

// LongReply implements LongReader: its Answer draws names to Offer.
func (o *Pop) LongReply() *Long { return o.long }

// Short reports whether too few of the offered members were alive. Then nothing was done.
func (o *Pop) Short() bool { return o.short }

// Offer lets the operation pop from names that were drawn, times as many as it needs. Without any it looks at all members, and the
// result is false.
func (o *Pop) Offer(m Memory, times int) bool {
	if o.count == 0 || o.count > drawMax {
		return false
	}
	o.short, o.long, o.offered, o.elements = false, nil, false, []object.ElementRef{wholeSet}
	if o.doubt { // its number is enough to know the type
		o.doubt, o.offered, o.elements[0] = false, true, object.ElementRef{Count: true}
		return true
	}
	names, ok := m.Take(drawnAt)
	if !ok {
		return false
	}
	some := names.take(int(o.count) * times)
	if len(names.List) > 0 {
		m.Keep(drawnAt, names)
	}
	slices.SortFunc(some, bytes.Compare)
	o.offered, o.elements = true, make([]object.ElementRef, len(some))
	for i, name := range some {
		o.elements[i].Sub = object.Member(name)
	}
	return true
}

// Load lets the operation look at all members, however many they are.
func (o *Pop) Load() {
	o.short, o.long, o.offered, o.elements = false, nil, false, []object.ElementRef{{}}
}
