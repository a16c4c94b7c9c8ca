package rows

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster/rows/elementcache"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/testseed"
)

// numbered is a collection whose elements are numbers. Their names and their scores sort as the numbers do.
type numbered struct {
	*testHost
	kind byte
}

func (c numbered) sub(n int) []byte { return fmt.Appendf([]byte{c.kind}, "%06d", n) }

func (c numbered) add(n int) { c.write(object.AppendScore(nil, float64(n)), c.sub(n)) }

func (c numbered) remove(n int) { c.write(nil, c.sub(n)) }

// between returns the elements of [from, to): the first most of them, or the last; all if most is 0.
func (c numbered) between(from, to, most int, last bool) (found []int) {
	r := object.Run{From: c.sub(from), To: c.sub(to), Most: most, Last: last}
	if c.kind == object.SubZSetMember {
		r.From, r.To = object.ScoreBound(float64(from), false), object.ScoreBound(float64(to), false)
	}
	return c.live(object.ElementRef{Run: &r})
}

func (c numbered) all() []int { return c.live(object.ElementRef{Long: true}) }

// unchanging is the snapshot of a host that is not written meanwhile.
type unchanging struct{ *testHost }

func (unchanging) Close() error { return nil }

// streamed returns all elements as a long reply reads them, in parts of two.
func (c numbered) streamed() (found []int) {
	k := c.load(new(Scratch), object.ElementRef{Count: true})
	key := c.store.Key(k, 0, testKey)
	snapshot, err := key.SkipGaps(unchanging{c.testHost})
	for next := key.rowKey([]byte{c.kind}); next != nil && err == nil; {
		from := next
		next = nil
		err = snapshot.Scan(from, key.rowKey([]byte{c.kind + 1}), func(at, row []byte) bool {
			var e object.ElementRow
			if e.DecodeRow(row) != nil || !k.Shows(&e) {
				return true
			}
			if found = append(found, int(object.Score(e.Value))); len(found)%2 == 0 {
				next = successor(at)
			}
			return next == nil
		})
	}
	if err != nil {
		c.t.Fatal(err)
	}
	return found
}

func (c numbered) live(ref object.ElementRef) (found []int) {
	k := c.load(new(Scratch), ref)
	for _, e := range k.Elements {
		if k.Shows(&e.Row) {
			found = append(found, int(object.Score(e.Row.Value)))
		}
	}
	return found
}

var kinds = map[string]byte{"hash": object.SubHashField, "list": object.SubListElement, "zset": object.SubZSetMember}

// A read pays for deleted elements once at most, wherever they lie, and also after writes among them.
func TestReadsJumpOverDeletedElements(t *testing.T) {
	const size = 3000
	for name, kind := range kinds {
		for _, standalone := range []bool{true, false} {
			c := numbered{newTestHost(t, standalone, Options{MinGap: DefaultMinGap}), kind}
			for n := range size {
				c.add(n)
			}
			for n := range size {
				if n%1000 != 500 {
					c.remove(n)
				}
			}
			reads := map[string]func() []int{
				"all":      c.all,
				"range":    func() []int { return c.between(0, size, 0, false) },
				"first":    func() []int { return c.between(0, size, 3, false) },
				"last":     func() []int { return c.between(0, size, 3, true) },
				"no match": func() []int { return c.between(1600, 2400, 1, false) },
			}
			for read, run := range reads {
				want := run()
				c.add(1200)
				c.remove(1200)
				c.cost = 0
				if got := run(); !slices.Equal(got, want) || c.cost > 4*DefaultMinGap {
					t.Errorf("%s, standalone %t, %s: found %v, want %v; passed %d rows", name, standalone, read, got, want, c.cost)
				}
			}
		}
	}
}

// A transaction that pops from an emptied set reads none of its tombstones.
func TestPicksFromAnEmptiedKey(t *testing.T) {
	c := numbered{newTestHost(t, false, Options{MinGap: DefaultMinGap}), object.SubHashField}
	for n := range 1000 {
		c.add(n)
	}
	picks := func() []int {
		return c.live(object.ElementRef{Sample: &object.Sample{Kind: c.kind, Pick: true, Most: 1}})
	}
	for n := range 999 {
		c.remove(n)
	}
	if got := picks(); !slices.Equal(got, []int{999}) {
		t.Errorf("with one element: %v", got)
	}
	c.remove(999)
	c.cost = 0
	if got := picks(); got != nil || c.cost > 2 {
		t.Errorf("found %v, and passed %d rows", got, c.cost)
	}
}

// Gaps never hide a live element.
func TestGapsAgainstATwin(t *testing.T) {
	const size = 60
	for seed := range testseed.Range(60) {
		rnd := rand.New(rand.NewPCG(seed, 33))
		opts := Options{MinGap: 1 + rnd.IntN(4)}
		if rnd.IntN(2) == 0 {
			opts.Elements = elementcache.New(1 << 20)
		}
		kind := []byte{object.SubHashField, object.SubListElement, object.SubZSetMember}[seed%3]
		c := numbered{newTestHost(t, seed%2 == 0, opts), kind}
		var twin []int
		for step := range 600 {
			n := rnd.IntN(size)
			at, there := slices.BinarySearch(twin, n)
			switch op := rnd.IntN(200); {
			case op == 0:
				c.write(nil)
				twin = nil
			case op < 60 && !there:
				c.add(n)
				twin = slices.Insert(twin, at, n)
			case op < 115 && len(twin) > 3:
				at %= len(twin)
				c.remove(twin[at])
				twin = slices.Delete(twin, at, at+1)
			case op < 125:
				if got := c.all(); !slices.Equal(got, twin) {
					t.Fatalf("seed %d, step %d: all are %v, want %v", seed, step, got, twin)
				}
			case op < 135:
				if got := c.streamed(); !slices.Equal(got, twin) {
					t.Fatalf("seed %d, step %d: a snapshot shows %v, want %v", seed, step, got, twin)
				}
			default:
				to, most, last := n+rnd.IntN(size), rnd.IntN(4), op%2 == 0
				end, _ := slices.BinarySearch(twin, to)
				want := twin[at:end]
				if over := len(want) - most; most > 0 && over > 0 && last {
					want = want[over:]
				} else if most > 0 && over > 0 {
					want = want[:most]
				}
				if got := c.between(n, to, most, last); !slices.Equal(got, want) {
					t.Fatalf("seed %d, step %d: %d of [%d, %d), last %t: %v, want %v", seed, step, most, n, to, last, got, want)
				}
			}
		}
	}
}

// The memory for gaps is limited, however many there are.
func TestGapsAreLimited(t *testing.T) {
	c := numbered{newTestHost(t, true, Options{MinGap: 1}), object.SubHashField}
	for n := range 3000 {
		c.add(n)
	}
	for n := range 3000 {
		if n%3 != 0 {
			c.remove(n)
		}
		if n%100 == 0 {
			c.between(max(n-100, 0), n, 0, false)
		}
	}
	g, size := c.store.caches.gaps[0], 0
	for i := range g.list {
		size += g.list[i].size()
	}
	for _, mark := range g.marks {
		size += sliceBytes + len(mark)
	}
	if size != g.bytes || size > maxGapBytes || size < maxGapBytes/2 || len(c.all()) != 1000 {
		t.Errorf("%d bytes, counted as %d; %d elements", size, g.bytes, len(c.all()))
	}
}
