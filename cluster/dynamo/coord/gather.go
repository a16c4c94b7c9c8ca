package coord

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/eval"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Gather asks as many other nodes as the level needs. If it needs none, the operation goes on at once. The error says that nothing was stored.
// REQUIRES: RequireGather has succeeded, and the view is loaded.
func (co *Coordinator) Gather(now timing.Time, op *inflight.Op) error {
	r := op.Req
	if op.From == local.FromHints && !op.Write && !local.HoldsSome(&r.Exec.View) {
		// A fallback without a hint does not know that there is nothing.
		op.Tally.Fail(op.Self)
		if err := op.Tally.Check(); err != nil {
			return err
		}
	}
	probe := op.Tally
	ownSuffice := probe.Ack(op.Self) == quorum.Won
	if !ownSuffice {
		if err := co.addProofs(op); err != nil {
			return err
		}
	}
	fixRuns(op, r.Exec.View.Keys)
	op.Phase = inflight.Gathering
	op.Gather.Strings = largeStrings(co.Opts, op)
	if ownSuffice {
		op.Gather.Answered = 1 << op.Self
		op.Gather.Strings.AddHolder(op.Self)
		co.gathered(now, op)
		return nil
	}
	keys := r.Exec.View.Keys
	op.Gather.Digests = slices.Grow(op.Gather.Digests[:0], len(op.Nodes)*len(keys))[:len(op.Nodes)*len(keys)]
	own := op.Gather.Digests[op.Self*len(keys):][:len(keys)]
	for i := range keys {
		own[i] = keys[i].Digest(co.Opts.Secret)
	}
	op.Gather.Answered = 1 << op.Self
	if err := co.Remember(); err != nil {
		return err
	}
	co.ops.Extend(op, timing.WorkOfGather(keys, &op.Reads).Time())
	co.ops.List(op)
	co.askReplicas(now, op, own)
	co.ownWhenDurable(now, local.Held{Op: op.ID})
	return nil
}

// RequireGather is Table.RequireNow for a gather. The old owners of a moving partition do not count once reads have left them.
func (co *Coordinator) RequireGather(op *inflight.Op, choice quorum.Choice) error {
	if op.From == local.FromHints || choice.Sloppy {
		co.JoinFallbacks(op)
	}
	nodes := op.Nodes
	if co.Place.Ring.Stage() == ring.Reading {
		op.Gather.Nodes = append(op.Gather.Nodes[:0], nodes...)
		for i := range op.Gather.Nodes {
			op.Gather.Nodes[i].Of &= quorum.Before
		}
		nodes = op.Gather.Nodes
	}
	if err := co.ops.RequireOf(op, choice, false, nodes); err != nil {
		return err
	}
	return op.Tally.Check()
}

// expiredSince reports whether the expiry of a key, or of a field in the view, has passed since the replicas were asked, at a time that the
// clock has from their answers, or from the wait for them. Not enough others have heard of that time: what is seen expire now they could show
// again. Then the answer waits for a write-back, which brings it to them.
func (co *Coordinator) expiredSince(op *inflight.Op, k *object.KeyState) bool {
	return op.Gather.Read != nil && k.ExpiredBetween(op.Gather.Read.HLC, co.Host.Now())
}

