package cluster_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/operation/multiread"
	"github.com/rondokv/rondo/cluster/operation/span"
	"github.com/rondokv/rondo/cluster/quorum"
	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testseed"
)

// interruptedNode runs a function once, after the first pass of a snapshot.
type interruptedNode struct {
	*cluster.Node
	after *atomic.Pointer[func()]
}

func (n interruptedNode) Snapshot(keys []object.KeyRef, slotOf func(object.KeyRef) object.Slot, level quorum.Level) cluster.Snapshot {
	s := n.Node.Snapshot(keys, slotOf, level)
	if after := n.after.Swap(nil); after != nil {
		(*after)()
	}
	return s
}

// The data is written before the flag, both after the first pass. The reader's node misses the data, and a full operation reads the flag.
func TestSnapshotRechecksAfterAFullOperation(t *testing.T) {
	missWrites := func(_, to object.NodeID, m peerwire.Message) bool { return to == 1 && isMessage[*peerwire.Write](m) }
	for name, setup := range map[string]string{
		"a large flag":     "SET @flag " + strings.Repeat("v", 20<<10),
		"an unsteady flag": "SETBIT @flag 1000000 1",
	} {
		for _, read := range []string{"MGET @flag #data", "GET @flag; GET #data"} {
			servertest.RunVirtual(t, name+"/"+read, func(t *testing.T) {
				var after atomic.Pointer[func()]
				w := servertest.NewCluster(t, 3, 3, func(o *server.Options) { o.Node = interruptedNode{o.Node.(*cluster.Node), &after} })
				names := strings.NewReplacer("@", w.TagAt(1), "#", w.TagAt(2))
				reader, writer := w.Dial(0), w.Dial(1)
				writer.Pipelined(names.Replace("SET #data old; " + setup))
				synctest.Wait()
				after.Store(new(func() {
					w.Lose.Store(&missWrites)
					writer.Want("OK", "SET", names.Replace("#data"), "new")
					writer.Want("OK", "SET", names.Replace("@flag"), "new")
				}))
				if got := reader.Pipelined(names.Replace(read)); strings.Count(got, `"new"`) != 2 {
					t.Errorf("the replies are %.100s", got)
				}

				// The read of a new flag repairs the reader's node, which then notices a change by itself. The peer must be asked without that too.
				w.Lose.Store(nil)
				writer.Pipelined(names.Replace("SET #data old; " + setup))
				synctest.Wait()
				after.Store(new(func() {
					w.Lose.Store(&missWrites)
					writer.Want("OK", "SET", names.Replace("#data"), "new")
				}))
				if got := reader.Pipelined(names.Replace(read)); !strings.Contains(got, `"new"`) {
					t.Error("the snapshot has not asked a peer again")
				}
			})
		}
	}
}

// An empty set gets a member and loses it again. Its rows must not look unchanged, since other keys may have been read meanwhile.
func TestSnapshotSeesAnElementComeAndGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		c := w.Dial(0)
		comeAndGo := func() {
			c.WantPipelined("OK; :1", "CONSISTENCY ALL; SADD s m")
			c.Want(":1", "SREM", "s", "m")
			synctest.Wait()
		}
		comeAndGo()
		s := w.Nodes[0].Snapshot([]object.KeyRef{{Name: []byte("s")}}, command.Layout(0).Slot, quorum.Quorum)
		if !s.Recheck(true) || !s.Steady(multiread.Part{To: 1}) {
			t.Fatal("the key is unsteady without a write")
		}
		comeAndGo()
		if s.Recheck(true) {
			t.Error("the key counts as unchanged")
		}
	})
}

// Clients of all nodes write and read the same keys. Some keys are always written together, and the other keys in a fixed order.
func TestRacesOnSeveralKeys(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{3, 5} {
		servertest.RunVirtual(t, fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			w := servertest.NewBusyCluster(t, nodes, 3)
			crowd(w, func(i int, c *servertest.Client) {
				rnd := rand.New(rand.NewPCG(uint64(i), 0))
				for round := range testseed.Size(60, 15) {
					time.Sleep(time.Duration(rnd.IntN(4000)) * time.Microsecond) // of virtual time
					switch {
					case i < 2:
						writeInOrder(c, chainOf(i), round)
					case i < 5:
						writeTogether(c, rnd, fmt.Sprint(i, "-", round))
					default:
						readTogether(c)
						readInOrder(c, chainOf(i%2))
					}
				}
			})
			for node := range nodes {
				readTogether(w.Dial(node))
			}
		})
	}
}

// writeTogether gives the keys a, b and c one value, or deletes them.
func writeTogether(c *servertest.Client, rnd *rand.Rand, value string) {
	if rnd.IntN(3) > 0 {
		c.Want("OK", "MSET", "a", value, "b", value, "c", value)
	} else if got := servertest.Show(c.Do("DEL", "c", "b", "a")); got != ":0" && got != ":3" {
		c.T.Errorf("DEL: %s", got)
	}
}

