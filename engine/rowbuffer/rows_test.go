package rowbuffer

import (
	"bytes"
	"errors"
	"fmt"
	"hash/fnv"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/rondokv/rondo/test/testseed"
)

func hashOf(key []byte) uint32 {
	h := fnv.New32a()
	_, _ = h.Write(key) // never fails
	return h.Sum32()
}

func newPool(t *testing.T, size int) *Pool {
	p := NewPool(size, usualRows)
	t.Cleanup(p.Free)
	return p
}

// TestAgainstMap writes, removes and looks up at random, with few keys, so that they collide, and compares with a map.
func TestAgainstMap(t *testing.T) {
	for seed := range testseed.Range(50) {
		r := rand.New(rand.NewPCG(seed, 1))
		rows := New(newPool(t, 2<<10<<(seed%10))) // some pools overflow, and some have chunks shorter than a record
		for round := range 2 {                    // the second one in memory that was used before
			twin := map[string][]byte{} // a nil row: removed
			for range 3000 {
				key := fmt.Appendf(nil, "%03d", r.IntN(500))
				row := fmt.Append(nil, "row", r.Uint32())
				if r.IntN(4) == 0 {
					row = nil
				}
				if r.IntN(500) == 0 {
					lo, hi := []byte("100"), fmt.Appendf(nil, "%03d", 100+r.IntN(300))
					rows.RemoveRange(lo, hi)
					for n := range 1000 {
						if k := fmt.Sprintf("%03d", n); k >= string(lo) && k < string(hi) {
							twin[k] = nil
						}
					}
				}
				hash := hashOf(key) & 0xff // many are equal
				rows.Add(int(key[0]), hash, key, row)
				twin[string(key)] = row
			}
			for n := range 600 {
				key := fmt.Appendf(nil, "%03d", n)
				want, known := twin[string(key)]
				row, found := rows.Find(hashOf(key)&0xff, key)
				if (found != Unknown) != known || (found == Set) != (want != nil) || !bytes.Equal(row, want) {
					t.Fatalf("seed %d, round %d: %s is %q (%d), want %q (known %v)", seed, round, key, row, found, want, known)
				}
			}
			rows.Reset()
			if _, found := rows.Find(hashOf([]byte("001"))&0xff, []byte("001")); found != Unknown || rows.Size() != 0 || rows.Removals() != 0 {
				t.Fatal("there is something after Reset")
			}
		}
	}
}

// chain returns the rows of a chain, the last one first.
func chain(t *testing.T, c Chain) (all []string) {
	t.Helper()
	for !c.Empty() {
		entry, _ := c.Next()
		_, row, err := ParseEntry(entry)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, string(row))
	}
	return all
}

// TestChains: a chain that was taken comes back before what was added meanwhile, and its records stay in the index.
func TestChains(t *testing.T) {
	rows := New(newPool(t, 1<<12))
	add := func(slot int, row string) { rows.Add(slot, 1, []byte("key"+row), []byte(row)) }
	for _, meanwhile := range []bool{false, true} {
		rows.Reset()
		add(7, "a")
		add(8, "other")
		add(7, "b")
		taken := rows.Take(7)
		if again := rows.Take(7); !again.Empty() {
			t.Errorf("taken twice: %v", chain(t, again))
		}
		want := "[b a]"
		if meanwhile {
			add(7, "c")
			add(7, "d")
			want = "[d c b a]"
		}
		rows.Restore(7, taken)
		if got := fmt.Sprint(chain(t, rows.Take(7))); got != want {
			t.Errorf("chain %v, want %v", got, want)
		}
		if row, found := rows.Find(1, []byte("keya")); found != Set || string(row) != "a" {
			t.Errorf("what was taken is not found: %q", row)
		}
	}
}

func TestRowsShareAPool(t *testing.T) {
	pool := newPool(t, 1<<20)
	stays, goes := New(pool), New(pool)
	stays.Add(0, 1, []byte("a"), []byte("stays"))
	for range 50 {
		for range 100 {
			goes.Add(0, 2, []byte("b"), make([]byte, 1000))
		}
		goes.Add(0, 2, []byte("b"), make([]byte, 100<<10))
		if goes.Size() < 200_000 || pool.Used() != stays.Size()+goes.Size() {
			t.Fatalf("the pool counts %d bytes, its rows %d and %d", pool.Used(), stays.Size(), goes.Size())
		}
		goes.Reset()
	}
	if pool.Resident() > 128<<10 {
		t.Errorf("%d bytes were touched: chunks are not used again", pool.Resident())
	}
	if row, _ := stays.Find(1, []byte("a")); string(row) != "stays" {
		t.Errorf("the other row is %q", row)
	}
}

func TestLongChainsAreReported(t *testing.T) {
	rows := New(newPool(t, 1<<20))
	var told []int
	for i := range 2 * longChain {
		for _, slot := range []int{5, 10 + i%3} {
			rows.Add(slot, 1, []byte("k"), nil)
			if long, ok := rows.Long(); ok {
				told = append(told, long)
			}
		}
	}
	if fmt.Sprint(told) != "[5 5]" {
		t.Errorf("long are %v, want slot 5 twice", told)
	}
}

func TestParseEntry(t *testing.T) {
	rows := New(newPool(t, 1<<10))
	for _, want := range []map[string][]byte{{"k": []byte("row")}, {"k": nil}, {"": {}}} {
		for key := range maps.Keys(want) {
			entry := rows.Add(0, 0, []byte(key), want[key])
			k, row, err := ParseEntry(entry)
			if err != nil || string(k) != key || !bytes.Equal(row, want[key]) || (row == nil) != (want[key] == nil) {
				t.Errorf("%q = %q, %v, want %q = %q", k, row, err, key, want[key])
			}
		}
	}
	good := rows.Add(0, 0, []byte("key"), nil)
	for _, bad := range [][]byte{nil, good[:4], good[:6], append([]byte{9}, good[1:]...), append(bytes.Clone(good), 1)} {
		if _, _, err := ParseEntry(bad); !errors.Is(err, ErrEntry) {
			t.Errorf("%x: %v", bad, err)
		}
	}
}