// askReplicas sends the Read to the nearest replicas that are enough with this node, now and then to all.
func (co *Coordinator) askReplicas(now timing.Time, op *inflight.Op, own []uint64) {
	refs := op.Reads.Keys
	m := newRead(len(refs))
	m.Header, m.Slot, m.Compare = co.Out.Header(op.ID, op.Budget(now)), op.Slot, true
	m.Guard, m.Ballot = op.Role.Guard(op)
	for i := range refs {
		m.Keys[i] = wire.KeyRead{Ref: refs[i], Digest: own[i]}
	}
	for i := range op.Gather.Strings {
		m.Keys[i].String = op.Gather.Strings[i].Value.Stamp
	}
	for _, e := range op.Reads.Elements {
		switch k := &m.Keys[e.Key]; {
		case e.IsString():
		case e.Count, e.Long, e.Sample != nil:
			k.Count = true
		case e.Run != nil && op.Req.Exec.View.Keys[e.Key].Scope == object.ScopeCount: // the digest of all elements covers it
		case e.Run != nil:
			k.Runs = append(k.Runs, wire.Run{From: e.Run.From, To: e.Run.To, Low: e.Run.Low, High: e.Run.High})
		case len(e.Sub) == 0:
			k.Whole = true
		default:
			k.Elements = append(k.Elements, e.Sub)
		}
	}
	for i := range m.Keys {
		if !op.Gather.Summaries {
			co.Store.Key(&op.Req.Exec.View.Keys[i], op.Slot, refs[i]).TellRecent(&m.Keys[i])
			co.addSum(op, i, &m.Keys[i])
		}
	}
	m.Few = co.wantsFew(m, op.Req.Exec.View.Keys)
	op.Gather.Read = m
	all := co.NextReadAsksAll()
	probe := op.Tally
	probe.Ack(op.Self)
	for rank := inSync; rank == inSync || rank <= sickReplica && probe.Verdict() != quorum.Won; rank++ {
		for i := range op.Nodes {
			// In the order of the list from this node on, so that the load of reads spreads over the replicas.
			if op.Self < co.Place.Lead && i < co.Place.Lead {
				i = (op.Self + i) % co.Place.Lead
			}
			if i == op.Self || op.Tally.Failed(i) || rank != co.rank(op.IDs[i]) {
				continue
			}
			if probe.Needs(i) || all && rank == inSync && co.looksAt(op, i) {
				co.ask(op, i)
				probe.Ack(i)
			}
		}
	}
	op.Gather.AskedAt, op.Gather.AskedFirst = now, op.Gather.Asked
	patience := co.CountRead()
	if rest := co.unasked(op); rest != 0 {
		op.Gather.HedgeAt = now + patience
		if onlySick(op, co.Env, rest) {
			op.Gather.HedgeAt = now + askSickAfter
		}
		co.Agenda.Wake(op.Gather.HedgeAt)
	}
}

// NextReadAsksAll reports whether the next read asks all replicas, so that stale rows are found.
func (co *Coordinator) NextReadAsksAll() bool { return int(co.reads)+1 >= co.Opts.Limits.RepairOneIn }

