package command

import (
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/stream"
	"github.com/rondokv/rondo/resp"
)

const (
	errTwoTrims      resp.Error = "ERR syntax error, MAXLEN and MINID options at the same time are not compatible"
	errMaxLenBelow   resp.Error = "ERR The MAXLEN argument must be >= 0."
	errLimitBelow    resp.Error = "ERR The LIMIT argument must be >= 0."
	errLimitAlone    resp.Error = "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy"
	errLimitNotRough resp.Error = "ERR syntax error, LIMIT cannot be used without the special ~ option"
	errNoTrim        resp.Error = "ERR syntax error, XTRIM must be called with a trimming strategy"
)

// maxDropped is up to how many rows a trim removes itself. A larger trim only raises the stream's floor, and the node purges the rows later.
const maxDropped = 1000

type trimBy uint8

const (
	trimNothing trimBy = iota
	trimByLength
	trimByID
)

// trimming is the options by which XADD and XTRIM trim. With ~ they trim as exactly as without, but take a LIMIT.
type trimming struct {
	by      trimBy
	rough   bool // ~
	limited bool
	limit   int64 // 0: none
	maxLen  int64
	minID   stream.ID
	policy  refPolicy
	chosen  bool // a policy was given
}

// readsGroups reports whether the command runs as a groupTrim.
func (t *trimming) readsGroups() bool { return t.by != trimNothing && t.policy != keepRefs }

// take reads an option from the start of args, and returns how many arguments it has; 0 for any other argument.
func (t *trimming) take(args [][]byte) (n int, bad resp.Error) {
	if policy, ok := parseRefPolicy(args[0]); ok && !t.chosen {
		t.policy, t.chosen = policy, true
		return 1, ""
	}
	if len(args) < 2 {
		return 0, ""
	}
	by := trimByID
	switch {
	case isWord(args[0], "limit"):
		t.limited = true
		t.limit, bad = parseNotNegative(args[1], errLimitBelow)
		return 2, bad
	case isWord(args[0], "maxlen"):
		by = trimByLength
	case !isWord(args[0], "minid"):
		return 0, ""
	}
	if t.by != trimNothing {
		return 0, errTwoTrims
	}
	if t.by, n = by, 2; len(args) > 2 && (isSign(args[1], '~') || isSign(args[1], '=')) {
		t.rough, n = args[1][0] == '~', 3
	}
	if by == trimByLength {
		t.maxLen, bad = parseNotNegative(args[n-1], errMaxLenBelow)
		return n, bad
	}
	var ok bool
	if t.minID, ok = parseStreamID(args[n-1], 0); !ok {
		return 0, errStreamID
	}
	return n, ""
}

func parseNotNegative(arg []byte, negative resp.Error) (int64, resp.Error) {
	switch n, ok := resp.ParseInt(arg); {
	case !ok:
		return 0, resp.ErrNotInteger
	case n < 0:
		return 0, negative
	default:
		return n, ""
	}
}

// check is called behind the last option. needed says that the command must trim.
func (t *trimming) check(needed bool) resp.Error {
	switch {
	case t.limit != 0 && t.by == trimNothing:
		return errLimitAlone
	case needed && t.by == trimNothing:
		return errNoTrim
	case t.limited && !t.rough:
		return errLimitNotRough
	}
	return ""
}

// below is the first rows under MINID: one more than a trim drops. It returns false if no id is below.
func (t *trimming) below() (stream.Range, bool) {
	through, ok := t.minID.Prev()
	return stream.Range{To: through, Most: maxDropped + 1}, ok && t.by == trimByID
}

// expect announces what plan reads of a stream that is trimmed with each new entry.
func (t *trimming) expect(r *stream.Reader) {
	if t.by != trimNothing {
		r.ExpectLength(2, false)
	}
	if g, ok := t.below(); ok {
		r.Expect(g)
	}
}

// trimPlan is what a trim changes.
type trimPlan struct {
	entries int         // how many it removes by the floor
	floor   stream.ID   // the last id of these entries
	drop    []stream.ID // the rows that go at once, with those of earlier trims
	// resumes says that earlier trims have left rows. The stream is then written in any case, so that the node resumes their purge.
	resumes bool
	// scattered are the entries that ACKED removes above the floor. They count as deleted, because stream.Reader.MayTrim must know of them.
	scattered []stream.ID
}

