package coord

import (
	"math/bits"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/transfer"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// A replica that was down can differ in thousands of elements of a long collection. Sending all elements would stop the partition on both
// nodes for seconds, once for each operation. An operation needs none of them if enough other replicas agree:
//
//	a  asks b, and names what has changed lately
//	b  replies that more than that differs
//	a  asks c ── c agrees ── a answers
//	          └─ c does not agree either: a may be the one that was down. It lets b run the operation
//
// Mostly a replica is only late, and its writes are on their way. So for half of its time, the operation waits for c, and compares again.
// If that does not help, it waits for a sync of the key with b. Only if syncs do not help either, it asks for all elements.
//
// See "Large differences" in docs/design/collections.md.

const (
	// catchUpPause is how long late replicas get before the next comparison.
	catchUpPause = 25 * timing.Millisecond
	// syncsPerReplica limits the syncs that one operation waits for. A sync with one replica can make the key differ from another.
	syncsPerReplica = 2
	// maxRereads is how often an operation reads further in a run that differs, before it compares all elements.
	maxRereads = 4
)

// wantsFew returns wire.Read.Few. A replica does not know how many rows the runs have here, so it can refuse only long replies to short runs.
func (co *Coordinator) wantsFew(m *wire.Read, keys []object.KeyState) bool {
	runs, loaded := false, 0
	for i := range m.Keys {
		if local.OfAllElements(m.Keys[i]) {
			return true
		}
		if len(m.Keys[i].Runs) > 0 {
			runs, loaded = true, loaded+len(keys[i].Elements)
		}
	}
	return runs && loaded <= co.Store.ManyRows()/2
}

// compareAllIfBehind makes an operation compare all elements of the keys whose runs keep turning out too short. This node may have missed
// thousands of pops, and each try shows it only a few of them.
func compareAllIfBehind(op *inflight.Op) {
	r := op.Req
	if op.Gather.Rows == nil {
		return
	}
	if r.Rereads++; r.Rereads < maxRereads {
		return
	}
	for i := range min(len(op.Gather.Rows), len(r.Exec.View.Keys)) {
		ask := &op.Gather.Read.Keys[i]
		if len(ask.Runs) > 0 && !ask.Count && len(op.Gather.Rows[i].Elements) > 0 && r.Exec.View.Keys[i].Track {
			r.Pages = append(r.Pages, object.ElementRef{Key: i, Count: true})
		}
	}
}

// needsSync reports whether this node has too many elements of a key to merge all elements of a replica with them.
func (co *Coordinator) needsSync(k *object.KeyState, slot object.Slot, ask *wire.KeyRead) bool {
	return co.Store.Key(k, slot, ask.Ref).TooLargeToExchange(ask) && !object.Paged(k)
}

// tooLargeHere returns the keys of which a replica has sent all elements, because it has few, while this node has many; nil for none.
func (co *Coordinator) tooLargeHere(op *inflight.Op, m *wire.ReadReply) (keys []int) {
	read := op.Gather.Read
	if !read.Few || op.Phase != inflight.Gathering {
		return nil
	}
	for i := range read.Keys {
		if !local.IsSame(m, i) && !local.DiffersInFew(m, i, len(read.Keys)) && co.needsSync(&op.Req.Exec.View.Keys[i], op.Slot, &read.Keys[i]) {
			keys = append(keys, i)
		}
	}
	return keys
}

// keysToSync returns the keys that may have made a replica answer StatusMany, except paged strings.
func keysToSync(op *inflight.Op, m *wire.ReadReply) (keys []int) {
	if op.Phase != inflight.Gathering {
		return nil
	}
	for i, ask := range op.Gather.Read.Keys {
		if !local.IsSame(m, i) && (local.OfAllElements(ask) || len(ask.Runs) > 0) && !object.Paged(&op.Req.Exec.View.Keys[i]) {
			keys = append(keys, i)
		}
	}
	return keys
}

// differsInMany takes a reply of node i that cannot be merged, because too many elements of some keys may differ.
func (co *Coordinator) differsInMany(now timing.Time, op *inflight.Op, i int, keys []int) {
	g := &op.Gather
	g.Answered |= 1 << i
	if op.Phase != inflight.Gathering {
		return // a round sees to it
	}
	g.Many |= 1 << i
	g.ManyKeys = append(g.ManyKeys, keys...)
	slices.Sort(g.ManyKeys)
	g.ManyKeys = slices.Compact(g.ManyKeys)
	co.askRest(op)
	co.settleMany(now, op)
}

// settleMany goes on with an operation if too few replicas agree, because some differ in many elements.
func (co *Coordinator) settleMany(now timing.Time, op *inflight.Op) {
	if op.Gather.Many == 0 || op.Phase != inflight.Gathering {
		return
	}
	r := op.Req
	if r.PatientUntil == 0 {
		r.PatientUntil = now + (op.Deadline()-now)/2
	}
	var failed inflight.NodeSet
	for i := range op.Nodes {
		if op.Tally.Failed(i) {
			failed |= 1 << i
		}
	}
	switch {
	case op.Gather.Asked&^op.Gather.Answered&^failed != 0: // the silent one may be dead
		op.Gather.HedgeAt = max(r.PatientUntil, now+co.Opts.Limits.Speculate)
	case failed != 0 || mayPassMany(op, co.Env) || now+catchUpPause >= r.PatientUntil: // the writes of a dead node do not arrive any more
		co.despiteMany(now, op)
		return
	default:
		op.Gather.HedgeAt = now + catchUpPause
	}
	co.Agenda.Wake(op.Gather.HedgeAt)
}

// mayPassMany reports whether the first node that differs in many elements may run the operation.
func mayPassMany(op *inflight.Op, en *local.Env) bool {
	r := op.Req
	return r.Op.Needs().Forward != nil && !r.AtPrimary() && r.From.Node == 0 && r.Passes == 0 && firstOfMany(op) < en.Place.Lead
}

func firstOfMany(op *inflight.Op) int { return bits.TrailingZeros64(uint64(op.Gather.Many)) }

// despiteMany lets a node run the operation that differs in many elements from this one, or waits for a sync with that node, or asks for
// all elements.
func (co *Coordinator) despiteMany(now timing.Time, op *inflight.Op) {
	if r := op.Req; mayPassMany(op, co.Env) {
		r.Passes++
		co.dispatcher.Pass(now, op, op.IDs[firstOfMany(op)])
		return
	}
	if peer := syncPeer(op); peer != 0 {
		co.awaitSync(now, op, peer)
		return
	}
	many := op.Gather.Many
	op.Gather.Answered &^= many
	op.Gather.Many, op.Gather.HedgeAt, op.Gather.SyncsWith = 0, 0, 0
	m := *op.Gather.Read
	m.Few = false
	co.askAnew(op, &m, many)
}

// syncPeer returns the replica with which a sync may help the operation; 0 for none.
func syncPeer(op *inflight.Op) object.NodeID {
	if op.From != local.FromData || len(op.Gather.ManyKeys) == 0 || op.Req.Syncs >= syncsPerReplica*op.Replicas {
		return 0
	}
	for i, id := range op.IDs[:op.Replicas] {
		if op.Gather.Many.Has(i) && !op.Tally.Failed(i) && readable(op, i) {
			return id
		}
	}
	return 0
}

// awaitSync lets an operation wait for the syncs of its keys. It compares again before they end, since the rest of a key may not differ.
func (co *Coordinator) awaitSync(now timing.Time, op *inflight.Op, peer object.NodeID) {
	if co.Syncs == nil {
		co.Syncs = transfer.NewSyncs(co.Env, co)
	}
	g, r := &op.Gather, op.Req
	if r.SyncsSince == 0 {
		r.SyncsSince = now
	}
	pause := timing.RepeatPause(catchUpPause, (now-r.SyncsSince)/2) + timing.WorkOfGather(r.Exec.View.Keys, &op.Reads).Time()
	g.SyncsWith, g.HedgeAt = peer, now+pause
	for _, key := range g.ManyKeys {
		co.Syncs.Want(now, transfer.SyncOf{Peer: peer, Slot: op.Slot, Ref: g.Read.Keys[key].Ref}, g.HedgeAt)
	}
	co.Agenda.Wake(g.HedgeAt)
}

// Synced implements transfer.Waiters. The operations that have waited only for this sync compare again.
func (co *Coordinator) Synced(now timing.Time, ended transfer.SyncOf, helped bool) {
	for _, e := range co.ops.All.Entries {
		op := e.Op
		if op == nil || op.Phase != inflight.Gathering || op.Gather.SyncsWith != ended.Peer || !co.awaitsOnly(op, ended) {
			continue
		}
		if helped {
			op.Req.Syncs++
		} else {
			op.Req.Syncs += op.Replicas
		}
		op.Gather.HedgeAt = max(now, 1)
		co.Agenda.Add(local.Work{Kind: local.WorkTick, Op: op.ID})
	}
}

// awaitsOnly reports whether an operation has waited for a sync that has ended, and waits for no other sync.
func (co *Coordinator) awaitsOnly(op *inflight.Op, ended transfer.SyncOf) (awaits bool) {
	for _, key := range op.Gather.ManyKeys {
		of := transfer.SyncOf{Peer: ended.Peer, Slot: op.Slot, Ref: op.Gather.Read.Keys[key].Ref}
		if co.Syncs.Has(of) {
			return false
		}
		awaits = awaits || of.Equal(ended)
	}
	return awaits
}
