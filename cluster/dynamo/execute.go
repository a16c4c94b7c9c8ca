package dynamo

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/route"
)

// runWrite coordinates an operation that may write, at the primary.
func (co *coordinator) runWrite(now Time, r *call, reads *object.ReadSet, from source) {
	if r.inRegister() && co.single && !co.needsLeader(r) {
		co.runAlone(r, reads) // it has waited for the permission of a former owner
		return
	}
	if r.inRegister() {
		co.transactions().enqueue(now, r, reads)
		return
	}
	if reads.Open && from == fromData {
		co.explore(r, reads)
	}
	op := co.ops.create(r)
	op.reads, op.from, op.blind, op.gather.bypasses = *reads, from, reads.Blind, co.claim.bypasses()
	if err := co.beginWrite(now, op); err != nil {
		co.ops.recycle(op)
		co.forwarder.refuseHere(now, r, err)
	}
}

// beginWrite makes sure that enough nodes are alive, and gathers what the operation looks at. The error says that nothing was
// stored and that the operation is not under way.
func (co *coordinator) beginWrite(now Time, op *operation) error {
	r := op.req
	co.joinFallbacks(op)
	if err := co.ops.requireNow(op, r.WriteLevel, true); err != nil {
		return err
	}
	if op.from == fromHints && !co.host.HintRoom() {
		return co.hintsFull(op)
	}
	if gathersSiblings(co.env, r, &op.reads) {
		op.blind, op.reads.Blind = false, false
		return co.beginGather(now, op, siblingLevel(r.WriteLevel, co.place.least()))
	}
	if op.blind {
		if err := co.loadView(&r.exec, &r.steps, r.Slot, &op.reads, op.from); err != nil {
			return err
		}
		if op.from == fromHints {
			co.actors.resume(op.reads.Keys, r.exec.View.Keys)
		}
		co.execute(now, op)
		return nil
	}
	return co.beginGather(now, op, co.gatherLevel(r))
}

// gatherLevel is at which level an operation looks before it writes: a write that a quorum acks must have seen what one
// acked before. While the number of replicas changes, ONE may be a majority of the new list and none of the other.
func (co *coordinator) gatherLevel(r *call) quorum.Choice {
	sloppier := r.ReadLevel.Sloppy && !r.WriteLevel.Sloppy
	if r.WriteLevel.Level.Majority(co.place.least()) && (sloppier || !r.ReadLevel.Level.Majority(co.place.most())) {
		return quorum.Choice{Level: quorum.Quorum, Sloppy: r.WriteLevel.Sloppy}
	}
	return r.ReadLevel
}

