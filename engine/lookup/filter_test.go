package lookup

import (
	"encoding/hex"
	"testing"

	"github.com/cockroachdb/pebble/v2"
)

func filterOf(keys int) []byte {
	w := Filter{}.NewWriter(pebble.TableFilter)
	for i := range keys {
		w.AddKey(numbered(i))
	}
	return w.Finish([]byte("front"))[len("front"):]
}

func TestFilterHasItsKeysAndFewOthers(t *testing.T) {
	const absent = 50_000
	for _, keys := range []int{0, 1, 51, 52, chunkHashes, 10*chunkHashes + 1} {
		filter, passed := filterOf(keys), 0
		for i := range keys + absent {
			switch may := (Filter{}).MayContain(pebble.TableFilter, filter, numbered(i)); {
			case i < keys && !may:
				t.Fatalf("the filter of %d keys lacks key %d", keys, i)
			case i >= keys && may:
				passed++
			}
		}
		if passed > absent/50 {
			t.Errorf("the filter of %d keys passes %d of %d absent keys", keys, passed, absent)
		}
	}
}

// Tables store these bytes. If they changed under the same name, stored rows would not be found.
func TestFilterBytes(t *testing.T) {
	const want = "5200405afcf0204b68c14ab0d9b401e8900906d55e482805302604418a5e3a0182448b9654005ac461a8680990c33a482b10cc824204d80cc0998a750240d6c2" +
		"ea21e2116205cc4008ed566412c5604297c2f84200c60f223116cd2409c3a6c0505ba5dd4c440002d70b20b99850811106a38104ab6005b3c89c24534ab284c8"
	if name, got := (Filter{}).Name(), hex.EncodeToString(filterOf(60)); name != "rondo.Filter1" || got != want {
		t.Errorf("%s is\n%s", name, got)
	}
}
