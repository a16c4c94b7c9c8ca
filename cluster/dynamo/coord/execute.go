package coord

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/eval"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// WriteBlind runs a write that needs no gather. The error says that nothing was stored. REQUIRES: the tally is started for the write level.
func (co *Coordinator) WriteBlind(now timing.Time, op *inflight.Op) error {
	r := op.Req
	r.Steps.Overwritten = co.Overwritten(&op.Reads)
	err := co.LoadView(&r.Exec, &r.Steps, r.Slot, &op.Reads, op.From)
	r.Steps.Overwritten = 0
	if err != nil {
		return err
	}
	if op.From == local.FromHints {
		co.actors.resume(op.Reads.Keys, r.Exec.View.Keys)
	}
	co.execute(now, op)
	return nil
}

// execute leaves an operation to its role.
func (co *Coordinator) execute(now timing.Time, op *inflight.Op) {
	if err := op.Role.Execute(now, op); err != nil {
		co.fail(now, op, err)
	}
}

// fail handles the error of an evaluation that has stored nothing.
func (co *Coordinator) fail(now timing.Time, op *inflight.Op, err error) {
	if errors.Is(err, request.ErrReadMore) {
		co.readMore(now, op)
		return
	}
	co.dispatcher.Drop(now, op, err)
}

// Apply evaluates the operation on this node's rows as they are now, with the gathered rows merged into them. It stores what
// changed and sends whole rows to all replicas. All of it is one step: nothing comes in between. A blind write at QUORUM or above is
// only sent: see tentative.go.
func (co *Coordinator) Apply(now timing.Time, op *inflight.Op) error {
	r := op.Req
	if err := co.Merge(op); err != nil {
		return err
	}
	stamp, err := eval.Run(r, co.Env, &op.Reads)
	if err != nil {
		return err
	}
	send, err := co.Evaluated(op, stamp)
	if err != nil {
		return err
	}
	if stamp.Node == 0 || !HasRows(op, send) {
		return co.Show(now, op, send)
	}
	if op.Choice != r.WriteLevel && co.showsMore(op, send) {
		op.Replicate.CountsShown, op.Replicate.ShownChoice = true, op.Choice
	}
	if err := co.PrepareWrite(op, r.WriteLevel, send); err != nil {
		return err
	}
	if op.Blind && co.Place.NeedsPermission(r) {
		co.offer(now, op, send)
		return nil
	}
	co.Out.Stored(r.Op)
	co.storeAndSend(now, op, wire.ReasonClient, send)
	return nil
}

// Merge makes the view ready for the evaluation in this step. It returns ErrReadMore if the gathered rows are not enough.
func (co *Coordinator) Merge(op *inflight.Op) error {
	co.ops.Storing = op
	if op.Gather.Rows != nil {
		co.Stats.Differing++
	}
	if op.Gather.Read == nil || op.Gather.Summaries {
		return nil
	}
	complete, err := co.reload(op)
	if err == nil && (!complete || cameLate(op) || co.lacksProof(op)) {
		return request.ErrReadMore
	}
	return err
}

// Evaluated takes the stamp of an evaluation. It returns, by key, whether the rows must be sent.
func (co *Coordinator) Evaluated(op *inflight.Op, stamp object.Stamp) (send []bool, err error) {
	if op.Req.PastLimit(stamp) {
		return nil, request.ErrPastLimit
	}
	op.Replicate.Stamp, op.Replicate.Ticks = stamp, max(op.Reads.Ticks, 1)
	return co.unconfirmed(op, op.Req.Exec.View.Keys), nil
}

// HasRows reports whether an evaluated operation has any row to send.
func HasRows(op *inflight.Op, send []bool) bool {
	return slices.Contains(send, true) || op.Reads.Flush != nil
}

