package rows

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/rondokv/rondo/cluster/rows/elementcache"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/datatype/stream"
	"github.com/rondokv/rondo/test/testseed"
)

// onStream runs an operation on the stream of a testHost until it has read enough, and stores its changes.
func onStream(h *testHost, r *stream.Reader, eval func(s *stream.Stream, m *object.Mutation) bool) {
	h.t.Helper()
	h.clock++
	in := object.Input{Stamp: object.Stamp{HLC: h.clock, Node: 1, Inc: 1}, Alone: h.standalone}
	for range 8 {
		var m object.Mutation
		w := Write{Scratch: new(Scratch)}
		v := object.View{Keys: []object.KeyState{*h.load(w.Scratch, r.Reads(nil, 0)...)}}
		if eval(stream.Open(&in, &v, 0), &m) {
			h.commit(w, &v.Keys[0], &m)
			return
		}
	}
	h.t.Fatal("the operation keeps reading more")
}

func entryID(n int) stream.ID { return stream.ID{Ms: uint64(n)} }

// newStream returns a host whose stream has the entries 1 to size.
func newStream(t *testing.T, standalone bool, size int) *testHost {
	h := newTestHost(t, standalone, Options{MinGap: DefaultMinGap, Elements: elementcache.New(32 << 20)})
	addEntries(h, 1, size)
	return h
}

// addEntries adds the entries from one to another, both inclusive.
func addEntries(h *testHost, from, last int) {
	for first := from; first <= last; first += 100 {
		onStream(h, new(stream.Reader), func(s *stream.Stream, m *object.Mutation) bool {
			for n := first; n < min(first+100, last+1); n++ {
				s.Add(m, entryID(n), nil)
			}
			return true
		})
	}
}

// Ranks and places agree with a slice, whatever was asked, added and deleted before.
func TestStreamRanksAreThoseOfASlice(t *testing.T) {
	for seed := range testseed.Range(4) {
		r, h, last := rand.New(rand.NewPCG(seed, 1)), newStream(t, seed%2 == 0, 0), 3000
		if seed%4 >= 2 {
			h.store.opts.RankBlock = 2
		}
		addEntries(h, 1, last)
		var live []int
		for n := range last {
			live = append(live, n+1)
		}
		for step := range 400 {
			reader, rank := new(stream.Reader), r.IntN(len(live))
			if step%2 == 0 { // among the late entries
				rank = len(live) - 1 - r.IntN(80)
			}
			if r.IntN(100) == 0 {
				h.store.Reset()
			}
			switch r.IntN(5) {
			case 0: // some ids are left out, for late entries
				first := last + 1 + r.IntN(20)
				last = first + r.IntN(20)
				addEntries(h, first, last)
				for n := first; n <= last; n++ {
					live = append(live, n)
				}
			case 4:
				late := last - r.IntN(100)
				if at, known := slices.BinarySearch(live, late); !known {
					h.write([]byte("late"), stream.EntrySub(entryID(late)))
					live = slices.Insert(live, at, late)
				}
			case 1:
				h.write(nil, stream.EntrySub(entryID(live[rank])))
				live = slices.Delete(live, rank, rank+1)
			case 2:
				onStream(h, reader, func(s *stream.Stream, _ *object.Mutation) bool {
					id, ok := reader.At(s, rank)
					if ok && id != entryID(live[rank]) {
						t.Fatalf("seed %d, step %d: rank %d has %v, want %d", seed, step, rank, id, live[rank])
					}
					return ok
				})
			default:
				onStream(h, reader, func(s *stream.Stream, _ *object.Mutation) bool {
					n, ok := reader.Rank(s, entryID(live[rank]))
					if ok && n != rank+1 {
						t.Fatalf("seed %d, step %d: %d entries up to %d, want %d", seed, step, n, live[rank], rank+1)
					}
					return ok
				})
			}
		}
	}
}

// capAt adds an entry and trims the stream to a length. With drop it removes the row of the last trimmed entry.
func capAt(h *testHost, length int, drop bool) {
	h.t.Helper()
	r := new(stream.Reader)
	r.ExpectLength(2, false)
	onStream(h, r, func(s *stream.Stream, m *object.Mutation) bool {
		shown, ok := r.Length(s)
		trimmed, _ := r.Rank(s, s.Floor)
		if !ok {
			return false
		}
		through, ok := r.At(s, trimmed+shown-length)
		if !ok {
			return false
		}
		s.Add(m, entryID(int(s.Last.Ms)+1), nil)
		if s.Trim(m, through); drop {
			s.Drop(m, through)
		}
		if kept := int(s.Last.Ms - s.Floor.Ms); kept != length {
			h.t.Fatalf("the stream keeps %d entries, want %d", kept, length)
		}
		return true
	})
}

// findsCheaply checks the entry of a rank and the rank of another entry, in a stream that has all entries from first on.
func findsCheaply(h *testHost, when string, first, rank, most int) {
	h.t.Helper()
	const apart = 3000
	h.cost = 0
	r := new(stream.Reader)
	onStream(h, r, func(s *stream.Stream, _ *object.Mutation) bool {
		id, placed := r.At(s, rank)
		n, counted := r.Rank(s, entryID(first+rank-apart))
		if placed && counted && (id != entryID(first+rank) || n != rank-apart+1) {
			h.t.Errorf("%s: rank %d has %v, and %d entries are up to rank %d", when, rank, id, n, rank-apart)
		}
		return placed && counted
	})
	if h.cost > most {
		h.t.Errorf("%s: rank %d passes %d rows, want at most %d", when, rank, h.cost, most)
	}
}

