package server_test

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
)

func TestPlainClientGetsAllKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, nodes := range []int{3, 5} {
			w := servertest.NewCluster(t, nodes, 3)
			tool := w.Servers[1].DialCluster()
			tool.WantPipelined("OK; OK", "SELECT 1; SELECT 0")
			tool.Do("CLUSTER", "SLOTS")
			plain := dialFirst(w, 1)
			for _, flush := range []string{"FLUSHALL", "FLUSHDB"} {
				setOldMapKeys(w, "k")
				if repeated := wantAllKeys(t, plain); repeated > 0 {
					t.Errorf("SCAN repeats %d keys", repeated)
				}
				plain[0].Want("OK", flush)
				w.Dial(0).Want(":0", "DBSIZE")
				w.Dial(0).Want("OK", "SET", w.TagAt(1), "v")
				plain[0].Want(fmt.Sprintf("%q", w.TagAt(1)), "RANDOMKEY")
				w.Dial(0).Want(":1", "DEL", w.TagAt(1))
				w.Kill(2, 2)
			}
		}
	})
}

func TestPlainScanOutlastsAMapAtItsAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		setOldMapKeys(w, "k")
		c, found := w.Servers[0].DialCluster(), 0
		for cursor, first := "0", true; first || cursor != "0"; first = false {
			page := c.Do("SCAN", cursor, "COUNT", "5")
			cursor, found = page.Elems[0].Str, found+len(page.Elems[1].Elems)
			w.Servers[0].FetchMap()
		}
		if found != oldMapKeys {
			t.Errorf("SCAN has returned %d keys", found)
		}
	})
}

func TestPlainClientHearsAllEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3, func(o *server.Options) { o.Settings.KeyEvents = "K$" })
		listeners := dialFirst(w, 3) // as behind a load balancer
		for _, c := range listeners {
			c.Do("PSUBSCRIBE", "__key*")
		}
		for i := range w.Servers {
			w.Dial(0).Want("OK", "SET", w.TagAt(i), "v")
			for _, c := range listeners {
				c.NextEvents("__keyspace@0__:" + w.TagAt(i) + " set")
			}
		}
	})
}

// memoryState is a server.SavedState that outlives its server.
type memoryState struct {
	value atomic.Pointer[[]byte]
	full  atomic.Bool
}

func (s *memoryState) Load() ([]byte, error) {
	if value := s.value.Load(); value != nil {
		return *value, nil
	}
	return nil, nil
}

func (s *memoryState) Save(value []byte) error {
	if s.full.Load() {
		return errors.New("the disk is full")
	}
	s.value.Store(&value)
	return nil
}

// startWithStates starts three nodes with keys.
func startWithStates(t *testing.T, states *[3]memoryState) *servertest.Cluster {
	shape := servertest.ClusterOptions{Nodes: 3, Replicas: 3}
	w := servertest.StartCluster(t, shape, func(o *server.Options) {
		id, _ := o.Node.Identity()
		o.MapClients = &states[id-1]
	})
	setOldMapKeys(w, "k")
	return w
}

func wantEachKeyOnce(t *testing.T, clients []*servertest.Client) {
	t.Helper()
	if repeated := wantAllKeys(t, clients); repeated > 0 {
		t.Errorf("SCAN repeats %d keys", repeated)
	}
}

// A second cluster with the same states stands for a kill and a restart of all nodes.
func TestClusterClientOutlastsAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var states [3]memoryState
		wantEachKeyOnce(t, dialFirst(startWithStates(t, &states), 1))
		states[1].full.Store(true)
		states[2].full.Store(true)
		w := startWithStates(t, &states)
		w.Servers[0].FetchMap()
		if states[0].value.Load() == nil {
			t.Error("the map was sent before its address was saved")
		}
		wantEachKeyOnce(t, dialFirst(startWithStates(t, &states), 3))
		states[1].full.Store(false)
		time.Sleep(2 * time.Second) // of virtual time
		if states[1].value.Load() == nil {
			t.Error("a failed save was not repeated")
		}
	})
}

func TestClusterClientOutlastsItsSeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		setOldMapKeys(w, "k")
		w.Servers[2].FetchMap()
		w.Kill(2, 2)
		wantAllKeys(t, dialFirst(w, 2))
	})
}

func TestMapDoesNotWaitForAFrozenNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		w.Muted[2].Store(true)
		began := time.Now()
		w.Servers[0].FetchMap()
		if took := time.Since(began); took > 200*time.Millisecond { // in virtual time
			t.Errorf("CLUSTER SLOTS took %v", took)
		}
	})
}

func TestNextHost(t *testing.T) {
	for _, x := range [][3]string{
		{"127.0.0.1", "10.0.0.1", "10.0.0.1"}, {"::1", "127.0.0.1", "127.0.0.1"}, {"127.0.0.1", "127.0.0.2", "127.0.0.1"},
		{"10.0.0.9", "10.0.0.1", "10.0.0.9"}, {"127.0.0.1", "db1", "127.0.0.1"}, {"", "10.0.0.1", ""},
	} {
		if got := server.NextHost(x[0], x[1]); got != x[2] {
			t.Errorf("a client at %q of the node %s goes on from %q, want %q", x[0], x[1], got, x[2])
		}
	}
}