// Show answers an operation that has changed nothing. It first writes back the rows that too few replicas are known to hold.
func (co *Coordinator) Show(now timing.Time, op *inflight.Op, send []bool) error {
	if !HasRows(op, send) {
		if op.Gather.Rows != nil {
			co.storeView(op, op.Req.Exec.View.Keys, send, new(wire.Write)) // other replicas know more than this node
		}
		co.answerUnchanged(op)
		return nil
	}
	if err := sendable(op, send); err != nil {
		return err
	}
	if err := co.Remember(); err != nil {
		return err
	}
	co.Stats.WriteBacks++
	op.Blind = false
	if err := co.ops.RequireNow(op, op.Choice, false); err != nil {
		return err
	}
	if err := prepareStrings(op, co.Env, send); err != nil {
		return err
	}
	co.storeAndSend(now, op, wire.ReasonWriteBack, send)
	return nil
}

// answerUnchanged answers an operation that changed nothing and shows only what enough replicas hold.
func (co *Coordinator) answerUnchanged(op *inflight.Op) {
	batch := co.Out.Applied
	if op.Gather.Read != nil {
		batch = 0 // the rows that others replied with are durable there
	}
	co.ops.Succeed(op, batch)
}

// PrepareWrite makes the rows of a write ready to be sent, and starts the tallies of the acks that the answer needs.
func (co *Coordinator) PrepareWrite(op *inflight.Op, level quorum.Choice, send []bool) error {
	if err := sendable(op, send); err != nil {
		return err
	}
	if rep := &op.Replicate; rep.CountsShown {
		if err := rep.Shown.Start(quorum.Requirement{Choice: rep.ShownChoice, Local: co.LocalDC(op.Req), Nodes: op.Nodes}); err != nil {
			return err
		}
	}
	if !op.Blind { // the tally has counted the gather, and nodes may have died since
		if err := co.ops.RequireNow(op, level, true); err != nil {
			return err
		}
	}
	return prepareStrings(op, co.Env, send)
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
			if e := &k.Elements[j]; !changesOnly || local.SentAfterWrite(k, e) {
				n, size = n+1, size+e.Row.EncodedLen()
			}
		}
	}
	if size > request.MaxSendBytes || n > wire.MaxRows-object.DBCount {
		return request.ErrTooLarge
	}
	return nil
}

