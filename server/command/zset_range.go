package command

import (
	"bytes"
	"math"
	"slices"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// part reads a selection of a sorted set and as little else as it can: a run of the index by score, or of the names. Names are compared
// whatever their scores are: Redis promises an order by name only where all scores are equal.
type part struct {
	selection
	run   object.Run // what it reads; with counts also how many members there are
	extra int        // how many members more than it needs, once it had too few
	tries int        // how often it had: after some it reads all
}

// near is up to how many members from an end are read to get at those behind them. The ranks of others need all members counted.
const near = 1000

// maxTries is how often a selection is read in part. Ranks in the middle move while somebody writes.
const maxTries = 6

func newPart(s selection) part {
	if s.everyName() {
		s.by, s.low.score, s.high.score = byScore, math.Inf(-1), math.Inf(1)
	}
	p := part{selection: s}
	p.run, _, _ = p.wanted(-1)
	return p
}

// elements returns what is read of a key.
func (p *part) elements(key int) []object.ElementRef {
	if p.tries > maxTries {
		return []object.ElementRef{liveRef(key)}
	}
	run := p.run
	if run.Most > 0 {
		run.Most += p.extra
	}
	refs := []object.ElementRef{{Key: key, Run: &run}}
	if p.countsBack() {
		refs = append(refs, object.ElementRef{Key: key, Count: true})
	}
	return refs
}

// countsBack reports whether one end of the range is a rank from the beginning and the other one from the end.
func (p *part) countsBack() bool { return p.by == byIndex && p.first < 0 != (p.last < 0) }

// wanted returns the run that the selection needs, how many of its members are left out, and whether the run is in the order of the reply. n is
// the number of all members, -1 where it is not known yet.
func (p *part) wanted(n int64) (run object.Run, skip int, inOrder bool) {
	switch p.by {
	case byScore:
		run = object.Run{From: object.ScoreBound(p.low.score, p.low.exclusive), To: object.ScoreBound(p.high.score, !p.high.exclusive), Last: p.reverse}
		run.Most = p.mostOfRange()
		return run, 0, true
	case byLex:
		run = object.Run{From: p.lowest.sub(false), To: p.highest.sub(true), Last: p.reverse, Most: p.mostOfRange()}
		return run, 0, true
	}
	run = object.ByRank()
	var from, most int64
	switch {
	case !p.countsBack() && p.first >= 0:
		from, most, run.Last, inOrder = p.first, p.last-p.first+1, p.reverse, true
	case !p.countsBack():
		from, most, run.Last = -(p.last + 1), p.last-p.first+1, !p.reverse
	case n < 0:
		from, most, run.Last = 0, 1, p.reverse
	default:
		lo, hi := p.ranks(n)
		from, most, inOrder = lo, hi-lo, !p.reverse
		if n-hi < lo {
			from, run.Last, inOrder = n-hi, true, p.reverse
		}
	}
	switch {
	case most <= 0 && p.last >= p.first && !p.countsBack() || most > math.MaxInt32: // all from there on
		most = 0
	case most <= 0:
		run.To = run.From // nothing
		return run, 0, inOrder
	}
	if from > near {
		run.Skip, run.Most = int(from), int(most)
		return run, 0, inOrder
	}
	if most > 0 {
		run.Most = int(from + most)
	}
	return run, int(from), inOrder
}

// mostOfRange returns how many members of the range have to be seen; 0 for all.
func (p *part) mostOfRange() int {
	if p.limit < 0 || p.offset < 0 || p.offset+p.limit < 0 || p.offset+p.limit > math.MaxInt32 {
		return 0
	}
	return int(max(p.offset+p.limit, 1))
}

// sub returns the bound of a run of members by name: upper says that the run ends there.
func (b *nameBound) sub(upper bool) []byte {
	switch {
	case b.end < 0:
		return []byte{object.SubZSetMember}
	case b.end > 0:
		return []byte{object.SubZSetMember + 1}
	}
	s := object.Ranked(b.name)
	if b.exclusive != upper {
		s = append(s, 0)
	}
	return s
}

// members returns the selected members in the order of the reply. It is false when the view has too few: then more is to be read.
func (p *part) members(k *object.KeyState) ([]zsetMember, bool) {
	if p.none {
		return nil, true
	}
	run, skip, inOrder := p.wanted(int64(k.Count(object.SubZSetMember)))
	if bytes.Compare(run.From, run.To) >= 0 {
		return nil, true
	}
	var chosen []zsetMember
	enough := false
	if p.by == byLex {
		if enough = k.Reaches(&run); enough {
			for sub, value := range k.InRun(&run) {
				if chosen = append(chosen, zsetMember{sub[1:], object.Score(value)}); len(chosen) == run.Most {
					break
				}
			}
		}
	} else {
		var found []*object.ElementState
		found, enough = k.Ranked(&run)
		found = found[min(skip, len(found)):]
		chosen = make([]zsetMember, 0, len(found))
		for _, e := range found {
			chosen = append(chosen, zsetMember{e.Sub[1:], object.Score(e.Row.Value)})
		}
	}
	if !enough {
		p.run, p.extra = run, max(2*p.extra, 8)
		p.tries++
		return nil, false
	}
	if !inOrder {
		slices.Reverse(chosen)
	}
	return p.limited(chosen), true
}

// selected is a command on the members that it selects.
type selected struct {
	oneKey
	tally
	part
	eval func(chosen []zsetMember, k *object.KeyState, m *object.Mutation) resp.Value
}

func onSelection(key []byte, db uint8, s selection, eval func([]zsetMember, *object.KeyState, *object.Mutation) resp.Value) *selected {
	return &selected{oneKey: onKey(key, db), part: newPart(s), eval: eval}
}

// Reads implements Op.
func (o *selected) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.keys[:], Elements: o.elements(0)}
}

