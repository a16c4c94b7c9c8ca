package merge

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
)

// sameRows compares a copy, as a merge reads it, with a store.
func sameRows(t *testing.T, dir string, store replica) {
	t.Helper()
	r, err := engine.OpenCopy(vfs.Default, dir)
	must(t, err)
	data := object.Span{Lo: []byte{object.SpaceData}, Hi: []byte{object.SpaceData + 1}}
	got, want := map[string]string{}, map[string]string{}
	must(t, r.Each([]object.Span{data}, func(key, row []byte) error { got[string(key)] = string(row); return nil }))
	must(t, r.Close())
	must(t, store.Scan(data.Lo, data.Hi, func(key, row []byte) bool { want[string(key)] = string(row); return true }))
	if len(want) == 0 || !maps.Equal(got, want) {
		t.Errorf("the copy's %d rows differ from the store's %d rows", len(got), len(want))
	}
}

func TestCopyWithBufferedRows(t *testing.T) {
	t.Parallel()
	store, random := open(t, t.TempDir()), rand.New(rand.NewPCG(3, 4))
	for at := range object.HLC(6000) {
		slot := object.Slot(random.IntN(16) * partitionSlots)
		w := object.Write{Key: rowKey(nil, slot, fmt.Sprint(random.IntN(40)))}
		row := object.KeyRow{Value: object.Value{Stamp: object.Stamp{HLC: at + 1, Node: 1, Inc: 1}, Kind: object.ValueBytes, Bytes: make([]byte, 500)}}
		switch draw := random.IntN(100); {
		case draw == 0:
			w.End = object.AppendSlotKey(nil, uint16(slot)+1)
		case at%1000 == 999:
			row.Value.Bytes = make([]byte, 1<<20)
			fallthrough
		case draw > 20:
			w.Row = row.AppendRow(nil)
		}
		_, err := store.Apply([]object.Write{w})
		must(t, err)
	}
	dir := t.TempDir()
	_, err := store.Copy(engine.RowsPath(dir))
	must(t, err)
	sameRows(t, dir, store)
}

func TestCopyOfOldFormats(t *testing.T) {
	t.Parallel()
	for _, format := range []string{"format1", "format2"} {
		dirs := []string{t.TempDir(), t.TempDir()}
		for _, dir := range dirs {
			must(t, os.CopyFS(dir, os.DirFS("../../engine/testdata/"+format)))
		}
		sameRows(t, dirs[0], open(t, dirs[1]))
	}
}