// showsMore reports whether the answer may show rows that were not written and that are not known to be on as many replicas as
// they were read from.
func (co *Coordinator) showsMore(op *inflight.Op, send []bool) bool {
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

// reload reads this node's rows of this instant, in place of those that were compared, and merges what was gathered. It reports whether the
// view has all elements that must be sent because they have changed here meanwhile.
func (co *Coordinator) reload(op *inflight.Op) (complete bool, err error) {
	r := op.Req
	if err := eval.Load(r, co.Env, &op.Reads, op.From); err != nil {
		return false, err
	}
	complete = true
	for i := range r.Exec.View.Keys {
		known, err := co.loadDifferences(op, i)
		if err == nil && op.Gather.Rows != nil {
			err = co.mergeGathered(op, i)
		}
		if err != nil {
			return false, err
		}
		complete = complete && known
	}
	return complete, nil
}

// loadDifferences adds to a reloaded key the elements in which the replicas differ, and the elements that have changed here since the
// replicas were asked. It reports whether this node still knows these changes. The answer may depend on them, and no other node may have them:
//
//	a    asks b, which has the same list
//	a    stores an element from a hint
//	a    counts that element, pushes another, and sends only the pushed element
//	b c  are a quorum, and show a shorter list
func (co *Coordinator) loadDifferences(op *inflight.Op, i int) (known bool, err error) {
	r, g := op.Req, &op.Gather
	k := &r.Exec.View.Keys[i]
	changed := (k.Row.HasElements || len(k.Elements) > 0) && op.ChangedSinceGather(i, co.Opts.Secret)
	g.Changed = g.Changed || changed
	if op.From != local.FromData {
		return true, nil
	}
	key := co.Store.Key(k, r.Slot, op.Reads.Keys[i])
	if g.Rows != nil {
		if err := key.LoadForMerge(&r.Steps, &g.Read.Keys[i], &g.Rows[i]); err != nil {
			return false, err
		}
	}
	// Writes without locks overlap all the time on a busy key. Each would send the elements of the others again.
	if !changed || op.Write && op.Lock == nil {
		return true, nil
	}
	return key.LoadChangesSince(&r.Steps, &g.Read.Keys[i])
}

// mergeGathered merges the rows that the replicas have sent into a key of the view.
func (co *Coordinator) mergeGathered(op *inflight.Op, i int) error {
	r, ref := op.Req, op.Reads.Keys[i]
	k := &r.Exec.View.Keys[i]
	loadedUnder := k.Clear
	lost, err := k.Merge(&op.Gather.Rows[i])
	if err != nil {
		co.Out.Event(local.Event{Kind: local.EventCorrupt, Ref: ref, Err: err})
		return err
	}
	co.Conflict(lost, ref)
	if op.From != local.FromData {
		return nil
	}
	key := co.Store.Key(k, r.Slot, ref)
	if err := key.MergedFrom(loadedUnder); err != nil {
		return err
	}
	if k.Long {
		r.Snapshot = key.Overlay(r.Snapshot)
	}
	return nil
}

// unconfirmed returns, by key, whether its rows must be sent: the operation changed them, or shows what fewer replicas may hold
// than its level reads.
func (co *Coordinator) unconfirmed(op *inflight.Op, keys []object.KeyState) []bool {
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

// storeView adds to the batch what changed in the view, and puts the rows to send into m.
func (co *Coordinator) storeView(op *inflight.Op, keys []object.KeyState, send []bool, m *wire.Write) {
	r := op.Req
	size, n := 0, 0
	for i := range keys {
		if send[i] || keys[i].Dirty() {
			size += object.RowKeyLen(op.Reads.Keys[i]) + keys[i].Row.EncodedLen()
			if text := len(keys[i].Row.Value.Bytes); text > rows.InlineBytes(co.Opts.Limits.StringBytes, &keys[i].Row) {
				size -= text // Put makes room for it, unless it is stored already
			}
			n += 1 + len(keys[i].Elements)
		}
	}
	m.Rows = make([]wire.Row, 0, n)
	for db := range op.Reads.Flushed().All() {
		m.Rows = local.AppendDatabaseRow(m.Rows, db, op.Replicate.Stamp)
	}
	add := func(i int, stored []byte) {
		k, ref := &keys[i], op.Reads.Keys[i]
		if !send[i] {
			return
		}
		if op.From == local.FromHints {
			co.actors.note(ref, &k.Row)
		}
		m.Rows = op.AppendSent(m.Rows, i, ref, stored)
		if op.Gather.Read != nil {
			m.Rows = local.AppendDatabaseRow(m.Rows, ref.DB, k.Database)
		}
	}
	c := local.Change{Slot: op.Slot, Refs: op.Reads.Keys, Write: rows.Write{Scratch: &r.Steps}}
	c.Flush, c.Stamp = op.Reads.Flushed(), op.Replicate.Stamp
	if op.From == local.FromHints {
		for i := range keys {
			add(i, nil)
		}
		co.keepCounted(op, m.Rows)
	} else {
		c.Keys = keys
	}
	for i := range c.Keys {
		co.PutDatabase(c.Refs[i].DB, keys[i].Database)
	}
	_, _ = co.StoreChange(&c, m, object.Room(size), add) // the store and the messages share that room; there is no Filler
}

// KeepGathered stores the gathered rows of an operation that will begin again.
func (co *Coordinator) KeepGathered(op *inflight.Op) {
	keys := op.Req.Exec.View.Keys
	co.storeView(op, keys, make([]bool, len(keys)), new(wire.Write))
	co.ops.Storing = nil // if the store refuses them, they are gathered again
}

// EndIfStale reports whether another owner may have run writes since a write gathered, so that its rows are too old. The write has then
// begun again, or has ended if its deadline has passed. stalls is the current value for Op.Gather.Stalls.
func (co *Coordinator) EndIfStale(now timing.Time, op *inflight.Op, stalls uint64) bool {
	switch {
	case !op.Write || op.Gather.Read == nil || op.From != local.FromData:
		return false
	case now >= op.Deadline() && !co.ops.WaitsForBusy(now, op): // this node stood still
		co.Expire(now, op)
	case op.Gather.Stalls != stalls && co.Place.NeedsPermission(op.Req):
		co.dispatcher.BeginAgain(now, op)
	default:
		return false
	}
	return true
}
