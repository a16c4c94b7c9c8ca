package dynamo

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/internal/eval"
	"github.com/rondokv/rondo/cluster/dynamo/internal/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/internal/local"
	"github.com/rondokv/rondo/cluster/dynamo/internal/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/route"
)

// runWrite coordinates an operation that may write, at the primary.
func (co *coordinator) runWrite(now Time, r *request.Call, reads *object.ReadSet, from local.Source) {
	if r.InRegister() && co.Single && !co.needsLeader(r) {
		co.runAlone(r, reads) // it has waited for the permission of a former owner
		return
	}
	if r.InRegister() {
		co.transactions().Enqueue(now, r, reads)
		return
	}
	if reads.Open && from == local.FromData {
		eval.Explore(r, co.Env, reads)
	}
	op := co.ops.Create(r)
	op.Reads, op.From, op.Blind, op.Gather.Bypasses = *reads, from, reads.Blind, co.claim.Bypasses()
	op.Flush = reads.Flush != 0
	if err := co.beginWrite(now, op); err != nil {
		co.ops.Recycle(op)
		co.forwarder.refuseHere(now, r, err)
	}
}

// beginWrite makes sure that enough nodes are alive, and gathers what the operation looks at. The error says that nothing was
// stored and that the operation is not under way.
func (co *coordinator) beginWrite(now Time, op *inflight.Op) error {
	r := op.Req
	co.joinFallbacks(op)
	if err := co.ops.RequireNow(op, r.WriteLevel, true); err != nil {
		return err
	}
	if op.From == local.FromHints && !co.Host.HintRoom() {
		return co.hintsFull(op)
	}
	if l := r.WriteLevel; co.Opts.WeakWrite != nil && !r.Aside && (l.Sloppy || !l.Level.ReadsMajority(co.Place.Least(), co.Place.Ring)) {
		co.Opts.WeakWrite()
	}
	if gathersSiblings(co.Env, r, &op.Reads) {
		op.Blind, op.Reads.Blind = false, false
		return co.BeginGather(now, op, siblingLevel(r.WriteLevel, co.Place.Least()))
	}
	if op.Blind {
		if err := co.LoadView(&r.Exec, &r.Steps, r.Slot, &op.Reads, op.From); err != nil {
			return err
		}
		if op.From == local.FromHints {
			co.actors.resume(op.Reads.Keys, r.Exec.View.Keys)
		}
		co.execute(now, op)
		return nil
	}
	return co.BeginGather(now, op, co.gatherLevel(r))
}

// gatherLevel is at which level an operation looks before it writes: a write that a quorum acks must have seen what one
// acked before. While the number of replicas changes, ONE may be a majority of the new list and none of the other.
func (co *coordinator) gatherLevel(r *request.Call) quorum.Choice {
	sloppier := r.ReadLevel.Sloppy && !r.WriteLevel.Sloppy
	if r.WriteLevel.Level.Majority(co.Place.Least()) && (sloppier || !r.ReadLevel.Level.Majority(co.Place.Most())) {
		return quorum.Choice{Level: quorum.Quorum, Sloppy: r.WriteLevel.Sloppy}
	}
	return r.ReadLevel
}

// execute evaluates the operation on this node's rows as they are now, with the gathered rows merged into them. It stores what
// changed and sends whole rows to all replicas. All of it is one step: nothing comes in between.
func (co *coordinator) execute(now Time, op *inflight.Op) {
	r := op.Req
	if op.Write && op.Txn.Ticket != nil && co.voter.Paused() {
		co.BeginAgain(now, op) // it had its keys before the pause
		return
	}
	if op.Write && op.Gather.Read != nil && op.From == local.FromData && co.gatheredBefore(now, op) {
		return
	}
	if op.Write && co.meetsTransaction(op) {
		co.transactions().Divert(now, op, route.Locked)
		return
	}
	co.ops.Storing = op
	if op.Gather.Rows != nil {
		co.Stats.Differing++
	}
	var own []bool
	if op.Gather.Read != nil && !op.Gather.Summaries {
		if err := co.reload(op); err != nil {
			co.Drop(now, op, err)
			return
		}
		if cameLate(op) || co.lacksProof(op) {
			co.readMore(now, op)
			return
		}
		if op.Txn.Ticket != nil && co.ops.txns.RacesRenewal(now, op) {
			return
		}
		if len(co.ops.Blind) > 0 {
			own = co.latestAreOwn(r.Exec.View.Keys)
		}
	}
	stamp, err := co.evaluateGathered(op)
	if r.Members != nil && co.ops.txns.Shrink(now, op) {
		return
	}
	if errors.Is(err, request.ErrReadMore) {
		co.readMore(now, op)
		return
	}
	if err != nil {
		co.Drop(now, op, err)
		return
	}
	if r.PastLimit(stamp) {
		co.Drop(now, op, request.ErrPastLimit)
		return
	}
	wrote := stamp.Node != 0
	op.Replicate.Stamp, op.Reissue.First, op.Replicate.Ticks = stamp, stamp, max(op.Reads.Ticks, 1)
	send := co.unconfirmed(op, r.Exec.View.Keys)
	if op.Txn.Ticket != nil && !wrote {
		co.ops.txns.Evaluated(op)
	}
	if !slices.Contains(send, true) && op.Reads.Flush == 0 && (!wrote || !r.NeedsEntry()) {
		if op.Gather.Rows != nil {
			co.storeView(op, r.Exec.View.Keys, send) // other replicas know more than this node
		}
		co.answerUnchanged(op)
		return
	}
	if err := co.requireAcks(op, wrote, send); err != nil {
		co.Drop(now, op, err)
		return
	}
	if err := prepareStrings(op, co.Env, send); err != nil {
		co.Drop(now, op, err)
		return
	}
	if op.Txn.Ticket != nil && wrote {
		co.ops.Storing = nil
		co.ops.txns.Propose(now, op, send)
		return
	}
	reason := wire.ReasonWriteBack
	if wrote {
		reason = wire.ReasonClient
		co.Out.Stored(r.Op)
		co.overtake(op, own)
		if op.Blind {
			co.ops.Blind = append(co.ops.Blind, op)
		}
	}
	rows := co.storeView(op, r.Exec.View.Keys, send)
	co.ops.List(op)
	op.Phase = inflight.Awaiting
	co.sendRows(now, op, reason, rows, send)
}

