package command

import (
	"fmt"
	"slices"
	"testing"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/testseed"
)

type elementNames []string

func (all elementNames) Each(fn func(name []byte, e *object.ElementRow) bool) error {
	for _, name := range all {
		if !fn([]byte(name), nil) {
			break
		}
	}
	return nil
}

func (elementNames) Get([][]byte, func(int, *object.ElementRow)) error { return nil }

// Walks with little room find the names piece by piece, in the order of their hashes, and none twice.
func TestWalkByHash(t *testing.T) {
	rnd := testseed.Rand()
	var all elementNames
	for i := range 3000 {
		all = append(all, fmt.Sprint(i*i))
	}
	all = append(all, "104416", "171390", "32568", "359737", "") // two pairs of one hash
	slices.Sort(all)
	all = slices.Compact(all)
	for _, room := range []int{1, 40, 1000, 10_000, 1 << 20} {
		names := all
		if room < 1000 {
			names = all[:200]
		}
		var seen []string
		from, walks := uint64(0), 0
		for done := false; !done; done = from == 0 {
			found, err := walkByHash(names, from, room)
			if err != nil || len(found.List) == 0 {
				t.Fatalf("room %d: nothing from %d on, %v", room, from, err)
			}
			if len(found.List) > 2*room+100 {
				t.Errorf("room %d: %d bytes of names", room, len(found.List))
			}
			walks++
			for last := from; len(found.List) > 0; {
				page, next := found.page(1+rnd.IntN(5), rnd.Uint64())
				for _, name := range page {
					h := scanHash(name)
					if h < last {
						t.Fatalf("room %d: %q comes late", room, name)
					}
					last = h
					seen = append(seen, string(name))
				}
				if next != 0 && next <= last {
					t.Fatalf("room %d: cursor %d is not behind %d", room, next, last)
				}
				from = next
			}
		}
		slices.Sort(seen)
		if !slices.Equal(seen, names) {
			t.Errorf("room %d: %d of %d names", room, len(seen), len(names))
		}
		if room == 1<<20 && walks != 1 {
			t.Errorf("%d walks where all fit", walks)
		}
	}
}

// A walk over long names draws few of them, but as many as are asked for.
func TestDrawnNamesAreBounded(t *testing.T) {
	rnd := testseed.Rand()
	var all elementNames
	for i := range 2000 {
		all = append(all, fmt.Sprintf("%010000d", i))
	}
	for _, least := range []int{1, 500} {
		d := drawer{random: rnd.Uint64(), size: len(all)}
		n, err := d.walk(all, least)
		if err != nil {
			t.Fatal(err)
		}
		if size := len(n.List); size > max(drawnBytes, least*10_010) || size < drawnBytes/4 {
			t.Errorf("%d bytes of names, %d were asked for", size, least)
		}
		if got := len(n.take(least)); got != least {
			t.Errorf("%d names of %d", got, least)
		}
	}
}
