package dynamo

import (
	"errors"

	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// replica answers the reads and writes that coordinators send to this node, as an owner or as a fallback.
type replica struct {
	*env
	claim     *claim
	hints     *hintStore
	transfers *transfers
	voter     *voter
}

// receiveRead answers with what differs from the asker's.
func (rp *replica) receiveRead(from object.NodeID, m *wire.Read) {
	rp.claim.notifyBypassed(from)
	src := fromData
	if m.Hints {
		src = fromHints
	}
	if src == fromData && (rp.place.self < 0 || rp.place.looks[rp.place.self].Of == 0) {
		rp.stats.Refused++
		rp.out.reject(from, m, wire.StatusNotReplica)
		return
	}
	if rp.voter.isLost() {
		rp.out.reject(from, m, wire.StatusUnable)
		return
	}
	reads := readSetOf(m)
	refs := reads.Keys
	if rp.voter.refuses(from, m, refs) {
		rp.out.reject(from, m, wire.StatusLocked)
		return
	}
	if src == fromData && rp.transfers.awaitsCopy() {
		rp.out.reject(from, m, wire.StatusNotCopied)
		return
	}
	reply := &wire.ReadReply{Header: rp.out.reply(&m.Header)}
	x := &rp.local
	if err := rp.loadView(x, &rp.bufs, m.Slot, &reads, src); err != nil {
		rp.unable(from, m, refs[0], err)
		return
	}
	keys := x.View.Keys
	for i := range keys {
		if m.Compare && rp.digestsAs(&keys[i], m.Keys[i].Digest) {
			setSame(reply, i, len(keys))
			continue
		}
		if src == fromData {
			few, err := rp.store.Key(&keys[i], m.Slot, refs[i]).LoadDifference(&rp.bufs, &m.Keys[i], m.Few)
			if few {
				setFew(reply, i, len(keys))
			}
			if errors.Is(err, rows.ErrMany) {
				x.Release()
				rp.out.reject(from, m, wire.StatusMany)
				return
			}
			if err != nil {
				rp.unable(from, m, refs[i], err)
				return
			}
		}
		reply.Rows = appendKeyRows(reply.Rows, refs[i], &keys[i], nil)
		reply.Rows = appendDatabaseRow(reply.Rows, refs[i].DB, keys[i].Database)
	}
	if m.Hints && !holdsSome(&x.View) {
		reply.Status, reply.Rows, reply.Same = wire.StatusNoHint, nil, nil
	}
	x.Release()
	rp.out.sendDurable(from, reply)
}

// digestsAs reports whether a key digests as the asker's, who may have purged less or more: a round reaches one replica after the other.
func (rp *replica) digestsAs(k *object.KeyState, digest uint64) bool {
	if k.Digest(rp.opts.Secret) == digest {
		return true
	}
	used, same := k.Forgotten, false
	more, less := rp.around(used)
	for _, other := range [2]object.HLC{more, less} {
		if other != used && !same && rp.place.self >= 0 {
			k.Forgotten = other
			same = k.Digest(rp.opts.Secret) == digest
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
		for _, sub := range k.Elements {
			if k.Rest != 0 {
				break // they are of use only where the digests differ
			}
			reads.Elements = append(rows.RoomForOne(reads.Elements), object.ElementRef{Key: i, Sub: sub})
		}
		reads.Elements = appendRuns(reads.Elements, k, i)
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
	reply := &wire.WriteReply{Header: rp.out.reply(&m.Header), Attempt: m.Attempt}
	rp.out.undo.write, rp.out.undo.reply, rp.out.undo.replyTo = m, reply, from
	rp.claim.notifyBypassed(from)
	var err error
	switch {
	case rp.outdatedRows(m.HLC):
		rp.stats.Outdated++
		rp.out.reject(from, m, wire.StatusExpired)
		return
	case rp.alone: // the sender was removed, and may have rows whose tombstones this node has purged since
		rp.stats.Fenced++
		rp.out.reject(from, m, wire.StatusEpoch)
		return
	case m.For != 0 && m.For != rp.opts.ID:
		if !rp.hints.accepts(m.For, m) {
			if m.Acks {
				rp.stats.HintsRefused++
				rp.out.reject(from, m, wire.StatusFull)
				return
			}
			rp.hints.drop(m.For, m)
			break
		}
		err = rp.hints.merge(m.For, m)
	case rp.place.self < 0:
		rp.stats.Refused++
		rp.out.reject(from, m, wire.StatusNotReplica)
		return
	default:
		err = rp.mergeWrite(from, m, reply)
	}
	if err != nil {
		rp.rollBack()
		rp.unable(from, m, object.KeyRef{}, err)
		return
	}
	if m.Reason != wire.ReasonRepair {
		rp.out.sendDurable(from, reply)
	}
}

// mergeWrite merges the rows of a Write, and tells what shadows them.
func (rp *replica) mergeWrite(from object.NodeID, m *wire.Write, reply *wire.WriteReply) error {
	reads := rp.rowRefs(m.Rows)
	x := &rp.local
	defer x.Release()
	states, err := rp.mergeKeys(x, m.Slot, &reads, m, nil)
	if err != nil {
		return err
	}
	if m.Commit != nil {
		rp.voter.applied(m.Stamp, m.Commit)
	}
	if m.Guarded && rp.voter.hides(from, &m.Header, reads.Keys) {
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
		reply.Status = wire.StatusShadowed
		reply.Rows = appendKeyRows(reply.Rows, ref, k, nil)
		reply.Rows = appendDatabaseRow(reply.Rows, ref.DB, k.Database)
	}
	return nil
}