// evaluateGathered runs an operation that has gathered what it needs.
func (co *coordinator) evaluateGathered(op *inflight.Op) (object.Stamp, error) {
	if op.Gather.Summaries {
		return co.evaluateCompared(op)
	}
	return eval.Run(op.Req, co.Env, &op.Reads)
}

// answerUnchanged answers an operation that changed nothing and shows only what enough replicas hold.
func (co *coordinator) answerUnchanged(op *inflight.Op) {
	batch := co.Out.Applied
	if op.Gather.Read != nil {
		batch = 0 // the rows that others replied with are durable there
	}
	co.ops.Succeed(op, batch)
}

// requireAcks starts the tallies of the acks that the answer needs. What the operation wrote needs those of the write level.
// What it only shows needs those of the level that it was read at, if it may not be on as many replicas yet.
func (co *coordinator) requireAcks(op *inflight.Op, wrote bool, send []bool) error {
	r := op.Req
	if err := sendable(op, send); err != nil {
		return err
	}
	if !wrote {
		if err := co.Remember(); err != nil {
			return err
		}
		co.Stats.WriteBacks++
		op.Blind = false
		return co.ops.RequireNow(op, op.Choice, false)
	}
	if op.Txn.Ticket != nil {
		_, level := co.ops.txns.Levels(r)
		return co.ops.RequireNow(op, level, true)
	}
	if op.Choice != r.WriteLevel && co.showsMore(op, send) {
		if err := op.Replicate.Shown.Start(quorum.Requirement{Choice: op.Choice, Local: co.LocalDC(r), Nodes: op.Nodes}); err != nil {
			return err
		}
		op.Replicate.CountsShown, op.Replicate.ShownChoice = true, op.Choice
	}
	if op.Blind {
		return nil // beginWrite has started the tally
	}
	// The tally has counted the gather, and nodes may have died since.
	return co.ops.RequireNow(op, r.WriteLevel, true)
}

// sendable reports rows that no message can carry: they would be stored here and nowhere else.
func sendable(op *inflight.Op, send []bool) error {
	keys := op.Req.Exec.View.Keys
	size, n := 0, 0
	for i := range keys {
		if !send[i] {
			continue
		}
		k := &keys[i]
		n, size = n+1, size+k.Row.EncodedLen()
		if k.Fill != nil {
			n, size = n+len(k.Fill.Bulk), size+k.Fill.Size().Bytes
		}
		changesOnly := op.SendsChangesOnly(i)
		for j := range k.Elements {
			if e := &k.Elements[j]; !changesOnly || local.SentAfterWrite(k, e, op.Gather.Summaries) {
				n, size = n+1, size+e.Row.EncodedLen()
			}
		}
	}
	if size > request.MaxSendBytes || n > wire.MaxRows-object.DBCount {
		return ErrTooLarge
	}
	return nil
}

// showsMore reports whether the answer may show rows that were not written and that are not known to be on as many replicas as
// they were read from.
func (co *coordinator) showsMore(op *inflight.Op, send []bool) bool {
	if op.Gather.Read == nil {
		return false
	}
	for i := range send {
		if send[i] && !op.Req.Exec.Wrote(i) {
			return true
		}
	}
	return false
}

