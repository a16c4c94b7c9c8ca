package transfer

import (
	"bytes"
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/cluster/wire/audit"
	"github.com/rondokv/rondo/datatype/object"
)

// A sync sends no more questions while those under way weigh syncWindow. A question weighs the bytes that it or its answer may have.
const (
	syncWindow    = stepBytes
	compareWeight = syncWindow / maxAsks
	leafWeight    = stepBytes / leavesInStep
	pageWeight    = syncWindow / 4
)

// keySync merges the rows of one key at this node and a peer, in both directions. The peer answers as a Source, and keeps no state:
//
//	exchange the key row and the database row
//	unchecked ── Compare a root ── Compare its leaves ─┬─ both have rows ──> to fetch ── Fetch, merge ──> to offer
//	                                                   └─ the peer has none ───────────────────────────> to offer
//	to offer ── scan for rows that the peer lacks ──> to push ── Write
//
// Invariant: it keeps no row of this node between steps, except in a message that has its sending time. So a round can refuse every row
// from before its purge.
type keySync struct {
	*local.Env
	SyncOf
	began, endAt timing.Time

	walks   []*walk // nil until the sync has started
	toFetch []fetch
	toOffer []offer
	toPush  [][]byte // engine keys
	asks    []*syncAsk
	weight  int // of asks

	opening bool // the key row and the database row are being exchanged
	moved   bool // a replica has lacked a row
	failed  bool
}

// walk is a range of elements that is still to be compared. It shrinks from both ends.
type walk struct {
	object.Span
	back bool // the next question is about its last rows
}

func (w *walk) open() bool { return bytes.Compare(w.Lo, w.Hi) < 0 }

// fetch is a range in which the peer has other rows.
type fetch struct {
	object.Span
	weight int
}

// offer is a range in which the peer has only some rows. They are merged here.
type offer struct {
	object.Span
	theirs []wire.KeyedRow
}

// syncAsk is a question that is under way.
type syncAsk struct {
	m      wire.Message
	weight int
	tries  int
	due    timing.Time

	ranges rangeAsk // of a Compare
	tailOf *walk    // whose last rows a Compare is about; nil for other rows
}

var errBadAnswer = errors.New("transfer: the answer does not fit its question")

func (s *keySync) ended() bool {
	return s.failed || s.walks != nil && len(s.asks)+len(s.toFetch)+len(s.toOffer)+len(s.toPush) == 0 && !slices.ContainsFunc(s.walks, (*walk).open)
}

// advance asks until the window is full. Later stages come first, which limits the rows that wait between the stages.
func (s *keySync) advance(now timing.Time) {
	s.opening = s.opening && len(s.asks) > 0
	for !s.failed && !s.opening && s.weight < syncWindow {
		var err error
		switch {
		case s.walks == nil:
			err = s.start(now)
		case len(s.toPush) >= stepRows, len(s.toPush) > 0 && len(s.toOffer)+len(s.toFetch) == 0:
			err = s.push(now)
		case len(s.toOffer) > 0:
			err = s.offer()
		case len(s.toFetch) > 0:
			s.fetch(now, s.toFetch[0])
			s.toFetch = s.toFetch[1:]
		case slices.ContainsFunc(s.walks, (*walk).open):
			err = s.compareNext(now)
		default:
			return
		}
		s.failOn(err)
	}
}

func (s *keySync) failOn(err error) {
	if err != nil {
		s.failed = true
		s.Out.Event(local.Event{Kind: local.EventCorrupt, Peer: s.Peer, Ref: s.Ref, Err: err})
	}
}

// start exchanges the rows that may clear the elements, and plans the walks.
func (s *keySync) start(now timing.Time) error {
	owner := object.AppendRowKey(nil, s.Opts.Secret, s.Slot, s.Ref, nil)
	row, err := s.Peek(owner)
	var r object.KeyRow
	if err == nil && row != nil {
		err = r.DecodeRow(row)
	}
	if err != nil {
		return err
	}
	s.walks, s.toPush, s.opening = planWalks(owner, r.Summaries), [][]byte{owner}, true
	for _, key := range [][]byte{s.AppendDatabaseKey(nil, s.Ref.DB), owner} {
		s.fetch(now, fetch{object.Span{Lo: key, Hi: append(slices.Clip(key), 0)}, leafWeight})
	}
	return s.push(now)
}

