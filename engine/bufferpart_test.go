package engine

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/testseed"
)

// borderWriter changes the two slots beside a border between parts or sorters, and checks each result.
type borderWriter struct {
	store  *Store
	border object.Slot
	rng    *rand.Rand
	rows   map[string][]byte
}

func (w *borderWriter) span(space byte) object.Write {
	return object.Write{Key: object.AppendSideKey(nil, space, w.border-1), End: object.AppendSideKey(nil, space, w.border+1)}
}

func (w *borderWriter) write() error {
	var ws []object.Write
	if w.rng.IntN(20) == 0 {
		ws = append(ws, w.span(object.SpaceData), w.span(object.SpaceJournal))
	}
	for _, slot := range []object.Slot{w.border - 1, w.border} {
		name := fmt.Append(nil, w.rng.IntN(10))
		ws = append(ws,
			object.Write{Key: object.AppendRowKey(nil, object.Secret{}, slot, object.KeyRef{Name: name}, nil), Row: testRow(100+w.rng.IntN(8000), 1)},
			object.Write{Key: append(object.AppendSideKey(nil, object.SpaceJournal, slot), name...), Row: testRow(20+w.rng.IntN(50), 2)})
	}
	w.rows = applied(w.rows, ws)
	commit, err := w.store.Apply(ws)
	if err != nil {
		return err
	}
	return commit.Wait()
}

func (w *borderWriter) check(s *Store) (err error) {
	got := map[string][]byte{}
	for _, span := range []object.Write{w.span(object.SpaceData), w.span(object.SpaceJournal)} {
		err = errors.Join(err, s.Scan(span.Key, span.End, func(key, row []byte) bool {
			got[string(key)] = bytes.Clone(row)
			return true
		}))
	}
	if err == nil && !maps.EqualFunc(got, w.rows, bytes.Equal) {
		return fmt.Errorf("at slot %d, %d rows differ from the %d written rows", w.border, len(got), len(w.rows))
	}
	return err
}

// Writes, scans and flushes meet in all parts. After a crash, a store with any number of parts has the same rows.
func TestPartsUnderConcurrentWrites(t *testing.T) {
	t.Parallel()
	fs := vfs.NewCrashableMem()
	s := mustOpen(t, "/d", small(Options{FS: fs, Durability: Always, SyncInterval: DefaultSyncInterval}))
	defer func() { _ = s.Close() }()
	var writers []*borderWriter
	var running sync.WaitGroup
	for border := layout.StripeSlots / 2; border < object.SlotCount; border += layout.StripeSlots / 2 {
		w := &borderWriter{store: s, border: object.Slot(border), rng: rand.New(rand.NewPCG(uint64(border), 0))}
		writers = append(writers, w)
		running.Go(func() {
			var err error
			for i := 0; i < testseed.Size(100, 40) && err == nil; i++ {
				if err = w.write(); err == nil && i%7 == 0 {
					err = w.check(s)
				}
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	running.Wait()
	for _, parts := range []int{1, 4} {
		left := fs.CrashClone(vfs.CrashCloneCfg{RNG: rand.New(rand.NewPCG(1, 1))})
		next := mustOpen(t, "/d", small(Options{FS: left, BufferParts: parts, BootID: func() string { return "next" }}))
		for _, w := range writers {
			noError(t, w.check(next))
		}
		noError(t, next.Close())
	}
}
