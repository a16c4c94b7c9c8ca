package command

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/engine/object"
)

// An intersection has only members of its smallest source, and a difference only members of its first. That source is the base. It is read
// whole, and its members are looked up in each source that is much larger.

const (
	// smallSet is how many members of each source are read at first. So small sets need one round trip in a cluster.
	smallSet = 256
	// lookupRatio is how many times larger than the base a source must be for lookups to be cheaper than a scan.
	lookupRatio = 8
	// maxLookupRounds is how often the base may turn out to have new members before a source is read whole.
	maxLookupRounds = 4
)

// operand is what an intersection or a difference reads of one source: its first members, some members by name, or all.
type operand struct {
	key    int
	whole  bool
	subs   [][]byte // of the members that are looked up, sorted
	rounds int      // how often subs has grown
}

// operands are the distinct sources of an intersection or a difference, in the order of the arguments.
type operands struct {
	all      []operand
	kinds    []byte // of the elements that the command accepts
	subtract bool
}

func runOfKind(kind byte, most int) *object.Run {
	return &object.Run{From: []byte{kind}, To: []byte{kind + 1}, Most: most}
}

func memberCount(k *object.KeyState) int { return k.Count(elementKind(k.Type())) }

// reads returns the elements of the read set.
func (o *operands) reads() (refs []object.ElementRef) {
	for _, p := range o.all {
		switch {
		case p.whole:
			refs = append(refs, liveRef(p.key))
		case p.subs != nil:
			refs = append(refs, object.ElementRef{Key: p.key, Count: true}) // scores are added in the order of the sizes
			for _, sub := range p.subs {
				refs = append(refs, object.ElementRef{Key: p.key, Sub: sub})
			}
		default:
			for _, kind := range o.kinds {
				refs = append(refs, object.ElementRef{Key: p.key, Run: runOfKind(kind, smallSet)})
			}
		}
	}
	return refs
}

// looksUp reports whether the read set has names that were found in other rows.
func (o *operands) looksUp() bool {
	return slices.ContainsFunc(o.all, func(p operand) bool { return p.subs != nil })
}

// complete reports whether the view has all members of a source.
func (o *operands) complete(p *operand, k *object.KeyState) bool {
	if p.whole || p.subs != nil {
		return p.whole
	}
	return memberCount(k) < smallSet && !slices.ContainsFunc(o.kinds, func(kind byte) bool { return !k.Reaches(runOfKind(kind, 0)) })
}

// widen extends the read set if the view does not decide the result, and reports whether it has.
func (o *operands) widen(v *object.View) (widened bool) {
	base := &o.all[0]
	for i := 1; i < len(o.all) && !o.subtract; i++ {
		if p := &o.all[i]; memberCount(&v.Keys[p.key]) < memberCount(&v.Keys[base.key]) {
			base = p
		}
	}
	from := &v.Keys[base.key]
	size, known := memberCount(from), o.complete(base, from)
	for i := range o.all {
		p := &o.all[i]
		switch k := &v.Keys[p.key]; {
		case o.complete(p, k):
		case memberCount(k) <= lookupRatio*size || size > maxRun:
			p.whole, widened = true, true
		case known:
			widened = p.lookUp(from, elementKind(k.Type())) || widened
		}
	}
	return widened
}

// lookUp adds the members of the base to those that are read by name, and reports whether any was new.
func (p *operand) lookUp(base *object.KeyState, kind byte) bool {
	had := len(p.subs)
	for name := range base.Live(elementKind(base.Type())) {
		sub := append([]byte{kind}, name...)
		if _, asked := slices.BinarySearchFunc(p.subs[:had], sub, bytes.Compare); !asked {
			p.subs = append(p.subs, sub)
		}
	}
	if len(p.subs) == had {
		return false
	}
	slices.SortFunc(p.subs, bytes.Compare)
	p.rounds++
	p.whole = p.rounds > maxLookupRounds
	return true
}
