package dynamo

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/internal/hint"
	"github.com/rondokv/rondo/cluster/dynamo/internal/local"
	"github.com/rondokv/rondo/cluster/dynamo/internal/transfer"
	"github.com/rondokv/rondo/cluster/dynamo/internal/txn"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// replica answers the reads and writes that coordinators send to this node, as an owner or as a fallback.
type replica struct {
	*local.Env
	claim     *claim
	hints     *hint.Store
	transfers *transfer.Transfers
	voter     *txn.Voter
}

// receiveRead answers with what differs from the asker's.
func (rp *replica) receiveRead(from object.NodeID, m *wire.Read) {
	rp.claim.notifyBypassed(from)
	src := local.FromData
	if m.Hints {
		src = local.FromHints
	}
	if src == local.FromData && (rp.Place.Self < 0 || rp.Place.Looks[rp.Place.Self].Of == 0) {
		rp.Stats.Refused++
		rp.Out.Reject(from, m, wire.StatusNotReplica)
		return
	}
	if rp.voter.IsLost() {
		rp.Out.Reject(from, m, wire.StatusUnable)
		return
	}
	reads := readSetOf(m)
	refs := reads.Keys
	if rp.voter.Refuses(from, m, refs) {
		rp.Out.Reject(from, m, wire.StatusLocked)
		return
	}
	if src == local.FromData && rp.transfers.AwaitsCopy() {
		rp.Out.Reject(from, m, wire.StatusNotCopied)
		return
	}
	reply := &wire.ReadReply{Header: rp.Out.Reply(&m.Header)}
	x := &rp.Local
	switch err := rp.loadAsked(m, &reads, src); {
	case errors.Is(err, rows.ErrMany):
		x.Release()
		rp.Out.Reject(from, m, wire.StatusMany)
		return
	case err != nil:
		rp.Unable(from, m, refs[0], err)
		return
	}
	keys := x.View.Keys
	var many []int
	for i := range keys {
		if m.Compare && rp.digestsAs(&keys[i], m.Keys[i].Digest) && !rows.Contradicts(&keys[i], &m.Keys[i]) {
			local.SetSame(reply, i, len(keys))
			continue
		}
		if src == local.FromData {
			few, err := rp.Store.Key(&keys[i], m.Slot, refs[i]).LoadDifference(&rp.Bufs, &m.Keys[i], m.Few)
			if few {
				local.SetFew(reply, i, len(keys))
			}
			if errors.Is(err, rows.ErrMany) {
				many = append(many, i)
				continue
			}
			if err != nil {
				rp.Unable(from, m, refs[i], err)
				return
			}
		}
		if err := rp.appendDiffering(reply, m, i); err != nil {
			rp.Unable(from, m, refs[i], err)
			return
		}
	}
	if many != nil {
		reply = manyReply(reply.Header, keys, many)
		x.Release()
		rp.Out.Send(from, reply)
		return
	}
	reply.Dissents = rp.dissents(m)
	if m.Hints && !holdsSome(&x.View) {
		reply.Status, reply.Rows, reply.Same = wire.StatusNoHint, nil, nil
	}
	x.Release()
	rp.Out.SendDurable(from, reply)
}

// loadAsked loads the view for a Read. It returns rows.ErrMany if the runs have far more rows here than at the asker.
func (rp *replica) loadAsked(m *wire.Read, reads *object.ReadSet, src local.Source) error {
	if m.Few && !slices.ContainsFunc(m.Keys, ofAllElements) {
		rp.Bufs.MaxRunRows = rp.Store.ManyRows()
	}
	reads.Heads = true
	rp.Bufs.Clears.HLC = m.HLC // a read stores nothing
	err := rp.LoadView(&rp.Local, &rp.Bufs, m.Slot, reads, src)
	rp.Bufs.MaxRunRows, rp.Bufs.Clears.HLC = 0, 0
	return err
}

// manyReply says that some keys differ in many elements, and which of them a sync may move.
func manyReply(h wire.Header, keys []object.KeyState, many []int) *wire.ReadReply {
	reply := &wire.ReadReply{Header: h, Status: wire.StatusMany}
	for i := range keys {
		if _, differs := slices.BinarySearch(many, i); !differs || object.Paged(&keys[i]) {
			local.SetSame(reply, i, len(keys))
		}
	}
	return reply
}

// digestsAs reports whether a key digests as the asker's, who may have purged less or more: a round reaches one replica after the other.
func (rp *replica) digestsAs(k *object.KeyState, digest uint64) bool {
	if k.Digest(rp.Opts.Secret) == digest {
		return true
	}
	used, same := k.Forgotten, false
	more, less := rp.Around(used)
	for _, other := range [2]object.HLC{more, less} {
		if other != used && !same && rp.Place.Self >= 0 {
			k.Forgotten = other
			same = k.Digest(rp.Opts.Secret) == digest
		}
	}
	k.Forgotten = used
	return same
}

