package transfer

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

const (
	// maxAsks is how many questions of an exchange may be under way.
	maxAsks = 8
	// askTries is how often a question is sent until the exchange is given up.
	askTries = 4
	// movePause is how long a transfer waits after something went wrong.
	movePause = 500 * timing.Millisecond
)

// exchange is a comparison of this node's rows with a peer's. What is done about what differs is the transfer's:
//
//	the finder compares ──> go through the pieces that differ, page by page ──> ended
type exchange struct {
	peer   object.NodeID
	finder finder  // nil: the pieces are known
	pieces []piece // of leaves that are being gone through
	asks   []*ask
	pages  []fetched // that are still to be merged: see regaining
}

// finder finds the rows in which this node and the peer of an exchange differ, and adds them to the exchange's pieces.
type finder interface {
	// ready reports whether find has something to do now.
	ready(*exchange) bool
	// find does one step's work. Its error says that this node cannot read its rows.
	find(*Transfers, timing.Time, *transfer) error
	// compared takes the body of the answer to an askTree. Its error says that the answer is malformed.
	compared(tr *Transfers, now timing.Time, t *transfer, a *ask, body []byte) error
	// ended reports whether nothing is left to do, once all questions are answered.
	ended() bool
}

// begin begins an exchange that compares all rows with a peer's.
func (tr *Transfers) begin(t *transfer, peer object.NodeID) {
	lo, hi := tr.Place.Bounds()
	t.x = &exchange{peer: peer, finder: &rangeFinder{next: lo, end: hi}}
}

func (x *exchange) canFind() bool { return x.finder != nil && x.finder.ready(x) }

func (x *exchange) canPage(does mover) bool {
	return len(x.pieces) > 0 && len(x.asks) < maxAsks && !does.waits(x)
}

func (x *exchange) ended() bool {
	return len(x.asks)+len(x.pieces)+len(x.pages) == 0 && (x.finder == nil || x.finder.ended())
}

// piece is a range of engine keys whose rows are to be gone through.
type piece struct {
	from, to []byte
	// When clearing: the last key row that was looked at, and up to where the peer's version clears its elements.
	key   []byte
	clear object.Stamp
}

// ask is a question of an exchange that is under way.
type ask struct {
	id    uint64
	m     wire.Message
	tries int
	due   timing.Time
	piece piece  // of a Fetch
	end   []byte // when clearing: up to where a page may go, or the key row that is asked for
	about askKind

	ranges  rangeAsk    // of a rangeFinder
	named   [][]byte    // the engine keys of an askNamed
	carries timing.Time // how much longer it may take for the rows that it carries
}

type askKind uint8

const (
	askTree   askKind = iota + 1 // Compare
	askPage                      // Fetch of a piece
	askKey                       // Fetch of the key row that a piece's first element belongs to
	askClears                    // Fetch of a database row
	askPush                      // Write of rows that the peer lacks
	askNamed                     // Compare that names rows, and is answered by a Fetched
)

// askPeer sends a question and waits for its answer.
func (tr *Transfers) askPeer(now timing.Time, x *exchange, a *ask, m func(wire.Header) wire.Message) {
	wait := tr.answerTime(a, 1)
	a.id, a.tries, a.due = tr.Out.NextID(), 1, now+wait
	a.m = m(tr.Out.Header(a.id, uint32(wait/timing.Millisecond)))
	x.asks = append(x.asks, a)
	tr.Out.Send(x.peer, a.m)
	tr.Agenda.Wake(a.due)
}

// answerTime is how long a question waits for its answer when it is sent for the nth time. It doubles each time, because the length of the answer
// and the speed of the link are unknown. Asked again too early, the peer sends the rows twice; given up too early, the move never ends.
func (tr *Transfers) answerTime(a *ask, n int) timing.Time {
	return (tr.Opts.Limits.ReplayTimeout + a.carries) << min(tr.active.slow+n-1, timing.MostPatience)
}

func (tr *Transfers) askFetch(now timing.Time, x *exchange, a *ask, from, to []byte) {
	tr.askPeer(now, x, a, func(h wire.Header) wire.Message {
		return &wire.Fetch{Header: h, From: from, To: to, Limit: stepBytes}
	})
}

// answered takes the question that an answer is for off the list; nil when there is none.
func (tr *Transfers) answered(from object.NodeID, h *wire.Header, about ...askKind) *ask {
	t := tr.active
	if c := tr.audit; c != nil && t != &c.t && h.Asker == tr.Opts.Inc {
		c.missed(from, h.ID)
	}
	if t == nil || t.x == nil || t.x.peer != from || h.Asker != tr.Opts.Inc {
		return nil
	}
	i := slices.IndexFunc(t.x.asks, func(a *ask) bool { return a.id == h.ID && slices.Contains(about, a.about) })
	if i < 0 {
		return nil
	}
	a := t.x.asks[i]
	t.x.asks = slices.Delete(t.x.asks, i, i+1)
	return a
}