// reload reads this node's rows of this instant, in place of those that were compared, and merges what was gathered.
func (co *coordinator) reload(op *inflight.Op) error {
	r := op.Req
	if err := eval.Load(r, co.Env, &op.Reads, op.From); err != nil {
		return err
	}
	for i := range op.Gather.Rows {
		key := co.Store.Key(&r.Exec.View.Keys[i], r.Slot, op.Reads.Keys[i])
		if op.From == local.FromData {
			if err := key.LoadForMerge(&r.Steps, &op.Gather.Read.Keys[i], &op.Gather.Rows[i]); err != nil {
				return err
			}
		}
		loadedUnder := r.Exec.View.Keys[i].Clear
		lost, err := r.Exec.View.Keys[i].Merge(&op.Gather.Rows[i])
		if err != nil {
			co.Out.Event(local.Event{Kind: EventCorrupt, Ref: op.Reads.Keys[i], Err: err})
			return err
		}
		co.Conflict(lost, op.Reads.Keys[i])
		if op.From == local.FromData {
			if err := key.MergedFrom(loadedUnder); err != nil {
				return err
			}
			if r.Exec.View.Keys[i].Long {
				r.Snapshot = key.Overlay(r.Snapshot)
			}
		}
	}
	return nil
}

// unconfirmed returns, by key, whether its rows must be sent: the operation changed them, or shows what fewer replicas may hold
// than its level reads.
func (co *coordinator) unconfirmed(op *inflight.Op, keys []object.KeyState) []bool {
	send := make([]bool, len(keys))
	if op.Gather.Read == nil {
		for i := range keys {
			send[i] = rows.Changed(&keys[i])
		}
		return send
	}
	g := &op.Gather
	g.Final = g.Final[:0]
	for i := range keys {
		send[i] = op.Req.Exec.Wrote(i) // a push to a list does not change what the digest of its type speaks of
		if co.expiredSince(op, &keys[i]) {
			send[i], g.ExpiredSince = true, true
		}
		g.Final = append(g.Final, keys[i].Digest(co.Opts.Secret))
	}
	own := g.Digests[op.Self*len(keys):][:len(keys)]
	for i := range keys {
		asAll := g.Rows == nil && g.Final[i] == own[i] // no reply differed, and the operation changed nothing
		if !asAll && !send[i] {
			send[i] = !enoughHold(op, i)
		}
	}
	return send
}

// enoughHold reports whether the replicas that replied with the rows of a key as the answer shows them meet the level of the
// gather.
func enoughHold(op *inflight.Op, key int) bool {
	g := &op.Gather
	holding := op.Tally
	holding.Restart()
	verdict := quorum.Pending
	for i := range op.Nodes {
		if op.Tally.Acked(i) && (g.NotCopied.Has(i) || g.Digests[i*len(g.Final)+key] == g.Final[key]) {
			verdict = holding.Ack(i)
		}
	}
	return verdict == quorum.Won
}

// storeView adds to the batch what changed in the view, and returns the rows to send.
func (co *coordinator) storeView(op *inflight.Op, keys []object.KeyState, send []bool) []wire.Row {
	r := op.Req
	size, n := 0, 0
	for i := range keys {
		if send[i] || keys[i].Dirty() {
			size += object.RowKeyLen(op.Reads.Keys[i]) + keys[i].Row.EncodedLen()
			if text := len(keys[i].Row.Value.Bytes); text > co.Opts.Limits.StringBytes {
				size -= text // Put makes room for it, unless it is stored already
			}
			n += 1 + len(keys[i].Elements)
		}
	}
	// Both the store and the messages have the rows in buf.
	buf := object.Room(size)
	out := make([]wire.Row, 0, n)
	for i := range keys {
		k, ref := &keys[i], op.Reads.Keys[i]
		var stored []byte
		if op.From == local.FromData {
			co.PutDatabase(ref.DB, k.Database)
			at := len(co.Out.Ready.Writes)
			buf = co.Store.Key(k, op.Slot, ref).Put(rows.Write{Scratch: &r.Steps, Index: i}, buf)
			if k.Dirty() && k.Row.LocalFree() && object.PeekDetached(co.Out.Ready.Writes[at].Row) == 0 {
				stored = co.Out.Ready.Writes[at].Row
			}
		}
		if !send[i] {
			continue
		}
		if op.From == local.FromHints {
			co.actors.note(ref, &k.Row)
		}
		out = op.AppendSent(out, i, ref, stored)
		if op.Gather.Read != nil || op.Reissue.Above != nil {
			out = local.AppendDatabaseRow(out, ref.DB, k.Database)
		}
	}
	for db := range op.Reads.Flush.All() {
		co.PutDatabase(db, op.Replicate.Stamp)
		out = local.AppendDatabaseRow(out, db, op.Replicate.Stamp)
	}
	if op.From == local.FromHints {
		co.keepCounted(op, out)
	}
	return out
}

// gatheredBefore reports whether another owner may have run writes since an operation gathered: what it gathered is then too
// old. The operation has begun again, or has ended if its deadline has passed.
func (co *coordinator) gatheredBefore(now Time, op *inflight.Op) bool {
	switch {
	case now >= op.Deadline() && !co.ops.WaitsForBusy(now, op): // this node stood still
		co.expire(now, op)
	case op.Gather.Bypasses != co.claim.Bypasses() && co.Place.Exclusive(op.Req):
		co.BeginAgain(now, op)
	default:
		return false
	}
	return true
}
