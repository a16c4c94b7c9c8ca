package corecmd

import (
	"math"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// removal is ZREMRANGEBYRANK and its variants: https://redis.io/commands/zremrangebyrank. If many members go and few stay, it reads only the
// members that stay, and replaces the key. It reads both kinds in turn, for about the same cost, until it has all of one kind.
type removal struct {
	command.OneKey
	gone  part
	kept  []part // the members on both sides of the range; nil while it reads gone
	probe int    // how many members each of these parts reads

	seenGone, seenKept weight // of the last reads, which were cut short
}

// firstGone is how many members of the range are read before their size is known.
const firstGone = 256

func (f selecting) removing(args [][]byte, db uint8) (command.Op, resp.Value) {
	s := selection{by: f.by, limit: -1, most: firstGone}
	if err := s.parseRange(args[2], args[3]); err != "" {
		return nil, err.Value()
	}
	return &removal{OneKey: command.OnKey(args[1], db), gone: newPart(s)}, resp.Value{}
}

// Reads implements Op.
func (o *removal) Reads() object.ReadSet {
	if o.kept == nil {
		return object.ReadSet{Keys: o.Keys[:], Elements: o.gone.elements(0)}
	}
	refs := append(o.kept[0].elements(0), o.kept[1].elements(0)...)
	return object.ReadSet{Keys: o.Keys[:], Elements: append(refs, object.ElementRef{Count: true})}
}

// Eval implements Op.
func (o *removal) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	if err := command.Mismatch(k, object.TypeSortedSet); err != "" {
		return err.Value()
	}
	step := o.drop
	if o.kept != nil {
		step = o.rewrite
	}
	removed, done := step(in, k, m)
	if !done {
		m.ReadMore()
	}
	return resp.Int(int64(removed))
}

// drop removes each member by itself, unless there are too many.
func (o *removal) drop(in *object.Input, k *object.KeyState, m *object.Mutation) (removed int, done bool) {
	gone, ok := o.gone.members(k)
	switch {
	case !ok:
		return 0, false
	case o.gone.most == 0 || len(gone) < o.gone.most:
		dropZSet(m, 0, k, gone)
		return len(gone), true
	case !mayRewrite(in):
		o.readGone(0)
		return 0, false
	}
	o.seenGone = weighMembers(gone)
	o.readOn(k)
	return 0, false
}

// rewrite replaces the key with the members that stay, unless they cost too much.
func (o *removal) rewrite(in *object.Input, k *object.KeyState, m *object.Mutation) (removed int, done bool) {
	if !mayRewrite(in) {
		o.readGone(0)
		return 0, false
	}
	all := weightOf(k)
	var kept []zsetMember
	for i, s := range o.outside(all.elements) {
		o.kept[i].selection = s
		some, ok := o.kept[i].members(k)
		if !ok {
			return 0, false
		}
		kept = append(kept, some...)
	}
	o.seenKept = weighMembers(kept)
	switch {
	case len(kept) >= o.probe:
		o.readOn(k)
	case rewrites(in, all.without(o.seenKept), o.seenKept):
		keepOnly(m, 0, k, len(kept), zsetElements(kept))
		return all.elements - len(kept), true
	default:
		o.readGone(0)
	}
	return 0, false
}

// readOn chooses the next read after one that was cut short.
func (o *removal) readOn(k *object.KeyState) {
	spent := o.seenGone.toRemove()
	affordable := spent / o.seenKept.scaled(1).toRewrite()
	switch {
	case spent < largeRemoval:
		o.readGone(max(largeRemoval/o.seenGone.scaled(1).toRemove()+1, o.gone.most+firstGone))
	case affordable <= o.probe:
		o.readGone(2 * o.gone.most)
	default:
		all := weightOf(k)
		o.probe, o.kept = min(affordable, max(nextProbe(all, o.seenGone, o.seenKept), o.probe+1)), nil
		for _, s := range o.outside(all.elements) {
			o.kept = append(o.kept, newPart(s))
		}
	}
}

// outside returns the selections of the members that stay, among n members.
func (o *removal) outside(n int) [2]selection {
	s := o.gone.selection
	s.most = o.probe
	return s.outside(n)
}

func weighMembers(members []zsetMember) weight {
	const typeAndScore = 1 + 8
	w := weight{elements: len(members)}
	for i := range members {
		w.bytes += len(members[i].name) + typeAndScore
	}
	return w
}

// readGone makes the next evaluation read up to so many members of the range; 0 for all.
func (o *removal) readGone(most int) {
	s := o.gone.selection
	s.most = most
	o.gone, o.kept = newPart(s), nil
}

// outside returns the selections before and behind an ascending selection, among n members.
func (s *selection) outside(n int) [2]selection {
	before, behind := *s, *s
	switch s.by {
	case byScore:
		before.low, before.high = scoreBound{score: math.Inf(-1)}, scoreBound{s.low.score, !s.low.exclusive}
		behind.low, behind.high = scoreBound{s.high.score, !s.high.exclusive}, scoreBound{score: math.Inf(1)}
	case byLex:
		before.lowest, before.highest = nameBound{end: -1}, nameBound{s.lowest.end, s.lowest.name, !s.lowest.exclusive}
		behind.lowest, behind.highest = nameBound{s.highest.end, s.highest.name, !s.highest.exclusive}, nameBound{end: 1}
	default:
		lo, hi := s.ranks(int64(n))
		before, behind = fromEnd(lo, false), fromEnd(int64(n)-hi, true)
		before.most, behind.most = s.most, s.most
	}
	return [2]selection{before, behind}
}
