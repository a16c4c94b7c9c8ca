package cluster_test

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/test/servertest"
)

// WAIT covers all writes since the last WAIT, whichever node was asked, and never reports more replicas than there are.
func TestWaitOverNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 5, 3)
		homes, other := w.ReplicasOf("k")
		for _, node := range []int{other, homes[0], homes[2]} {
			c := w.Servers[node].DialForward()
			c.Want(":2", "WAIT", "2", "100") // there was no write
			c.Want("OK", "SET", "k", "v")
			c.Want(":2", "WAIT", "2", "1000")
			c.Want(":2", "WAIT", "9223372036854775807", "1000")
			c.Want("OK", "MSET", "a", "1", "b", "2", "c", "3", "d", "4")
			c.Want(":2", "WAIT", "2", "1000")
			c.Want("OK", "MULTI")
			c.Want("QUEUED", "INCR", "n")
			c.Want("QUEUED", "SET", "k", "w")
			if got := servertest.Show(c.Do("EXEC")); got[0] != '[' {
				t.Errorf("EXEC: %s", got)
			}
			c.Want(":2", "WAIT", "2", "1000")
		}

		c := w.Servers[other].DialForward()
		w.Kill(homes[1], 2)
		c.Want(":1", "WAIT", "2", "100")
		c.Want("OK", "SET", "k", "x")
		c.Want(":1", "WAIT", "2", "100")
		c.Want("OK", "AT", "ONE", "SET", "k", "x")
		c.Want("RESET", "RESET")
		c.Want(":0", "WAIT", "0", "100") // only one node has acknowledged the write
		c.Want("OK", "SET", "{k}2", "x")
		c.Want(":1", "WAIT", "2", "100") // the writes before the last WAIT do not count any more
		// The write with the fewest replicas counts, even if another one is on all three.
		whole := ""
		for i := 0; whole == ""; i++ {
			key := "w" + strconv.Itoa(i)
			all, _ := w.ReplicasOf(key)
			if all[0] != homes[1] && all[1] != homes[1] && all[2] != homes[1] {
				whole = key
			}
		}
		c.Want("OK", "SET", "k", "y")
		c.Want("OK", "SET", whole, "y")
		c.Want(":1", "WAIT", "2", "100")
		own := w.Servers[other].DialForward()
		own.Want("OK", "SET", whole, "z")
		own.Want(":2", "WAIT", "2", "100")
	})
}

func TestWaitAlone(t *testing.T) {
	c := servertest.NewServer(t).DialCluster()
	c.Want("OK", "SET", "k", "v")
	c.Want(":0", "WAIT", "1", "10")
	c.Want("OK", "MULTI")
	c.Want("QUEUED", "SET", "k", "v")
	c.Want("[OK]", "EXEC")
	c.Want(":0", "WAIT", "-1", "10")
}

func TestWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newStubServer(t, view(3, 3))
		c := r.DialForward()
		key := keyOf(0)
		c.Want(":2", "WAIT", "0", "100")
		c.Want("OK", "SET", key, "v")
		c.Want(":1", "WAIT", "1", "100")
		if got := r.node.last(); got != "write QUORUM QUORUM" {
			t.Errorf("what is known was asked for: %s", got)
		}
		// To confirm the third replica, WAIT reads from all three, and one is down.
		r.node.fail(key, unavailable(2, 3, 3))
		c.Want(":1", "WAIT", "2", "100")
		if got := r.node.last(); got != "read THREE THREE" {
			t.Errorf("a third was looked for with %s", got)
		}
		r.node.fail(key, nil)
		c.Want(":2", "WAIT", "8", "100")
		c.Want("OK", "AT", "ONE", "SET", key, "v")
		c.Want(":0", "WAIT", "0", "100")
		// A read of two replicas might miss the one that holds the write, so WAIT reads from three.
		c.Want(":2", "WAIT", "1", "100")
		if got := r.node.last(); got != "read THREE THREE" {
			t.Errorf("a second was looked for with %s", got)
		}
		c.Want("OK", "AT", "ANY", "SET", key, "v")
		c.Want(":0", "WAIT", "0", "100")
		r.node.fail(key, timedOut(1, 2))
		c.Do("SET", key, "v")
		c.Want(":0", "WAIT", "2", "100")
	})
}

// WAIT for more replicas than answer returns by its timeout.
func TestWaitReturnsByItsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewSettledCluster(t, 3, 3)
		replicas := w.PreferenceList("k")
		c := w.Dial(int(replicas[0]) - 1)
		c.Want("OK", "SET", "k", "everywhere")
		w.Muted[replicas[2]-1].Store(true)
		c.Want("OK", "SET", "k", "on two replicas")
		began := time.Now()
		c.Want(":1", "WAIT", "2", "100")
		if took := time.Since(began); took > 100*time.Millisecond {
			t.Errorf("WAIT 2 100 took %v", took)
		}
	})
}
