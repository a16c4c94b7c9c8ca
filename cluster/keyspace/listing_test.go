package keyspace

import (
	"strconv"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
)

// The names of these tests are a letter and a number. The letter h puts all keys into one slot, so that its pages end at different keys.
func slotOfName(k object.KeyRef) object.Slot {
	if k.Name[0] == 'h' {
		return object.SlotCount - 1
	}
	i, _ := strconv.Atoi(string(k.Name[1:]))
	return spread(i)
}

func TestListingJoinsTheReplicas(t *testing.T) { synctest.Test(t, testListingJoinsTheReplicas) }

func testListingJoinsTheReplicas(t *testing.T) {
	all := newNodes(t, 3)
	all.store("a", 1500, true, spread)
	all.store("d", 100, false, spread)
	all[1:].store("b", 700, true, spread)
	nodes{all[0], all[2]}.store("h", 2500, true, func(int) object.Slot { return object.SlotCount - 1 })

	l, seen, failures := all[0].List(0, quorum.Choice{Level: quorum.Quorum}, slotOfName), map[string]int{}, 0
	for more, calls := true, 0; more; calls++ {
		all[1].unreachable = calls > 100
		all[2].unreachable = calls > 200 && failures < 3
		var keys []Listed
		var err error
		if keys, more, err = l.Next(nil); err != nil {
			if failures++; !unreachable(err) || len(keys) > 0 || !more {
				t.Fatalf("%d keys, more %v, error %v", len(keys), more, err)
			}
		}
		for _, k := range keys {
			if seen[string(k.Name)]++; seen[string(k.Name)] > 1 {
				t.Fatalf("%s is listed twice", k.Name)
			}
		}
	}
	if len(seen) != 1500+700+2500 || failures != 3 {
		t.Errorf("%d keys and %d failures", len(seen), failures)
	}
}
