package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/testseed"
)

// storeKeys sets keys to their own names on all replicas. It returns the names, and how show writes their values.
func storeKeys(c *client, n int) (keys []string, values string) {
	mset := []string{"AT", "ALL", "MSET"}
	for i := range n {
		keys = append(keys, fmt.Sprint("k", i))
		mset = append(mset, keys[i], keys[i])
	}
	c.want("OK", mset...)
	return keys, fmt.Sprintf("%q", keys)
}

func withKeys(words string, keys []string) []string { return append(strings.Fields(words), keys...) }

// costOf returns how many operations the nodes begin during do, and how many messages of some kinds they send.
func (w *town) costOf(do func(), kinds ...peerwire.Kind) (operations, messages int) {
	add := func(sign int) {
		synctest.Wait()
		for _, n := range w.nodes {
			operations += sign * int(n.Stats().Operations)
		}
		for _, k := range kinds {
			messages += sign * int(w.sent[k].Load())
		}
	}
	add(-1)
	do()
	add(1)
	return operations, messages
}

// wantCost fails if do takes more operations or messages than expected.
func (w *town) wantCost(t *testing.T, operations, messages int, do func(), kinds ...peerwire.Kind) {
	t.Helper()
	if begun, sent := w.costOf(do, kinds...); begun > operations || sent > messages {
		t.Errorf("%d operations and %d messages, want at most %d and %d", begun, sent, operations, messages)
	}
}

func TestMGetAsksEachNodeOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for nodes, messages := range map[int]int{3: 2, 5: 6} {
			w := newTown(t, nodes, 3)
			c := w.servers[0].dialForward()
			all, values := storeKeys(c, testseed.Size(5000, 600))
			mget := func() { c.want(fmt.Sprintf("%q", all[:50]), withKeys("MGET", all[:50])...) }
			kinds := []peerwire.Kind{peerwire.KindMultiRead, peerwire.KindMultiReadReply}
			w.wantCost(t, 0, messages, mget, kinds...)
			w.wantCost(t, 0, 20*messages, func() { c.want(values, withKeys("MGET", all)...) }, kinds...)
			w.mute[1].Store(true)
			w.wantCost(t, 0, messages, mget, kinds...)
			w.kill(1, 2)
			w.wantCost(t, 0, messages, mget, kinds...)
		}
	})
}

// The links join these messages into few writes, as TestBurstSharesWrites of package peer shows.
func TestCostOfWritesOfManySlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3)
		c := w.servers[0].dialForward()
		keys, _ := storeKeys(c, 50)
		kinds := []peerwire.Kind{
			peerwire.KindForward, peerwire.KindForwardReply, peerwire.KindRead, peerwire.KindReadReply,
			peerwire.KindWrite, peerwire.KindWriteReply, peerwire.KindAccept, peerwire.KindAccepted,
		}
		w.wantCost(t, 100, 6*len(keys), func() { storeKeys(c, 50) }, kinds...)
		var sets [][]string
		for _, k := range keys[:10] {
			sets = append(sets, []string{"SET", k, "v"})
		}
		inMulti(c, sets...) // it takes the ballots
		w.wantCost(t, 100, 60, func() { inMulti(c, sets...) }, kinds...)
	})
}

func TestMGetOfEveryKindOfKey(t *testing.T) {
	onEachShape(t, func(t *testing.T, c *client) {
		large := strings.Repeat("x", 20<<10)
		c.wantEach([]exchange{
			{"CONSISTENCY WRITE ALL", "OK"}, {"MSET k v {k}2 w gone v", "OK"}, {"DEL gone", ":1"}, {"INCRBY n 7", ":7"}, {"SET old v PXAT 1", "OK"},
			{"HSET h f v", ":1"}, {"RPUSH l " + large, ":1"}, {"SADD s a", ":1"}, {"SREM s a", ":1"}, {"XADD x 1 f v", `"1-0"`},
			{"SET large " + large, "OK"}, {"SETBIT paged 1000000 1", ":0"},
			{"MGET {k}2 n k gone old h l s x none k", `["w" "7" "v" nil nil nil nil nil nil nil "v"]`},
			{"EXISTS k k n gone old h l s x none", ":6"}, {"TOUCH k large paged none", ":3"},
		})
		if got := c.do("MGET", "{k}2", "large", "k", "paged", "{k}2").Elems; got[0].Str+got[1].Str+got[2].Str+got[4].Str != "w"+large+"vw" || len(got[3].Str) != 125001 {
			t.Error("wrong values beside large strings")
		}
		// The large key is read in a second round trip, and still before the DEL.
		c.want("OK", "CONSISTENCY", "ORDER", "off")
		c.send(slices.Concat(encode("SET", "new", "v"), encode("EXISTS", "new", "large"), encode("DEL", "large"), encode("EXISTS", "k", "large")))
		for _, reply := range []string{"OK", ":2", ":1", ":1"} {
			c.next(reply)
		}
		c.wantEach([]exchange{{"FLUSHALL", "OK"}, {"EXISTS k n h l x", ":0"}})
	})
}

func TestMGetAtAStaleReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3)
		homes, _ := w.replicasOf("k7")
		primary, stale := w.servers[homes[0]].dialForward(), w.servers[homes[2]].dialForward()
		keys, values := storeKeys(primary, 50)
		lose := func(_, to object.NodeID, m peerwire.Message) bool {
			return to == object.NodeID(homes[2]+1) && isMessage[*peerwire.Write](m)
		}
		w.lose.Store(&lose)
		round := 0
		w.wantCost(t, 2, 0, func() {
			round++
			primary.want("OK", "SET", "k7", fmt.Sprint(round))
			stale.want(strings.Replace(values, "k7", fmt.Sprint(round), 1), withKeys("MGET", keys)...)
		})
		w.kill(homes[1], 2)
		stale.want("-UNAVAILABLE need 3 of 3 replicas, 2 reachable", withKeys("AT ALL MGET", keys)...)
	})
}

// Two of four nodes are down, so only some slots have a majority.
func TestManySlotsOfAMultiBySlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for mode, spans := range map[string]uint64{"normal": 1, "off": 0} {
			w := newTown(t, 4, 3, multiBySlot)
			c := w.servers[0].dialForward()
			c.want("OK", "CONSISTENCY", "ORDER", mode)
			var commands [][]string
			for i := range 40 {
				commands = append(commands, []string{"INCR", fmt.Sprint("n", i)})
			}
			inMulti(c, commands...)
			if got := w.nodes[0].Stats().Spans; got != spans {
				t.Errorf("%s: %d transactions over several slots", mode, got)
			}
			for _, words := range commands {
				c.want(`"1"`, "AT", "ALL", "GET", words[1])
			}
			w.kill(2, 2)
			w.kill(3, 3)
			for i, reply := range inMulti(c, commands...) {
				want := ":2"
				if _, other := w.replicasOf(commands[i][1]); other < 2 {
					want = "-UNAVAILABLE"
				}
				if !strings.HasPrefix(show(reply), want) {
					t.Errorf("%s: %q gives %s, want %s", mode, commands[i], show(reply), want)
				}
			}
		}
	})
}

// A blocked read of many streams reads them once before it waits, and once when it is woken.
func TestBlockedReadOfManyStreamsReadsThemTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3)
		r, c := w.servers[0], w.servers[1].dialForward()
		var keys []string
		for i := range 30 {
			keys = append(keys, fmt.Sprint("s", i))
			c.want("OK", "XGROUP", "CREATE", keys[i], "g", "$", "MKSTREAM")
		}
		read := withKeys("XREADGROUP GROUP g w BLOCK 0 STREAMS", append(keys, slices.Repeat([]string{">"}, 30)...))
		fewest := uint64(3)
		for _, key := range keys[:6] { // on the cluster port, where the read of a single stream must not be redirected
			before := w.nodes[0].Stats().Spans
			reader := r.waits(r.dialCluster(), "1", read...)
			c.want(`"1-0"`, "XADD", key, "1", "f", "v")
			reader.next("[" + oneEntry(key, "1-0") + "]")
			fewest = min(fewest, w.nodes[0].Stats().Spans-before)
		}
		if fewest != 2 {
			t.Errorf("%d transactions over several slots for an entry", fewest)
		}
	})
}
