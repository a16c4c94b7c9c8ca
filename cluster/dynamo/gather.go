package dynamo

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/route"
)

// runRead coordinates an operation that writes nothing.
func (co *coordinator) runRead(now Time, r *call, reads *object.ReadSet, from source) {
	if reads.Open && from == fromData {
		co.explore(r, reads)
	}
	op := co.ops.create(r)
	op.reads, op.from = *reads, from
	if err := co.beginGather(now, op, r.ReadLevel); err != nil {
		co.ops.recycle(op)
		co.forwarder.refuseHere(now, r, err)
	}
}

// beginGather reads this node's rows and asks as many others as the level needs. When it needs none the operation goes on
// at once.
func (co *coordinator) beginGather(now Time, op *operation, choice quorum.Choice) error {
	if op.from == fromHints || choice.Sloppy {
		co.joinFallbacks(op)
	}
	err := co.requireLook(op, choice)
	if err == nil {
		err = op.tally.Check()
	}
	if err != nil {
		return err
	}
	r := op.req
	if co.meetsTransaction(op) {
		co.transactions().divert(now, op, route.Locked)
		return nil
	}
	if err := co.ops.txns.unreadable(op); err != nil {
		return err
	}
	if err := co.loadOrLeave(r, &op.reads, op.from); err != nil {
		return err
	}
	if op.txn.ticket != nil && co.ops.txns.racesRenewal(now, op) {
		return nil
	}
	if op.gather.summaries && needsElements(r.exec.View.Keys) {
		co.ops.txns.gatherElements(now, op)
		return nil
	}
	if op.from == fromHints && !op.write && !holdsSome(&r.exec.View) {
		// A fallback without a hint does not know that there is nothing.
		op.tally.Fail(op.self)
		if err := op.tally.Check(); err != nil {
			return err
		}
	}
	op.fixRuns(r.exec.View.Keys)
	op.phase = gathering
	// A level that this node's own rows satisfy.
	probe := op.tally
	if probe.Ack(op.self) == quorum.Won {
		op.gather.answered = 1 << op.self
		co.gathered(now, op)
		return nil
	}
	keys := r.exec.View.Keys
	op.gather.digests = slices.Grow(op.gather.digests[:0], len(op.nodes)*len(keys))[:len(op.nodes)*len(keys)]
	own := op.gather.digests[op.self*len(keys):][:len(keys)]
	for i := range keys {
		own[i] = keys[i].Digest(co.opts.Secret)
	}
	op.gather.answered = 1 << op.self
	if err := co.remember(); err != nil {
		return err
	}
	co.ops.extend(op, workOfGather(keys, &op.reads).Time())
	co.ops.list(op)
	co.askReplicas(now, op, own)
	co.ownWhenDurable(now, held{op: op.id})
	return nil
}

// holdsSome reports whether there is any row in the view.
func holdsSome(v *object.View) bool {
	for i := range v.Keys {
		if !v.Keys[i].Row.IsZero() || len(v.Keys[i].Elements) > 0 {
			return true
		}
	}
	return false
}

// expiredSince reports whether the expiry of a key, or of a field in the view, has passed since the replicas were asked, at a time that the
// clock has from their answers, or from the wait for them. Not enough others have heard of that time: what is seen expire now they could show
// again. Then the answer waits for a write-back, which brings it to them.
func (co *coordinator) expiredSince(op *operation, k *object.KeyState) bool {
	return op.gather.read != nil && k.ExpiredBetween(op.gather.read.HLC, co.host.Now())
}

// joinFallbacks adds the fallbacks to the operation's nodes. At a fallback that coordinates this node is the first.
func (co *coordinator) joinFallbacks(op *operation) {
	if len(op.standIn) > 0 {
		return // joined before
	}
	co.addFallbacks(op)
	if op.from == fromHints {
		op.self = op.index(co.opts.ID)
	}
}

