package tracking

import (
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

func TestTrackTableAgainstPlainMaps(t *testing.T) {
	type pair struct {
		cache *clientCache
		key   string
	}
	r := rand.New(rand.NewPCG(1, 2))
	var tab table
	caches, pairs, expiries := make([]clientCache, 4), map[pair]bool{}, map[string]int64{}
	for range 20_000 {
		p := pair{&caches[r.IntN(len(caches))], strconv.Itoa(r.IntN(20))}
		if !pairs[p] {
			tab.add(p.cache, object.KeyRef{Name: []byte(p.key)})
			pairs[p] = true
		} else if at := 1 + r.Int64N(1000); r.IntN(3) == 0 {
			tab.expire(tab.keys[p.key], at)
			if old, ok := expiries[p.key]; !ok || at < old {
				expiries[p.key] = at
			}
		} else {
			tab.remove(p.cache, tab.keys[p.key])
			delete(pairs, p)
			if tab.keys[p.key] == nil {
				delete(expiries, p.key)
			}
		}
		copies := 0
		for name, k := range tab.keys {
			for _, c := range k.caches {
				if copies++; !pairs[pair{c, name}] {
					t.Fatalf("key %s has a wrong client", name)
				}
			}
			if at := expiries[name]; at != k.expireAt || at != 0 && tab.expired(at) == nil {
				t.Fatalf("key %s expires at %d, want %d", name, k.expireAt, at)
			}
		}
		if copies != len(pairs) || tab.copies != int64(copies) || len(tab.due) != len(expiries) {
			t.Fatalf("%d and %d copies, want %d; %d expiries, want %d", copies, tab.copies, len(pairs), len(tab.due), len(expiries))
		}
	}
}
