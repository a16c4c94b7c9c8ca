package dynamo

import (
	"cmp"
	"slices"

	"github.com/rondokv/rondo/cluster/register"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// offer is a decisive round at the leader. Its Accept replaces the Writes of the round's entries, and the ForwardReplies to the owners.
// An owner that votes without storing the rows, or refuses, gets these messages after all. decisive.go has the owner's side.
type offer struct {
	ops     *opTable
	id      uint64 // of the round
	sentAt  Time
	owners  []object.NodeID
	waiting nodeSet // the owners that were sent the Accept, and have not replied
	stored  nodeSet // the owners that have replied with Stored

	writes  []uint64 // the operations that count the acks for the entries' rows
	replies []*call  // whose ForwardReplies are withheld from waiting owners
	late    bool     // replies are not withheld any more
	room    int      // for the bytes of Results
}

// offers are the decisive rounds whose replies still matter, oldest first. They outlive their ballot.
type offers struct {
	co  runsOperations
	ops *opTable
	all []*offer
}

// offer implements follower.
func (tx *transactions) offer(now Time, h wire.Header) {
	p, o := tx.leader.proposer, tx.offers.add(now, h.ID)
	var accepts [maxDecisiveOwners]*wire.Accept
	for i, id := range o.owners {
		if i != tx.place.self && tx.leader.asks(id) {
			accepts[i] = p.Accept(i)
			accepts[i].Header, accepts[i].Decisive = h, true
			o.waiting |= 1 << i
		}
	}
	for _, e := range p.Proposals() {
		if e.State == register.Staged || e.Offer != 0 || e.Prepared() {
			continue
		}
		e.Offer = o.id
		if op := tx.ops.find(e.Op); op != nil && op.phase == proposing && tx.answersAtCommit(op.req) {
			o.addResults(accepts[:], op.req)
		}
	}
	for _, t := range tx.queue.tickets {
		if op := tx.ops.find(t.op); op != nil && op.awaitsOnly(p) {
			o.addResults(accepts[:], op.req)
		}
	}
	for i, m := range accepts {
		if m != nil {
			tx.out.send(o.owners[i], m)
		}
	}
}

// awaitsOnly reports whether the operation is a Prepare or a Check that succeeds with the latest round.
func (op *operation) awaitsOnly(p *register.Proposer) bool {
	if op.phase != confirming || op.txn.ballot != p.Ballot() || op.txn.round != p.Round() || op.txn.awaits != nil {
		return false
	}
	s := op.req.spanStep()
	return s != nil && (s.Kind == wire.StepPrepare || s.Kind == wire.StepCheck)
}

// addResults puts the replies of a request into the Accepts for the owners that have forwarded it. A write that publishes is left out:
// its messages and events must be sent before its client can send more.
func (o *offer) addResults(accepts []*wire.Accept, r *call) {
	for member := range r.each {
		i := slices.Index(o.owners, member.from.node)
		if i < 0 || accepts[i] == nil || o.room < 0 || member.needsDriver() {
			continue
		}
		needs, h := NeedsOf(member.Op), &member.from.header
		if needs.Notifies || needs.Effects != nil && needs.Effects.Concludes() {
			continue
		}
		body := needs.Forward.AppendReply(nil)
		o.room -= len(body) // the reply to a read in a batch can be far larger than the entry
		if o.room >= 0 {
			accepts[i].Results = append(accepts[i].Results, wire.Result{Asker: h.Asker, ID: h.ID, Body: body})
			member.offer = o
		}
	}
}

// answer sends the ForwardReply to a request that has succeeded, unless the Accept has taken its place, or still may.
func (o *offer) answer(r *call) {
	ot := o.ops
	switch i := slices.Index(o.owners, r.from.node); {
	case o.stored.has(i):
		ot.retire(r)
	case o.waiting.has(i) && !o.late:
		o.replies = append(o.replies, r)
		ot.agenda.wake(o.sentAt + voteAgainAfter)
	default:
		ot.out.letOut(held{message: ot.forwardReply(r)})
	}
}

func (os *offers) add(now Time, id uint64) *offer {
	os.prune(now)
	o := &offer{ops: os.ops, id: id, sentAt: now, owners: os.ops.place.ids, room: os.ops.opts.Limits.LongBytes}
	os.all = append(os.all, o)
	return o
}

// prune forgets the oldest rounds. An owner that has not replied by then gets hints from the operations.
func (os *offers) prune(now Time) {
	n := slices.IndexFunc(os.all, func(o *offer) bool { return o.waiting != 0 && now < o.sentAt+2*spreadTimeout || len(o.replies) > 0 })
	if n < 0 {
		n = len(os.all)
	}
	os.all = slices.Delete(os.all, 0, n)
}

func (os *offers) search(id uint64) (int, bool) {
	return slices.BinarySearchFunc(os.all, id, func(o *offer, id uint64) int { return cmp.Compare(o.id, id) })
}

// attach lets the replies to a round count for the operation that has the rows of one of its entries.
func (os *offers) attach(op *operation) {
	if i, ok := os.search(op.committed.entry.Offer); ok {
		o := os.all[i]
		op.committed.offered, op.committed.stored, o.writes = o.waiting, o.stored, append(o.writes, op.id)
	}
}

// receive takes an owner's reply to any round. Its missing replies to earlier rounds are probably lost.
func (os *offers) receive(now Time, from object.NodeID, m *wire.Accepted) {
	if m.Asker != os.ops.opts.Inc {
		return
	}
	end, _ := os.search(m.ID + 1)
	first := end
	for first > 0 && os.all[first-1].awaits(from) {
		first--
	}
	for _, o := range os.all[first:end] {
		os.settle(now, o, from, m.Stored && o.id == m.ID)
	}
}

func (o *offer) awaits(node object.NodeID) bool {
	i := slices.Index(o.owners, node)
	return i >= 0 && o.waiting.has(i)
}

// settle counts the rows of an owner, or sends it the messages that the Accept was to replace.
func (os *offers) settle(now Time, o *offer, owner object.NodeID, stored bool) {
	bit := nodeSet(1) << slices.Index(o.owners, owner)
	o.waiting &^= bit
	if stored {
		o.stored |= bit
	}
	for _, id := range o.writes {
		switch op := os.ops.find(id); {
		case op == nil:
		case stored:
			os.co.receiveWriteReply(now, owner, &wire.WriteReply{Header: wire.Header{ID: id}})
		default:
			os.ops.out.send(owner, op.replicate.sent)
		}
	}
	for _, r := range o.replies {
		if r.from.node != owner {
			continue
		}
		if !stored {
			os.ops.out.letOut(held{message: os.ops.forwardReply(r)})
		}
		os.ops.retire(r)
	}
	o.replies = slices.DeleteFunc(o.replies, func(r *call) bool { return r.from.node == owner })
}

// tick sends the withheld replies to owners that are slow, or have lost the Accept.
func (os *offers) tick(now Time) {
	for _, o := range os.all {
		if now < o.sentAt+voteAgainAfter {
			break
		}
		for _, r := range o.replies {
			os.ops.out.letOut(held{message: os.ops.forwardReply(r)})
		}
		o.replies, o.late = nil, true
	}
	os.prune(now)
}

func (os *offers) wake() {
	if i := slices.IndexFunc(os.all, func(o *offer) bool { return len(o.replies) > 0 }); i >= 0 {
		os.ops.agenda.wake(os.all[i].sentAt + voteAgainAfter)
	}
}

// mayBeAnswered reports whether a read without locks has to wait for an entry that was open when the read arrived. A follower may have
// answered the entry's client. A script waits for all such entries, since it may find more keys.
func (tx *transactions) mayBeAnswered(op *operation) bool {
	if op.req.locksKeys() {
		return false
	}
	var index refIndex
	isRead := func(k object.KeyRef) bool { return index.find(op.reads.Keys, k) >= 0 }
	return slices.ContainsFunc(tx.leader.proposer.Proposals(), func(e *register.Proposal) bool {
		return e.Offer != 0 && e.State != register.Applied && e.Stamp.HLC <= op.req.age.HLC && (op.reads.Open || slices.ContainsFunc(e.Keys, isRead))
	})
}

// mayShowPart reports whether a key may have rows of an entry that is still open here. A follower may have spread some of them.
func mayShowPart(k *object.KeyState, e *register.Proposal) bool {
	return e.Offer != 0 && k.Latest().HLC >= e.Stamp.HLC
}
