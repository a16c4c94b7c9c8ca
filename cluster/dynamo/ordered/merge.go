package ordered

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/replog"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// stuck is an entry whose rows could not be read or stored. It locks its keys, and later entries pass it.
type stuck struct {
	news replog.News
	keys keyList
}

// retryAfter is the pause before the stuck entries are tried again.
const retryAfter = 200 * timing.Millisecond

// merge stores the rows of an entry, and answers the clients that wait for it here.
func (o *Role) merge(now timing.Time, n *replog.News) {
	t := o.turnOf(n.Position)
	o.merging, o.mergingAt = *n, now
	var e *wire.Entry
	var err error
	if len(n.Data) > 0 {
		if e, err = wire.DecodeEntry(n.Data); err == nil {
			err = o.mergeRows(e, t)
		}
	}
	switch {
	case err != nil:
		o.Out.Event(local.Event{Kind: local.EventCorrupt, Err: err})
		o.Refused()
	case o.Out.Step.Batch:
		o.Out.Undo.Merged = true
	default:
		o.Stored()
	}
	switch {
	case t != nil:
		o.served(now, t, e, n)
	case e != nil && e.Answers:
		o.answerOwnClients(now, e)
	}
}

// turnOf returns the turn that has appended an entry; nil if another ballot has, or if the entry was stuck.
func (o *Role) turnOf(p wire.Position) *turn {
	for _, t := range o.turns {
		if t.stage == appended && t.index == p.Index && t.ballot == p.Ballot {
			return t
		}
	}
	return nil
}

// mergeRows merges an entry. t is its turn, or nil.
func (o *Role) mergeRows(e *wire.Entry, t *turn) error {
	o.Completeness.Merging = true
	defer func() { o.Completeness.Merging = false }()
	o.Out.Undo.Frees = e.Frees || t != nil // the leader has admitted its own entry
	if e.Stamp.Node == 0 {
		return o.MergeRows(e.Slot, e.Rows)
	}
	if len(e.Receipts) > 0 {
		o.KeepReceipt(local.WriteOf(wire.Header{Partition: uint16(o.Place.Number)}, e))
	}
	if work := timing.WorkOfRows(e.Rows); work.Time() > 0 {
		o.Opts.Working(o.Place.Number, work)
	}
	if t == nil {
		return o.MergeEntry(e, nil)
	}
	e.Keys = t.noted
	return o.MergeEntry(e, t.notes)
}

// Stored tells the log that the store has taken the rows of this step's entry.
func (o *Role) Stored() {
	o.Port.Merged(o.merging.Position)
	o.merging = replog.News{}
}

// Refused keeps this step's entry for a later try.
func (o *Role) Refused() {
	s := stuck{news: o.merging, keys: keyList{all: true}}
	if e, err := wire.DecodeEntry(s.news.Data); err == nil && len(e.Rows) > 0 {
		reads := o.RowRefs(e.Rows)
		s.keys = o.keysOf(nil, &reads)
		s.keys.all = len(reads.Keys) == 0
	}
	if s.news.Position.Ballot.Node == o.Opts.ID { // it may have the next number of a total or an actor
		o.Disowned = o.Host.Now()
	}
	o.stuck, o.merging = append(o.stuck, s), replog.News{}
	o.taken.add(s.keys)
	if o.retryAt == 0 {
		o.retryAt = o.mergingAt + retryAfter
		o.Wake()
	}
}

// retryStuck puts the stuck entries before the other news.
func (o *Role) retryStuck() {
	again := make([]replog.News, len(o.stuck), len(o.stuck)+len(o.news))
	for i := range o.stuck {
		again[i] = o.stuck[i].news
	}
	o.news, o.stuck = append(again, o.news...), nil
	o.retryAt = 0
	o.kick()
}

// meetsStuck reports whether an operation may read a key of a stuck entry.
func (o *Role) meetsStuck(reads *object.ReadSet) bool {
	if len(o.stuck) == 0 {
		return false
	}
	var wanted lockSet
	wanted.add(o.keysOf(nil, reads))
	return reads.Open || slices.ContainsFunc(o.stuck, func(s stuck) bool { return wanted.meets(s.keys) })
}

// served follows the merge of the leader's own entry, and frees its keys. e is nil for a mark.
func (o *Role) served(now timing.Time, t *turn, e *wire.Entry, n *replog.News) {
	o.Stats.Commits++
	o.prolongWaits(now, t.keys)
	t.stage, t.data = spreading, nil
	if t.op == nil {
		t.stage = leaving
		return
	}
	r := t.op.Req
	if e != nil && e.Stamp.Node != 0 {
		for member := range r.Each {
			o.Out.Stored(member.Op)
		}
	}
	switch {
	case t.eager && o.Out.Step.Batch: // if the store refuses the batch, the client gets a timeout
		o.Out.Hold(o.Out.Applied, local.Held{Waiter: t})
	case t.eager && o.meetsStuck(&t.op.Reads):
	case t.eager:
		o.answer(t, o.Out.Applied)
	case !o.awaitsMerges(r):
		o.spareReplies(r, e, n.Acked)
		o.answer(t, 0)
	}
}

// OnDurable answers an eager write.
func (t *turn) OnDurable(timing.Time, uint64) {
	if t.op != nil {
		t.role.answer(t, 0)
	}
}

// answerIfSpread answers an operation once the replicas of its level have merged its entry.
func (o *Role) answerIfSpread(t *turn) {
	if t.eager {
		return
	}
	op := t.op
	followers, self := o.Port.Mergers(t.index)
	for i, id := range op.IDs[:op.Replicas] {
		if i == op.Self && self || o.Port.Among(followers, id) {
			op.Tally.Ack(i)
		}
	}
	if op.Tally.Verdict() == quorum.Won {
		o.answer(t, 0)
	}
}

// answer ends an operation that has succeeded. The reply leaves once a batch is durable.
func (o *Role) answer(t *turn, batch uint64) {
	op := t.op
	if t.repeated {
		op.Req.TakeReceipt(t.receipt)
	}
	o.ops.Answer(op.Req, nil, batch)
	o.ops.Detach(op)
}

// spareReplies sends no reply to the followers that have the entry, and so find the reply in its receipt. A follower that is
// stopping gets no further frames, and so may never learn of the commit.
func (o *Role) spareReplies(r *request.Call, e *wire.Entry, acked replog.Members) {
	if e == nil || !e.Answers {
		return
	}
	for member := range r.Each {
		from := &member.From
		direct := from.Origin.Node == from.Node && from.Origin.ID == from.Header.ID
		informed := o.Port.Among(acked, from.Node) && o.Alive(from.Node)
		if member.Write && direct && informed {
			member.Offer = (*spared)(o)
		}
	}
}

// spared is the request.Carrier of a reply that needs no message.
type spared Role

func (s *spared) Answer(r *request.Call) { s.ops.Retire(r) }

// answerOwnClients takes the replies for this node's clients from a committed entry.
func (o *Role) answerOwnClients(now timing.Time, e *wire.Entry) {
	for i := range e.Receipts {
		if r := &e.Receipts[i]; r.Node == o.Opts.ID && e.Stamp.Node != o.Opts.ID {
			o.dispatcher.Answered(now, e.Stamp.Node, &wire.ForwardReply{Header: wire.Header{ID: r.ID, Asker: r.Inc}, Body: r.Reply})
		}
	}
}