// execute evaluates the operation on this node's rows as they are now, with the gathered rows merged into them. It stores what
// changed and sends whole rows to all replicas. All of it is one step: nothing comes in between.
func (co *coordinator) execute(now Time, op *operation) {
	r := op.req
	if op.write && op.txn.ticket != nil && co.voter.paused() {
		co.beginAgain(now, op) // it had its keys before the pause
		return
	}
	if op.write && op.gather.read != nil && op.from == fromData && co.gatheredBefore(now, op) {
		return
	}
	if op.write && co.meetsTransaction(op) {
		co.transactions().divert(now, op, route.Locked)
		return
	}
	co.ops.storing = op
	if op.gather.rows != nil {
		co.stats.Differing++
	}
	var own []bool
	if op.gather.read != nil && !op.gather.summaries {
		if err := co.reload(op); err != nil {
			co.drop(now, op, err)
			return
		}
		if op.cameLate() {
			co.readMore(now, op)
			return
		}
		if op.txn.ticket != nil && co.ops.txns.racesRenewal(now, op) {
			return
		}
		if len(co.ops.blind) > 0 {
			own = co.latestAreOwn(r.exec.View.Keys)
		}
	}
	stamp, err := co.evaluateGathered(op)
	if r.members != nil && co.ops.txns.shrink(now, op) {
		return
	}
	if errors.Is(err, errReadMore) {
		co.readMore(now, op)
		return
	}
	if err != nil {
		co.drop(now, op, err)
		return
	}
	if r.pastLimit(stamp) {
		co.drop(now, op, errPastLimit)
		return
	}
	wrote := stamp.Node != 0
	op.replicate.stamp, op.reissue.first, op.replicate.ticks = stamp, stamp, max(op.reads.Ticks, 1)
	send := co.unconfirmed(op, r.exec.View.Keys)
	if op.txn.ticket != nil && !wrote {
		co.ops.txns.evaluated(op)
	}
	if !slices.Contains(send, true) && op.reads.Flush == 0 && (!wrote || !r.needsEntry()) {
		if op.gather.rows != nil {
			co.storeView(op, r.exec.View.Keys, send) // other replicas know more than this node
		}
		co.answerUnchanged(op)
		return
	}
	if err := co.requireAcks(op, wrote, send); err != nil {
		co.drop(now, op, err)
		return
	}
	if op.txn.ticket != nil && wrote {
		co.ops.storing = nil
		co.ops.txns.propose(now, op, send)
		return
	}
	reason := wire.ReasonWriteBack
	if wrote {
		reason = wire.ReasonClient
		co.out.stored(r.Op)
		co.overtake(op, own)
		if op.blind {
			co.ops.blind = append(co.ops.blind, op)
		}
	}
	rows := co.storeView(op, r.exec.View.Keys, send)
	co.ops.list(op)
	op.phase = awaiting
	co.sendRows(now, op, reason, rows, send)
}

// evaluateGathered runs an operation that has gathered what it needs.
func (co *coordinator) evaluateGathered(op *operation) (object.Stamp, error) {
	if op.gather.summaries {
		return co.evaluateCompared(op)
	}
	in := &op.req.exec.in
	in.Bypass = op.bypassesLock
	stamp, err := co.evaluate(op.req, &op.reads)
	in.Bypass = false
	return stamp, err
}

// answerUnchanged answers an operation that changed nothing and shows only what enough replicas hold.
func (co *coordinator) answerUnchanged(op *operation) {
	batch := co.out.applied
	if op.gather.read != nil {
		batch = 0 // the rows that others replied with are durable there
	}
	co.ops.succeed(op, batch)
}

// requireAcks starts the tallies of the acks that the answer needs. What the operation wrote needs those of the write level.
// What it only shows needs those of the level that it was read at, if it may not be on as many replicas yet.
func (co *coordinator) requireAcks(op *operation, wrote bool, send []bool) error {
	r := op.req
	if err := op.sendable(send); err != nil {
		return err
	}
	if !wrote {
		if err := co.remember(); err != nil {
			return err
		}
		co.stats.WriteBacks++
		op.blind = false
		return co.ops.requireNow(op, op.choice, false)
	}
	if op.txn.ticket != nil {
		_, level := co.ops.txns.levels(r)
		return co.ops.requireNow(op, level, true)
	}
	if op.choice != r.WriteLevel && co.showsMore(op, send) {
		if err := op.replicate.shown.Start(quorum.Requirement{Choice: op.choice, Local: co.localDC(r), Nodes: op.nodes}); err != nil {
			return err
		}
		op.replicate.countsShown, op.replicate.shownChoice = true, op.choice
	}
	if op.blind {
		return nil // beginWrite has started the tally
	}
	// The tally has counted the gather, and nodes may have died since.
	return co.ops.requireNow(op, r.WriteLevel, true)
}

