package cluster_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testseed"
)

// storeKeys sets keys to their own names on all replicas. It returns the names, and how show writes their values.
func storeKeys(c *servertest.Client, n int) (keys []string, values string) {
	mset := []string{"AT", "ALL", "MSET"}
	for i := range n {
		keys = append(keys, fmt.Sprint("k", i))
		mset = append(mset, keys[i], keys[i])
	}
	c.Want("OK", mset...)
	return keys, fmt.Sprintf("%q", keys)
}

func withKeys(words string, keys []string) []string { return append(strings.Fields(words), keys...) }

// costOf returns how many operations the nodes begin during do, and how many messages of some kinds they send.
func costOf(w *servertest.Cluster, do func(), kinds ...peerwire.Kind) (operations, messages int) {
	add := func(sign int) {
		synctest.Wait()
		for _, n := range w.Nodes {
			operations += sign * int(n.Stats().Operations)
		}
		for _, k := range kinds {
			messages += sign * int(w.Sent[k].Load())
		}
	}
	add(-1)
	do()
	add(1)
	return operations, messages
}

// wantCost fails if do takes more operations or messages than expected.
func wantCost(w *servertest.Cluster, t *testing.T, operations, messages int, do func(), kinds ...peerwire.Kind) {
	t.Helper()
	if begun, sent := costOf(w, do, kinds...); begun > operations || sent > messages {
		t.Errorf("%d operations and %d messages, want at most %d and %d", begun, sent, operations, messages)
	}
}

// A snapshot needs a second pass if it has sent more than one request. MGET slot by slot asks each node once.
func TestMGetAsksEachNodeOnceInAPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, shape := range []struct {
			nodes, messages int
			perWindow       int // messages of an MGET with several windows
			bySlot          bool
		}{{3, 2, 4, false}, {5, 12, 12, false}, {3, 2, 2, true}, {5, 6, 6, true}} {
			messages := shape.messages
			w := servertest.NewCluster(t, shape.nodes, 3, func(o *server.Options) { o.Settings.MultiBySlot = shape.bySlot })
			c := w.Servers[0].DialForward()
			all, values := storeKeys(c, testseed.Size(5000, 600))
			mget := func() { c.Want(fmt.Sprintf("%q", all[:50]), withKeys("MGET", all[:50])...) }
			kinds := []peerwire.Kind{peerwire.KindMultiRead, peerwire.KindMultiReadReply}
			wantCost(w, t, 0, messages, mget, kinds...)
			wantCost(w, t, 0, 20*shape.perWindow, func() { c.Want(values, withKeys("MGET", all)...) }, kinds...)
			w.Muted[1].Store(true)
			wantCost(w, t, 0, messages, mget, kinds...)
			w.Kill(1, 2)
			wantCost(w, t, 0, messages, mget, kinds...)
		}
	})
}

// The links join these messages into few writes, as TestBurstSharesWrites of package peer shows.
func TestCostOfWritesOfManySlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		c := w.Servers[0].DialForward()
		keys, _ := storeKeys(c, 50)
		kinds := []peerwire.Kind{
			peerwire.KindForward, peerwire.KindForwardReply, peerwire.KindRead, peerwire.KindReadReply,
			peerwire.KindWrite, peerwire.KindWriteReply, peerwire.KindAccept, peerwire.KindAccepted,
		}
		mset := func() { c.Want("OK", withKeys("MSET", keys)...) }
		wantCost(w, t, 0, 0, mset, kinds...)                                             // it needs only multi-steps
		wantCost(w, t, 5*len(keys), 15*len(keys), func() { storeKeys(c, 50) }, kinds...) // a two-phase commit at ALL cannot use them
		w.Servers[0].Configure(func(s *server.Settings) { s.MultiBySlot = true })
		wantCost(w, t, 100, 6*len(keys), func() { storeKeys(c, 50) }, kinds...)
		w.Servers[0].Configure(func(s *server.Settings) { s.MultiBySlot = false })
		var sets [][]string
		for _, k := range keys[:10] {
			sets = append(sets, []string{"SET", k, "v"})
		}
		servertest.InMulti(c, sets...) // it takes the ballots
		wantCost(w, t, 100, 60, func() { servertest.InMulti(c, sets...) }, kinds...)
	})
}