// readSetOf returns what a Read asks for.
func readSetOf(m *wire.Read) object.ReadSet {
	reads := object.ReadSet{Keys: make([]object.KeyRef, len(m.Keys))}
	for i := range m.Keys {
		k := &m.Keys[i]
		reads.Keys[i] = k.Ref
		if k.Whole {
			reads.Elements = append(reads.Elements, object.ElementRef{Key: i})
		}
		if k.Count {
			reads.Elements = append(reads.Elements, object.ElementRef{Key: i, Count: true})
		}
		// The runs come first, because they usually load the named elements too.
		reads.Elements = appendRuns(slices.Grow(reads.Elements, len(k.Runs)+len(k.Elements)), k, i)
		for _, sub := range k.Elements {
			if k.Rest != 0 {
				break // they are of use only where the digests differ
			}
			reads.Elements = append(reads.Elements, object.ElementRef{Key: i, Sub: sub})
		}
	}
	return reads
}

// scopeOf returns what the digest of a key of a Read speaks of, as loadElements sets it.
func scopeOf(k *wire.KeyRead) object.Scope {
	switch {
	case k.Count:
		return object.ScopeCount
	case k.Whole || len(k.Elements)+len(k.Runs) > 0:
		return object.ScopeElements
	}
	return object.ScopeType
}

// receiveWrite merges whole rows into this node's own, or keeps them for another.
func (rp *replica) receiveWrite(now Time, from object.NodeID, m *wire.Write) {
	reply := &wire.WriteReply{Header: rp.Out.Reply(&m.Header), Attempt: m.Attempt}
	rp.Out.Undo.Write, rp.Out.Undo.Reply, rp.Out.Undo.ReplyTo = m, reply, from
	rp.claim.notifyBypassed(from)
	var err error
	switch {
	case rp.OutdatedRows(m.HLC):
		rp.Stats.Outdated++
		rp.Out.Reject(from, m, wire.StatusExpired)
		return
	case rp.Alone: // the sender was removed, and may have rows whose tombstones this node has purged since
		rp.Stats.Fenced++
		rp.Out.Reject(from, m, wire.StatusEpoch)
		return
	case m.For != 0 && m.For != rp.Opts.ID:
		if !rp.hints.Accepts(m.For, m) {
			if m.Acks {
				rp.Stats.HintsRefused++
				rp.Out.Reject(from, m, wire.StatusFull)
				return
			}
			rp.hints.Drop(m.For, m)
			break
		}
		err = rp.hints.Merge(m.For, m)
	case rp.Place.Self < 0:
		rp.Stats.Refused++
		rp.Out.Reject(from, m, wire.StatusNotReplica)
		return
	default:
		err = rp.mergeWrite(from, m, reply)
	}
	if err != nil {
		rp.RollBack()
		rp.Unable(from, m, object.KeyRef{}, err)
		return
	}
	if m.Reason != wire.ReasonRepair {
		rp.Out.SendDurable(from, reply)
	}
}

// mergeWrite merges the rows of a Write, and tells what shadows them.
func (rp *replica) mergeWrite(from object.NodeID, m *wire.Write, reply *wire.WriteReply) error {
	reads := rp.RowRefs(m.Rows)
	x := &rp.Local
	defer x.Release()
	states, err := rp.MergeKeys(x, m.Slot, &reads, m, nil)
	if err != nil {
		return err
	}
	if m.Commit != nil {
		rp.voter.Applied(m.Stamp, m.Commit)
	}
	if m.Guarded && rp.voter.Hides(from, &m.Header, reads.Keys) {
		reply.Status = wire.StatusLocked
	}
	if !m.Tell {
		return nil
	}
	for i, ref := range reads.Keys {
		k := &x.View.Keys[i]
		if !k.Shadows(&states[i].Row, states[i].Elements, m.Stamp, m.Last) {
			continue
		}
		if err := rp.Store.Key(k, m.Slot, ref).LoadString(&rp.Bufs); err != nil {
			return err
		}
		reply.Status = wire.StatusShadowed
		reply.Rows = local.AppendKeyRows(reply.Rows, ref, k, nil)
		reply.Rows = local.AppendDatabaseRow(reply.Rows, ref.DB, k.Database)
	}
	return nil
}

// appendRuns appends the runs of a key that a Read asks for.
func appendRuns(refs []object.ElementRef, k *wire.KeyRead, key int) []object.ElementRef {
	for i := range k.Runs {
		refs = append(refs, object.ElementRef{Key: key, Run: &object.Run{From: k.Runs[i].From, To: k.Runs[i].To, Low: k.Runs[i].Low, High: k.Runs[i].High, Compared: true}})
	}
	return refs
}

func (rp *replica) receiveRecall(from object.NodeID, m *wire.Recall) {
	reply := rp.Recall(m)
	reply.Header = rp.Out.Reply(&m.Header)
	rp.Out.SendDurable(from, reply)
}
