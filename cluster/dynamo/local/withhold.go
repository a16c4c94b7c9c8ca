package local

import (
	"cmp"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// embargo keeps Writes at this node while a decisive vote is not durable. They may have rows of that vote's entries:
//
//	b  stores the vote and the rows of T, and sends them to c within a write at ONE
//	b  crashes, and loses the vote
//	c  leads with b's promise, and aborts T, of which it has rows
//
// Replies wait for the disk in any case, and a ballot of this node needs its own durable promise, or the leader's.
type embargo struct {
	until  uint64 // the batch of the latest vote
	writes []embargoed
}

type embargoed struct {
	Envelope
	until uint64
	batch uint64 // the latest batch when it was sent
}

// holds reports whether a message waits. Like all methods, it takes a nil embargo.
func (em *embargo) holds() bool { return em != nil && len(em.writes) > 0 }

// keeps reports whether a message has to wait, and keeps it if so.
func (em *embargo) keeps(e Envelope, durable, applied uint64) bool {
	if em == nil || em.until <= durable {
		return false
	}
	_, waits := e.Message.(*wire.Write)
	if waits {
		em.writes = append(em.writes, embargoed{e, em.until, applied})
	}
	return waits
}

// lift appends the messages that may leave now.
func (em *embargo) lift(dst []Envelope, durable uint64) []Envelope {
	if !em.holds() {
		return dst
	}
	n := 0
	for ; n < len(em.writes) && em.writes[n].until <= durable; n++ {
		dst = append(dst, em.writes[n].Envelope)
	}
	em.writes = slices.Delete(em.writes, 0, n)
	return dst
}

// dropAfter discards the messages of a batch that was refused.
func (em *embargo) dropAfter(applied uint64) {
	if em == nil {
		return
	}
	em.until = min(em.until, applied)
	em.writes = slices.DeleteFunc(em.writes, func(w embargoed) bool { return w.batch > applied })
}

// Embargoed reports whether a Write would have to wait.
func (o *Output) Embargoed() bool { return o.embargo != nil && o.embargo.until > o.Durable }

// EmbargoWrites keeps later Writes at this node until the batch of this step is durable.
func (o *Output) EmbargoWrites() {
	if o.embargo == nil {
		o.embargo = new(embargo)
	}
	o.embargo.until = o.Applied
}

const (
	// removalTimeouts is for how many operation timeouts the recovery of a pop may look for its receipt.
	removalTimeouts = 6
	// At maxRemovals the oldest removal is given up. At maxWithheld further messages are dropped.
	maxRemovals, maxWithheld = 4096, 1024
)

// Removals keeps the removal of a plain pop at its primary until another node has the pop's receipt. Otherwise the element could be lost:
//
//	a  pops x for c's client, and a broken link drops the Write and the reply
//	b  gets the removal of x without the receipt: by a repair, a read, a hint or a later write
//	a  dies
//	c  finds no receipt, and no element to renew
//
// So a message with such a removal waits until any node has answered the pop's Write, which is sent again meanwhile. A driver keeps the receipt
// of every Write that arrives, so a refusal counts too. A nil *removals has no pops.
type Removals struct {
	pending  []removal // by stamp; never empty
	withheld []withheld
}

// removal is a pop whose receipt only this node is known to have.
type removal struct {
	write  *wire.Write
	sentAt timing.Time
	dueAt  timing.Time // when the Write is sent again, if it is wanted
	until  timing.Time // the pop's recovery has ended by then
	wanted bool        // a message waits for it
}

type withheld struct {
	Envelope
	batch uint64 // the latest batch when it was sent
}

// WatchRemoval is called with the Write of a forwarded pop, before that is sent.
func (o *Output) WatchRemoval(now timing.Time, m *wire.Write, timeout timing.Time) {
	if o.Removals == nil {
		o.Removals = new(Removals)
	}
	rs := o.Removals
	if len(rs.pending) == maxRemovals {
		rs.pending = rs.pending[1:]
	}
	until := now + removalTimeouts*max(timeout, timing.SpreadTimeout)
	rs.pending = append(rs.pending, removal{write: m, sentAt: now, dueAt: now + timing.VoteAgainAfter, until: until})
}

// find returns the pending pop that has written a row; nil if there is none.
func (rs *Removals) find(r *wire.Row) *removal {
	var e object.ElementRow
	if len(r.Sub) == 0 || e.DecodeRow(r.Bytes) != nil {
		return nil
	}
	at, _ := slices.BinarySearchFunc(rs.pending, e.Stamp.HLC, func(p removal, h object.HLC) int { return cmp.Compare(p.write.Last, h) })
	if at == len(rs.pending) {
		return nil
	}
	if first := rs.pending[at].write.Stamp; first.HLC > e.Stamp.HLC || first.Node != e.Stamp.Node {
		return nil
	}
	return &rs.pending[at]
}

// Without returns the rows of a write without the removals of earlier pops. A busy queue would otherwise replicate only one pop in
// each round trip. REQUIRES: the write's reply promises nothing about the rows that it has only read.
func (rs *Removals) Without(rows []wire.Row) []wire.Row {
	if rs == nil {
		return rows
	}
	return slices.DeleteFunc(rows, func(r wire.Row) bool { return rs.find(&r) != nil })
}

// delays reports whether a message has a removal without its receipt, and marks each such removal as wanted.
func (rs *Removals) delays(message wire.Message) (delayed bool) {
	var receiptOf object.Stamp
	check := func(r *wire.Row) {
		if p := rs.find(r); p != nil && p.write.Stamp != receiptOf {
			p.wanted, delayed = true, true
		}
	}
	var rows []wire.Row
	var entries []*wire.Entry
	switch m := message.(type) {
	case *wire.Write:
		rows = m.Rows
		if m.Receipt != nil {
			receiptOf = m.Stamp
		}
	case *wire.WriteReply:
		rows = m.Rows
	case *wire.ReadReply:
		rows = m.Rows
	case *wire.Accept:
		entries = m.Entries
	case *wire.Promise:
		entries = m.Entries
	case *wire.Fetched:
		for i := range m.Rows {
			check(&m.Rows[i].Row)
		}
	}
	for i := range rows {
		check(&rows[i])
	}
	for _, e := range entries {
		for i := range e.Rows {
			check(&e.Rows[i])
		}
	}
	return delayed
}

// keeps reports whether a message has to wait, and keeps it if so.
func (rs *Removals) keeps(e Envelope, applied uint64) bool {
	if rs == nil || !rs.delays(e.Message) {
		return false
	}
	if len(rs.withheld) < maxWithheld {
		rs.withheld = append(rs.withheld, withheld{e, applied})
	}
	return true
}

// dropAfter discards the messages of a batch that was refused.
func (rs *Removals) dropAfter(applied uint64) {
	if rs != nil {
		rs.withheld = slices.DeleteFunc(rs.withheld, func(w withheld) bool { return w.batch > applied })
	}
}

// DueAt returns when TickRemovals has something to do; 0 for never.
func (rs *Removals) DueAt() timing.Time {
	if rs == nil {
		return 0
	}
	at := rs.pending[0].until
	for i := 0; i < len(rs.pending) && len(rs.withheld) > 0; i++ {
		if p := &rs.pending[i]; p.wanted {
			at = min(at, p.dueAt)
		}
	}
	return at
}

// endRemovals forgets some removals, and sends the messages that have waited only for those.
func (o *Output) endRemovals(ended func(removal) bool) {
	rs := o.Removals
	if rs == nil || !slices.ContainsFunc(rs.pending, ended) {
		return
	}
	waiting := rs.withheld
	rs.pending, rs.withheld = slices.DeleteFunc(rs.pending, ended), nil
	if len(rs.pending) == 0 {
		o.Removals = nil
	}
	for _, w := range waiting {
		o.emit(w.Envelope)
	}
}

// TickRemovals sends the Writes again for which messages wait.
func (o *Output) TickRemovals(now timing.Time) {
	o.endRemovals(func(p removal) bool { return p.until <= now })
	rs := o.Removals
	for i := 0; rs != nil && i < len(rs.pending) && len(rs.withheld) > 0; i++ {
		p := &rs.pending[i]
		if !p.wanted || p.dueAt > now {
			continue
		}
		p.dueAt = now + timing.RepeatPause(timing.VoteAgainAfter, now-p.sentAt)
		if rs.delays(p.write) { // it has an earlier removal, whose Write goes first
			continue
		}
		for owner, id := range o.en.Place.IDs {
			if owner != o.en.Place.Self {
				o.emit(Envelope{To: id, Message: p.write})
			}
		}
	}
}

// WriteAnswered is called when any node has answered a Write.
func (o *Output) WriteAnswered(id uint64) {
	o.endRemovals(func(pop removal) bool { return pop.write.ID == id })
}
