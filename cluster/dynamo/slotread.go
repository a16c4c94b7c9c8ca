package dynamo

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/bits"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/prefetch"
)

// Larger rows are left to a Read, which gets more time for them and copies them less often.
const (
	maxStateBytes  = 16 << 10 // of one key
	maxStatesBytes = 1 << 20  // of one reply. Further keys come without their long strings, up to twice that size
)

// SlotReader answers the slots of MultiReads. That changes nothing in a partition, so it is no step, and needs no Workspace and no Ready.
// A SlotReader keeps only scratch memory. The zero value is ready.
type SlotReader struct {
	exec    request.Execution
	scratch rows.Scratch
	refs    []object.ElementRef

	// The elements that were last asked of a key. Most requests ask the same of all keys.
	encoded []byte
	decoded []object.ElementRef
}

// Prefetch prefetches the fields of a partition that Read touches. It needs no mutex.
func (*SlotReader) Prefetch(p *Partition) {
	if p == nil { // see PrefetchFor
		return
	}
	p.en.PrefetchForLoad()
	prefetch.Of(&p.voter)
}

// Read answers slot i of m from its partition. It returns the digest of the keys, and appends their states if these are asked for.
// The digest is 0 if the slot needs a full operation. The answer counts only once the batches up to Applied are durable.
func (r *SlotReader) Read(p *Partition, states []byte, m *wire.MultiRead, i int) (digest uint64, _ []byte) {
	en, s := &p.en, &m.Slots[i]
	p.voter.Prefetch() // its memory arrives while the rows are read
	if len(states) > 2*maxStatesBytes || en.Host.Observe(m.HLC) != nil || ring.Epoch(m.Epoch) != en.Place.Ring.Epoch() || !en.Place.Leads() {
		return 0, states
	}
	digest, all := r.describe(en, states, s)
	r.exec.Release()
	r.scratch.Trim(local.MaxWorkspaceScratch)
	const stranger = 0 // the sender need not be an owner, so it knows no entry
	if m.Guarded && p.voter.Hides(stranger, &m.Header, s.Keys) {
		return 0, states
	}
	return digest, all
}

// describe is Read without the checks of whether this node's rows may count.
func (r *SlotReader) describe(en *local.Env, states []byte, s *wire.SlotRead) (digest uint64, _ []byte) {
	x, before := &r.exec, states
	if err := r.load(en, s, !s.States || len(states) > maxStatesBytes); err != nil {
		return 0, before // the full operation reports the error
	}
	for i := range x.View.Keys {
		k := &x.View.Keys[i]
		// The key row does not describe a paged string, nor whether a hash has outlived its fields.
		// A key of several types is loaded whole.
		unsent := k.Row.EncodedLen() > maxStateBytes
		if unsent || object.Paged(k) || k.ElementsExpireAt() != 0 || s.Elements != nil && k.Mixed() {
			return 0, before
		}
		const odd = 0x9e3779b97f4a7c15 // equal keys must not cancel each other out
		digest = bits.RotateLeft64(digest*odd, 31) + k.Digest(en.Opts.Secret)
		if s.Elements != nil {
			k.Row.Packed, k.Runs = nil, k.Runs[:0] // only the elements that were compared are sent
		} else if k.Row.HasElements {
			digest += k.Sum() // with the tombstones, since an element may have come and gone between two passes
		}
		if s.States {
			start := len(states)
			states = object.AppendLent(append(states, 0, 0, 0, 0), k, nil)
			if s.Elements != nil && len(states)-start > 2*maxStateBytes {
				return 0, before
			}
			binary.BigEndian.PutUint32(states[start:], uint32(len(states)-start-4))
		}
	}
	return max(digest, 1), states
}

// load reads the keys of a slot, and the elements that are asked for. heads is that of object.ReadSet.
func (r *SlotReader) load(en *local.Env, s *wire.SlotRead, heads bool) error {
	r.refs = r.refs[:0]
	for key, encoded := range s.Elements {
		if !bytes.Equal(encoded, r.encoded) {
			encoded = bytes.Clone(encoded) // or an idle reader would keep the whole message
			decoded, err := object.DecodeRefs(nil, 0, encoded)
			if err != nil {
				return err
			}
			r.encoded, r.decoded = encoded, decoded
		}
		for _, e := range r.decoded {
			e.Key = key
			r.refs = append(r.refs, e)
		}
	}
	r.scratch.ReadOnly = true
	if err := r.checkWhole(en, s); err != nil {
		return err
	}
	return en.LoadView(&r.exec, &r.scratch, s.Slot, &object.ReadSet{Keys: s.Keys, Elements: r.refs, Heads: heads}, local.FromData)
}

var errNotPacked = errors.New("the collection is too large for a multi-read")

// checkWhole refuses to load all elements of a collection that is not packed into its key row.
func (r *SlotReader) checkWhole(en *local.Env, s *wire.SlotRead) error {
	if !slices.ContainsFunc(r.refs, func(e object.ElementRef) bool { return e.Whole() }) {
		return nil
	}
	defer r.exec.Release()
	if err := en.LoadView(&r.exec, &r.scratch, s.Slot, &object.ReadSet{Keys: s.Keys, Heads: true}, local.FromData); err != nil {
		return err
	}
	for _, e := range r.refs {
		if row := &r.exec.View.Keys[e.Key].Row; e.Whole() && row.HasElements && row.Packed == nil {
			return errNotPacked
		}
	}
	return nil
}
