package dynamo

import (
	"encoding/binary"
	"math/bits"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// Larger rows are left to a Read, which gets more time for them and copies them less often.
const (
	maxStateBytes  = 16 << 10 // of one key
	maxStatesBytes = 1 << 20  // of one reply
)

// ReadSlot is a step that answers slot i of a MultiRead. It returns the digest of the keys, and appends their states if these are asked for.
// The digest is 0 if the slot needs a full operation. The answer counts only once the batches up to Applied are durable.
func (p *Partition) ReadSlot(states []byte, m *wire.MultiRead, i int) (digest uint64, _ []byte) {
	p.beginStep()
	s := &m.Slots[i]
	if len(states) > maxStatesBytes || p.en.host.Observe(m.HLC) != nil || !p.replica.vouches(m, s) {
		return 0, states
	}
	return p.replica.readSlot(states, s)
}

// vouches reports whether this node's rows of a slot may count for a MultiRead. The sender need not be an owner, so it knows no entry.
func (rp *replica) vouches(m *wire.MultiRead, s *wire.SlotRead) bool {
	const stranger = 0
	if ring.Epoch(m.Epoch) != rp.place.ring.Epoch() || !rp.place.leads() || rp.transfers.awaitsCopy() {
		return false
	}
	return !m.Guarded || !rp.voter.hides(stranger, &m.Header, s.Keys)
}

func (rp *replica) readSlot(states []byte, s *wire.SlotRead) (digest uint64, _ []byte) {
	x, before := &rp.local, states
	defer x.Release()
	if err := rp.loadView(x, &rp.bufs, s.Slot, &object.ReadSet{Keys: s.Keys}, fromData); err != nil {
		return 0, before // the full operation reports the error
	}
	for i := range x.View.Keys {
		k := &x.View.Keys[i]
		// The key row does not describe a paged string, nor whether a hash has outlived its fields.
		if k.Row.EncodedLen() > maxStateBytes || object.Paged(k) || k.ElementsExpireAt() != 0 {
			return 0, before
		}
		const odd = 0x9e3779b97f4a7c15 // equal keys must not cancel each other out
		digest = bits.RotateLeft64(digest*odd, 31) + k.Digest(rp.opts.Secret)
		if s.States {
			start := len(states)
			states = object.AppendLent(append(states, 0, 0, 0, 0), k, nil)
			binary.BigEndian.PutUint32(states[start:], uint32(len(states)-start-4))
		}
	}
	return max(digest, 1), states
}