// planWalks divides the elements of a key, so that each kind that this node has ends a walk. It leaves out index rows: a scan would pass all
// of them in one step.
func planWalks(owner []byte, own []object.Summary) (walks []*walk) {
	bound := func(kind byte) []byte { return append(slices.Clip(owner), kind) }
	from := byte(1)
	add := func(to byte) {
		if from < to {
			walks = append(walks, &walk{Span: object.Span{Lo: bound(from), Hi: bound(to)}, back: true})
		}
	}
	for kind := from; kind < 0xff; kind++ {
		switch {
		case object.InIndex(bound(kind)):
			add(kind)
		case slices.ContainsFunc(own, func(s object.Summary) bool { return s.Kind == kind }):
			add(kind + 1)
		default:
			continue
		}
		from = kind + 1
	}
	add(0xff)
	return walks
}

// compareNext asks about the last rows of a walk if these may differ, and else about the first rows. REQUIRES: a walk is open.
func (s *keySync) compareNext(now timing.Time) error {
	if i := slices.IndexFunc(s.walks, func(w *walk) bool { return w.back && w.open() }); i >= 0 {
		return s.compareTail(now, s.walks[i])
	}
	w := s.walks[slices.IndexFunc(s.walks, (*walk).open)]
	q, _, err := hashLeaves(s.Env, w.Span)
	if err != nil {
		return err
	}
	w.Lo = q.End()
	s.compare(now, rangeAsk{Question: q, root: len(q.Leaves) > 1}, nil)
	return nil
}

func (s *keySync) compareTail(now timing.Time, w *walk) error {
	tail, b := w.Span, questionBudget(s.Env)
	err := s.Host.ScanBack(w.Lo, w.Hi, func(key, row []byte) bool {
		if b.rows, b.bytes = b.rows-1, b.bytes-len(key)-len(row); !b.left() {
			tail.Lo = bytes.Clone(key)
		}
		return b.left()
	})
	if err != nil {
		return err
	}
	q, _, err := hashLeaves(s.Env, tail)
	if err != nil {
		return err
	}
	w.Hi, w.back = tail.Lo, false
	if rest := (&walk{Span: object.Span{Lo: q.End(), Hi: tail.Hi}}); rest.open() {
		s.walks = append(slices.DeleteFunc(s.walks, func(w *walk) bool { return !w.open() }), rest)
	}
	s.compare(now, rangeAsk{Question: q, root: len(q.Leaves) > 1}, w)
	return nil
}

func (s *keySync) compare(now timing.Time, r rangeAsk, tailOf *walk) {
	q := r.Question
	if r.root {
		q = q.Root()
	}
	m := &wire.Compare{Body: q.Append(nil)}
	s.ask(now, &syncAsk{m: m, weight: max(compareWeight, len(m.Body)), ranges: r, tailOf: tailOf})
}

func (s *keySync) fetch(now timing.Time, f fetch) {
	s.ask(now, &syncAsk{m: &wire.Fetch{From: f.Lo, To: f.Hi, Limit: uint32(f.weight)}, weight: f.weight})
}

// offer finds the rows that the peer lacks in the next range.
func (s *keySync) offer() error {
	o, hashes, theirs := &s.toOffer[0], newRowHashes(s.Env), map[uint64]bool{}
	for i := range o.theirs {
		r := &o.theirs[i]
		if err := hashes.one(s.KeyOf(nil, r), r.Bytes, func(_ []byte, _ *object.RowKey, hash uint64) { theirs[hash] = true }); err != nil {
			return err
		}
	}
	b := questionBudget(s.Env)
	next, err := hashes.each(o.Span, &b, func(key []byte, _ *object.RowKey, hash uint64) {
		if !theirs[hash] {
			s.toPush, s.moved = append(s.toPush, bytes.Clone(key)), true
		}
	})
	if o.Lo = next; bytes.Equal(next, o.Hi) {
		s.toOffer = slices.Delete(s.toOffer, 0, 1)
	}
	return err
}

// push sends the next rows that the peer lacks, with their key row and their database row.
func (s *keySync) push(now timing.Time) error {
	var page wire.Fetched
	size, err := (&namedRows{en: s.Env}).page(&page, s.toPush)
	if err != nil {
		return err
	}
	if page.Next == nil {
		s.toPush = nil
	} else {
		s.toPush = s.toPush[slices.IndexFunc(s.toPush, func(key []byte) bool { return bytes.Equal(key, page.Next) }):]
	}
	if len(page.Rows) == 0 {
		return nil
	}
	m := &wire.Write{Slot: s.Slot, Reason: wire.ReasonWriteBack, Rows: make([]wire.Row, len(page.Rows))}
	for i := range page.Rows {
		m.Rows[i] = page.Rows[i].Row
	}
	s.ask(now, &syncAsk{m: m, weight: max(size, leafWeight)})
	return nil
}

