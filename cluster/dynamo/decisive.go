package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// maxDecisiveOwners is the largest number of owners of which two are a majority.
const maxDecisiveOwners = 3

// twoDecide reports whether the leader and any other owner are a majority.
func (pl *placement) twoDecide() bool {
	return len(pl.ids) > 1 && len(pl.ids) <= maxDecisiveOwners && len(pl.ring.Moving(pl.number)) == 0
}

// decisiveVote is a follower's vote that completes a majority, so the version is committed as soon as the vote is durable:
//
//	store the version and the rows ── durable ──> keep the receipts, ack, answer this node's clients
//
// The rows are never earlier in the log than the version, so a crash cannot leave them without it. offer.go has the leader's side.
type decisiveVote struct {
	voter   *voter
	leader  object.NodeID
	accept  *wire.Accept
	reply   *wire.Accepted
	entries []*wire.Entry // whose rows were stored with it
	one     [1]*wire.Entry
}

// decides reports whether this node's reply to an Accept is a decisive vote.
func (v *voter) decides(m *wire.Accept, reply *wire.Accepted) bool {
	return m.Decisive && reply.Promised == m.Version.Ballot && v.acceptor.Version() == m.Version && !v.en.lost.any()
}

// decide stores the rows of the next open entry. Entries may share keys, so each takes a step of its own.
func (v *voter) decide(now Time) {
	en, d := v.en, v.deciding
	if d == nil {
		return // the store has refused an earlier step
	}
	v.deciding, en.out.undo.vote, en.out.undo.replyTo = nil, d.accept, d.leader
	if e := v.acceptor.Open(); e != nil {
		if err := en.mergeRows(e.Slot, e.Rows); err != nil { // the leader's Write will meet the error again, and report it
			if v.lost != nil {
				return
			}
			v.accept(now, d.accept) // the version may have been in the discarded batch
			en.out.sendDurable(d.leader, d.reply)
			return
		}
		v.applied(e.Stamp, &e.Commit)
		if d.entries == nil {
			d.entries = d.one[:0]
		}
		d.entries = append(d.entries, e)
		en.out.embargoWrites()
	}
	switch {
	case v.acceptor.Open() != nil:
		v.deciding = d
		en.agenda.first(work{kind: workDecide})
	case en.out.applied > en.out.durable:
		en.out.hold(en.out.applied, held{waiter: d})
	default:
		d.onDurable(now, 0)
	}
}

// onDurable announces the vote. The ack leaves first, so that a client's next request finds the keys free.
func (d *decisiveVote) onDurable(now Time, _ uint64) {
	en := d.voter.en
	for _, e := range d.entries {
		en.keepReceipt(writeOf(d.accept.Header, e))
	}
	d.reply.Stored = true
	en.out.send(d.leader, d.reply)
	for _, r := range d.accept.Results {
		m := wire.ForwardReply{Header: d.accept.Header, Body: r.Body}
		m.ID, m.Asker = r.ID, r.Asker
		d.voter.forwarder.receiveForwardReply(now, d.leader, &m)
	}
}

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
