package multiread

import (
	"cmp"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Host is the node that runs a Read. No method may call the Read.
type Host interface {
	// Now reads the hybrid clock, which must have observed all replies.
	Now() object.HLC
	Alive(object.NodeID) bool
	// Send returns false if the message was not sent.
	Send(to object.NodeID, m wire.Message) bool
	// ReadOwn answers a request from this node's rows. If these are not durable yet, the host calls Read.OwnDurable later.
	ReadOwn(m *wire.MultiRead) (slots []wire.SlotReply, durable bool)
	// Hedge is that of dynamo.Pace.
	Hedge(questions int) bool
}

// Options are the parameters of a Read.
type Options struct {
	Self object.NodeID
	Inc  object.Incarnation
	Ring *ring.Ring
	// Number is unique among the reads of this incarnation: see NumberOf. It also spreads the reads over the replicas.
	Number uint64
	// Keys may repeat, but not within a Part that is evaluated.
	Keys   []object.KeyRef
	SlotOf func(object.KeyRef) object.Slot
	// Elements is nil, or has an item of wire.SlotRead.Elements for each key.
	Elements [][]byte
	// Primary returns a replica that is asked before all others; nil: this node is. Its result must depend only on the preference list.
	Primary func(object.Slot) object.NodeID
	// Level must be below LINEAR. Fallbacks never count.
	Level quorum.Level
	// Timeout is that of an operation.
	Timeout timing.Time
	// Patience is how long a node may take before other replicas are asked; 0: 10 ms.
	Patience timing.Time
	// Avoid is a node that is asked only if no other replica will do; 0: none.
	Avoid object.NodeID
	// HasRoom is that of object.Budget.
	HasRoom func(bytes int) bool
	// Sick reports whether a node is asked only if the level needs it.
	Sick func(object.NodeID) bool
	// Secret is that of object.Input.
	Secret *object.Secret
}

const (
	// windowKeys limits the keys that are asked for at once. A slot with more keys is left to a full operation.
	windowKeys = 256
	// patience is the default of Options.Patience, and the time between later ticks.
	patience = 10 * timing.Millisecond
	// roundBits is how many bits of a request's ID count the rounds of a read. Each window has two rounds at most in each pass.
	roundBits = 20
)

// NumberOf returns Options.Number of the read that a message's ID belongs to.
func NumberOf(id uint64) uint64 { return id >> roundBits }

// Read is one read of many slots.
type Read struct {
	// Slow is a node that other replicas have overtaken; 0: none.
	Slow object.NodeID

	host    Host
	opt     Options
	chooser chooser
	budget  object.Budget
	began   object.HLC // the clock before any row was read
	sent    object.HLC // the clock at the start of the pass. All its requests carry it
	rounds  uint64
	asked   int // how many requests have gone to peers
	recheck recheck

	keys     []object.KeyRef // sorted by slot
	places   []uint64        // for each of keys: its slot, and in the low half its index in Options.Keys
	elements [][]byte        // for each of keys, or empty
	slots    []slot
	window   window
	states   []keyState // by index in Options.Keys; nil until the first evaluation
}

type verdict uint8

const (
	open verdict = iota
	agreed
	left // to a full operation
)

// slot is the state of one slot. Its sets have a bit for each place on the preference list.
type slot struct {
	number   object.Slot
	verdict  verdict
	from, to int32  // in Read.keys
	first    uint64 // the replicas of the first round, which together meet the level
	same     uint64 // the replicas that durably have the digest
	digest   uint64
	states   []byte
	expires  int64 // the earliest expiry among its evaluated keys that had not passed, in ms; 0: none
}

// window is the slots that are being read.
type window struct {
	from, to      int // in Read.slots
	open          int
	began, tickAt timing.Time
	widened       bool       // all live replicas were asked
	requests      []nodeRead // that are not answered
}

type nodeRead struct {
	to      object.NodeID
	message *wire.MultiRead
	slots   []int32 // for each slot of the message, its index in Read.slots
}

// Start begins a read. It may be Done at once.
func Start(now timing.Time, host Host, o Options) *Read {
	r := &Read{host: host, opt: o, sent: host.Now(), budget: object.Budget{HasRoom: o.HasRoom}}
	r.began = r.sent
	r.chooser = newChooser(host, &r.opt)
	r.sortKeys()
	r.advance(now)
	return r
}

func (r *Read) sortKeys() {
	n := len(r.opt.Keys)
	r.keys, r.places, r.slots = make([]object.KeyRef, n), make([]uint64, n), make([]slot, 0, min(n, object.SlotCount))
	for i, k := range r.opt.Keys {
		r.places[i] = uint64(r.opt.SlotOf(k))<<32 | uint64(i)
	}
	slices.Sort(r.places)
	for i, place := range r.places {
		r.keys[i] = r.opt.Keys[uint32(place)]
		if i == 0 || place>>32 != r.places[i-1]>>32 {
			r.slots = append(r.slots, slot{number: object.Slot(place >> 32), from: int32(i)})
		}
		r.slots[len(r.slots)-1].to = int32(i + 1)
	}
	r.elements = make([][]byte, len(r.opt.Elements))
	for i := range r.elements {
		r.elements[i] = r.opt.Elements[uint32(r.places[i])]
	}
}

// Done reports whether the read has ended.
func (r *Read) Done() bool { return r.window.open == 0 }

// NextTick returns when a read that is not Done needs Tick.
func (r *Read) NextTick() timing.Time { return r.window.tickAt }

// advance begins the next window if the current window has ended.
func (r *Read) advance(now timing.Time) {
	for w := &r.window; w.open == 0; {
		if w.widened && len(w.requests) > 0 && w.requests[0].to != r.opt.Self && w.requests[0].message.ID != r.lastID() {
			r.Slow, r.opt.Avoid = w.requests[0].to, w.requests[0].to
		}
		from, to := w.to, w.to+1
		if from == len(r.slots) || r.budget.Err() != nil {
			w.requests = nil
			return
		}
		for to < len(r.slots) && r.slots[to].to-r.slots[from].from <= windowKeys {
			to++
		}
		*w = window{from: from, to: to, began: now, tickAt: now + min(cmp.Or(r.opt.Patience, patience), r.opt.Timeout/4)}
		r.rounds++
		r.readOwn()
		r.askPeers(func(s *slot) uint64 { return s.first })
	}
}

func (r *Read) lastID() uint64 { return r.opt.Number<<roundBits | r.rounds }

// readOwn chooses the replicas of the window's slots, and reads the slots that this node owns.
func (r *Read) readOwn() {
	w := &r.window
	r.chooser.forget()
	for i := w.from; i < w.to; i++ {
		s := &r.slots[i]
		if s.verdict != open {
			continue
		}
		w.open++
		if !r.recheck.ownOnly {
			s.first = r.chooser.fewest(s.number)
		}
		if s.first == 0 || s.to-s.from > windowKeys {
			r.decide(s, left)
		} else if s.first&r.chooser.bit(s.number, r.opt.Self) != 0 {
			r.want(0, r.opt.Self, i, s.states == nil)
		}
	}
	if len(w.requests) == 0 {
		return
	}
	own := w.requests[0]
	replies, durable := r.host.ReadOwn(own.message)
	r.compare(own, replies)
	if durable {
		w.requests = w.requests[:0]
		r.count(own)
	}
}

// askPeers sends one request to each peer that is among the given replicas of an open slot.
func (r *Read) askPeers(replicas func(*slot) uint64) {
	w, round := &r.window, len(r.window.requests)
	for i := w.from; i < w.to; i++ {
		s := &r.slots[i]
		if s.verdict != open {
			continue
		}
		set, states := replicas(s), s.states == nil
		for place, member := range r.chooser.list(s.number) {
			if id := object.NodeID(member); set>>place&1 != 0 && id != r.opt.Self {
				r.want(round, id, i, states)
				states = states && w.widened // any node of the second round may be the one that completes the level
			}
		}
	}
	for _, q := range w.requests[round:] {
		r.asked++
		sent := r.host.Send(q.to, q.message)
		if !sent {
			r.compare(q, nil)
		}
	}
}

// want adds slot i to the request for a node. The requests of the current round begin at index round.
func (r *Read) want(round int, to object.NodeID, i int, states bool) {
	w, s := &r.window, &r.slots[i]
	for round < len(w.requests) && w.requests[round].to != to {
		round++
	}
	if round == len(w.requests) {
		room := min(w.to-i, 1+(w.to-i)*r.opt.Ring.Replicas()/len(r.opt.Ring.Members()))
		m := &wire.MultiRead{Guarded: r.opt.Level.ReadsMajority(len(r.chooser.list(s.number)), r.opt.Ring), Slots: make([]wire.SlotRead, 0, room)}
		m.Header = wire.Header{
			Epoch: uint64(r.opt.Ring.Epoch()), HLC: r.sent, ID: r.lastID(), Asker: r.opt.Inc, Budget: uint32(1 + r.opt.Timeout/2/timing.Millisecond),
		}
		w.requests = append(w.requests, nodeRead{to: to, message: m, slots: make([]int32, 0, room)})
	}
	q := &w.requests[round]
	q.slots = append(q.slots, int32(i))
	read := wire.SlotRead{Slot: s.number, States: states, Keys: r.keys[s.from:s.to]}
	if len(r.elements) > 0 {
		read.Elements = r.elements[s.from:s.to]
	}
	q.message.Slots = append(q.message.Slots, read)
}

// Receive takes a peer's reply. Replies may be late or repeated.
func (r *Read) Receive(now timing.Time, from object.NodeID, m *wire.MultiReadReply) {
	if m.Asker != r.opt.Inc {
		return
	}
	if q, ok := r.window.take(from, m.ID); ok {
		r.compare(q, m.Slots)
		r.count(q)
		r.advance(now)
	}
}

// OwnDurable says that the rows are durable which Host.ReadOwn has read for the request with this ID.
func (r *Read) OwnDurable(now timing.Time, id uint64) {
	if q, ok := r.window.take(r.opt.Self, id); ok {
		r.count(q)
		r.advance(now)
	}
}

func (w *window) take(from object.NodeID, id uint64) (nodeRead, bool) {
	for i, q := range w.requests {
		if q.to == from && q.message.ID == id {
			w.requests = slices.Delete(w.requests, i, i+1)
			return q, true
		}
	}
	return nodeRead{}, false
}

// compare gives up the slots that a node has refused, or in which it differs from an earlier node.
func (r *Read) compare(q nodeRead, replies []wire.SlotReply) {
	for j, i := range q.slots {
		switch s := &r.slots[i]; {
		case s.verdict != open:
		case len(replies) != len(q.slots) || replies[j].Digest == 0:
			r.decide(s, left)
		case s.digest != 0 && s.digest != replies[j].Digest:
			r.decide(s, left)
		default:
			s.digest = replies[j].Digest
			if s.states == nil && len(replies[j].States) > 0 {
				s.states = replies[j].States
				r.budget.Take(len(s.states))
			}
		}
	}
}

// count counts a node toward the level, in the slots that compare has left open.
func (r *Read) count(q nodeRead) {
	for _, i := range q.slots {
		s := &r.slots[i]
		s.same |= r.chooser.bit(s.number, q.to)
		if s.verdict == open && s.states != nil && (s.first&^s.same == 0 || r.window.widened && r.chooser.enough(s.number, s.same)) {
			r.decide(s, agreed)
		}
	}
}

func (r *Read) decide(s *slot, v verdict) {
	s.verdict = v
	r.window.open--
}

// Tick asks the other replicas if a node is late. It ends the read when a window has used half the timeout, or a node that it waits for is down.
func (r *Read) Tick(now timing.Time) {
	w := &r.window
	if r.Done() || now < w.tickAt {
		return
	}
	end := w.began + r.opt.Timeout/2
	w.tickAt = min(now+patience, end)
	switch {
	case now >= end || slices.ContainsFunc(w.requests, func(q nodeRead) bool { return !r.chooser.alive(q.to) }):
		*w = window{}
	case !w.widened && (now >= w.began+r.opt.Timeout/4 || r.awaitsSick() || r.host.Hedge(1)):
		w.widened = true
		r.rounds++
		r.askPeers(func(s *slot) uint64 { return r.chooser.live(s.number) &^ s.first })
		r.advance(now)
	}
}

// awaitsSick reports whether a node that has turned sick has yet to answer. Later reads avoid that node, so a hedge needs no budget.
func (r *Read) awaitsSick() bool {
	return slices.ContainsFunc(r.window.requests, func(q nodeRead) bool { return r.opt.Sick(q.to) })
}
