package rows

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster/elementcache"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/stream"
	"github.com/rondokv/rondo/engine/testseed"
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
	for first := 1; first <= size; first += 100 {
		onStream(h, new(stream.Reader), func(s *stream.Stream, m *object.Mutation) bool {
			for n := first; n < min(first+100, size+1); n++ {
				s.Add(m, entryID(n), nil)
			}
			return true
		})
	}
	return h
}

// Ranks and places agree with a slice, whatever was asked, added and deleted before.
func TestStreamRanksAreThoseOfASlice(t *testing.T) {
	for seed := range testseed.Range(4) {
		const size = 3000
		r, h, last := rand.New(rand.NewPCG(seed, 1)), newStream(t, seed%2 == 0, size), size
		var live []int
		for n := range size {
			live = append(live, n+1)
		}
		for step := range 300 {
			reader, rank := new(stream.Reader), r.IntN(len(live))
			switch r.IntN(4) {
			case 0:
				last++
				onStream(h, reader, func(s *stream.Stream, m *object.Mutation) bool {
					s.Add(m, entryID(last), nil)
					return true
				})
				live = append(live, last)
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