// sendable reports rows that no message can carry: they would be stored here and nowhere else.
func (op *operation) sendable(send []bool) error {
	keys := op.req.exec.View.Keys
	size, n := 0, 0
	for i := range keys {
		if !send[i] {
			continue
		}
		k := &keys[i]
		n, size = n+1, size+k.Row.EncodedLen()
		changesOnly := op.sendsChangesOnly(i)
		for j := range k.Elements {
			if e := &k.Elements[j]; !changesOnly || sentAfterWrite(k, e, op.gather.summaries) {
				n, size = n+1, size+e.Row.EncodedLen()
			}
		}
	}
	if size > maxSendBytes || n > wire.MaxRows-object.DBCount {
		return ErrTooLarge
	}
	return nil
}

// sendsChangesOnly reports whether the operation has written a key of which the replicas that were asked have the same rows as this node had.
func (op *operation) sendsChangesOnly(key int) bool {
	return op.gather.read != nil && op.gather.rows == nil && op.req.exec.wrote(key)
}

// appendSent appends the rows that are sent of a key in the view. stored is as encoded in appendKeyRows.
func (op *operation) appendSent(dst []wire.Row, key int, ref object.KeyRef, stored []byte) []wire.Row {
	k := &op.req.exec.View.Keys[key]
	if op.sendsChangesOnly(key) {
		return appendChangedRows(appendKeyRow(dst, ref, k, stored), ref, k, op.gather.summaries)
	}
	return appendKeyRows(dst, ref, k, stored)
}

// maxSendBytes leaves room in a frame for keys, and for the rows of databases.
const maxSendBytes = wire.MaxFrame / 2

// showsMore reports whether the answer may show rows that were not written and that are not known to be on as many replicas as
// they were read from.
func (co *coordinator) showsMore(op *operation, send []bool) bool {
	if op.gather.read == nil {
		return false
	}
	for i := range send {
		if send[i] && !op.req.exec.wrote(i) {
			return true
		}
	}
	return false
}

// requireNow starts the tally for a level and makes sure that enough nodes are alive.
func (ot *opTable) requireNow(op *operation, choice quorum.Choice, write bool) error {
	if err := ot.require(op, choice, write); err != nil {
		return err
	}
	return op.tally.Check()
}

// reload reads this node's rows of this instant, in place of those that were compared, and merges what was gathered.
func (co *coordinator) reload(op *operation) error {
	r := op.req
	if err := co.loadOrLeave(r, &op.reads, op.from); err != nil {
		return err
	}
	for i := range op.gather.rows {
		key := co.store.Key(&r.exec.View.Keys[i], r.Slot, op.reads.Keys[i])
		if op.from == fromData {
			if err := key.LoadForMerge(&r.steps, &op.gather.read.Keys[i], &op.gather.rows[i]); err != nil {
				return err
			}
		}
		lost, err := r.exec.View.Keys[i].Merge(&op.gather.rows[i])
		if err != nil {
			co.out.event(localEvent{Kind: EventCorrupt, Ref: op.reads.Keys[i], Err: err})
			return err
		}
		co.conflict(lost, op.reads.Keys[i])
		if op.from == fromData {
			if err := key.Merged(); err != nil {
				return err
			}
			if r.exec.View.Keys[i].Long {
				r.Snapshot = key.Overlay(r.Snapshot)
			}
		}
	}
	return nil
}

// unconfirmed returns, by key, whether its rows must be sent: the operation changed them, or shows what fewer replicas may hold
// than its level reads.
func (co *coordinator) unconfirmed(op *operation, keys []object.KeyState) []bool {
	send := make([]bool, len(keys))
	if op.gather.read == nil {
		for i := range keys {
			send[i] = rows.Changed(&keys[i])
		}
		return send
	}
	g := &op.gather
	g.final = g.final[:0]
	for i := range keys {
		send[i] = op.req.exec.wrote(i) // a push to a list does not change what the digest of its type speaks of
		if co.expiredSince(op, &keys[i]) {
			send[i], g.expiredSince = true, true
		}
		g.final = append(g.final, keys[i].Digest(co.opts.Secret))
	}
	own := g.digests[op.self*len(keys):][:len(keys)]
	for i := range keys {
		asAll := g.rows == nil && g.final[i] == own[i] // no reply differed, and the operation changed nothing
		if !asAll && !send[i] {
			send[i] = !op.enoughHold(i)
		}
	}
	return send
}