// advance takes the exchange one piece of work further. It reports whether the exchange has ended.
func (tr *Transfers) advance(now timing.Time, t *transfer) (ended bool) {
	x := t.x
	switch {
	case x.canFind():
		if err := x.finder.find(tr, now, t); err != nil {
			tr.Out.Event(local.Event{Kind: local.EventCorrupt, Err: err})
			tr.giveUp(now, t)
		}
	case x.canPage(t.does):
		next := x.pieces[0]
		x.pieces = x.pieces[1:]
		t.does.page(tr, now, t, next)
	default:
		return x.ended()
	}
	return false
}

// ReceiveCompared passes an answer to the finder.
func (tr *Transfers) ReceiveCompared(now timing.Time, from object.NodeID, m *wire.Compared) {
	t := tr.active
	a := tr.answered(from, &m.Header, askTree, askNamed)
	if a == nil {
		return
	}
	if m.Status != wire.StatusOK {
		tr.refusedBy(now, t, &m.Header, m.Status, a)
		return
	}
	if err := t.x.finder.compared(tr, now, t, a, m.Body); err != nil {
		tr.giveUp(now, t)
	}
}

// ReceiveFetched takes a page.
func (tr *Transfers) ReceiveFetched(now timing.Time, from object.NodeID, m *wire.Fetched) {
	t := tr.active
	a := tr.answered(from, &m.Header, askPage, askKey, askClears, askNamed)
	if a == nil {
		return
	}
	gone := m.Status == wire.StatusNotCopied && t.role == Heal // that owner has lost these rows, too
	if m.Status != wire.StatusOK && !gone {
		tr.refusedBy(now, t, &m.Header, m.Status, a)
		return
	}
	if f, ok := t.x.finder.(*journalFinder); ok {
		f.took(tr, now, t, a, m)
		return
	}
	asked := a.m.(*wire.Fetch)
	if !fits(tr.Env, asked, m) {
		tr.Stats.Refused++
		tr.giveUp(now, t)
		return
	}
	t.does.took(tr, now, t, a, m)
}

// fits reports whether a page holds what was asked for: rows of the range in the order of their keys, and their anchors.
func fits(en *local.Env, asked *wire.Fetch, m *wire.Fetched) bool {
	last := asked.From
	var key []byte
	for i := range trimAnchors(m.Rows) {
		r := &m.Rows[i]
		key = en.KeyOf(nil, r)
		if c := bytes.Compare(key, last); c < 0 || c == 0 && i > 0 || bytes.Compare(key, asked.To) >= 0 {
			return false
		}
		last = key
	}
	if len(m.Next) == 0 {
		return true
	}
	return bytes.Compare(m.Next, last) > 0 && bytes.Compare(m.Next, asked.To) < 0
}

// refusedBy is for an answer that is a refusal. Where this node is behind, it waits for the ring that it will be given.
func (tr *Transfers) refusedBy(now timing.Time, t *transfer, h *wire.Header, s wire.Status, a *ask) {
	switch {
	case tr.Out.Outdated(t.x.peer, h, s):
		t.x.asks = append(t.x.asks, a)
	case t.role == Repair && s == wire.StatusUnable && tr.round.Abort():
		// The peer has damaged rows, and will not have healed them soon.
	case s == wire.StatusUnable && !slices.Contains(t.unaudited, t.x.peer):
		t.unaudited = append(t.unaudited, t.x.peer)
		tr.giveUp(now, t)
	default:
		tr.giveUp(now, t)
	}
}

// giveUp ends an exchange that cannot go on. After a pause another one begins, with another peer if there is one.
func (tr *Transfers) giveUp(now timing.Time, t *transfer) {
	t.last, t.x = t.x.peer, nil
	tr.pause(now, t)
}

func (tr *Transfers) pause(now timing.Time, t *transfer) {
	t.paused = now + movePause
	tr.Agenda.Wake(t.paused)
}

// Tick sends questions again that were not answered, and ends a pause.
func (tr *Transfers) Tick(now timing.Time) {
	t := tr.active
	if t == nil {
		return
	}
	if t.paused != 0 && t.paused <= now {
		t.paused = 0
	}
	if t.x == nil {
		return
	}
	for _, a := range t.x.asks {
		switch {
		case a.due > now:
		case a.tries == askTries:
			t.slow = min(t.slow+1, timing.MostPatience)
			tr.giveUp(now, t)
			return
		default:
			a.tries++
			a.due = now + tr.answerTime(a, a.tries)
			tr.Out.Send(t.x.peer, a.m)
		}
	}
}

// Wake lets the next tick come when a transfer needs it.
func (tr *Transfers) Wake() {
	t := tr.active
	if t == nil {
		return
	}
	if t.paused != 0 {
		tr.Agenda.Wake(t.paused)
	}
	if t.x != nil {
		for _, a := range t.x.asks {
			tr.Agenda.Wake(a.due)
		}
	}
}
