package corecmd

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// rankFinder finds the ranks at which a range of scores or names begins and ends, without reading its members. Names have ranks only
// if all scores are equal, as Redis requires for a range of names.
type rankFinder struct {
	selection
	bounds [2][]byte // subs of the index by score; nil until the score of a range of names is known
	tries  int
}

// rankVerdict is the result of a rankFinder.
type rankVerdict uint8

const (
	ranksFound   rankVerdict = iota
	ranksLacking             // the finder has to read more
	ranksUseless             // the scores differ, or the ranks keep moving
)

func newRankFinder(s selection) *rankFinder {
	f := &rankFinder{selection: s}
	if s.by == byScore {
		f.bounds[0], f.bounds[1] = s.scoreBounds()
	}
	return f
}

func outermost(last bool) *object.Run {
	run := object.ByRank()
	run.Most, run.Last = 1, last
	return &run
}

// membersBefore returns the run that counts the members before a sub of the index.
func membersBefore(bound []byte) *object.Run {
	run := object.ByRank()
	run.To, run.Tally = bound, true
	return &run
}

// appendElements appends what the finder reads of a key.
func (f *rankFinder) appendElements(refs []object.ElementRef, key int) []object.ElementRef {
	for i, bound := range f.bounds {
		if f.by == byLex {
			refs = append(refs, object.ElementRef{Key: key, Run: outermost(i == 1)})
		}
		if bound != nil {
			refs = append(refs, object.ElementRef{Key: key, Run: membersBefore(bound)})
		}
	}
	return refs
}

// find returns the ranks of the range: from lo on, before hi.
func (f *rankFinder) find(k *object.KeyState) (lo, hi int64, _ rankVerdict) {
	if f.by == byLex {
		first, hasFirst := k.Ranked(outermost(false))
		last, hasLast := k.Ranked(outermost(true))
		switch {
		case !hasFirst || !hasLast:
			return 0, 0, f.retry()
		case len(first) == 0 || len(last) == 0:
			return 0, 0, ranksFound
		case !bytes.Equal(first[0].Row.Value, last[0].Row.Value):
			return 0, 0, ranksUseless
		}
		score := first[0].Row.Value
		f.bounds = [2][]byte{f.lowest.indexSub(score, false), f.highest.indexSub(score, true)}
	}
	from, hasFrom := k.Tally(membersBefore(f.bounds[0]))
	to, hasTo := k.Tally(membersBefore(f.bounds[1]))
	if !hasFrom || !hasTo {
		return 0, 0, f.retry()
	}
	return int64(from), int64(max(from, to)), ranksFound
}

func (f *rankFinder) retry() rankVerdict {
	f.tries++
	if f.tries > maxTries {
		return ranksUseless
	}
	return ranksLacking
}

// indexSub is sub for the index of members that all have one score.
func (b *nameBound) indexSub(score []byte, upper bool) []byte {
	if b.end > 0 {
		return object.ByRank().To
	}
	return object.IndexSub(score, b.sub(upper))
}

// farPage reads the members of a range behind a large offset, by their ranks.
type farPage struct {
	*rankFinder
	page *part // nil until the ranks are known
}

func (f *farPage) elements(key int) (refs []object.ElementRef) {
	if f.page != nil {
		refs = f.page.elements(key) // first, since a view answers from the first run that fits
	}
	return f.appendElements(refs, key)
}

// members returns the selected members in the order of the reply.
func (f *farPage) members(k *object.KeyState) ([]zsetMember, rankVerdict) {
	lo, hi, verdict := f.find(k)
	n := hi - lo - f.offset
	if f.limit >= 0 {
		n = min(n, f.limit)
	}
	if verdict != ranksFound || n <= 0 {
		return nil, verdict
	}
	first := lo + f.offset
	if f.reverse {
		first = hi - f.offset - n
	}
	if f.page == nil {
		f.page = new(part)
	}
	f.page.selection = selection{by: byIndex, first: first, last: first + n - 1}
	chosen, ok := f.page.members(k)
	if !ok {
		return nil, f.retry()
	}
	if f.reverse {
		slices.Reverse(chosen)
	}
	return chosen, ranksFound
}

// fewNames is up to how many members ZLEXCOUNT reads. It counts more members by their ranks.
const fewNames = 64

// nameCount is ZLEXCOUNT: https://redis.io/commands/zlexcount
type nameCount struct {
	command.OneKey
	command.Tally
	names part
	ranks *rankFinder // replaces names, unless it is nil
}

func countNames(args [][]byte, db uint8) (command.Op, resp.Value) {
	s := selection{by: byLex, limit: fewNames}
	if err := s.parseRange(args[2], args[3]); err != "" {
		return nil, err.Value()
	}
	if s.everyName() {
		return counting(object.TypeSortedSet)(args, db)
	}
	return &nameCount{OneKey: command.OnKey(args[1], db), names: newPart(s)}, resp.Value{}
}

// Reads implements Op.
func (o *nameCount) Reads() object.ReadSet {
	if o.ranks != nil {
		return object.ReadSet{Keys: o.Keys[:], Elements: o.ranks.appendElements(nil, 0)}
	}
	return object.ReadSet{Keys: o.Keys[:], Elements: o.names.elements(0)}
}

// Eval implements Op.
func (o *nameCount) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	o.LookUp(k)
	if err := command.Mismatch(k, object.TypeSortedSet); err != "" {
		return err.Value()
	}
	n, ok := o.count(k)
	if !ok {
		m.ReadMore()
	}
	return resp.Int(n)
}

func (o *nameCount) count(k *object.KeyState) (n int64, ok bool) {
	if o.ranks == nil {
		chosen, ok := o.names.members(k)
		if n = int64(len(chosen)); ok && n == o.names.limit {
			o.ranks = newRankFinder(o.names.selection)
			return 0, false
		}
		return n, ok
	}
	lo, hi, verdict := o.ranks.find(k)
	if verdict == ranksUseless {
		every := o.names.selection
		every.limit = -1
		o.names, o.ranks = newPart(every), nil
	}
	return hi - lo, verdict == ranksFound
}
