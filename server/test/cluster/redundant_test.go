package cluster_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/servertest"
)

// addition is a command that adds an element to the key k. Its second run changes nothing.
type addition struct{ add, remove, read, present string }

func additions() []addition {
	return []addition{
		{"SADD k m", "SREM k m", "SISMEMBER k m", ":1"},
		{"ZADD k 1 m", "ZREM k m", "ZCARD k", ":1"},
		{"BF.ADD k m", "DEL k", "BF.EXISTS k m", ":1"},
	}
}

// replicasOfK has a client at each of the three replicas of the key k, the primary first.
type replicasOfK struct {
	*servertest.Cluster
	homes   []int
	clients []*servertest.Client
}

func forEachAddition(t *testing.T, test func(w replicasOfK, a addition)) {
	for _, a := range additions() {
		servertest.RunVirtual(t, a.add, func(t *testing.T) {
			w := replicasOfK{Cluster: servertest.NewSettledCluster(t, 3, 3)}
			w.homes, _ = w.ReplicasOf("k")
			for _, node := range w.homes {
				w.clients = append(w.clients, w.Dial(node))
			}
			test(w, a)
		})
	}
}

// run sends a command through a replica, and fails the test after an error.
func (w replicasOfK) run(replica int, level, command string) string {
	w.T.Helper()
	got := w.clients[replica].Pipelined("AT " + level + " " + command)
	if strings.HasPrefix(got, "-") {
		w.T.Fatalf("%s at %s: %s", command, level, got)
	}
	return got
}

// isolate loses all messages from and to a replica.
func (w replicasOfK) isolate(replica int) {
	synctest.Wait()
	id := object.NodeID(w.homes[replica] + 1)
	cut := func(from, to object.NodeID, _ peerwire.Message) bool { return from == id || to == id }
	w.Lose.Store(&cut)
}

// Only the primary has the element, from a write at ONE. The reply at QUORUM promises that the element survives the primary.
func TestRedundantAdditionSurvivesThePrimary(t *testing.T) {
	t.Parallel()
	forEachAddition(t, func(w replicasOfK, a addition) {
		w.isolate(0)
		w.run(0, "ONE", a.add)
		synctest.Wait()
		w.Lose.Store(nil)
		w.run(0, "QUORUM", a.add)
		w.Kill(w.homes[0], 2)
		if got := w.run(1, "QUORUM", a.read); got != a.present {
			w.T.Errorf("after the failover: %s", got)
		}
	})
}

// A write at ALL promises the element to a read at ONE, also if a majority had the element before.
func TestRedundantAdditionAtAllReachesEveryReplica(t *testing.T) {
	t.Parallel()
	for behind := 1; behind <= 2; behind++ {
		forEachAddition(t, func(w replicasOfK, a addition) {
			w.isolate(behind)
			w.run(0, "ONE", a.add)
			if got := w.clients[0].Pipelined("AT ALL " + a.add); !strings.HasPrefix(got, "-") {
				w.T.Errorf("the reply is %s, although replica %d lacks the element", got, behind)
			}
			w.Lose.Store(nil)
			w.run(0, "ALL", a.add)
			w.Kill(w.homes[0], 2)
			w.Kill(w.homes[3-behind], 3)
			if got := w.run(behind, "ONE", a.read); got != a.present {
				w.T.Errorf("replica %d: %s", behind, got)
			}
		})
	}
}

// The primary has missed a removal. Its later addition wins, although the primary still shows the element.
func TestAdditionWinsOverMissedRemoval(t *testing.T) {
	t.Parallel()
	for _, level := range []string{"ONE", "QUORUM"} {
		forEachAddition(t, func(w replicasOfK, a addition) {
			w.run(0, "ALL", a.add)
			w.isolate(0)
			w.HeldDown.Store(uint64(w.homes[0] + 1))
			w.run(1, "ONE", a.remove)
			<-time.After(time.Millisecond) // the addition is later by the clocks
			w.HeldDown.Store(0)
			w.Lose.Store(nil)
			w.run(0, level, a.add)
			if got := w.run(0, "ALL", a.read); got != a.present {
				w.T.Errorf("after an addition at %s: %s", level, got)
			}
		})
	}
}

// The next primary compares the same version, and sees a change that the former primary has made.
func TestWatchAcrossFailover(t *testing.T) {
	t.Parallel()
	for _, x := range []struct {
		before, between string
		fails           bool
	}{
		{"SADD k m", "SADD k m", false},
		{"SADD k m", "SREM k m; SADD k m", true},
		{"XADD k 1 f v; XGROUP CREATE k g 0", "XREADGROUP GROUP g c STREAMS k >; XACK k g 1", false},
		{"XADD k 1 f v; XADD k 2 f v; XDEL k 2", "XDEL k 1", true},
	} {
		servertest.RunVirtual(t, x.between, func(t *testing.T) {
			w := servertest.NewSettledCluster(t, 3, 3)
			homes, _ := w.ReplicasOf("k")
			writer, watcher := w.Dial(homes[0]), w.Dial(homes[2])
			writer.Pipelined(x.before)
			watcher.Want("OK", "WATCH", "k")
			w.Muted[homes[1]].Store(true)
			if got := writer.Pipelined(x.between); strings.HasPrefix(got, "-") {
				t.Fatal(got)
			}
			w.Kill(homes[0], 2)
			w.Muted[homes[1]].Store(false)
			want := "OK; QUEUED; [OK]"
			if x.fails {
				want = "OK; QUEUED; nilarray"
			}
			watcher.WantPipelined(want, "MULTI; SET {k}other 1; EXEC")
		})
	}
}