// enoughHold reports whether the replicas that replied with the rows of a key as the answer shows them meet the level of the
// gather.
func (op *operation) enoughHold(key int) bool {
	g := &op.gather
	holding := op.tally
	holding.Restart()
	verdict := quorum.Pending
	for i := range op.nodes {
		if op.tally.Acked(i) && (g.notCopied.has(i) || g.digests[i*len(g.final)+key] == g.final[key]) {
			verdict = holding.Ack(i)
		}
	}
	return verdict == quorum.Won
}

// storeView adds to the batch what changed in the view, and returns the rows to send.
func (co *coordinator) storeView(op *operation, keys []object.KeyState, send []bool) []wire.Row {
	r := op.req
	size, n := 0, 0
	for i := range keys {
		if send[i] || keys[i].Dirty() {
			size += object.RowKeyLen(op.reads.Keys[i]) + keys[i].Row.EncodedLen()
			n += 1 + len(keys[i].Elements)
		}
	}
	// Both the store and the messages have the rows in buf.
	buf := object.Room(size)
	out := make([]wire.Row, 0, n)
	for i := range keys {
		k, ref := &keys[i], op.reads.Keys[i]
		var stored []byte
		if op.from == fromData {
			co.putDatabase(ref.DB, k.Database)
			at := len(co.out.ready.Writes)
			buf = co.store.Key(k, op.slot, ref).Put(rows.Write{Scratch: &r.steps, Index: i}, buf)
			if k.Dirty() && k.Row.LocalFree() {
				stored = co.out.ready.Writes[at].Row
			}
		}
		if !send[i] {
			continue
		}
		if op.from == fromHints {
			co.actors.note(ref, &k.Row)
		}
		out = op.appendSent(out, i, ref, stored)
		if op.gather.read != nil || op.reissue.above != nil {
			out = appendDatabaseRow(out, ref.DB, k.Database)
		}
	}
	for db := range op.reads.Flush.All() {
		co.putDatabase(db, op.replicate.stamp)
		out = appendDatabaseRow(out, db, op.replicate.stamp)
	}
	if op.from == fromHints {
		co.keepCounted(op, out)
	}
	return out
}

// runPrimary runs a write at the node that is the primary in its own view, or in the view of the node that forwarded the write.
func (co *coordinator) runPrimary(now Time, r *call, reads *object.ReadSet) {
	c := co.claim
	if !co.place.exclusive(r) || len(c.missing) == 0 && (!c.defers() || c.decided) {
		co.runWrite(now, r, reads, fromData)
		return
	}
	c.contested()
	switch {
	case now < c.primaryUntil && c.primary != r.from.node && (c.decided || co.host.Alive(c.primary)):
		co.forwarder.forward(now, r, c.primary)
	case now < c.primaryUntil && c.primary == r.from.node && c.decided:
		co.ops.refuse(r, errMoved) // the node that forwarded it has become the primary since
	case co.forwarder.lacksKeys(r, reads):
		co.forwarder.refuseHere(now, r, object.ErrUnreachable)
	default:
		op := co.ops.create(r)
		op.phase = claiming
		co.ops.list(op)
		if !c.asking() && len(c.missing) > 0 {
			c.beginAsking(now)
		}
	}
}

// gatheredBefore reports whether another owner may have run writes since an operation gathered: what it gathered is then too
// old. The operation has begun again, or has ended if its deadline has passed.
func (co *coordinator) gatheredBefore(now Time, op *operation) bool {
	switch {
	case now >= op.deadline && !co.ops.waitsForBusy(now, op): // this node stood still
		co.expire(now, op)
	case op.gather.bypasses != co.claim.bypasses() && co.place.exclusive(op.req):
		co.beginAgain(now, op)
	default:
		return false
	}
	return true
}
