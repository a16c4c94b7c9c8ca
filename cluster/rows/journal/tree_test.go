package journal

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/rondokv/rondo/datatype/object"
)

type mapStore map[string][]byte

func (s mapStore) scan(keys []string, lo, hi []byte, fn func(key, row []byte) bool) error {
	for _, key := range keys {
		if key >= string(lo) && key < string(hi) && !fn([]byte(key), s[key]) {
			break
		}
	}
	return nil
}

func (s mapStore) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	return s.scan(slices.Sorted(maps.Keys(s)), lo, hi, fn)
}

func (s mapStore) ScanBack(lo, hi []byte, fn func(key, row []byte) bool) error {
	keys := slices.Sorted(maps.Keys(s))
	slices.Reverse(keys)
	return s.scan(keys, lo, hi, fn)
}

func drawEntry(t *rapid.T, number int) object.Write {
	w := Writer{Keys: Of(16), Window: 17}
	key := fmt.Append(nil, strings.Repeat("k", rapid.SampledFrom([]int{0, 0, 0, 300}).Draw(t, "length")), number)
	hash := w.Hasher.RowHash(key, []byte{rapid.Byte().Draw(t, "version")})
	return w.Change(nil, key, hash, object.HLCOf(rapid.Int64Range(0, 3000).Draw(t, "ms")))
}

// ask passes a question and its answer through their encodings.
func ask(t *rapid.T, source Reader, q Question) Answer {
	q, err := source.ParseQuestion(q.Append(nil))
	var a Answer
	if err == nil {
		a, err = source.Tree(&q)
	}
	if err == nil {
		a, err = source.ParseAnswer(a.Append(nil))
	}
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// TestWalk: a walk finds each entry that the asker lacks, in steps of limited size, while the source gets more entries.
func TestWalk(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		theirs, mine, lacks, read := mapStore{}, mapStore{}, map[string]bool{}, uint64(0)
		for i := range rapid.IntRange(0, 150).Draw(t, "entries") {
			e := drawEntry(t, i)
			theirs[string(e.Key)], mine[string(e.Key)] = e.Row, e.Row
			switch rapid.IntRange(0, 9).Draw(t, "difference") {
			case 1:
				delete(theirs, string(e.Key))
			case 2:
				delete(mine, string(e.Key))
				lacks[string(e.Key)] = true
			case 3:
				mine[string(e.Key)], lacks[string(e.Key)] = []byte("version2"), true
			}
		}
		run := rapid.SampledFrom([]int{1, 8, 128}).Draw(t, "run")
		source, asker := Reader{Of(16), theirs, run, &read}, Reader{Of(16), mine, run, &read}
		end, _ := source.End()
		w := new(Bookmark).Begin(Of(16), &Answer{End: end})
		for step := 0; !w.Ended(); step++ {
			read = 0
			a := ask(t, source, w.Question())
			fits := w.Fits(&a)
			found, err := w.Step(asker, &a)
			if !fits || err != nil || read > 3*uint64(run) {
				t.Fatalf("the answer fits: %t, error %v, %d entries read", fits, err, read)
			}
			for _, n := range found {
				delete(lacks, string(n.Last))
			}
			if step < 20 {
				e := drawEntry(t, 1000+step)
				theirs[string(e.Key)] = e.Row
			}
		}
		if len(lacks) > 0 {
			t.Fatalf("the walk has missed %q", slices.Sorted(maps.Keys(lacks)))
		}
	})
}

func TestMalformedQuestions(t *testing.T) {
	own, other := Of(16).Before(Changes, 1<<40), Of(32).Before(Changes, 1<<40)
	for name, q := range map[string]Question{
		"no span":           {Kind: Tree, Size: 1},
		"half a span":       {Kind: Tree, Size: 1, Keys: [][]byte{own.Lo}},
		"a reversed span":   {Kind: Tree, Size: 1, Keys: [][]byte{own.Hi, own.Lo}},
		"empty nodes":       {Kind: Tree, Keys: [][]byte{own.Lo, own.Hi}},
		"another partition": {Kind: Tree, Size: 1, Keys: [][]byte{own.Lo, other.Hi}},
		"no rows":           {Kind: Rows},
	} {
		if _, err := Of(16).ParseQuestion(q.Append(nil)); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

// TestEntryBytes pins the stored format.
func TestEntryBytes(t *testing.T) {
	w := Writer{Keys: Of(0x0110), Window: 17}
	var b Buffer
	at := object.HLCOf(0x0102030707ff)
	change, visit := w.Change(&b, []byte("row"), 7, at), w.Visit(&b, Dead, []byte("row"), at)
	got := bytes.Join([][]byte{change.Key, change.Row, visit.Key, visit.Row}, []byte("|"))
	if want := "g\x01\x10\x01\x01\x02\x03\x07\x04\x00row|\x00\x00\x00\x00\x00\x00\x00\x07|g\x01\x10\x02\x01\x02\x03\x06\x00\x00row|\x00"; string(got) != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
