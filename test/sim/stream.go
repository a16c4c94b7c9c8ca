package sim

import (
	"slices"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/datatype/stream"
	"github.com/rondokv/rondo/resp"
	product "github.com/rondokv/rondo/server/command"
)

// The key of class stream has one consumer group. Only streamers act on it. The large trims call package stream directly, and the other
// commands are real.

// streamLog is what the whole world knows of the stream.
type streamLog struct {
	w       *world
	key     int
	tokens  map[stream.ID]uint64  // of every entry that was stored anywhere
	skipped map[stream.ID]*record // entries that a read has missed: see checkNoGap
	effects []streamEffect        // of every evaluation
	recent  stream.ID             // the id that a client was given last
	created bool                  // a client has created the group, or has found it
	ensured bool                  // so has the finale
	drained bool                  // the final reads of the group have ended
}

// streamEffect is what one evaluation did.
type streamEffect struct {
	rec       *record
	added     stream.ID
	floor     stream.ID
	deleted   stream.ID
	delivered []stream.ID
}

// streamer is a client of the stream.
type streamer struct{ visitor }

func (l *streamLog) start(w *world) {
	l.w, l.key = w, slices.IndexFunc(w.plan.keys, func(k keyPlan) bool { return k.class == classStream })
	if l.key < 0 {
		return
	}
	l.tokens, l.skipped = map[stream.ID]uint64{}, map[stream.ID]*record{}
	for i := range 4 {
		s := &streamer{visitor{w: l.w, key: l.key, r: w.plan.rng("streamer", i), ops: 100}}
		s.rest(nil)
	}
	l.startFollowers()
}

func (s *streamer) rest(last *record) {
	if last != nil && last.outcome == succeeded && last.commands[0].verb == verbXCreate {
		s.w.stream.created = true
	}
	s.pause(s.next)
}

func (s *streamer) next() {
	w := s.w
	if w.phase != chaos || s.ops == 0 {
		return
	}
	s.ops--
	cmd := command{key: s.key, verb: []verb{verbXAdd, verbXRead, verbXTrim, verbXDel, verbXLen}[s.r.pick([]int{55, 30, 3, 5, 7})]}
	switch cmd.verb {
	case verbXRead:
		cmd.n = int64(s.r.IntN(6))
		if !w.stream.created {
			cmd.verb = verbXCreate
		}
	case verbXTrim:
		cmd.n = int64(s.r.between(10, 80))
	case verbXDel:
		cmd.entry = w.stream.recent
	}
	if w.maySplit() && s.r.chance(0.03) {
		s.split(s.addOnBothSides)
	}
	s.sendAnywhere(cmd, s.rest)
}

// addOnBothSides lets two replicas add at the same instant, while one of them reads for the group.
func (s *streamer) addOnBothSides(a, b *node) {
	s.sendAtOne(a, command{verb: verbXAdd, key: s.key})
	s.sendAtOne(b, command{verb: verbXAdd, key: s.key})
	s.sendAtOne(a, command{verb: verbXRead, key: s.key})
}

const groupName = "g"

func (s speller) onStream(c *command) []product.Invocation {
	switch {
	case c.verb == verbXAdd:
		return s.call("xadd", "*", s.value(c), 1)
	case c.verb == verbXCreate:
		return s.callWith("xgroup|create", "create", s.key.name, groupName, 0, "mkstream")
	case c.verb == verbXRead && c.token>>3%4 == 0:
		return s.callWith("xreadgroup", "group", groupName, "a", "count", c.n, "streams", s.key.name, ">")
	case c.verb == verbXRead: // nobody acknowledges, so most reads leave no pending entries
		return s.callWith("xreadgroup", "group", groupName, "b", "count", c.n, "noack", "streams", s.key.name, ">")
	case c.verb == verbXDel:
		return s.call("xdel", c.entry)
	case c.verb == verbXTrim && c.n%2 == 0:
		return nil // see raiseFloor
	case c.verb == verbXTrim:
		return s.call("xtrim", "maxlen", c.n)
	case c.follows():
		return s.call("xrange", c.entry, "+")
	}
	return slices.Concat(s.call("xrange", "-", "+"), s.call("xlen"))
}

