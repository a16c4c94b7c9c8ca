package txn

import (
	"cmp"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/coord"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/register"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// decisiveVote is a follower's vote that completes a majority, so the version is committed as soon as the vote is durable:
//
//	store the version and the rows ── durable ──> keep the receipts, ack, answer this node's clients
//
// The rows are never earlier in the log than the version, so a crash cannot leave them without it. An offer is the leader's side.
type decisiveVote struct {
	voter   *Voter
	leader  object.NodeID
	accept  *wire.Accept
	reply   *wire.Accepted
	entries []*wire.Entry // whose rows were stored with it
	one     [1]*wire.Entry
}

// decides reports whether this node's reply to an Accept is a decisive vote.
func (v *Voter) decides(m *wire.Accept, reply *wire.Accepted) bool {
	return m.Decisive && reply.Promised == m.Version.Ballot && v.acceptor.Version() == m.Version && !v.en.Lost.Any()
}

// Decide stores the rows of the next open entry. Entries may share keys, so each takes a step of its own.
func (v *Voter) Decide(now timing.Time) {
	en, d := v.en, v.deciding
	if d == nil {
		return // the store has refused an earlier step
	}
	v.deciding, en.Out.Undo.Vote, en.Out.Undo.ReplyTo = nil, d.accept, d.leader
	if e := v.acceptor.Open(); e != nil {
		if err := en.MergeEntry(e, nil); err != nil { // the leader's Write will meet the error again, and report it
			if v.lost != nil {
				return
			}
			v.accept(now, d.accept) // the version may have been in the discarded batch
			en.Out.SendDurable(d.leader, d.reply)
			return
		}
		v.Applied(e.Stamp, &e.Commit)
		if d.entries == nil {
			d.entries = d.one[:0]
		}
		d.entries = append(d.entries, e)
		en.Out.EmbargoWrites()
	}
	switch {
	case v.acceptor.Open() != nil:
		v.deciding = d
		en.Agenda.First(local.Work{Kind: local.WorkDecide})
	case en.Out.Applied > en.Out.Durable:
		en.Out.Hold(en.Out.Applied, local.Held{Waiter: d})
	default:
		d.OnDurable(now, 0)
	}
}

// OnDurable announces the vote. The ack leaves first, so that a client's next request finds the keys free.
func (d *decisiveVote) OnDurable(now timing.Time, _ uint64) {
	en := d.voter.en
	for _, e := range d.entries {
		en.KeepReceipt(local.WriteOf(d.accept.Header, e))
	}
	d.reply.Stored = true
	en.Out.Send(d.leader, d.reply)
	for _, r := range d.accept.Results {
		m := wire.ForwardReply{Header: d.accept.Header, Body: r.Body}
		m.ID, m.Asker = r.ID, r.Asker
		d.voter.forwarder.ReceiveForwardReply(now, d.leader, &m)
	}
}

// offer is a decisive round at the leader. Its Accept replaces the Writes of the round's entries, and the ForwardReplies to the owners.
// An owner that votes without storing the rows, or refuses, gets these messages after all. A decisiveVote is the owner's side.
type offer struct {
	ops     *inflight.Table
	id      uint64 // of the round
	sentAt  timing.Time
	owners  []object.NodeID
	waiting inflight.NodeSet // the owners that were sent the Accept, and have not replied
	stored  inflight.NodeSet // the owners that have replied with Stored

	writes  []uint64        // the operations that count the acks for the entries' rows
	replies []*request.Call // whose ForwardReplies are withheld from waiting owners
	late    bool            // replies are not withheld any more
	room    int             // for the bytes of Results
}

// offers are the decisive rounds whose replies still matter, oldest first. They outlive their ballot.
type offers struct {
	co  *coord.Coordinator
	ops *inflight.Table
	all []*offer
}

// offer implements follower.
func (tx *Transactions) offer(now timing.Time, h wire.Header) {
	p, o := tx.leader.proposer, tx.offers.add(now, h.ID)
	var accepts [local.MaxDecisiveOwners]*wire.Accept
	for i, id := range o.owners {
		if i != tx.Place.Self && tx.leader.asks(id) {
			accepts[i] = p.Accept(i)
			accepts[i].Header, accepts[i].Decisive = h, true
			o.waiting |= 1 << i
		}
	}
	for _, e := range p.Proposals() {
		if !p.InRound(e) || e.Offer != 0 || e.Prepared() {
			continue
		}
		e.Offer = o.id
		if op := tx.ops.Find(e.Op); op != nil && op.Phase == inflight.Proposing && tx.answersAtCommit(op.Req) {
			o.addResults(accepts[:], op.Req)
		}
	}
	for _, t := range tx.queue.Tickets {
		if op := tx.ops.Find(t.Op); op != nil && awaitsOnly(op, p) {
			o.addResults(accepts[:], op.Req)
		}
	}
	for i, m := range accepts {
		if m != nil {
			tx.Out.Send(o.owners[i], m)
		}
	}
}

// awaitsOnly reports whether the operation is a Prepare or a Check that succeeds with the latest round.
func awaitsOnly(op *inflight.Op, p *register.Proposer) bool {
	if t := stateOf(op); op.Phase != inflight.Confirming || t.ballot != p.Ballot() || t.round != p.Round() || t.awaits != nil {
		return false
	}
	s := op.Req.SpanStep()
	return s != nil && (s.Kind == wire.StepPrepare || s.Kind == wire.StepCheck)
}

// addResults puts the replies of a request into the Accepts for the owners that have forwarded it. A write that publishes is left out:
// its messages and events must be sent before its client can send more.
func (o *offer) addResults(accepts []*wire.Accept, r *request.Call) {
	for member := range r.Each {
		i := slices.Index(o.owners, member.From.Node)
		if i < 0 || accepts[i] == nil || o.room < 0 || member.NeedsDriver() {
			continue
		}
		needs, h := member.Op.Needs(), &member.From.Header
		if needs.Notifies || needs.Effects != nil && needs.Effects.Concludes() {
			continue
		}
		body := needs.Forward.AppendReply(nil)
		o.room -= len(body) // the reply to a read in a batch can be far larger than the entry
		if o.room >= 0 {
			accepts[i].Results = append(accepts[i].Results, wire.Result{Asker: h.Asker, ID: h.ID, Body: body})
			member.Offer = o
		}
	}
}

// Answer sends the ForwardReply to a request that has succeeded, unless the Accept has taken its place, or still may.
func (o *offer) Answer(r *request.Call) {
	ot := o.ops
	switch i := slices.Index(o.owners, r.From.Node); {
	case o.stored.Has(i):
		ot.Retire(r)
	case o.waiting.Has(i) && !o.late:
		o.replies = append(o.replies, r)
		ot.Agenda.Wake(o.sentAt + timing.VoteAgainAfter)
	default:
		ot.Out.LetOut(local.Held{Message: ot.ForwardReply(r)})
	}
}

func (os *offers) add(now timing.Time, id uint64) *offer {
	os.prune(now)
	o := &offer{ops: os.ops, id: id, sentAt: now, owners: os.ops.Place.IDs, room: os.ops.Opts.Limits.LongBytes}
	os.all = append(os.all, o)
	return o
}

// prune forgets the oldest rounds, but none whose acks an operation still counts. An owner that has not replied by then gets hints from
// the operations.
func (os *offers) prune(now timing.Time) {
	running := func(id uint64) bool { return os.ops.Find(id) != nil }
	n := slices.IndexFunc(os.all, func(o *offer) bool {
		return o.waiting != 0 && (now < o.sentAt+2*timing.SpreadTimeout || slices.ContainsFunc(o.writes, running)) || len(o.replies) > 0
	})
	if n < 0 {
		n = len(os.all)
	}
	os.all = slices.Delete(os.all, 0, n)
}

func (os *offers) search(id uint64) (int, bool) {
	return slices.BinarySearchFunc(os.all, id, func(o *offer, id uint64) int { return cmp.Compare(o.id, id) })
}

// attach lets the replies to a round count for the operation that has the rows of one of its entries.
func (os *offers) attach(op *inflight.Op, e *register.Proposal) (skip coord.Skip) {
	if i, ok := os.search(e.Offer); ok {
		o := os.all[i]
		skip.Offered, skip.Stored, o.writes = o.waiting, o.stored, append(o.writes, op.ID)
	}
	return skip
}

// receive takes an owner's reply to any round. Its missing replies to earlier rounds are probably lost.
func (os *offers) receive(now timing.Time, from object.NodeID, m *wire.Accepted) {
	if m.Asker != os.ops.Opts.Inc {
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
	return i >= 0 && o.waiting.Has(i)
}

// settle counts the rows of an owner, or sends it the messages that the Accept was to replace.
func (os *offers) settle(now timing.Time, o *offer, owner object.NodeID, stored bool) {
	bit := inflight.NodeSet(1) << slices.Index(o.owners, owner)
	o.waiting &^= bit
	if stored {
		o.stored |= bit
	}
	for _, id := range o.writes {
		switch op := os.ops.Find(id); {
		case op == nil:
		case stored:
			os.co.ReceiveWriteReply(now, owner, &wire.WriteReply{Header: wire.Header{ID: id}})
		default:
			os.ops.Out.Send(owner, op.Replicate.Sent)
		}
	}
	for _, r := range o.replies {
		if r.From.Node != owner {
			continue
		}
		if !stored {
			os.ops.Out.LetOut(local.Held{Message: os.ops.ForwardReply(r)})
		}
		os.ops.Retire(r)
	}
	o.replies = slices.DeleteFunc(o.replies, func(r *request.Call) bool { return r.From.Node == owner })
}

// tick sends the withheld replies to owners that are slow, or have lost the Accept.
func (os *offers) tick(now timing.Time) {
	for _, o := range os.all {
		if now < o.sentAt+timing.VoteAgainAfter {
			break
		}
		for _, r := range o.replies {
			os.ops.Out.LetOut(local.Held{Message: os.ops.ForwardReply(r)})
		}
		o.replies, o.late = nil, true
	}
	os.prune(now)
}

func (os *offers) wake() {
	if i := slices.IndexFunc(os.all, func(o *offer) bool { return len(o.replies) > 0 }); i >= 0 {
		os.ops.Agenda.Wake(os.all[i].sentAt + timing.VoteAgainAfter)
	}
}

// mayBeAnswered reports whether a read without locks has to wait for an entry that was open when the read arrived. A follower may have
// answered the entry's client. A script waits for all such entries, since it may find more keys.
func (tx *Transactions) mayBeAnswered(op *inflight.Op) bool {
	if op.Req.LocksKeys() {
		return false
	}
	var index local.RefIndex
	isRead := func(k object.KeyRef) bool { return index.Find(op.Reads.Keys, k) >= 0 }
	return slices.ContainsFunc(tx.leader.proposer.Proposals(), func(e *register.Proposal) bool {
		return e.Offer != 0 && e.State != register.Applied && e.Stamp.HLC <= op.Req.Age.HLC && (op.Reads.Open || slices.ContainsFunc(e.Keys, isRead))
	})
}

// mayShowPart reports whether a key may have rows of an entry that is still open here. A follower may have spread some of them.
func mayShowPart(k *object.KeyState, e *register.Proposal) bool {
	return e.Offer != 0 && k.Latest().HLC >= e.Stamp.HLC
}