// askReplicas sends the Read to the nearest replicas that are enough with this node, now and then to all.
func (co *coordinator) askReplicas(now Time, op *operation, own []uint64) {
	refs := op.reads.Keys
	m := newRead(len(refs))
	m.Header, m.Slot, m.Compare = co.out.header(op.id, op.budget(now)), op.slot, true
	m.Guard, m.Ballot = guardOf(co.env, op), op.txn.ballot
	for i := range refs {
		m.Keys[i] = wire.KeyRead{Ref: refs[i], Digest: own[i]}
	}
	for _, e := range op.reads.Elements {
		switch k := &m.Keys[e.Key]; {
		case e.Count, e.Long, e.Sample != nil:
			k.Count = true
		case e.Run != nil && op.req.exec.View.Keys[e.Key].Scope == object.ScopeCount: // the digest of all elements covers it
		case e.Run != nil:
			k.Runs = append(k.Runs, wire.Run{From: e.Run.From, To: e.Run.To, Low: e.Run.Low, High: e.Run.High})
		case len(e.Sub) == 0:
			k.Whole = true
		default:
			k.Elements = append(k.Elements, e.Sub)
		}
	}
	for i := range m.Keys {
		if !op.gather.summaries {
			co.store.Key(&op.req.exec.View.Keys[i], op.slot, refs[i]).TellRecent(&m.Keys[i])
		}
		m.Few = m.Few || m.Keys[i].Count
	}
	op.gather.read = m
	co.reads++
	all := int(co.reads) >= co.opts.Limits.RepairOneIn
	if all {
		co.reads = 0
	}
	probe := op.tally
	probe.Ack(op.self)
	for rank := inSync; rank == inSync || rank <= sickReplica && probe.Verdict() != quorum.Won; rank++ {
		for i := range op.nodes {
			// In the order of the list from this node on, so that the load of reads spreads over the replicas.
			if op.self < co.place.lead && i < co.place.lead {
				i = (op.self + i) % co.place.lead
			}
			if i == op.self || op.tally.Failed(i) || rank != co.rank(op.ids[i]) {
				continue
			}
			if probe.Needs(i) || all && rank == inSync && co.looksAt(op, i) {
				co.ask(op, i)
				probe.Ack(i)
			}
		}
	}
	op.gather.askedAt, op.gather.askedFirst = now, op.gather.asked
	slow := co.host.ReadBegins()
	if rest := co.unasked(op); rest != 0 {
		op.gather.speculateAt = now + co.patience(slow)
		if op.onlySick(co.env, rest) {
			op.gather.speculateAt = now + askSickAfter
		}
		co.agenda.wake(op.gather.speculateAt)
	}
}

// newRead makes a Read of some keys; the usual one key comes in one piece with it.
func newRead(keys int) *wire.Read {
	if keys != 1 {
		return &wire.Read{Keys: make([]wire.KeyRead, keys)}
	}
	one := new(struct {
		wire.Read
		keys [1]wire.KeyRead
	})
	one.Keys = one.keys[:]
	return &one.Read
}

// looksAt reports whether node i is a replica that may be read, whether or not it counts.
func (co *coordinator) looksAt(op *operation, i int) bool {
	return i < op.replicas && co.place.looks[i].Of != 0
}

func (co *coordinator) ask(op *operation, i int) {
	op.gather.asked |= 1 << i
	m := op.gather.read
	if i >= op.replicas {
		hints := *m
		hints.Hints = true
		m = &hints
	}
	co.out.send(op.ids[i], m)
}

// unasked returns the live nodes that were not asked.
func (co *coordinator) unasked(op *operation) (nodes nodeSet) {
	for i := range op.nodes {
		if i != op.self && !op.gather.asked.has(i) && !op.tally.Failed(i) && op.readable(i) {
			nodes |= 1 << i
		}
	}
	return nodes
}

// readable reports whether node i's rows count toward the level: those of a fallback at SLOPPY only, those of another
// datacenter not at the local levels.
func (op *operation) readable(i int) bool { return op.tally.Counts(i) }

// askRest asks the replicas that were left out: some were slow, failed, or differ.
func (co *coordinator) askRest(op *operation) {
	op.gather.speculateAt = 0
	rest := co.unasked(op)
	for i := range op.nodes {
		if rest.has(i) {
			co.ask(op, i)
		}
	}
}

// ownWhenDurable counts this node's own rows once all that it has stored is durable.
func (co *coordinator) ownWhenDurable(now Time, h held) {
	if co.out.applied > co.out.durable {
		co.out.hold(co.out.applied, h)
		return
	}
	co.ownRowsDurable(now, h.work())
}

// ownRowsDurable counts this node's own rows, as read or as stored, toward the level.
func (co *coordinator) ownRowsDurable(now Time, h work) {
	op := co.ops.find(h.op)
	if op == nil || op.replicate.attempt != h.attempt {
		return
	}
	switch {
	case op.phase == gathering && !h.stored:
		co.looked(now, op, op.self)
	case op.phase == awaiting && h.stored:
		co.counted(now, op, op.ack(op.self))
	}
}