// streamOp is one command on the stream.
type streamOp struct {
	reader stream.Reader
	effect streamEffect
}

// judge is evaluation.judge for the stream.
func (o *streamOp) judge(e *evaluation) {
	c, s, log := &e.cmd, stream.Open(e.in, e.view, 0), &e.op.w.stream
	o.effect = streamEffect{rec: e.op.rec}
	ok := true
	switch {
	case c.verb == verbXAdd:
		e.compare(func(want *object.Mutation) resp.Value {
			o.effect.added, _ = s.NextID()
			s.Add(want, o.effect.added, [][]byte{e.speller.value(c), []byte("1")})
			return resp.BulkString(o.effect.added.String())
		})
	case c.verb == verbXDel:
		e.compare(func(want *object.Mutation) resp.Value {
			_, there := s.Entry(c.entry)
			if there {
				o.effect.deleted = c.entry
				s.Delete(want, c.entry)
			}
			return oneIf(there)
		})
	case c.verb == verbXTrim && e.real != nil:
		o.judgeTrim(e, s.Floor)
	case c.verb == verbXTrim:
		ok = o.raiseFloor(s, e.key, int(c.n), e.m)
	case c.verb == verbXRead:
		o.judgeDelivery(e, s)
	case c.verb == verbXCreate && hasGroup(e.key):
		e.mustReply(resp.Err("BUSYGROUP"))
	case c.verb == verbXCreate:
		e.mustReply(resp.OK())
	default:
		log.judgeRange(e)
	}
	if !ok {
		e.m.ReadMore()
		return
	}
	e.res.added = o.effect.added
	log.effects = append(log.effects, o.effect)
}

// judgeTrim checks that XTRIM leaves as many entries as it was asked to, and counts only the rows above the earlier floor.
func (o *streamOp) judgeTrim(e *evaluation, floor stream.ID) {
	left, trimmed := int64(e.key.Count(object.SubStreamEntry)), int64(0)
	for _, c := range e.changes() {
		if !c.DropElement || c.Sub[0] != object.SubStreamEntry {
			continue
		}
		left--
		if id := stream.IDOf(c.Sub[1:]); floor.Before(id) {
			o.effect.floor, trimmed = id, trimmed+1
		}
	}
	e.mustReply(resp.Int(trimmed))
	if left > e.cmd.n || trimmed > 0 && left < e.cmd.n {
		e.fail("trims %d entries, and leaves %d", trimmed, left)
	}
}

// raiseFloor keeps so many entries, and leaves the trimmed rows. XTRIM does that only in a stream that is too long for a simulation.
func (o *streamOp) raiseFloor(s *stream.Stream, k *object.KeyState, keep int, m *object.Mutation) bool {
	stored := k.Count(object.SubStreamEntry)
	if stored <= keep {
		return true
	}
	through, ok := o.reader.At(s, stored-keep-1)
	if ok {
		s.Trim(m, through)
		o.effect.floor = through
	}
	return ok
}

func hasGroup(k *object.KeyState) bool {
	_, found := k.Element(stream.GroupSub([]byte(groupName)))
	return found
}

// judgeDelivery records the ids in the reply of XREADGROUP for I34. They must be entries of the stream, and at most as many as were asked for.
func (o *streamOp) judgeDelivery(e *evaluation, s *stream.Stream) {
	switch {
	case !hasGroup(e.key):
		e.mustReply(resp.Err("NOGROUP"))
	case len(e.reply.Elems) == 2:
		o.effect.delivered = entryIDs(e.reply.Elems[1].Elems)
	default:
		e.mustReply(resp.NilArray())
	}
	e.res.entries = o.effect.delivered
	for i, id := range e.res.entries {
		if _, there := s.Entry(id); !there || e.cmd.n > 0 && int64(i) >= e.cmd.n {
			e.fail("delivers %v", e.res.entries)
		}
	}
}

// judgeRange records the ids in the reply of XRANGE, and checks that XLEN returns their number.
func (l *streamLog) judgeRange(e *evaluation) {
	entries := e.reply.Elems
	if !e.cmd.follows() {
		entries = e.reply.Elems[0].Elems
		l.w.totals.Checks[checkCounts]++
		if n := e.reply.Elems[1].Int; n != int64(len(entries)) {
			l.w.fail("I23 counts", l.key, "the stream shows %d entries, and its length is %d: %v", len(entries), n, e.op.rec)
		}
	}
	e.res.entries = entryIDs(entries)
}

