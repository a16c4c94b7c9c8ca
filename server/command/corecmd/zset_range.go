package corecmd

import (
	"bytes"
	"math"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// part reads a selection of a sorted set and as little else as it can: a run of the index by score, or of the names. Names are compared
// whatever their scores are: Redis promises an order by name only where all scores are equal.
type part struct {
	selection
	run   object.Run // what it reads; with counts also how many members there are
	extra int        // how many members more than it needs, once it had too few
	tries int        // how often it had: after some it reads all
	far   *farPage   // reads in place of run, unless it is nil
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
	if s.by != byIndex && s.offset > near {
		p.far = &farPage{rankFinder: newRankFinder(s)}
	}
	return p
}

// elements returns what is read of a key.
func (p *part) elements(key int) []object.ElementRef {
	if p.far != nil {
		return p.far.elements(key)
	}
	if p.tries > maxTries {
		return []object.ElementRef{command.LiveRef(key)}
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
	run, skip, inOrder = p.wantedWhole(n)
	if p.most > 0 && (run.Most == 0 || run.Most > skip+p.most) {
		run.Most = skip + p.most
	}
	return run, skip, inOrder
}

func (p *part) wantedWhole(n int64) (run object.Run, skip int, inOrder bool) {
	switch p.by {
	case byScore:
		run = object.Run{Last: p.reverse, Most: p.mostOfRange()}
		run.From, run.To = p.scoreBounds()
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

// scoreBounds returns the subs of the index between which a range of scores lies.
func (s *selection) scoreBounds() (from, to []byte) {
	return object.ScoreBound(s.low.score, s.low.exclusive), object.ScoreBound(s.high.score, !s.high.exclusive)
}

// mostOfRange returns how many members of the range have to be seen; 0 for all.
func (p *part) mostOfRange() int {
	if p.offset < 0 { // the reply is empty
		return 1
	}
	if p.limit < 0 || p.offset+p.limit < 0 || p.offset+p.limit > math.MaxInt32 {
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
	if p.far != nil {
		chosen, verdict := p.far.members(k)
		if verdict == ranksUseless {
			p.far = nil
		}
		return chosen, verdict == ranksFound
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
	command.OneKey
	command.Tally
	part
	eval func(chosen []zsetMember, k *object.KeyState, m *object.Mutation) resp.Value
}

func onSelection(key []byte, db uint8, s selection, eval func([]zsetMember, *object.KeyState, *object.Mutation) resp.Value) *selected {
	return &selected{OneKey: command.OnKey(key, db), part: newPart(s), eval: eval}
}

// Reads implements Op.
func (o *selected) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.Keys[:], Elements: o.elements(0)}
}

// Eval implements Op.
func (o *selected) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	o.LookUp(k)
	if err := command.Mismatch(k, object.TypeSortedSet); err != "" {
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
	command.OneKey
	command.Tally
	member  []byte // its sub; nil for a range of scores
	reverse bool
	scored  bool // WITHSCORE
	run     object.Run
}

// ranking parses ZRANK and ZREVRANK: https://redis.io/commands/zrank
func ranking(reverse bool) command.Parser {
	return func(args [][]byte, db uint8) (command.Op, resp.Value) {
		switch {
		case len(args) > 4 && reverse:
			return nil, resp.WrongArity("zrevrank").Value()
		case len(args) > 4:
			return nil, resp.WrongArity("zrank").Value()
		case len(args) == 4 && !command.IsWord(args[3], "withscore"):
			return nil, resp.ErrSyntax.Value()
		}
		o := &position{OneKey: command.OnKey(args[1], db), member: object.Ranked(args[2]), reverse: reverse, scored: len(args) == 4, run: object.ByRank()}
		o.run.Most = 1 // of a small set all members are read at once; of others the score has to be known first
		return o, resp.Value{}
	}
}

// countScores parses ZCOUNT: https://redis.io/commands/zcount
func countScores(args [][]byte, db uint8) (command.Op, resp.Value) {
	p := part{selection: selection{by: byScore, limit: -1}}
	if err := p.parseRange(args[2], args[3]); err != "" {
		return nil, err.Value()
	}
	o := &position{OneKey: command.OnKey(args[1], db)}
	o.run, _, _ = p.wanted(-1)
	o.run.Tally = true
	return o, resp.Value{}
}

// Reads implements Op.
func (o *position) Reads() object.ReadSet {
	run := o.run
	r := object.ReadSet{Keys: o.Keys[:], Elements: []object.ElementRef{{Run: &run}}}
	if o.member != nil {
		r.Elements = append(r.Elements, object.ElementRef{Sub: o.member})
	}
	return r
}

// Eval implements Op.
func (o *position) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k, run := &v.Keys[0], o.run
	o.LookUp(k)
	if err := command.Mismatch(k, object.TypeSortedSet); err != "" {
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

type selectBy uint8

const (
	byAny selectBy = iota // not said yet
	byIndex
	byScore
	byLex
)

// selection is a part of a sorted set: a range of ranks, of scores or of names, from either end, and of it so many members.
type selection struct {
	by            selectBy
	reverse       bool
	first, last   int64 // ranks, from the end where they are negative; with reverse they count from the end
	low, high     scoreBound
	lowest        nameBound
	highest       nameBound
	offset, limit int64 // a negative limit is none; a negative offset leaves nothing
	none          bool  // it takes nothing
	most          int   // it ends after so many members, from either end; 0: never
}

type scoreBound struct {
	score     float64
	exclusive bool
}

// parseScoreBound reads "1.5", "(1.5" or "-inf".
func parseScoreBound(arg []byte) (b scoreBound, ok bool) {
	if len(arg) > 0 && arg[0] == '(' {
		b.exclusive, arg = true, arg[1:]
	}
	b.score, ok = resp.ParseBound(arg)
	return b, ok
}

// nameBound is "[name", "(name", "-" before all names or "+" behind them.
type nameBound struct {
	end       int // -1 for "-", 1 for "+"
	name      []byte
	exclusive bool
}

func parseNameBound(arg []byte) (b nameBound, ok bool) {
	if len(arg) == 0 {
		return b, false
	}
	switch arg[0] {
	case '[', '(':
		return nameBound{name: arg[1:], exclusive: arg[0] == '('}, true
	case '-', '+':
		b = nameBound{end: 1, exclusive: true}
		if arg[0] == '-' {
			b.end = -1
		}
		return b, command.IsWord(arg[1:], "")
	}
	return b, false
}

// parseRange reads the two ends of the range, the lower one first.
func (s *selection) parseRange(low, high []byte) resp.Error {
	var ok, ok2 bool
	switch s.by {
	case byScore:
		s.low, ok = parseScoreBound(low)
		s.high, ok2 = parseScoreBound(high)
		if !ok || !ok2 {
			return resp.ErrMinMaxFloat
		}
	case byLex:
		s.lowest, ok = parseNameBound(low)
		s.highest, ok2 = parseNameBound(high)
		if !ok || !ok2 {
			return resp.ErrLexRange
		}
	default:
		if s.first, s.last, ok = command.ParseTwoInts(low, high); !ok {
			return resp.ErrNotInteger
		}
	}
	return ""
}

// everyName reports whether the selection is by name and takes every name. Then it is one by rank, as it comes out in Redis.
func (s *selection) everyName() bool { return s.by == byLex && s.lowest.end < 0 && s.highest.end > 0 }

// limited applies LIMIT to the members of a range.
func (s *selection) limited(chosen []zsetMember) []zsetMember {
	if s.by == byIndex {
		return chosen
	}
	if s.offset < 0 || s.offset >= int64(len(chosen)) {
		return nil
	}
	chosen = chosen[s.offset:]
	if s.limit >= 0 && s.limit < int64(len(chosen)) {
		chosen = chosen[:s.limit]
	}
	return chosen
}

// ranks returns which of n members a range of ranks is: those from lo on, before hi.
func (s *selection) ranks(n int64) (lo, hi int64) {
	from, to := span{s.first, s.last}.of(int(n))
	if s.reverse {
		return n - int64(to), n - int64(from)
	}
	return int64(from), int64(to)
}

// selecting is a form of ZRANGE: what its name says of the range.
type selecting struct {
	by      selectBy
	forward bool // the name says that the order is ascending
	reverse bool
}

// parse reads "key min max" and the options behind them. withScores is nil where there is no such option.
func (f selecting) parse(args [][]byte, withScores *bool) (selection, resp.Error) {
	s := selection{by: f.by, reverse: f.reverse, limit: -1}
	for options := args[3:]; len(options) > 0; options = options[1:] {
		switch {
		case withScores != nil && command.IsWord(options[0], "withscores"):
			*withScores = true
		case len(options) > 2 && command.IsWord(options[0], "limit"):
			var ok bool
			if s.offset, s.limit, ok = command.ParseTwoInts(options[1], options[2]); !ok {
				return s, resp.ErrNotInteger
			}
			options = options[2:]
		case !f.forward && !s.reverse && command.IsWord(options[0], "rev"):
			s.reverse = true
		case s.by == byAny && command.IsWord(options[0], "bylex"):
			s.by = byLex
		case s.by == byAny && command.IsWord(options[0], "byscore"):
			s.by = byScore
		default:
			return s, resp.ErrSyntax
		}
	}
	if s.by == byAny {
		s.by = byIndex
	}
	switch {
	case s.limit != -1 && s.by == byIndex:
		return s, resp.ErrLimitByRank
	case withScores != nil && *withScores && s.by == byLex:
		return s, resp.ErrScoresByLex
	}
	low, high := args[1], args[2]
	if s.reverse && s.by != byIndex {
		low, high = high, low
	}
	return s, s.parseRange(low, high)
}

// showing parses ZRANGE and its like: https://redis.io/commands/zrange
func (f selecting) showing(args [][]byte, db uint8) (command.Op, resp.Value) {
	scores := false
	s, err := f.parse(args[1:], &scores)
	if err != "" {
		return nil, err.Value()
	}
	if s.everyMember() {
		return showWhole(args[1], db, s.reverse, scores), resp.Value{}
	}
	return onSelection(args[1], db, s, func(chosen []zsetMember, _ *object.KeyState, _ *object.Mutation) resp.Value {
		return zsetReply(chosen, scores)
	}), resp.Value{}
}

// storeRange is ZRANGESTORE: https://redis.io/commands/zrangestore. Key 0 is the target, of any type; it may be the source too.
type storeRange struct {
	command.KeyList
	part
}

func parseZRangeStore(args [][]byte, db uint8) (command.Op, resp.Value) {
	s, err := selecting{}.parse(args[2:], nil)
	if err != "" {
		return nil, err.Value()
	}
	o := &storeRange{part: newPart(s)}
	o.Fill(args[1:3], 1, db)
	return o, resp.Value{}
}

// Reads implements Op.
func (o *storeRange) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.Keys, Elements: o.elements(o.At(1))}
}

// Eval implements Op.
func (o *storeRange) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	from := &v.Keys[o.At(1)]
	if err := command.Mismatch(from, object.TypeSortedSet); err != "" {
		return err.Value()
	}
	chosen, ok := o.members(from)
	if !ok {
		m.ReadMore()
		return resp.Value{}
	}
	return storeZSet(m, 0, &v.Keys[0], chosen)
}
