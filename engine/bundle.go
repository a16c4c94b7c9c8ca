package engine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/engine/object"
)

// A batch with bundles may have more rows than fit into memory. It becomes many small batches, and a redo record makes it atomic:
//
//	1. stage    'm' 9 number u64 | index u32 -> bundle    a batch for each bundle
//	2. commit   'm' 9 number u64 -> 1                     one batch with all writes that are no bundles
//	3. unpack                                             a batch for each bundle
//	4. delete the rows of steps 1 and 2                   one batch
//
// The log keeps this order. Open repeats step 3 for each committed batch, and step 4 for all batches. That overwrites no later write,
// because the caller of Apply keeps other writers of these rows waiting until step 4.

// bundledBatches is the state that such batches share.
type bundledBatches struct {
	last atomic.Uint64 // the number of the latest batch
	// unpacking is shared from step 2 on. A copy of the store excludes it, since not every reader of a copy calls Open.
	unpacking sync.RWMutex
}

const commitKeyLen = 2 + 8

// bundledBatch is one batch with bundles, or the batches that Open finds.
type bundledBatch struct {
	store    *Store
	steps    stepFunc
	reader   object.Unbundler
	removals []object.Write // of step 4
}

func (b *bundledBatch) apply(ws []object.Write, freeing bool) (object.Commit, error) {
	s := b.store
	plain, bundles, size := splitBundles(ws)
	if err := s.admit(size, freeing); err != nil {
		return nil, err
	}
	key := binary.BigEndian.AppendUint64([]byte{object.SpaceState, stateBundles}, s.bundled.last.Add(1))
	for i, bundle := range bundles {
		staged := object.Write{Key: binary.BigEndian.AppendUint32(bytes.Clone(key), uint32(i)), Row: bundle}
		if err := b.record(nil, staged, freeing); err != nil {
			return nil, err
		}
	}
	s.bundled.unpacking.RLock()
	defer s.bundled.unpacking.RUnlock()
	if err := b.record(plain, object.Write{Key: key, Row: []byte{1}}, freeing); err != nil {
		return nil, err
	}
	commit, err := b.finish(bundles)
	if err != nil { // a part of the batch is visible, and only Open can complete it
		return nil, fmt.Errorf("%w: %w", object.ErrMayBeStored, s.latch.Fail("unpack a large batch", err))
	}
	return commit, nil
}

// splitBundles also returns how many bytes all steps write.
func splitBundles(ws []object.Write) (plain []object.Write, bundles [][]byte, size int) {
	size = writesSize(ws)
	for _, w := range ws {
		if !object.IsBundle(w) {
			plain = append(plain, w)
			continue
		}
		count, unpacked := object.BundleSize(w.Row)
		bundles, size = append(bundles, w.Row), size+count*writeOverhead+unpacked
	}
	return plain, bundles, size
}

// record stores a row of step 1 or 2 together with some writes. If the store refuses them, it deletes the staged bundles.
func (b *bundledBatch) record(ws []object.Write, row object.Write, freeing bool) error {
	b.removals = append(b.removals, object.Write{Key: row.Key})
	_, err := b.store.apply(append(ws, row), freeing, b.steps)
	if err != nil && !errors.Is(err, object.ErrMayBeStored) {
		_, _ = b.store.ApplyFreeing(b.removals) // or else Open deletes them
	}
	return err
}

// finish runs the steps 3 and 4.
func (b *bundledBatch) finish(bundles [][]byte) (object.Commit, error) {
	for _, bundle := range bundles {
		if err := b.unpack(bundle); err != nil {
			return nil, err
		}
	}
	return b.write(b.removals)
}

func (b *bundledBatch) unpack(bundle []byte) error {
	ws, err := b.reader.Writes(bundle)
	if err == nil {
		_, err = b.write(ws)
	}
	return err
}

// write stores writes that were admitted before.
func (b *bundledBatch) write(ws []object.Write) (object.Commit, error) {
	if err := b.store.refuse(); err != nil {
		return nil, err
	}
	return b.store.applyAdmitted(ws, writesSize(ws), b.steps)
}

// redo completes the batches that a crash has interrupted after step 2, and discards the other batches.
func (b *bundledBatch) redo() error {
	var committed []byte
	err := b.store.eachKey([]byte{object.SpaceState, stateBundles}, []byte{object.SpaceState, stateBundles + 1}, func(key, row []byte) error {
		key = bytes.Clone(key)
		b.removals = append(b.removals, object.Write{Key: key})
		if len(key) == commitKeyLen {
			committed = key
		} else if committed != nil && bytes.HasPrefix(key, committed) {
			return b.unpack(row)
		}
		return nil
	})
	if errors.Is(err, ErrQuarantined) && b.store.opts.AcceptDataLoss {
		err = nil
	}
	if err == nil && len(b.removals) > 0 {
		_, err = b.write(b.removals)
	}
	if err != nil {
		return fmt.Errorf("engine: complete a large batch: %w", err)
	}
	return nil
}
