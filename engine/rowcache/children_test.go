package rowcache

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/rondokv/rondo/test/testseed"
)

// child returns the key of a child, or of a parent itself for a negative number. Its parent is the first two bytes.
func child(parent, i int) []byte {
	if i < 0 {
		return fmt.Appendf(nil, "%02d", parent)
	}
	return fmt.Appendf(nil, "%02d/%04d", parent, i)
}

func parentLen(key []byte) int {
	if len(key) > 2 {
		return 2
	}
	return 0
}

// TestDropChildrenModel runs random calls on the cache and on a map: no row of before a removal comes back, however it left.
func TestDropChildrenModel(t *testing.T) {
	for seed := range testseed.Sample(20) {
		r := rand.New(rand.NewPCG(seed, 2))
		c := newCache(64<<10, parentLen)
		defer c.Close()
		if seed%2 == 1 {
			c.removals.latest.Store(math.MaxUint32 - 100) // the numbers come to their end
		}
		model := map[string]string{}
		hits, removals := 0, 0
		for step := range 40_000 {
			parent := r.IntN(20)
			k := child(parent, r.IntN(60)-1)
			switch r.IntN(8) {
			case 0, 1, 2:
				v := fmt.Sprint("row", step, string(make([]byte, r.IntN(100))))
				c.Put(k, []byte(v))
				model[string(k)] = v
			case 3:
				c.Delete(k)
				delete(model, string(k))
			case 4:
				if r.IntN(20) != 0 {
					continue
				}
				removals++
				c.DropChildren(child(parent, -1))
				for i := range 60 {
					delete(model, string(child(parent, i)))
				}
			default:
				v, ok := c.Get(nil, k)
				if ok {
					hits++
				}
				if want, there := model[string(k)]; ok && (there != (v != nil) || want != string(v)) {
					t.Fatalf("seed %d step %d: %s is %q, want %q", seed, step, k, v, want)
				}
			}
			if step%100 == 0 {
				check(t, c)
			}
		}
		if hits < 500 || removals < 150 {
			t.Errorf("seed %d: %d hits, %d removals: it tests too little", seed, hits, removals)
		}
	}
}

// TestForgottenMakeRoom: what was forgotten with its parent does not keep new rows out, however often it was read.
func TestForgottenMakeRoom(t *testing.T) {
	c := newCache(1<<20, parentLen)
	defer c.Close()
	row := make([]byte, 100)
	for range 10 {
		for i := range 9000 {
			c.Put(child(1, i), row)
			c.Get(nil, child(1, i))
		}
	}
	c.DropChildren(child(1, -1))
	kept := 0
	for i := range 5000 {
		c.Put(child(2, i), row)
	}
	for i := range 5000 {
		if _, ok := c.Get(nil, child(2, i)); ok {
			kept++
		}
	}
	if kept < 4500 {
		t.Errorf("%d of 5000 new rows are kept", kept)
	}
}

// TestRemovalsBeginAgain: rows are kept as before once the numbers of removals have come to their end.
func TestRemovalsBeginAgain(t *testing.T) {
	c := newCache(64<<10, parentLen)
	defer c.Close()
	c.removals.latest.Store(math.MaxUint32 - 1)
	c.DropChildren(child(1, -1))
	c.DropChildren(child(2, -1))
	c.Put(child(1, 0), []byte("row"))
	c.DropChildren(child(3, -1))
	if _, ok := c.Get(nil, child(1, 0)); !ok {
		t.Error("a removal of long ago covers a new row")
	}
}