func readTogether(c *servertest.Client) {
	if got := servertest.Show(c.Do("EXISTS", "a", "b", "c")); got != ":0" && got != ":3" {
		c.T.Errorf("EXISTS: %s", got)
	}
	got := c.Do("MGET", "a", "b", "c")
	if len(got.Elems) != 3 || got.Elems[0].Str != got.Elems[1].Str || got.Elems[1].Str != got.Elems[2].Str {
		c.T.Errorf("MGET: %s", servertest.Show(got))
	}
}

// chainOf returns the keys that only one client writes. The first chain is too short to share a transaction.
func chainOf(writer int) []string {
	return [][]string{{"d", "e", "f"}, {"g", "h", "i", "j", "k"}}[writer]
}

func writeInOrder(c *servertest.Client, chain []string, round int) {
	value := fmt.Sprint(" ", round+1)
	c.WantPipelined("OK"+strings.Repeat("; OK", len(chain)-1), "SET "+strings.Join(chain, value+"; SET ")+value)
}

// readInOrder reads the last key of a chain first. No later read may show an earlier round.
func readInOrder(c *servertest.Client, chain []string) {
	slices.Reverse(chain)
	got := c.Pipelined("GET " + strings.Join(chain, "; GET "))
	var rounds []int
	for reply := range strings.SplitSeq(strings.ReplaceAll(got, "nil", "0"), "; ") {
		round, err := strconv.Atoi(strings.Trim(reply, `"`))
		if rounds = append(rounds, round); err != nil || !slices.IsSorted(rounds) {
			c.T.Errorf("the keys %v have the values %s", chain, got)
			return
		}
	}
}

// An earlier key gets an element after the pop has found it empty, and only then does the later key get the element that would be popped.
func TestBlockingPopPrefersItsEarlierKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var after atomic.Pointer[func()]
		w := servertest.NewCluster(t, 3, 3, afterFinish(func([]*cluster.Call) {
			if after := after.Swap(nil); after != nil {
				(*after)()
			}
		}))
		worker, producer := w.Dial(0), w.Dial(1)
		for pop, want := range map[string]string{
			"BLPOP urgent usual 0":         `["urgent" "u"]`,
			"BLMPOP 0 2 urgent usual LEFT": `["urgent" ["u"]]`,
		} {
			producer.Do("DEL", "urgent", "usual")
			producer.Want(":1", "RPUSH", "usual", "old")
			synctest.Wait()
			after.Store(new(func() {
				producer.Want(":1", "RPUSH", "urgent", "u")
				producer.Want(":2", "LPUSH", "usual", "new")
			}))
			worker.Want(want, strings.Fields(pop)...)
		}
	})
}

// A key of another type must not keep a waiting client from its later keys.
func TestBlockingPopSkipsAKeyOfAnotherType(t *testing.T) {
	onEachShape(t, func(t *testing.T, c *servertest.Client) {
		worker := servertest.Dial(t, c.Conn.RemoteAddr().String())
		worker.Send(servertest.Encode("BLPOP", "k", "usual", "2"))
		servertest.Eventually(t, "the client waits", func() bool { return c.Info("blocked_clients") == "1" })
		c.Exec("RPUSH k 1", "SET k v", "RPUSH usual job")
		worker.Next(`["usual" "job"]`)
	})
}

// Reads of several keys lock nothing, so the limits of a transaction do not apply. Nor does a write fetch the large values that it replaces.
func TestLargeValuesOfSeveralKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3, func(o *server.Options) { o.Settings.Transactions = span.Limits{Keys: 3, Bytes: 4096} })
		c := w.Dial(0)
		fill := func(size int) (value string) {
			value = strings.Repeat("v", size)
			for _, key := range []string{"a", "b", "c", "d"} {
				c.Want("OK", "AT", "ALL", "SET", key, value)
			}
			return value
		}
		for _, size := range []int{3 << 10, 20 << 10, 1 << 20} {
			value := fill(size)
			if got := c.Do("MGET", "a", "b", "c", "d"); len(got.Elems) != 4 || got.Elems[0].Str != value || got.Elems[3].Str != value {
				t.Errorf("MGET of %d bytes each: %.100s", size, servertest.Show(got))
			}
			c.Want(":4", "EXISTS", "a", "b", "c", "d")
			c.Want("OK", "MSET", "a", "1", "b", "1")
			c.Want(":2", "DEL", "c", "d")
		}
	})
}

func TestSeveralKeysWithANodeDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		w.Kill(2, 2)
		wantEach(w.Dial(0), []exchange{
			{"MSET a 1 b 2 c 3", "OK"}, {"MGET a b c", `["1" "2" "3"]`}, {"DEL a b none", ":2"}, {"EXISTS a b c", ":1"},
			{"RPUSH l job", ":1"}, {"BLPOP a b l 0", `["l" "job"]`},
		})
	})
}
