package command

import (
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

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
		return b, isWord(arg[1:], "")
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
		if s.first, s.last, ok = parseTwoInts(low, high); !ok {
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
		case withScores != nil && isWord(options[0], "withscores"):
			*withScores = true
		case len(options) > 2 && isWord(options[0], "limit"):
			var ok bool
			if s.offset, s.limit, ok = parseTwoInts(options[1], options[2]); !ok {
				return s, resp.ErrNotInteger
			}
			options = options[2:]
		case !f.forward && !s.reverse && isWord(options[0], "rev"):
			s.reverse = true
		case s.by == byAny && isWord(options[0], "bylex"):
			s.by = byLex
		case s.by == byAny && isWord(options[0], "byscore"):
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
func (f selecting) showing(args [][]byte, db uint8) (Op, resp.Value) {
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

// removing parses ZREMRANGEBYRANK and its like: https://redis.io/commands/zremrangebyrank
func (f selecting) removing(args [][]byte, db uint8) (Op, resp.Value) {
	s := selection{by: f.by, limit: -1}
	if err := s.parseRange(args[2], args[3]); err != "" {
		return nil, err.Value()
	}
	return onSelection(args[1], db, s, func(gone []zsetMember, k *object.KeyState, m *object.Mutation) resp.Value {
		dropZSet(m, 0, k, gone)
		return resp.Int(int64(len(gone)))
	}), resp.Value{}
}

// storeRange is ZRANGESTORE: https://redis.io/commands/zrangestore. Key 0 is the target, of any type; it may be the source too.
type storeRange struct {
	keyList
	part
}

func parseZRangeStore(args [][]byte, db uint8) (Op, resp.Value) {
	s, err := selecting{}.parse(args[2:], nil)
	if err != "" {
		return nil, err.Value()
	}
	o := &storeRange{part: newPart(s)}
	o.fill(args[1:3], 1, db)
	return o, resp.Value{}
}

// Reads implements Op.
func (o *storeRange) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.keys, Elements: o.elements(o.at(1))}
}

// Eval implements Op.
func (o *storeRange) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	from := &v.Keys[o.at(1)]
	if err := mismatch(from, object.TypeSortedSet); err != "" {
		return err.Value()
	}
	chosen, ok := o.members(from)
	if !ok {
		m.ReadMore()
		return resp.Value{}
	}
	return storeZSet(m, 0, &v.Keys[0], chosen)
}
