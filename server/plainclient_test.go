package server_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/test/servertest"
)

// countMoved sends a SET for each of oldMapKeys keys, and returns how many get MOVED.
func countMoved(c *servertest.Client) (moved int) {
	for i := range oldMapKeys {
		if strings.HasPrefix(c.Do("SET", fmt.Sprint("k", i), "v").Str, "MOVED ") {
			moved++
		}
	}
	return moved
}

func TestPlainClientIsRedirected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, nodes := range []int{2, 3, 5} {
			w := servertest.NewCluster(t, nodes, 3)
			for i, r := range w.Servers {
				r.DialCluster().Do("CLUSTER", "NODES")
				if countMoved(r.DialCluster()) == 0 {
					t.Errorf("node %d of %d serves a plain client", i, nodes)
				}
				selected := r.DialCluster()
				selected.WantPipelined("OK; OK", "SELECT 1; SELECT 0")
				if countMoved(selected)+countMoved(r.DialForward()) > 0 {
					t.Errorf("node %d of %d does not forward", i, nodes)
				}
			}
		}
	})
}

// A client keeps the map of a time when this node was the only primary.
func TestHandedOutSlotsAreServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		w.Kill(1, 2)
		w.Kill(2, 3)
		w.Servers[0].DialCluster().Do("CLUSTER", "NODES") // a person looks
		revive(w, 1, 4)
		revive(w, 2, 5)
		if countMoved(w.Servers[0].DialCluster()) == 0 {
			t.Error("a plain client is served")
		}
		w.Kill(1, 6)
		w.Kill(2, 7)
		w.Servers[0].DialCluster().Do("CLUSTER", "SLOTS")
		revive(w, 1, 8)
		revive(w, 2, 9)
		if n := countMoved(w.Servers[0].DialAs("jedis")); n > 0 {
			t.Errorf("%d keys are redirected", n)
		}
	})
}

func TestListedKeysAreServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		setOldMapKeys(w, "k")
		w.Kill(2, 2)
		w.Servers[0].DialCluster().Do("CLUSTER", "SLOTS")
		revive(w, 2, 3)
		for _, r := range w.Servers[:2] {
			for _, key := range r.DialCluster().Do("SCAN", "0", "COUNT", "1000").Elems[1].Elems {
				r.DialAs("jedis").Want(`"v"`, "GET", key.Str)
			}
		}
	})
}

func TestFlushAtOneNodeCoversAllKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, nodes := range []int{3, 5} {
			w := servertest.NewCluster(t, nodes, 3)
			plain, mapped := w.Servers[0].DialCluster(), w.Servers[1].DialCluster()
			mapped.Do("CLUSTER", "SLOTS")
			for _, c := range []*servertest.Client{plain, mapped} {
				for _, flush := range []string{"FLUSHALL", "FLUSHDB"} {
					setOldMapKeys(w, "k")
					c.Want("OK", flush)
					w.Dial(0).Want(":0", "DBSIZE")
				}
			}
		}
	})
}

// No node has seen the client fetch a map, as behind a proxy or after a restart of all nodes.
func TestListingsCoverOneNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		setOldMapKeys(w, "k")
		if repeated := wantAllKeys(t, dialFirst(w, 3)); repeated > 0 {
			t.Errorf("SCAN repeats %d keys", repeated)
		}
	})
}
