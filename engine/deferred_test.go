package engine

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/test/testseed"
)

// deferredTwin is a store with deferred rows, and the rows that its readers must see.
type deferredTwin struct {
	*restarted
	want     map[string][]byte
	deferred [headKeys]bool
	versions int
}

func (w *deferredTwin) nextRow(length int) []byte {
	w.versions++
	return stringVersion{w.versions, length}.row()
}

func fieldKeyOf(n int) []byte { return append(headTwinKey(n), object.Field([]byte("f"))...) }

// settle stores a key's deferred row as its key row, as a node does before any other write of the key.
func (w *deferredTwin) settle(n int) {
	key := headTwinKey(n)
	d, err := Deferrer{w.Store}.Deferral(make([]byte, 0, 64), key)
	noError(w.t, err)
	if found := d.Row != nil; found != w.deferred[n] {
		w.t.Fatalf("key %d has a deferred row: %v", n, found)
	}
	if w.deferred[n] {
		lo, hi := object.ElementRange(key)
		mustApply(w.t, w.Store, object.Write{Key: key, Row: d.Row}, object.Write{Key: object.AppendDeferredSub(headTwinKey(n))}, object.Write{Key: lo, End: hi})
	}
	w.deferred[n] = false
}

func (w *deferredTwin) step(r *rand.Rand) {
	n, length := r.IntN(headKeys), []int{10, 600}[r.IntN(2)]
	key := headTwinKey(n)
	switch r.IntN(20) {
	case 0:
		[]func(){w.kill, w.syncAndCutPower, w.reopen, w.restore}[r.IntN(4)]()
	case 1:
		sortRows(w.t, w.Store)
	case 2, 3, 4:
		noError(w.t, w.flush(layout.StripeSet(r.Uint32())&layout.AllStripes))
	case 5, 6:
		Deferrer{w.Store}.Warm([][]byte{key}, func() {})
		w.settle(n)
	case 7, 8, 9, 10, 11:
		w.settle(n)
		w.want[string(key)], w.want[string(fieldKeyOf(n))] = w.nextRow(length), testRow(20, byte(w.versions))
		mustApply(w.t, w.Store, object.Write{Key: key, Row: w.want[string(key)]}, object.Write{Key: fieldKeyOf(n), Row: w.want[string(fieldKeyOf(n))]})
	default:
		w.want[string(key)], w.deferred[n] = w.nextRow(length), true
		delete(w.want, string(fieldKeyOf(n)))
		mustApply(w.t, w.Store, object.Write{Key: object.AppendDeferredSub(headTwinKey(n)), Row: w.want[string(key)]})
	}
}

// wantAll compares the rows that a walk over all data rows shows.
func (w *deferredTwin) wantAll(reader string, walk func(span object.Span, fn func(key, row []byte) bool) error) {
	w.t.Helper()
	var keys []string
	noError(w.t, walk(headTwinSpan(0, headKeys), func(key, row []byte) bool {
		if keys = append(keys, string(key)); !bytes.Equal(row, w.want[string(key)]) {
			w.t.Errorf("%s shows another row under %q", reader, key)
		}
		return true
	}))
	if want := slices.Sorted(maps.Keys(w.want)); !slices.Equal(keys, want) {
		w.t.Fatalf("%s shows the keys\n%q, want\n%q", reader, keys, want)
	}
}

func (w *deferredTwin) compare() {
	w.t.Helper()
	for n := range headKeys {
		key := headTwinKey(n)
		Warmer{w.Store}.Warm(key)
		if row, err := w.Get(nil, key); err != nil || !bytes.Equal(row, w.want[string(key)]) {
			w.t.Fatalf("key %d has another row of %d bytes: %v", n, len(row), err)
		}
		if w.deferred[n] && (Warmer{w.Store}).StringHead(nil, key) != nil {
			w.t.Fatalf("key %d shows the head of its former row", n)
		}
	}
	w.wantAll("a scan", func(s object.Span, fn func(key, row []byte) bool) error { return w.Scan(s.Lo, s.Hi, fn) })
	w.wantAll("scans of one row", w.scanInSteps)
	w.wantAll("a snapshot", func(s object.Span, fn func(key, row []byte) bool) error {
		snapshot := w.SnapshotAll(func() func() { return func() {} })
		return errors.Join(snapshot.Scan(s.Lo, s.Hi, fn), snapshot.Close())
	})
}

// scanInSteps begins a new scan directly behind each row.
func (w *deferredTwin) scanInSteps(s object.Span, fn func(key, row []byte) bool) (err error) {
	for found := true; found && err == nil; {
		found = false
		err = w.Scan(s.Lo, s.Hi, func(key, row []byte) bool {
			s.Lo, found = append(bytes.Clone(key), 0), fn(key, row)
			return false
		})
	}
	return err
}

// walkCopy reads the rows as an export of a backup does.
func (w *deferredTwin) walkCopy(s object.Span, fn func(key, row []byte) bool) error {
	const dir = "/copy"
	_, err := w.Copy(RowsPath(dir))
	noError(w.t, err)
	r, err := OpenCopy(w.mem, dir)
	noError(w.t, err)
	err = r.Each([]object.Span{s}, func(key, row []byte) error {
		fn(key, row)
		return nil
	})
	return errors.Join(err, r.Close())
}

func TestDeferredRowsShowAsKeyRows(t *testing.T) {
	t.Parallel()
	for seed := range testseed.Range(testseed.Size(20, 1)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			w, r := &deferredTwin{restarted: newRestarted(t), want: map[string][]byte{}}, rand.New(rand.NewPCG(seed, 9))
			for range 100 {
				w.step(r)
				w.compare()
			}
			w.wantAll("a copy", w.walkCopy)
		})
	}
}

func TestDeferredRowReplacesACachedRow(t *testing.T) {
	t.Parallel()
	s := mustOpen(t, t.TempDir(), small(Options{}))
	defer func() { noError(t, s.Close()) }()
	Deferrer{s}.Follow(func(object.Slot) bool { return true })
	for i, key := range [][]byte{headTwinKey(1), object.AppendDeferredSub(headTwinKey(1)), object.AppendDeferredSub(headTwinKey(1))} {
		want := stringVersion{i + 1, 10}.row()
		mustApply(t, s, object.Write{Key: key, Row: want})
		if got, err := s.Get(nil, headTwinKey(1)); err != nil || !bytes.Equal(got, want) {
			t.Errorf("write %d does not show: %v", i, err)
		}
	}
}