func entryIDs(entries []resp.Value) (ids []stream.ID) {
	for _, entry := range entries {
		var id stream.ID
		ms, seq, _ := strings.Cut(entry.Elems[0].Str, "-")
		id.Ms, _ = strconv.ParseUint(ms, 10, 64) // I33 would miss an entry with a malformed id
		id.Seq, _ = strconv.ParseUint(seq, 10, 64)
		ids = append(ids, id)
	}
	return ids
}

// stored is I32 for an entry's row that a node stores: no id names two entries.
func (l *streamLog) stored(sub []byte, row *object.ElementRow) {
	if sub[0] != object.SubStreamEntry || row.Tombstone {
		return
	}
	e := stream.EntryOf(sub, row.Value)
	token, _ := lastToken(e.Fields()[0])
	l.w.totals.Checks[checkIDs]++
	// After a power cut only the clock keeps a lost id from being used again, and it cannot once the time was set back.
	reusable := l.w.totals.BatchesLost > 0 && l.w.plan.has(featureLazy) && row.Stamp.HLC.Era() > 0
	if was, ok := l.tokens[e.ID]; ok && was != token && !reusable {
		l.w.fail("I32 ids", l.key, "%v names the entries %x and %x", e.ID, was, token)
	}
	l.tokens[e.ID] = token
}

// finalVerb returns what the finale does with the stream. Once replicas have everything, it reads for the group until nothing changes.
func (l *streamLog) finalVerb(f *finale) verb {
	switch {
	case f.key != l.key || l.drained || l.w.plan.has(featureLazy) || !f.last.began && len(l.w.doc.Members) > 1:
		return verbGet
	case l.ensured:
		return verbXRead
	}
	return verbXCreate
}

// answered checks a command that succeeded.
func (l *streamLog) answered(rec *record) {
	res := &rec.results[0]
	switch v := rec.commands[0].verb; {
	case v == verbXAdd:
		l.recent = res.added
		l.checkNotSkipped(rec)
	case v == verbXCreate:
		l.ensured = l.ensured || rec.client < 0
	case v == verbXRead:
		l.drained = rec.client < 0 && !res.applied
	case rec.client >= 0:
		l.checkNoGap(rec, res.entries)
	default:
		l.checkEnd(res.entries)
	}
}

// removed returns up to where the stream may have been trimmed, and which entries may have been deleted.
func (l *streamLog) removed() (floor stream.ID, deleted map[stream.ID]bool) {
	deleted = map[stream.ID]bool{}
	for _, e := range l.effects {
		if e.rec.outcome != refused {
			floor, deleted[e.deleted] = stream.Later(floor, e.floor), true
		}
	}
	return floor, deleted
}

// checkEnd is I33 and I34. An evaluation counts unless its operation was refused: one with an unknown outcome may have trimmed, and what it has
// delivered is pending.
func (l *streamLog) checkEnd(shown []stream.ID) {
	w := l.w
	floor, deleted := l.removed()
	delivered := map[stream.ID]bool{}
	for _, e := range l.effects {
		if e.rec.outcome == refused {
			continue
		}
		if e.rec.outcome == succeeded && len(e.delivered) > 0 { // its other evaluations have delivered nothing
			e.delivered = e.rec.results[0].entries
		}
		for _, id := range e.delivered {
			delivered[id] = true
		}
	}
	for _, t := range w.keys[l.key].touched {
		if t.command().verb != verbXAdd || !t.rec.mustLast(w) {
			continue
		}
		w.totals.Checks[checkEntries]++
		if id := t.rec.results[0].added; floor.Before(id) && !deleted[id] && !slices.Contains(shown, id) {
			w.fail("I33 entries", l.key, "%v is gone, and nobody has trimmed or deleted it: %v", id, t.rec)
		}
	}
	for i := 0; l.drained && i < len(shown); i++ {
		if w.totals.Checks[checkGroup]++; !delivered[shown[i]] {
			w.fail("I34 group", l.key, "the group has not delivered %v", shown[i])
		}
	}
}
