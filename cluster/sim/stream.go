package sim

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/stream"
)

// The key of class stream has one consumer group. Only streamers act on it, and they run the rules of package stream, as the commands do.

// streamLog is what the whole world knows of the stream.
type streamLog struct {
	w       *world
	key     int
	tokens  map[stream.ID]uint64  // of every entry that was stored anywhere
	skipped map[stream.ID]*record // entries that a read has missed: see checkNoGap
	effects []streamEffect        // of every evaluation
	recent  stream.ID             // the id that a client was given last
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

func (s *streamer) rest(*record) { s.pause(s.next) }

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

func groupSub() []byte { return []byte{object.SubStreamState, stream.SubGroup} }

// streamOp is one command on the stream.
type streamOp struct {
	reader stream.Reader
	effect streamEffect
}

func (o *streamOp) reads(at int, c *command) []object.ElementRef {
	if c.follows() {
		var tail stream.Reader
		tail.Expect(c.followed())
		return tail.Reads(nil, at)
	}
	refs := o.reader.Reads(nil, at)
	switch c.verb {
	case verbXRead:
		return append(refs, object.ElementRef{Key: at, Sub: groupSub()})
	case verbXDel:
		return append(refs, object.ElementRef{Key: at, Sub: stream.EntrySub(c.entry)})
	case verbXLen, verbGet:
		return append(refs, object.ElementRef{Key: at, Count: true})
	}
	return refs
}

// eval runs the only command of an operation.
func (o *streamOp) eval(of *op, in *object.Input, v *object.View, m *object.Mutation) {
	c, res, s := &of.rec.commands[0], &of.results[0], stream.Open(in, v, 0)
	o.effect = streamEffect{rec: of.rec}
	ok := true
	switch c.verb {
	case verbXAdd:
		o.effect.added, _ = s.NextID()
		s.Add(m, o.effect.added, [][]byte{c.value(of.w.plan.has(featureMixed) && of.w.plan.padded)})
	case verbXDel:
		if _, there := s.Entry(c.entry); there {
			o.effect.deleted = c.entry
			s.Delete(m, c.entry)
		}
	case verbXTrim:
		ok = o.trim(s, &v.Keys[0], int(c.n), m)
	case verbXRead:
		ok = o.readGroup(s, &v.Keys[0], int(c.n), m)
	default:
		res.entries, ok = o.list(of, s)
	}
	if !ok {
		m.ReadMore()
		return
	}
	res.added = o.effect.added
	of.w.stream.effects = append(of.w.stream.effects, o.effect)
}

// trim keeps so many entries. With an even number it leaves the trimmed rows, as a large trim does.
func (o *streamOp) trim(s *stream.Stream, k *object.KeyState, keep int, m *object.Mutation) bool {
	stored := k.Count(object.SubStreamEntry)
	if stored <= keep {
		return true
	}
	through, ok := o.reader.At(s, stored-keep-1)
	if !ok {
		return false
	}
	var rows []stream.Entry
	if keep%2 == 1 {
		if rows, ok = o.reader.Stored(s, stream.Range{To: through, Most: 50}); !ok {
			return false
		}
	}
	s.Trim(m, through)
	for _, e := range rows {
		s.Drop(m, e.ID)
	}
	o.effect.floor = through
	return true
}

func (o *streamOp) readGroup(s *stream.Stream, k *object.KeyState, most int, m *object.Mutation) bool {
	var p stream.Progress
	if row, ok := k.Element(groupSub()); ok {
		p, _, _ = stream.DecodeProgress(row)
	}
	was := p.Append(nil)
	entries, ok := p.Next(&o.reader, s, most)
	for _, e := range entries {
		o.effect.delivered = append(o.effect.delivered, e.ID)
	}
	if row := p.Append(nil); ok && !bytes.Equal(row, was) {
		m.SetElement(0, groupSub(), row)
	}
	return ok
}

// list returns the ids that show, and checks that the length is their number.
func (o *streamOp) list(of *op, s *stream.Stream) (ids []stream.ID, ok bool) {
	c := &of.rec.commands[0]
	if c.follows() {
		entries, ok := o.reader.Range(s, c.followed())
		return idsOf(entries), ok
	}
	n, counted := o.reader.Length(s)
	entries, ok := o.reader.Range(s, stream.Range{From: stream.ID{}, To: stream.MaxID()})
	if !ok || !counted {
		return nil, false
	}
	if of.w.totals.Checks[checkCounts]++; n != len(entries) {
		of.w.fail("I23 counts", of.w.stream.key, "the stream shows %d entries, and its length is %d: %v", len(entries), n, of.rec)
	}
	return idsOf(entries), true
}

func idsOf(entries []stream.Entry) (ids []stream.ID) {
	for _, e := range entries {
		ids = append(ids, e.ID)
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
	if was, ok := l.tokens[e.ID]; ok && was != token {
		l.w.fail("I32 ids", l.key, "%v names the entries %x and %x", e.ID, was, token)
	}
	l.tokens[e.ID] = token
}

// finalVerb returns what the finale does with the stream. Once replicas have everything, it reads for the group until nothing changes.
func (l *streamLog) finalVerb(f *finale) verb {
	if f.key == l.key && !l.drained && !l.w.plan.has(featureLazy) && (f.last.began || len(l.w.doc.Members) == 1) {
		return verbXRead
	}
	return verbGet
}

// answered checks a command that succeeded.
func (l *streamLog) answered(rec *record) {
	res := &rec.results[0]
	switch v := rec.commands[0].verb; {
	case v == verbXAdd:
		l.recent = res.added
		l.checkNotSkipped(rec)
	case rec.client >= 0:
		l.checkNoGap(rec, res.entries)
	case v == verbXRead:
		l.drained = !res.applied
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
