package engine

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/test/enginetest"
	"github.com/rondokv/rondo/test/memstore"
	"github.com/rondokv/rondo/test/testseed"
)

func listRows(t *testing.T, from object.Rows, lo, hi []byte) (all []string) {
	t.Helper()
	noError(t, from.Scan(lo, hi, func(key, row []byte) bool {
		all = append(all, fmt.Sprintf("%x %x", key, row))
		return true
	}))
	return all
}

func TestSideRowsAgainstMemstore(t *testing.T) {
	t.Parallel()
	for seed := range testseed.Sample(3) {
		w, want := &twin{t: t, fs: vfs.NewCrashableMem(), dir: "/d", r: rand.New(rand.NewPCG(seed, 6))}, memstore.New()
		w.open()
		draw := func() []byte {
			slots := []object.Slot{0, 7, 8, object.SlotCount - 1}
			return append(object.AppendSideKey(nil, object.SpaceData+byte(w.r.IntN(4)), slots[w.r.IntN(4)]), byte(w.r.IntN(2)))
		}
		for i := range 300 {
			a, b := draw(), draw()
			lo, hi := object.MinKey(a, b), append(object.MaxKey(a, b), 0)
			ws := []object.Write{{Key: a, Row: enginetest.Row(fmt.Sprint(i))}}
			switch n := w.r.IntN(40); {
			case n == 0:
				w.kill()
			case n < 3:
				noError(t, w.s.flush(layout.StripesOf(lo, hi)))
			case n < 5:
				ws = append(ws, object.Write{Key: lo, End: hi})
			case n < 10:
				if got, want := listRows(t, w.s, lo, hi), listRows(t, want, lo, hi); !slices.Equal(got, want) {
					t.Fatalf("seed %d, step %d: a scan shows %q, want %q", seed, i, got, want)
				}
			}
			w.commit(w.s.Apply(ws))
			w.commit(want.Apply(ws))
			got, err := w.s.Get(nil, b)
			if row, _ := want.Get(nil, b); err != nil || !bytes.Equal(got, row) {
				t.Fatalf("seed %d, step %d: row %x is %q, %v, want %q", seed, i, b, got, err, row)
			}
		}
		noError(t, w.s.Close())
	}
}

func TestSideRowsDoNotOutliveAnOlderBuildOrARestore(t *testing.T) {
	t.Parallel()
	w := &twin{t: t, fs: vfs.NewCrashableMem(), dir: "/d", r: rand.New(rand.NewPCG(1, 7))}
	w.open()
	olderBuild := func() { noError(t, w.s.id.update(func(id *identity) { id.Sides = false })) }
	for _, event := range []func(){olderBuild, w.restore} {
		for space := byte(object.SpaceData); space <= object.SpaceJournal; space++ {
			mustApply(t, w.s, object.Write{Key: []byte{space, 0, 0, 0}, Row: enginetest.Row("v")})
		}
		event()
		w.kill()
		w.kill()
		if left := listRows(t, w.s, []byte{object.SpaceData}, []byte{object.SpaceHint}); len(left) != 1 {
			t.Errorf("%q is left, want only the data row", left)
		}
	}
	noError(t, w.s.Close())
}
