package command_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testseed"
)

// oneEntry is how show writes a stream of XREAD's reply that has one entry with the field f.
func oneEntry(key, id string) string { return fmt.Sprintf(`["%s" [["%s" ["f" "v"]]]]`, key, id) }

// streamClusters returns a cluster for each way to read streams of several slots: as a joint operation, as a spanning transaction, and slot by slot.
func streamClusters(t *testing.T) []*servertest.Cluster {
	return []*servertest.Cluster{servertest.NewCluster(t, 1, 1), servertest.NewCluster(t, 5, 3), servertest.NewCluster(t, 5, 3, multiBySlot)}
}

// An entry reaches every reader, on every node, and $ stays the id that it was when the reader began.
func TestEveryReaderGetsAnEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, w := range streamClusters(t) {
			nodes := len(w.Servers)
			c := w.Servers[0].DialForward()
			c.Want(`"1-0"`, "XADD", "s", "1", "f", "v")
			var all []*servertest.Client
			for i := range 10 {
				r := w.Servers[i%nodes]
				all = append(all, r.DialBlocked(r.DialForward(), fmt.Sprint(1+i/nodes), "XREAD", "BLOCK", "0", "STREAMS", "other", "s", "$", "$"))
			}
			c.Want(`"2-0"`, "XADD", "s", "2", "f", "v")
			for _, reader := range all {
				reader.Next("[" + oneEntry("s", "2-0") + "]")
			}
		}
	})
}

func TestReadsOfSeveralSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, w := range streamClusters(t) {
			r := w.Servers[0]
			c := r.DialForward()
			for _, key := range []string{"{a}1", "b", "{a}2"} {
				c.Want(`"1-0"`, "XADD", key, "1", "f", "v")
			}
			c.Want("OK", "SET", "text", "v")
			all := "[" + oneEntry("{a}1", "1-0") + " " + oneEntry("b", "1-0") + " " + oneEntry("{a}2", "1-0") + "]"
			for _, port := range []string{r.ForwardAddr, r.ClusterAddr} {
				reader := r.Dial(port)
				for _, head := range []string{"XREAD", "XREAD BLOCK 1"} {
					reader.Want(all, strings.Fields(head+" STREAMS {a}1 none b {a}2 0 0 0 0")...)
					reader.Want("nilarray", strings.Fields(head+" STREAMS {a}1 b 1 $")...)
					reader.Want("-"+string(resp.ErrWrongType), strings.Fields(head+" STREAMS b text 0 $")...)
				}
			}
			for _, run := range []servertest.Runner{servertest.InMulti, inScript} {
				c.Want(":0", "DEL", "{c}")
				if got := run(c, strings.Fields("XREAD BLOCK 0 STREAMS {c} $"))[0]; !got.IsNil() {
					t.Errorf("a read that must not wait: %s", servertest.Show(got))
				}
			}
			if got := servertest.Show(servertest.InMulti(c, strings.Fields("XREAD STREAMS {a}1 b {a}2 0 0 0"))[0]); got != all {
				t.Errorf("in a transaction: %s", got)
			}
			c.Want("["+oneEntry("b", "1-0")+"]", "EVAL", "return redis.call('XREAD', 'STREAMS', KEYS[1], 0)", "1", "b")
			c.Do("HELLO", "3")
			c.Want(`{"b" [["1-0" ["f" "v"]]]}`, "XREAD", "STREAMS", "b", "none", "0", "0")
		}
	})
}

// Slot by slot, the error of one slot gives way only to new entries of another, since the group would not deliver them again.
func TestGroupReadWithAFailingSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewCluster(t, 3, 3, multiBySlot).Servers[0]
		c := r.DialForward()
		c.Want(`"1-0"`, "XADD", "a", "1", "f", "v")
		c.Want("OK", "XGROUP", "CREATE", "a", "g", "0")
		noGroup := "-" + string(resp.NoGroupToRead([]byte("b"), []byte("g")))
		c.Want("["+oneEntry("a", "1-0")+"]", strings.Fields("XREADGROUP GROUP g x STREAMS a b > >")...)
		c.Want(noGroup, strings.Fields("XREADGROUP GROUP g x STREAMS a b > >")...)
		c.Want(noGroup, strings.Fields("XREADGROUP GROUP g x STREAMS a b 0 0")...)
	})
}

// A reader waits on while its key is deleted or has another type.
func TestReaderOutlastsItsKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t)
		c := r.DialForward()
		c.Want(`"1-0"`, "XADD", "s", "1", "f", "v")
		reader := r.DialBlocked(c, "1", "XREAD", "BLOCK", "0", "STREAMS", "s", "other", "$", "$")
		c.Want(":1", "DEL", "s")
		c.Want("OK", "SET", "s", "text")
		c.Want(`"1-0"`, "XADD", "other", "1", "f", "v")
		reader.Next("[" + oneEntry("other", "1-0") + "]")
	})
}

func TestUnblockAReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t)
		c, reader := r.DialForward(), r.DialForward()
		id := fmt.Sprint(reader.Do("CLIENT", "ID").Int)
		reader.Send(servertest.Encode("XREAD", "BLOCK", "0", "STREAMS", "s", "$"))
		servertest.Eventually(t, "the reader is unblocked", func() bool { return c.Do("CLIENT", "UNBLOCK", id, "ERROR").Int == 1 })
		reader.Next("-UNBLOCKED client unblocked via CLIENT UNBLOCK")
	})
}

func TestReadersOutliveThePrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 5, 3)
		homes, other := w.ReplicasOf("s")
		r := w.Servers[other]
		c := r.DialForward()
		c.Want(`"1-0"`, "XADD", "s", "1", "f", "v")
		readers := []*servertest.Client{r.DialBlocked(c, "1", "XREAD", "BLOCK", "0", "STREAMS", "s", "$"), r.DialBlocked(c, "2", "XREAD", "BLOCK", "0", "STREAMS", "s", "$")}
		w.Kill(homes[0], 2)
		c.Want(`"2-0"`, "XADD", "s", "2", "f", "v")
		for _, reader := range readers {
			reader.Next("[" + oneEntry("s", "2-0") + "]")
		}
	})
}

// A blocked read of many streams shows a whole transaction, although its streams wake the reader one by one.
func TestBlockedReadOfManyStreamsShowsAWholeTransaction(t *testing.T) {
	for read, id := range map[string]string{"XREAD": " $", "XREAD COUNT 1": " $", "XREADGROUP GROUP g c": " >"} {
		synctest.Test(t, func(t *testing.T) {
			w := servertest.NewSettledCluster(t, 3, 3)
			reader, writer := w.Dial(0), w.Dial(0)
			streams := append(strings.Fields("a b c d e f g h"), w.TagAt(0), w.TagAt(1))
			for _, name := range streams {
				writer.Want("OK", "XGROUP", "CREATE", name, "g", "$", "MKSTREAM")
			}
			for range testseed.Size(20, 6) {
				reader.SendAll(read + " BLOCK 0 STREAMS " + strings.Join(streams, " ") + strings.Repeat(id, len(streams)))
				synctest.Wait()
				writer.Pipelined("MULTI; XADD " + w.TagAt(0) + " * f v; XADD " + w.TagAt(1) + " * f v; EXEC")
				if reply, err := reader.Read(); err != nil || len(reply.Elems) != 2 {
					t.Fatalf("%s: %s, %v; want both streams", read, servertest.Show(reply), err)
				}
			}
		})
	}
}

// A blocked XREAD passes over a key that has become another type, and returns all other streams.
func TestBlockedReadBesideAnotherType(t *testing.T) {
	onEachLayout(t, func(t *testing.T, _ bool, dial func(int) *servertest.Client) {
		reader, writer := dial(0), dial(1)
		reader.SendAll("XREAD BLOCK 0 STREAMS {t}a {t}b {t}c $ $ $")
		synctest.Wait()
		writer.Pipelined("MULTI; SET {t}a v; XADD {t}b * f v; XADD {t}c * f v; EXEC")
		if reply, err := reader.Read(); err != nil || len(reply.Elems) != 2 {
			t.Fatalf("%s, %v; want both streams", servertest.Show(reply), err)
		}
	})
}

// A transaction delivers the entries of two streams again, over the tombstones of their pending rows.
func TestGroupReadOfTwoRewoundStreamsEnds(t *testing.T) {
	onEachLayout(t, func(t *testing.T, _ bool, dial func(int) *servertest.Client) {
		c := dial(0)
		for _, name := range []string{"{t}a", "{t}b"} {
			c.Want("OK", "XGROUP", "CREATE", name, "g", "0", "MKSTREAM")
			ids := strings.Fields("1 2 3 4 5 6 7 8 9 10 11 12")
			for _, id := range ids {
				c.Do("XADD", name, id, "f", strings.Repeat("v", 400)) // too long to be packed
			}
			c.Do("XREADGROUP", "GROUP", "g", "c", "STREAMS", name, ">")
			c.WantPipelined(":12; OK", "XACK "+name+" g "+strings.Join(ids, " ")+"; XGROUP SETID "+name+" g 0")
		}
		c.Pipelined("MULTI; XADD {t}a * f v; XADD {t}b * f v; XREADGROUP GROUP g c STREAMS {t}a {t}b > >; EXEC")
		c.WantPipelined(":1; :1", "XACK {t}a g 12; XACK {t}b g 12")
	})
}

func withKeys(words string, keys []string) []string { return append(strings.Fields(words), keys...) }

// A blocked read of many streams reads them once before it waits, and once when it is woken.
func TestBlockedReadOfManyStreamsReadsThemTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		r, c := w.Servers[0], w.Servers[1].DialForward()
		var keys []string
		for i := range 30 {
			keys = append(keys, fmt.Sprint("s", i))
			c.Want("OK", "XGROUP", "CREATE", keys[i], "g", "$", "MKSTREAM")
		}
		read := withKeys("XREADGROUP GROUP g w BLOCK 0 STREAMS", append(keys, slices.Repeat([]string{">"}, 30)...))
		fewest := uint64(3)
		for _, key := range keys[:6] { // on the cluster port, where the read of a single stream must not be redirected
			before := w.Nodes[0].Stats().Spans
			reader := r.DialBlocked(r.DialCluster(), "1", read...)
			c.Want(`"1-0"`, "XADD", key, "1", "f", "v")
			reader.Next("[" + oneEntry(key, "1-0") + "]")
			fewest = min(fewest, w.Nodes[0].Stats().Spans-before)
		}
		if fewest != 2 {
			t.Errorf("%d transactions over several slots for an entry", fewest)
		}
	})
}