// CountRead counts a read that asks other nodes, and returns after how long it hedges.
func (co *Coordinator) CountRead() timing.Time {
	if co.NextReadAsksAll() {
		co.reads = 0
	} else {
		co.reads++
	}
	return co.patience(co.Host.ReadBegins())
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
func (co *Coordinator) looksAt(op *inflight.Op, i int) bool {
	return i < op.Replicas && co.Place.Looks[i].Of != 0
}

func (co *Coordinator) ask(op *inflight.Op, i int) {
	op.Gather.Asked |= 1 << i
	m := op.Gather.Read
	if i >= op.Replicas {
		hints := *m
		hints.Hints = true
		m = &hints
	}
	co.Out.Send(op.IDs[i], m)
}

// unasked returns the live nodes that were not asked.
func (co *Coordinator) unasked(op *inflight.Op) (nodes inflight.NodeSet) {
	for i := range op.Nodes {
		if i != op.Self && !op.Gather.Asked.Has(i) && !op.Tally.Failed(i) && readable(op, i) {
			nodes |= 1 << i
		}
	}
	return nodes
}

// readable reports whether node i's rows count toward the level: those of a fallback at SLOPPY only, those of another
// datacenter not at the local levels.
func readable(op *inflight.Op, i int) bool { return op.Tally.Counts(i) }

// askRest asks the replicas that were left out: some were slow, failed, or differ.
func (co *Coordinator) askRest(op *inflight.Op) {
	op.Gather.HedgeAt = 0
	rest := co.unasked(op)
	for i := range op.Nodes {
		if rest.Has(i) {
			co.ask(op, i)
		}
	}
}

// ownWhenDurable counts this node's own rows once all that it has stored is durable.
func (co *Coordinator) ownWhenDurable(now timing.Time, h local.Held) {
	if co.Out.Applied > co.Out.Durable {
		co.Out.Hold(co.Out.Applied, h)
		return
	}
	co.OwnRowsDurable(now, h.Work())
}

// OwnRowsDurable counts this node's own rows, as read or as stored, toward the level.
func (co *Coordinator) OwnRowsDurable(now timing.Time, h local.Work) {
	op := co.ops.Find(h.Op)
	if op == nil {
		return
	}
	switch {
	case op.Phase == inflight.Gathering && !h.Stored:
		op.Gather.Strings.AddHolder(op.Self)
		co.looked(now, op, op.Self)
	case op.Phase == inflight.Awaiting && h.Stored:
		co.Counted(now, op, op.Ack(op.Self))
	}
}

// ReceiveReadReply takes a node's reply to a gather.
func (co *Coordinator) ReceiveReadReply(now timing.Time, from object.NodeID, m *wire.ReadReply) {
	op := co.ops.Find(m.ID)
	if op == nil || op.Gather.Read == nil || m.Asker != co.Opts.Inc {
		return
	}
	i := op.Index(from)
	if i < 0 || !op.Gather.Asked.Has(i) || op.Gather.Answered.Has(i) {
		return
	}
	if op.Gather.Summaries && differs(m, len(op.Gather.Read.Keys)) {
		co.summariesDiffer(now, op, i)
		return
	}
	switch m.Status {
	case wire.StatusOK:
		if keys := co.tooLargeHere(op, m); keys != nil {
			co.differsInMany(now, op, i, keys)
			return
		}
	case wire.StatusNotCopied:
		co.notCopied(now, op, i)
		return
	case wire.StatusMany:
		co.differsInMany(now, op, i, keysToSync(op, m))
		return
	case wire.StatusUnreachable:
		op.Gather.Unreachable = true
		co.readFailed(now, op, i)
		return
	case wire.StatusLocked:
		op.Role.Locked(now, op)
		return
	default:
		if !co.Out.Outdated(from, &m.Header, m.Status) {
			co.readFailed(now, op, i)
		}
		return
	}
	states, err := co.takeRows(op, i, m)
	if err != nil {
		co.Out.Event(local.Event{Kind: local.EventCorrupt, Peer: from, Ref: local.FirstKey(op.Gather.Read), Err: err})
		co.readFailed(now, op, i)
		return
	}
	op.Gather.Answered |= 1 << i
	op.Gather.Strings.AddReply(i, m)
	if op.Gather.AskedFirst.Has(i) {
		co.Host.ReadTook(now - op.Gather.AskedAt)
	}
	if op.Phase != inflight.Gathering {
		co.repairLate(op, i, states)
		return
	}
	op.Gather.AddDissents(m.Dissents)
	if !co.looked(now, op, i) && states != nil && op.Gather.Many == 0 {
		co.askRest(op)
	}
}

// differs reports whether a replica has compared some keys, and has found a difference.
func differs(m *wire.ReadReply, keys int) bool {
	for key := 0; key < keys && m.Status == wire.StatusOK; key++ {
		if !local.IsSame(m, key) {
			return true
		}
	}
	return m.Status == wire.StatusMany
}

// summariesDiffer takes such a reply of node i.
func (co *Coordinator) summariesDiffer(now timing.Time, op *inflight.Op, i int) {
	op.Gather.Answered |= 1 << i
	if op.Phase != inflight.Gathering {
		co.ops.FinishLingering(op)
		return
	}
	op.Gather.SummariesDiffer = true
	op.Role.ReadMore(now, op)
}

// looked counts the rows of node i as seen. It reports whether that was enough and the operation went on.
func (co *Coordinator) looked(now timing.Time, op *inflight.Op, i int) bool {
	if op.Tally.Ack(i) == quorum.Won {
		co.gathered(now, op)
		return true
	}
	co.confirm(now, op)
	co.settleMany(now, op)
	return false
}

// readFailed counts a replica out while rows are being gathered.
func (co *Coordinator) readFailed(now timing.Time, op *inflight.Op, i int) {
	if op.Phase != inflight.Gathering {
		return
	}
	verdict := op.Tally.Fail(i)
	co.askRest(op)
	if verdict == quorum.Lost {
		co.ops.Refuse(op.Req, gatherError(op))
		co.ops.End(op)
		return
	}
	co.settleMany(now, op)
}

// gatherError returns why too few replicas have shown their rows.
func gatherError(op *inflight.Op) error {
	if op.Gather.Unreachable {
		return object.ErrUnreachable
	}
	return &quorum.UnavailableError{Count: op.Tally.Reachable()}
}

// takeRows takes over what a replica answered: how its keys digest, and while the rows are wanted what they hold. It returns
// the rows, nil when they are as this node's own were.
func (co *Coordinator) takeRows(op *inflight.Op, node int, m *wire.ReadReply) ([]object.KeyState, error) {
	k := len(op.Gather.Read.Keys)
	own, its := op.Gather.Digests[op.Self*k:][:k], op.Gather.Digests[node*k:][:k]
	all := true
	for i := range k {
		its[i] = own[i]
		all = all && local.IsSame(m, i)
	}
	if all {
		return nil, nil
	}
	states, err := local.KeyStates(nil, local.ReadSetOf(op.Gather.Read).Keys, m.Rows)
	if err != nil {
		return nil, err
	}
	for i := range states {
		states[i].Scope = local.ScopeOf(&op.Gather.Read.Keys[i])
		switch {
		case op.Gather.Read.Keys[i].Rest != 0 && local.DiffersInFew(m, i, k):
			its[i] = ^own[i] // any other
			states[i].Scope = object.ScopeElements
		case !local.IsSame(m, i):
			states[i].Look(co.Host.Now())
			co.TellWindows(&states[i], op.Gather.Read.Keys[i].Ref.Name)
			its[i] = digestOfReply(&states[i], op.Gather.Strings.OmittedBy(m, i), co.Opts.Secret)
		default:
			states[i].Scope = object.ScopeElements // nothing differs
		}
	}
	if op.Phase != inflight.Gathering || slices.Equal(own, its) {
		return states, nil
	}
	if op.Gather.Rows == nil {
		op.Gather.Rows = make([]object.KeyState, k)
	}
	for i := range states {
		op.Gather.Rows[i].Scope = max(op.Gather.Rows[i].Scope, states[i].Scope)
		if _, err := op.Gather.Rows[i].Merge(&states[i]); err != nil {
			return nil, err
		}
	}
	return states, nil
}

// gathered goes on once enough replicas have answered.
func (co *Coordinator) gathered(now timing.Time, op *inflight.Op) {
	op.Gather.HedgeAt = 0
	r := op.Req
	co.ops.Resume(op)
	straddles := slices.ContainsFunc(r.Exec.View.Keys, func(k object.KeyState) bool { return co.expiredSince(op, &k) })
	if op.Write || r.Members != nil || op.Gather.Rows != nil || straddles { // a batch may leave members out
		co.execute(now, op)
		return
	}
	if op.Gather.Dissents != nil && co.lacksProof(op) {
		co.readMore(now, op)
		return
	}
	// All are as this node's own rows were.
	if _, err := eval.Run(r, co.Env, &op.Reads); err != nil {
		co.fail(now, op, err)
		return
	}
	co.answerUnchanged(op)
}

// readRank is the order in which a read asks replicas. It turns to the next rank only if its level needs that.
type readRank int

const (
	inSync readRank = iota
	staleReplica
	sickReplica
)

func (co *Coordinator) rank(id object.NodeID) readRank {
	switch {
	case co.Sick(id):
		return sickReplica
	case co.hints.LacksRows(id):
		return staleReplica
	}
	return inSync
}

// onlySick reports whether all of some nodes of an operation are sick.
func onlySick(op *inflight.Op, en *local.Env, nodes inflight.NodeSet) bool {
	for i, id := range op.IDs {
		if nodes.Has(i) && !en.Sick(id) {
			return false
		}
	}
	return true
}