func (co *coordinator) receiveReadReply(now Time, from object.NodeID, m *wire.ReadReply) {
	op := co.ops.find(m.ID)
	if op == nil || op.gather.read == nil || m.Asker != co.opts.Inc {
		return
	}
	i := op.index(from)
	if i < 0 || !op.gather.asked.has(i) || op.gather.answered.has(i) {
		return
	}
	if op.gather.summaries && differs(m, len(op.gather.read.Keys)) {
		co.ops.txns.summariesDiffer(now, op, i)
		return
	}
	switch m.Status {
	case wire.StatusOK:
	case wire.StatusNotCopied:
		co.notCopied(now, op, i)
		return
	case wire.StatusMany:
		co.differsInMany(now, op, i)
		return
	case wire.StatusUnreachable:
		op.gather.unreachable = true
		co.readFailed(now, op, i)
		return
	case wire.StatusLocked:
		co.transactions().lockedOut(now, op)
		return
	default:
		if !co.out.outdated(from, &m.Header, m.Status) {
			co.readFailed(now, op, i)
		}
		return
	}
	states, err := co.takeRows(op, i, m)
	if err != nil {
		co.out.event(localEvent{Kind: EventCorrupt, Peer: from, Ref: op.gather.read.Keys[0].Ref, Err: err})
		co.readFailed(now, op, i)
		return
	}
	op.gather.answered |= 1 << i
	if op.gather.askedFirst.has(i) {
		co.host.ReadTook(now - op.gather.askedAt)
	}
	if op.phase != gathering {
		co.repairLate(op, i, states)
		return
	}
	if !co.looked(now, op, i) && states != nil && op.gather.many == 0 {
		co.askRest(op)
	}
}

// looked counts the rows of node i as seen. It reports whether that was enough and the operation went on.
func (co *coordinator) looked(now Time, op *operation, i int) bool {
	if op.tally.Ack(i) == quorum.Won {
		co.gathered(now, op)
		return true
	}
	co.confirm(now, op)
	co.settleMany(now, op)
	return false
}

// readFailed counts a replica out while rows are being gathered.
func (co *coordinator) readFailed(now Time, op *operation, i int) {
	if op.phase != gathering {
		return
	}
	verdict := op.tally.Fail(i)
	co.askRest(op)
	if verdict == quorum.Lost {
		co.ops.refuse(op.req, op.gatherError())
		co.ops.end(op)
		return
	}
	co.settleMany(now, op)
}

// gatherError returns why too few replicas have shown their rows.
func (op *operation) gatherError() error {
	if op.gather.unreachable {
		return object.ErrUnreachable
	}
	return &quorum.UnavailableError{Count: op.tally.Reachable()}
}

// takeRows takes over what a replica answered: how its keys digest, and while the rows are wanted what they hold. It returns
// the rows, nil when they are as this node's own were.
func (co *coordinator) takeRows(op *operation, node int, m *wire.ReadReply) ([]object.KeyState, error) {
	k := len(op.gather.read.Keys)
	own, its := op.gather.digests[op.self*k:][:k], op.gather.digests[node*k:][:k]
	all := true
	for i := range k {
		its[i] = own[i]
		all = all && isSame(m, i)
	}
	if all {
		return nil, nil
	}
	states, err := keyStates(nil, readSetOf(op.gather.read).Keys, m.Rows)
	if err != nil {
		return nil, err
	}
	for i := range states {
		states[i].Scope = scopeOf(&op.gather.read.Keys[i])
		switch {
		case op.gather.read.Keys[i].Rest != 0 && differsInFew(m, i, k):
			its[i] = ^own[i] // any other
			states[i].Scope = object.ScopeElements
		case !isSame(m, i):
			states[i].Look(co.host.Now())
			co.tellWindows(&states[i], op.gather.read.Keys[i].Ref.Name)
			its[i] = states[i].Digest(co.opts.Secret)
		default:
			states[i].Scope = object.ScopeElements // nothing differs
		}
	}
	if op.phase != gathering || slices.Equal(own, its) {
		return states, nil
	}
	if op.gather.rows == nil {
		op.gather.rows = make([]object.KeyState, k)
	}
	for i := range states {
		op.gather.rows[i].Scope = max(op.gather.rows[i].Scope, states[i].Scope)
		if _, err := op.gather.rows[i].Merge(&states[i]); err != nil {
			return nil, err
		}
	}
	return states, nil
}

// gathered goes on once enough replicas have answered.
func (co *coordinator) gathered(now Time, op *operation) {
	op.gather.speculateAt = 0
	r := op.req
	co.ops.resume(op)
	if !op.write && op.gather.rows != nil && len(op.reads.Keys) > 1 && guardOf(co.env, op) == wire.GuardEntries {
		co.transactions().divert(now, op, route.ReplicasDiffer) // a repair may have brought a replica a part of a transaction
		return
	}
	straddles := slices.ContainsFunc(r.exec.View.Keys, func(k object.KeyState) bool { return co.expiredSince(op, &k) })
	if op.write || op.gather.rows != nil || straddles {
		co.execute(now, op)
		return
	}
	// All are as this node's own rows were.
	switch _, err := co.evaluate(r, &op.reads); {
	case errors.Is(err, errReadMore):
		co.readMore(now, op)
	case err != nil:
		co.drop(now, op, err)
	default:
		co.answerUnchanged(op)
	}
}

// drop answers with an error of an operation that stored nothing.
func (co *coordinator) drop(now Time, op *operation, err error) {
	if r := op.req; co.forwarder.passesOn(r, err) {
		co.ops.detach(op)
		co.forwarder.refuseHere(now, r, err)
		return
	}
	co.ops.refuse(op.req, err)
	co.ops.end(op)
}