func TestLargeTrimWalksLittle(t *testing.T) {
	const size, little = 30_000, 3000
	for _, standalone := range []bool{true, false} {
		h := newStream(t, standalone, size)
		findsCheaply(h, "after the adds", 1, size/2, little)

		h.write(nil, stream.EntrySub(entryID(1)))
		h.clock = object.HLCOf(1 << 20)
		h.purged = object.WindowEnd(h.clock, 17)
		findsCheaply(h, "after a repair", 2, size*2/3, little)

		h.store.Reset()
		findsCheaply(h, "after a start", 2, size/2-100, size)
		findsCheaply(h, "where a search has walked", 2, size/3, little)
		addEntries(h, size+1, 2*size)
		findsCheaply(h, "among later entries", 2, size*3/2, little)
	}
}

func TestCheckpointsAreLimited(t *testing.T) {
	const size = 30_000
	h := newStream(t, true, 0)
	h.store.opts.RankBlock = 1
	addEntries(h, 1, size)
	if n := len(h.store.caches.ranks[0].blocks); n < blocksWanted/2 || n > 2*blocksWanted {
		t.Errorf("%d blocks, want about %d", n, blocksWanted)
	}
	findsCheaply(h, "after blocks were joined", 1, size/3, 600)
}

func TestStreamsDoNotEvictOtherRanks(t *testing.T) {
	key := newStream(t, true, 0).store.Key(new(object.KeyState), 0, testKey)
	list := key.newRanks([]byte("list"), object.SubListElement)
	for i := range 2 * maxStreamRanks {
		key.newRanks([]byte{byte(i)}, object.SubStreamEntry)
	}
	if all := key.caches.ranks; len(all) != 1+maxStreamRanks || all[0] != list || all[1].key != string(rune(maxStreamRanks)) {
		t.Errorf("%d ranks, of which the oldest are %q and %q", len(all), all[0].key, all[1].key)
	}
}

func TestStreamsCostWhatTheyTouch(t *testing.T) {
	const size, adds = 20_000, 1000
	for _, standalone := range []bool{true, false} {
		h := newStream(t, standalone, size)
		costs := func(what string, most int, do func()) {
			h.cost = 0
			if do(); h.cost > most {
				t.Errorf("standalone %t: %s passes %d rows, want at most %d", standalone, what, h.cost, most)
			}
		}
		costs("a capped stream", adds*3/2, func() {
			for range adds {
				capAt(h, size, true)
			}
		})
		costs("a trim that keeps little", 1000, func() { capAt(h, 100, false) })
		costs("a capped stream with trimmed rows", 10*adds, func() {
			for range adds {
				capAt(h, 100, false)
			}
		})
	}
}

// countOf asks the store how many rows live in a span.
func countOf(h *testHost, span object.Span) int {
	k := h.load(new(Scratch), object.ElementRef{Run: &object.Run{From: span.Lo, To: span.Hi, Tally: true}})
	if len(k.Runs) == 0 { // the key has no element rows
		return 0
	}
	return k.Runs[0].Live
}

// Kept counts agree with a recount, whatever was written, purged, cleared or forgotten before.
func TestGroupCountsAreThoseOfARecount(t *testing.T) {
	g := stream.Group{Name: []byte("g"), Generation: 0xffff}
	consumers := [][]byte{{}, []byte("a"), []byte("ab"), []byte("b\xff")}
	spans := []object.Span{g.Members(stream.SubOwned), g.OwnedBetween(consumers[1], entryID(5), entryID(20))}
	for _, name := range consumers {
		spans = append(spans, g.Owned(name))
	}
	for seed := range testseed.Range(4) {
		r, h := rand.New(rand.NewPCG(seed, 2)), newStream(t, seed%2 == 0, 1)
		live := map[string]bool{}
		for step := range 1000 {
			sub := g.OwnedSub(consumers[r.IntN(len(consumers))], entryID(r.IntN(40)))
			switch n := r.IntN(200); {
			case n == 0:
				h.store.Reset()
			case n == 1:
				h.write(nil)
				clear(live)
			case n == 2:
				h.clock = object.HLCOf(h.clock.Millis() + 1<<18)
				h.purged = object.WindowEnd(h.clock, 17)
			case n < 120:
				h.write([]byte("v"), sub)
				live[string(sub)] = true
			default:
				h.write(nil, sub)
				delete(live, string(sub))
			}
			span, want := spans[r.IntN(len(spans))], 0
			for name := range live {
				if span.Has([]byte(name)) {
					want++
				}
			}
			if got := countOf(h, span); got != want {
				t.Fatalf("seed %d, step %d: %d rows from %q, want %d", seed, step, got, span.Lo, want)
			}
		}
	}
}

func TestGroupCountsAreKept(t *testing.T) {
	h, g := newStream(t, true, 1), stream.Group{Name: []byte("g")}
	h.store.opts.Elements = elementcache.New(0)
	for n := range 100 {
		h.write([]byte("v"), g.PendingSub(entryID(n)))
		h.cost = 0
		if got := countOf(h, g.Members(stream.SubPending)); got != n+1 || n > 0 && h.cost > 0 {
			t.Fatalf("%d rows, want %d; the count has passed %d rows", got, n+1, h.cost)
		}
	}
	for n := range 2 * maxCountBytes / countBytes {
		countOf(h, g.Owned(strconv.AppendInt(nil, int64(n), 10)))
	}
	if kept := len(h.store.caches.ranks[0].counts.live); kept > maxCountBytes/countBytes {
		t.Errorf("the key has %d counts", kept)
	}
}
