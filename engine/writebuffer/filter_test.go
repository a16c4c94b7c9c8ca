package writebuffer

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/testseed"
)

func TestSlotKeysAgainstMap(t *testing.T) {
	r := rand.New(rand.NewPCG(testseed.First()+1, 2))
	for _, span := range []uint64{300, 1 << 16} { // a narrow one makes every guess wrong
		k, twin := keyFilter{known: true}, map[uint64]bool{}
		for range mostKnown {
			hash := 1<<16 - 1 - r.Uint64N(span)
			k.add(hash)
			twin[hash] = true
		}
		for hash := range uint64(1 << 16) {
			if k.lacks(hash) == twin[hash] {
				t.Fatalf("hash %d, added %v: lacks says the same", hash, twin[hash])
			}
		}
	}
}

func TestKnownKeysShareTheirRoom(t *testing.T) {
	w := new(Buffer)
	w.knownRoom.Store(5)
	learns := func(slot int, hashes ...uint16) bool {
		w.setKnownLocked(slot, keyFilter{keys: hashes, known: true})
		return w.known[slot].lacks(100)
	}
	if !learns(0, 1, 2, 3) || learns(1, 1, 2, 3) || !learns(2, 1, 2) {
		t.Error("slots are known that do not fit, or unknown although they fit")
	}
	if !learns(0) || !learns(1, 1, 2, 3) {
		t.Error("a slot that became empty did not give its room back")
	}
}

// A slot whose rows are mostly gone gives its places back.
func TestElementFilterGivesUpAStaleSlot(t *testing.T) {
	w := New(Options{Bytes: 1 << 20, RowCacheBytes: 8 << 20})
	defer w.Free()
	w.MarkEmpty()
	for n := range 40_000 {
		key := object.AppendRowKey(nil, object.Secret{}, 7, object.KeyRef{Name: []byte("set")}, object.Member(fmt.Append(nil, n)))
		w.Elements.Note(key, []byte("row"))
		if n == 0 && w.Elements.places.used == 0 {
			t.Fatal("the first row takes no place")
		}
		w.Elements.Note(key, nil)
	}
	if used := w.Elements.places.used; used > 0 {
		t.Errorf("%d places are used", used)
	}
}