func (s *keySync) ask(now timing.Time, a *syncAsk) {
	*a.m.Head() = s.Out.Header(s.Out.NextID(), uint32(s.answerTime(a)/timing.Millisecond))
	s.asks, s.weight = append(s.asks, a), s.weight+a.weight
	s.send(now, a)
}

func (s *keySync) send(now timing.Time, a *syncAsk) {
	a.due = now + s.answerTime(a)
	a.tries++
	s.Out.Send(s.Peer, a.m)
	s.Agenda.Wake(a.due)
}

// answerTime doubles with each try, since the speed of the link is unknown.
func (s *keySync) answerTime(a *syncAsk) timing.Time {
	return (s.Opts.Limits.ReplayTimeout + timing.CarryTime(a.weight)) << a.tries
}

func (s *keySync) tick(now timing.Time) {
	s.failed = s.failed || s.endAt <= now || slices.ContainsFunc(s.asks, func(a *syncAsk) bool { return a.due <= now && a.tries == askTries })
	for _, a := range s.asks {
		if a.due <= now && !s.failed {
			s.send(now, a)
		}
	}
}

// answered removes and returns the question that a message answers; nil if there is none.
func (s *keySync) answered(from object.NodeID, h *wire.Header) *syncAsk {
	i := slices.IndexFunc(s.asks, func(a *syncAsk) bool { return a.m.Head().ID == h.ID })
	if i < 0 || from != s.Peer || h.Asker != s.Opts.Inc {
		return nil
	}
	a := s.asks[i]
	s.asks, s.weight = slices.Delete(s.asks, i, i+1), s.weight-a.weight
	return a
}

// take handles the answer to a question. It may make a batch.
func (s *keySync) take(now timing.Time, a *syncAsk, answer wire.Message) {
	switch m := answer.(type) {
	case *wire.Compared:
		if s.accepted(m.Head(), m.Status) {
			s.failOn(s.compared(now, a, m.Body))
		}
	case *wire.Fetched:
		if s.accepted(m.Head(), m.Status) {
			s.failOn(s.fetched(a, m))
		}
	case *wire.WriteReply:
		s.accepted(m.Head(), m.Status)
	}
}

// accepted reports whether the sync goes on after an answer. Any refusal ends it.
func (s *keySync) accepted(h *wire.Header, status wire.Status) bool {
	s.Out.Outdated(s.Peer, h, status)
	s.failed = s.failed || status != wire.StatusOK
	return !s.failed
}

// compared passes the leaves that differ to their next stage.
func (s *keySync) compared(now timing.Time, a *syncAsk, verdicts []byte) error {
	q := a.ranges.Question
	if a.ranges.root {
		q = q.Root()
	}
	if a.m.Kind() != wire.KindCompare || len(verdicts) != len(q.Leaves) {
		return errBadAnswer
	}
	if a.tailOf != nil && verdicts[0] != audit.Same {
		a.tailOf.back = true
	}
	if a.ranges.root && verdicts[0] == audit.Differs {
		s.compare(now, rangeAsk{Question: a.ranges.Question}, nil)
		return nil
	}
	for i, from := 0, q.From; i < len(verdicts); {
		n := 1 // adjacent leaves with the same verdict travel together
		for i+n < len(verdicts) && verdicts[i+n] == verdicts[i] {
			n++
		}
		leaves := object.Span{Lo: from, Hi: q.Leaves[i+n-1].End}
		switch verdicts[i] {
		case audit.Same:
		case audit.Empty:
			s.toOffer = append(s.toOffer, offer{Span: leaves})
		default:
			s.toFetch = append(s.toFetch, fetch{leaves, min(n*leafWeight, pageWeight)})
		}
		i, from = i+n, leaves.Hi
	}
	return nil
}

// fetched merges a page of the peer's rows.
func (s *keySync) fetched(a *syncAsk, m *wire.Fetched) error {
	asked, ok := a.m.(*wire.Fetch)
	if !ok || !fits(s.Env, asked, m) {
		return errBadAnswer
	}
	page := object.Span{Lo: asked.From, Hi: asked.To}
	if s.OutdatedRows(m.HLC) { // a round has run meanwhile, and may purge the tombstones that cover these rows
		s.failed = true
		return nil
	}
	if err := s.MergePage(m.Rows); err != nil {
		s.RollBack()
		return err
	}
	if s.opening {
		return nil
	}
	if len(m.Next) > 0 {
		page.Hi = m.Next
		s.toFetch = append(s.toFetch, fetch{object.Span{Lo: m.Next, Hi: asked.To}, pageWeight})
	}
	s.toOffer = append(s.toOffer, offer{page, m.Rows})
	return nil
}
