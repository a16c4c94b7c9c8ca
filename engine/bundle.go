package engine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/logfs"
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

// unpackPatience is how long step 3 waits for disk space or files that another program has taken. The caller's locks are held meanwhile.
const unpackPatience = 30 * time.Second

// bundledBatch is one batch with bundles, or the batches that Open finds.
type bundledBatch struct {
	store    *Store
	steps    stepFunc
	reader   object.Unbundler
	removals []object.Write // of step 4
	space    reservation    // for all steps; zero in Open
}

func (b *bundledBatch) apply(ws []object.Write, freeing bool) (object.Commit, error) {
	s := b.store
	plain, bundles, size := splitBundles(ws)
	space, err := s.reserve(size, freeing)
	if err != nil {
		return nil, err
	}
	b.space = space
	defer b.space.release()
	key := binary.BigEndian.AppendUint64([]byte{object.SpaceState, layout.StateBundles}, s.bundled.last.Add(1))
	for i, bundle := range bundles {
		staged := object.Write{Key: binary.BigEndian.AppendUint32(bytes.Clone(key), uint32(i)), Row: bundle}
		if err := b.record(nil, staged); err != nil {
			return nil, err
		}
	}
	s.bundled.unpacking.RLock()
	defer s.bundled.unpacking.RUnlock()
	if err := b.record(plain, object.Write{Key: key, Row: []byte{1}}); err != nil {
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
func (b *bundledBatch) record(ws []object.Write, row object.Write) error {
	b.removals = append(b.removals, object.Write{Key: row.Key})
	ws = append(ws, row)
	size := writesSize(ws)
	err := b.store.refuse()
	if err == nil {
		err = b.store.admit(0, true) // another program may have taken the reserved space
	}
	if err == nil {
		_, err = b.store.applyWithHeads(ws, size, b.steps)
		b.space.use(size)
	}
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

// write stores writes that were admitted before. They cannot be refused any more, so it outwaits a short lack of space or files.
func (b *bundledBatch) write(ws []object.Write) (object.Commit, error) {
	size := writesSize(ws)
	b.space.use(size)
	for waited := time.Duration(0); ; waited += logfs.RetryPause {
		if err := b.store.refuse(); err != nil {
			return nil, err
		}
		commit, err := b.store.applyAdmitted(ws, size, b.steps)
		if temporary := errors.Is(err, ErrDiskFull) || errors.Is(err, ErrNoFiles); !temporary || waited >= unpackPatience {
			return commit, err
		}
		b.store.pause(logfs.RetryPause)
		b.store.disk.check()
	}
}

// redo completes the batches that a crash has interrupted after step 2, and discards the other batches.
func (b *bundledBatch) redo() error {
	var committed []byte
	err := b.store.damage.EachStored([]byte{object.SpaceState, layout.StateBundles}, []byte{object.SpaceState, layout.StateBundles + 1}, func(key, row []byte) error {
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