// plan decides what to trim once the entry added is there; zero if the command adds none. It returns false if the reader has lacked something.
func (t *trimming) plan(r *stream.Reader, k *object.KeyState, s *stream.Stream, added stream.ID) (p trimPlan, ok bool) {
	if t.by == trimNothing {
		return p, true
	}
	c, ok := t.count(r, k, s, added)
	if !ok {
		return p, false
	}
	return c.plan(r, s, added)
}

// trimCounts are numbers of a stream's entries.
type trimCounts struct {
	stored int // all rows
	hidden int // the rows that are trimmed already
	excess int // the entries to trim now
}

// count is the first half of plan.
func (t *trimming) count(r *stream.Reader, k *object.KeyState, s *stream.Stream, added stream.ID) (c trimCounts, ok bool) {
	c.stored = k.Count(object.SubStreamEntry)
	c.hidden, ok = r.Rank(s, s.Floor)
	if !ok || t.by == trimByLength && !r.MayTrim(s) {
		return c, false
	}
	c.excess, ok = t.excess(r, s, c, added)
	if t.limit > 0 {
		c.excess = int(min(int64(c.excess), t.limit))
	}
	return c, ok
}

// plan finds the ids for a trim of the first c.excess entries.
func (c trimCounts) plan(r *stream.Reader, s *stream.Stream, added stream.ID) (trimPlan, bool) {
	p, ok := trimPlan{entries: c.excess, resumes: c.hidden > 0}, true
	switch rows := min(c.hidden+p.entries, c.stored); {
	case rows == 0:
	case rows <= maxDropped:
		first, loaded := r.Stored(s, stream.Range{To: stream.MaxID(), Most: rows})
		for i := range first {
			p.drop, p.floor = append(p.drop, first[i].ID), first[i].ID
		}
		ok = loaded
	case p.entries > 0 && rows == c.stored:
		p.floor = s.Last
	case p.entries > 0:
		p.floor, ok = r.At(s, rows-1)
	}
	if c.hidden+p.entries > c.stored {
		p.drop, p.floor = append(p.drop, added), added
	}
	return p, ok
}

// excess returns how many entries are beyond MAXLEN or under MINID.
func (t *trimming) excess(r *stream.Reader, s *stream.Stream, rows trimCounts, added stream.ID) (n int, ok bool) {
	if !added.IsZero() && (t.by == trimByLength || added.Before(t.minID)) {
		n = 1
	}
	if t.by == trimByLength {
		return int(max(int64(n+rows.stored-rows.hidden)-t.maxLen, 0)), true
	}
	g, some := t.below()
	switch {
	case !some || !s.Floor.Before(g.To):
		return n, true
	case !g.To.Before(s.Last):
		return n + rows.stored - rows.hidden, true
	}
	first, ok := r.Stored(s, g)
	under := len(first)
	if under > maxDropped {
		under, ok = r.Rank(s, g.To)
	}
	return n + under - rows.hidden, ok
}

func (p *trimPlan) apply(s *stream.Stream, m *object.Mutation) {
	if s.Trim(m, p.floor); p.resumes {
		s.Create(m)
	}
	for _, id := range p.drop {
		s.Drop(m, id)
	}
	for _, id := range p.scattered {
		s.Delete(m, id)
	}
}

// parseXTrim parses XTRIM: https://redis.io/commands/xtrim
func parseXTrim(args [][]byte, db uint8) (Op, resp.Value) {
	t := new(trimming)
	for options := args[2:]; len(options) > 0; {
		n, bad := t.take(options)
		switch {
		case bad != "":
			return nil, bad.Value()
		case n == 0:
			return nil, resp.ErrSyntax.Value()
		}
		options = options[n:]
	}
	if bad := t.check(true); bad != "" {
		return nil, bad.Value()
	}
	if t.readsGroups() {
		return newGroupTrim(args[1], db, *t, (*groupTrim).xtrim), resp.Value{}
	}
	o := newOnStream(args[1], db, func(o *onStream, k *object.KeyState, s *stream.Stream, m *object.Mutation) (resp.Value, bool) {
		p, ok := t.plan(&o.reader, k, s, stream.ID{})
		if ok {
			p.apply(s, m)
		}
		o.trimmed = p.entries > 0
		return resp.Int(int64(p.entries)), ok
	})
	t.expect(&o.reader)
	o.reader.ExpectCount() // the reply depends on the number of entries
	return o, resp.Value{}
}