func TestMGetOfEveryKindOfKey(t *testing.T) {
	onEachShape(t, func(t *testing.T, c *servertest.Client) {
		large := strings.Repeat("x", 20<<10)
		wantEach(c, []exchange{
			{"CONSISTENCY WRITE ALL", "OK"}, {"MSET k v {k}2 w gone v", "OK"}, {"DEL gone", ":1"}, {"INCRBY n 7", ":7"}, {"SET old v PXAT 1", "OK"},
			{"HSET h f v", ":1"}, {"RPUSH l " + large, ":1"}, {"SADD s a", ":1"}, {"SREM s a", ":1"}, {"XADD x 1 f v", `"1-0"`},
			{"SET large " + large, "OK"}, {"SETBIT paged 1000000 1", ":0"},
			{"MGET {k}2 n k gone old h l s x none k", `["w" "7" "v" nil nil nil nil nil nil nil "v"]`},
			{"EXISTS k k n gone old h l s x none", ":6"}, {"TOUCH k large paged none", ":3"},
		})
		if got := c.Do("MGET", "{k}2", "large", "k", "paged", "{k}2").Elems; got[0].Str+got[1].Str+got[2].Str+got[4].Str != "w"+large+"vw" || len(got[3].Str) != 125001 {
			t.Error("wrong values beside large strings")
		}
		// The large key is read in a second round trip, and still before the DEL.
		c.Want("OK", "CONSISTENCY", "ORDER", "off")
		c.Send(slices.Concat(servertest.Encode("SET", "new", "v"), servertest.Encode("EXISTS", "new", "large"), servertest.Encode("DEL", "large"), servertest.Encode("EXISTS", "k", "large")))
		for _, reply := range []string{"OK", ":2", ":1", ":1"} {
			c.Next(reply)
		}
		wantEach(c, []exchange{{"FLUSHALL", "OK"}, {"EXISTS k n h l x", ":0"}})
	})
}

func TestMGetAtAStaleReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		homes, _ := w.ReplicasOf("k7")
		primary, stale := w.Servers[homes[0]].DialForward(), w.Servers[homes[2]].DialForward()
		keys, values := storeKeys(primary, 50)
		lose := func(_, to object.NodeID, m peerwire.Message) bool {
			return to == object.NodeID(homes[2]+1) && isMessage[*peerwire.Write](m)
		}
		w.Lose.Store(&lose)
		round := 0
		wantCost(w, t, 2, 0, func() {
			round++
			primary.Want("OK", "SET", "k7", fmt.Sprint(round))
			stale.Want(strings.Replace(values, "k7", fmt.Sprint(round), 1), withKeys("MGET", keys)...)
		})
		w.Kill(homes[1], 2)
		stale.Want("-UNAVAILABLE need 3 of 3 replicas, 2 reachable", withKeys("AT ALL MGET", keys)...)
	})
}

// Two of four nodes are down, so only some slots have a majority.
func TestManySlotsOfAMultiBySlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for mode, spans := range map[string]uint64{"normal": 1, "off": 0} {
			w := servertest.NewCluster(t, 4, 3, multiBySlot)
			c := w.Servers[0].DialForward()
			c.Want("OK", "CONSISTENCY", "ORDER", mode)
			var commands [][]string
			for i := range 40 {
				commands = append(commands, []string{"INCR", fmt.Sprint("n", i)})
			}
			servertest.InMulti(c, commands...)
			if got := w.Nodes[0].Stats().Spans; got != spans {
				t.Errorf("%s: %d transactions over several slots", mode, got)
			}
			for _, words := range commands {
				c.Want(`"1"`, "AT", "ALL", "GET", words[1])
			}
			w.Kill(2, 2)
			w.Kill(3, 3)
			for i, reply := range servertest.InMulti(c, commands...) {
				want := ":2"
				if _, other := w.ReplicasOf(commands[i][1]); other < 2 {
					want = "-UNAVAILABLE"
				}
				if !strings.HasPrefix(servertest.Show(reply), want) {
					t.Errorf("%s: %q gives %s, want %s", mode, commands[i], servertest.Show(reply), want)
				}
			}
		}
	})
}

// No step is an operation, and no leader begins a round.
func TestSpanRunsByMultiSteps(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, nodes := range []int{3, 5} {
			w := servertest.NewCluster(t, nodes, 3)
			c, runs := w.Servers[0].DialForward(), 0
			run := func() {
				runs++
				c.Want("OK", "MULTI")
				for i := range nodes {
					c.Want("QUEUED", "INCR", w.TagAt(i))
				}
				if got := c.Do("EXEC"); len(got.Elems) != nodes || servertest.Show(got.Elems[nodes-1]) != fmt.Sprint(":", runs) {
					t.Fatalf("run %d: %s", runs, servertest.Show(got))
				}
				synctest.Wait()
				for i, n := range w.Nodes {
					if n.Stats().Commits < uint64(runs) {
						t.Errorf("run %d: node %d has not applied the entry", runs, i)
					}
					c.Want(fmt.Sprintf(`"%d"`, runs), "AT", "ALL", "GET", w.TagAt(i))
				}
			}
			run() // it takes the ballots
			reads := 2 * nodes
			wantCost(w, t, reads, 0, run, peerwire.KindWrite, peerwire.KindAccept)
		}
	})
}
