package streamcmd

import (
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/datatype/stream"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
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
	case command.IsWord(args[0], "limit"):
		t.limited = true
		t.limit, bad = parseNotNegative(args[1], errLimitBelow)
		return 2, bad
	case command.IsWord(args[0], "maxlen"):
		by = trimByLength
	case !command.IsWord(args[0], "minid"):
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
func parseXTrim(args [][]byte, db uint8) (command.Op, resp.Value) {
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

// maxRoughWalk limits the entries that ACKED with ~ and without LIMIT removes one by one. A backlog then cannot make an XADD too large.
const maxRoughWalk = 10_000

// groupTrim is a trim with DELREF or ACKED, during one run of a seeking operation.
type groupTrim struct {
	trimming
	rows    command.KeyRows
	stream  *stream.Stream
	groups  []group
	added   stream.ID       // by XADD; zero for XTRIM
	changes object.Mutation // not the operation's own, since the run may be discarded
}

// newGroupTrim returns an operation on a stream or a missing key.
func newGroupTrim(key []byte, db uint8, t trimming, eval func(*groupTrim) resp.Value) *command.Seeking {
	o := command.NewSeeking(key, db, func(r command.KeyRows) resp.Value {
		if err := command.Mismatch(r.State(), object.TypeStream); err != "" {
			return err.Value()
		}
		run := &groupTrim{trimming: t, rows: r, stream: r.Open(), groups: allGroups(r)}
		if r.Lacking() {
			return resp.Value{}
		}
		reply := eval(run)
		r.Writes = append(r.Writes, run.changes.Changes...)
		return reply
	}).WithEntries()
	o.EntryReader(0).ExpectLength(2, true)
	o.Asked = o.AppendReaders(nil)
	return o
}

func (t *groupTrim) xtrim() resp.Value { return resp.Int(int64(t.apply(t.planByPolicy()))) }

func (t *groupTrim) xadd(a *addEntry) resp.Value {
	if a.there && !t.rows.State().Exists() {
		return resp.Nil()
	}
	id, bad := a.nextID(t.stream)
	if bad != "" {
		return bad.Value()
	}
	if a.form == idGiven {
		t.rows.ByName(stream.EntrySub(id))
	}
	t.rows.Entries(func(r *stream.Reader) bool { return a.ready(r, t.stream, id) })
	t.added = id
	p := t.planByPolicy()
	t.stream.Add(&t.changes, id, a.fields)
	t.rows.Notify("xadd")
	t.apply(p)
	return idReply(id)
}

// apply returns how many entries it has removed.
func (t *groupTrim) apply(p trimPlan) int {
	p.apply(t.stream, &t.changes)
	removed := p.entries + len(p.scattered)
	if removed > 0 {
		t.rows.Notify("xtrim")
	}
	return removed
}

// read is keyRows.entries for a step that depends on all earlier reads.
func (t *groupTrim) read(step func(*stream.Reader) bool) {
	if !t.rows.Lacking() {
		t.rows.Entries(step)
	}
}

// planByPolicy decides what to trim. With DELREF, it also acknowledges these entries.
func (t *groupTrim) planByPolicy() (p trimPlan) {
	if t.policy == onlyAcked && len(t.groups) > 0 {
		return t.planAcked()
	}
	t.read(func(r *stream.Reader) (ok bool) {
		p, ok = t.plan(r, t.rows.State(), t.stream, t.added)
		return ok
	})
	if p.entries > 0 && !t.rows.Lacking() {
		t.ackThrough(stream.Earlier(p.floor, t.stream.Last)) // the added id may differ in the next run
	}
	return p
}

// ackThrough acknowledges the entries up to an id in all groups. As in Redis, an id whose entry was removed earlier stays pending.
func (t *groupTrim) ackThrough(last stream.ID) {
	first, _ := t.stream.Floor.Next()
	pending := make([][]stream.Pending, len(t.groups))
	for i := range t.groups { // first, because each scan looks through all earlier writes
		pending[i], _ = t.groups[i].selectPending(pendingFilter{from: first, to: last})
	}
	for i := range t.groups {
		for _, p := range pending[i] {
			if _, found := entryOf(t.rows, t.stream, p.ID); found {
				t.groups[i].dropPending(p)
			}
		}
	}
}

// planAcked selects the oldest entries that no group needs.
func (t *groupTrim) planAcked() (p trimPlan) {
	w := ackedWalk{passed: t.stream.Floor, last: stream.MaxID(), maxFloor: stream.MaxID()}
	for i := range t.groups {
		g := &t.groups[i]
		w.last, w.maxFloor = stream.Earlier(w.last, g.Last), stream.Earlier(w.maxFloor, g.DeliveredThrough(t.stream))
	}
	if below, ok := t.below(); ok {
		w.last = stream.Earlier(w.last, below.To)
		t.minID, _ = w.last.Next() // unread entries need not be counted
	}
	counts := t.countFor(&t.trimming)
	if w.wanted = counts.excess; w.wanted > maxDropped {
		t.skipAcked(&w)
	}
	if t.rough && !t.limited {
		w.wanted = min(w.wanted, maxRoughWalk)
	}
	t.walk(&w)
	counts.excess = w.leading
	t.read(func(r *stream.Reader) (ok bool) {
		p, ok = counts.plan(r, t.stream, t.added)
		return ok
	})
	p.scattered = w.scattered
	return p
}

func (t *groupTrim) countFor(options *trimming) (c trimCounts) {
	t.read(func(r *stream.Reader) (ok bool) {
		c, ok = options.count(r, t.rows.State(), t.stream, t.added)
		return ok
	})
	return c
}

// skipAcked selects the entries before the first pending id by their number, so that a large trim need not load them.
func (t *groupTrim) skipAcked(w *ackedWalk) {
	first, _ := w.passed.Next()
	end := stream.Earlier(stream.Earlier(w.last, w.maxFloor), t.stream.Last)
	span := pendingFilter{from: first, to: end, most: 1}
	for i := range t.groups {
		if pending, _ := t.groups[i].selectPending(span); len(pending) > 0 {
			end = stream.Earlier(end, pending[0].ID)
		}
	}
	if first.Before(end) {
		w.leading = t.countFor(&trimming{by: trimByID, minID: end, limit: int64(w.wanted)}).excess
		w.wanted -= w.leading
		w.passed, _ = end.Prev()
	}
}

// walk checks entries until enough are selected.
func (t *groupTrim) walk(w *ackedWalk) {
	for more := true; more && w.wanted > 0 && w.passed.Before(w.last); {
		from, _ := w.passed.Next()
		next := stream.Range{From: from, To: w.last, Most: max(w.wanted, 4*w.kept)} // each load repeats the run, so the loads grow
		var entries []stream.Entry
		t.read(func(r *stream.Reader) (ok bool) {
			entries, ok = r.Range(t.stream, next)
			return ok
		})
		pending := t.pendingAmong(entries)
		for i := range entries {
			e := &entries[i]
			w.pass(e.ID, pending[e.ID] || slices.ContainsFunc(t.groups, func(g group) bool { return g.Awaits(t.stream, e) }))
		}
		more = len(entries) == next.Most
	}
	if !t.added.IsZero() {
		w.pass(t.added, w.last.Before(t.added))
	}
}

// pendingAmong returns the ids in the range of some entries that are pending in any group.
func (t *groupTrim) pendingAmong(entries []stream.Entry) map[stream.ID]bool {
	if len(entries) == 0 {
		return nil
	}
	ids := make(map[stream.ID]bool)
	for i := range t.groups {
		for _, row := range t.rows.All(t.groups[i].PendingBetween(entries[0].ID, entries[len(entries)-1].ID)) {
			ids[stream.PendingID(row.Name)] = true
		}
	}
	return ids
}

// ackedWalk collects the entries that ACKED removes, in the order of their ids.
type ackedWalk struct {
	passed   stream.ID // the entries up to this id are decided
	last     stream.ID // the entries above this id stay
	maxFloor stream.ID // a higher floor could hide a late entry that a group has yet to deliver
	wanted   int       // how many more entries to select

	kept      int
	leading   int         // how many selected entries the floor can cover
	scattered []stream.ID // the other selected entries
}

func (w *ackedWalk) pass(id stream.ID, needed bool) {
	w.passed = id
	switch {
	case needed || w.wanted == 0:
		w.kept++
	case w.kept == 0 && !w.maxFloor.Before(id):
		w.leading, w.wanted = w.leading+1, w.wanted-1
	default:
		w.scattered, w.wanted = append(w.scattered, id), w.wanted-1
	}
}
