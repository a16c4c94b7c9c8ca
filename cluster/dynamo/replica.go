package dynamo

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/coord"
	"github.com/rondokv/rondo/cluster/dynamo/hint"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/transfer"
	"github.com/rondokv/rondo/cluster/dynamo/txn"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// replica answers the reads and writes that coordinators send to this node, as an owner or as a fallback.
type replica struct {
	*local.Env
	ops       *inflight.Table
	hints     *hint.Store
	transfers *transfer.Transfers
	voter     *txn.Voter
}

// receiveRead answers with what differs from the asker's.
func (rp *replica) receiveRead(from object.NodeID, m *wire.Read) {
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
	reads := local.ReadSetOf(m)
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
		rp.Unable(from, m, local.FirstKey(m), err)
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
	reply.Dissents = coord.Dissents(rp.Env, m)
	if m.Hints && !local.HoldsSome(&x.View) {
		reply.Status, reply.Rows, reply.Same = wire.StatusNoHint, nil, nil
	}
	x.Release()
	rp.Out.SendDurable(from, reply)
}

// appendDiffering adds key i of the view to the reply to a Read. It leaves out a string that the asker has.
func (rp *replica) appendDiffering(reply *wire.ReadReply, m *wire.Read, i int) error {
	k, asked := &rp.Local.View.Keys[i], &m.Keys[i]
	var encoded []byte
	if !asked.String.IsZero() && asked.String == k.Row.Value.Stamp {
		encoded = local.EncodeWithoutValue(&k.Row)
		local.SetSameString(reply, i, len(m.Keys))
	} else if err := rp.Store.Key(k, m.Slot, asked.Ref).LoadString(&rp.Bufs); err != nil {
		return err
	}
	reply.Rows = local.AppendKeyRows(reply.Rows, asked.Ref, k, encoded)
	reply.Rows = local.AppendDatabaseRow(reply.Rows, asked.Ref.DB, k.Database)
	return nil
}

// loadAsked loads the view for a Read. It returns rows.ErrMany if the runs have far more rows here than at the asker.
func (rp *replica) loadAsked(m *wire.Read, reads *object.ReadSet, src local.Source) error {
	if m.Few && !slices.ContainsFunc(m.Keys, local.OfAllElements) {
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

// receiveWrite merges whole rows into this node's own, or keeps them for another.
func (rp *replica) receiveWrite(now timing.Time, from object.NodeID, m *wire.Write) {
	reply := &wire.WriteReply{Header: rp.Out.Reply(&m.Header)}
	rp.Out.Undo.Write, rp.Out.Undo.Reply, rp.Out.Undo.ReplyTo = m, reply, from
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
		if m.Acks { // the hint may be the only copy of an acknowledged write
			rp.StoreRecords(m)
		}
	case rp.Place.Self < 0:
		rp.Stats.Refused++
		rp.Out.Reject(from, m, wire.StatusNotReplica)
		return
	case m.Born != 0:
		err = rp.judge(from, m, reply)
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

// judge stores a tentative write, unless a transaction may have missed it or may replace it.
func (rp *replica) judge(from object.NodeID, m *wire.Write, reply *wire.WriteReply) error {
	reads := rp.RowRefs(m.Rows)
	follows := rp.voter.Follows(from) && !rp.voter.Interrupted(&m.Header)
	if follows && !rp.Receipts.Searched(m.Born) && !rp.voter.Hides(from, &m.Header, reads.Keys) {
		_, err := rp.MergeKeys(&rp.Local, m.Slot, &reads, m, nil)
		rp.Local.Release()
		if err == nil {
			rp.Out.Undo.Receipted = m
		}
		if !errors.Is(err, local.ErrShadowed) {
			return err
		}
	}
	rp.refuseOffer(m, reply)
	return nil
}

// refuseOffer answers a tentative write that this step does not store. The write may have come before, and may come again.
func (rp *replica) refuseOffer(m *wire.Write, reply *wire.WriteReply) {
	before := rp.Recall(&wire.Recall{Header: m.Header, Origin: coord.TryOf(m).Origin, Born: m.Born})
	switch {
	case m.Receipt == nil:
		reply.Status = wire.StatusLocked
	case before.Found && rp.Opts.Receipts.Has(m):
	case before.Found, before.Horizon <= m.Born:
		reply.Status = wire.StatusLocked
	default:
		reply.Status = wire.StatusUnable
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
	if rp.voter.Withholds(from, m) {
		reply.Status = wire.StatusLocked
		return nil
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

func (rp *replica) receiveRecall(from object.NodeID, m *wire.Recall) {
	reply := rp.ops.Recall(m)
	reply.Header = rp.Out.Reply(&m.Header)
	rp.Out.SendDurable(from, reply)
}