// Eval implements Op.
func (o *selected) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	o.lookUp(k)
	if err := mismatch(k, object.TypeSortedSet); err != "" {
		return err.Value()
	}
	chosen, ok := o.members(k)
	if !ok {
		m.ReadMore()
		return resp.Value{}
	}
	return o.eval(chosen, k, m)
}

// position is ZRANK, ZREVRANK and ZCOUNT: how many members are before a place.
type position struct {
	oneKey
	tally
	member  []byte // its sub; nil for a range of scores
	reverse bool
	scored  bool // WITHSCORE
	run     object.Run
}

// ranking parses ZRANK and ZREVRANK: https://redis.io/commands/zrank
func ranking(reverse bool) Parser {
	return func(args [][]byte, db uint8) (Op, resp.Value) {
		switch {
		case len(args) > 4 && reverse:
			return nil, resp.WrongArity("zrevrank").Value()
		case len(args) > 4:
			return nil, resp.WrongArity("zrank").Value()
		case len(args) == 4 && !isWord(args[3], "withscore"):
			return nil, resp.ErrSyntax.Value()
		}
		o := &position{oneKey: onKey(args[1], db), member: object.Ranked(args[2]), reverse: reverse, scored: len(args) == 4, run: object.ByRank()}
		o.run.Most = 1 // of a small set all members are read at once; of others the score has to be known first
		return o, resp.Value{}
	}
}

// countScores parses ZCOUNT: https://redis.io/commands/zcount
func countScores(args [][]byte, db uint8) (Op, resp.Value) {
	p := part{selection: selection{by: byScore, limit: -1}}
	if err := p.parseRange(args[2], args[3]); err != "" {
		return nil, err.Value()
	}
	o := &position{oneKey: onKey(args[1], db)}
	o.run, _, _ = p.wanted(-1)
	o.run.Tally = true
	return o, resp.Value{}
}

// countNames parses ZLEXCOUNT: https://redis.io/commands/zlexcount
func countNames(args [][]byte, db uint8) (Op, resp.Value) {
	s := selection{by: byLex, limit: -1}
	if err := s.parseRange(args[2], args[3]); err != "" {
		return nil, err.Value()
	}
	if s.everyName() {
		return counting(object.TypeSortedSet)(args, db)
	}
	return onSelection(args[1], db, s, func(chosen []zsetMember, _ *object.KeyState, _ *object.Mutation) resp.Value {
		return resp.Int(int64(len(chosen)))
	}), resp.Value{}
}

// Reads implements Op.
func (o *position) Reads() object.ReadSet {
	run := o.run
	r := object.ReadSet{Keys: o.keys[:], Elements: []object.ElementRef{{Run: &run}}}
	if o.member != nil {
		r.Elements = append(r.Elements, object.ElementRef{Sub: o.member})
	}
	return r
}

// Eval implements Op.
func (o *position) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k, run := &v.Keys[0], o.run
	o.lookUp(k)
	if err := mismatch(k, object.TypeSortedSet); err != "" {
		return err.Value()
	}
	var score []byte
	if o.member != nil {
		var found bool
		switch score, found = k.Element(o.member); {
		case !found && o.scored:
			return resp.NilArray()
		case !found:
			return resp.Nil()
		}
		run = object.ByRank()
		run.To, run.Tally = object.IndexSub(score, o.member), true
	}
	n, ok := 0, bytes.Compare(run.From, run.To) >= 0
	if !ok {
		n, ok = k.Tally(&run)
	}
	if !ok {
		o.run = run
		m.ReadMore()
		return resp.Value{}
	}
	if o.reverse {
		n = k.Count(object.SubZSetMember) - 1 - n
	}
	if o.scored {
		return resp.Array(resp.Int(int64(n)), resp.Double(object.Score(score)))
	}
	return resp.Int(int64(n))
}
