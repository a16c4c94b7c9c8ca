package cluster_test

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/executor"
	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testseed"
)

// A pipeline on the forwarding port takes effect in order, whichever nodes its keys are on and whichever node runs them.
func TestPipelinesOverNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 5, 3)
		var clients sync.WaitGroup
		for i, r := range w.Servers {
			c := r.DialForward()
			clients.Go(func() {
				for round := range testseed.Size(4, 1) {
					var in []byte
					var want []string
					add := func(reply string, words ...string) {
						in, want = append(in, servertest.Encode(words...)...), append(want, reply)
					}
					for j := range 30 {
						k, n := fmt.Sprintf("k%d-%d-%d", i, round, j%7), strconv.Itoa(j)
						add("OK", "SET", k, n)
						add(strconv.Quote(n), "GET", k)
						add(":"+strconv.Itoa(j+1), "INCR", k)
						add("OK", "MSET", k, "a", k+"x", "b")
						add(`["a" "b" nil]`, "MGET", k, k+"x", k+"y")
						add(":2", "EXISTS", k, k+"x", k+"y")
					}
					add("OK", "WATCH", "w"+strconv.Itoa(i))
					add("OK", "MULTI")
					add("QUEUED", "SET", "w"+strconv.Itoa(i), "1")
					add("QUEUED", "OBJECT", "ENCODING", "w"+strconv.Itoa(i))
					add(`[OK "int"]`, "EXEC")
					add("OK", "MULTI")
					for j := range 5 {
						add("QUEUED", "SET", fmt.Sprintf("m%d-%d", i, j), "1")
					}
					add("[OK OK OK OK OK]", "EXEC")
					c.Send(in)
					for _, reply := range want {
						c.Next(reply)
					}
				}
			})
		}
		clients.Wait()
		var own int64
		for _, r := range w.Servers {
			own += r.DialCluster().Do("DBSIZE").Int
		}
		if all := w.Servers[0].DialForward().Do("DBSIZE").Int; all != own || all < 100 {
			t.Errorf("DBSIZE of all %d, of the nodes' own together %d", all, own)
		}
	})
}

func TestOneOfThreeIsDead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		c := w.Servers[0].DialForward()
		c.Want("OK", "SET", "k", "v")
		c.Want(":1", "WAIT", "1", "0")
		c.Want(":2", "WAIT", "2", "1000")
		w.Kill(2, 2)
		c.Want("OK", "SET", "k", "w")
		c.Want(":1", "WAIT", "2", "100")
		c.Want("-UNAVAILABLE need 3 of 3 replicas, 2 reachable", "AT", "ALL", "SET", "k", "x")
		c.Want("OK", "AT", "ONE", "SET", "k", "x")
		c.Want("OK", "MSET", "a", "1", "b", "2", "c", "3")
		w.Kill(1, 3)
		c.Want("-UNAVAILABLE need 2 of 3 replicas, 1 reachable", "SET", "k", "y")
		c.Want("-UNAVAILABLE need 2 of 3 replicas, 1 reachable", "MSET", "a", "1", "b", "2", "c", "3")
		c.Want("OK", "MULTI")
		c.Want("QUEUED", "SET", "k", "y")
		c.Want("-UNAVAILABLE need 2 of 3 replicas, 1 reachable", "EXEC")
		c.Want("OK", "CONSISTENCY", "ANY")
		c.Want("OK", "SET", "k", "z")
		c.Want(`"z"`, "GET", "k")
		mode := w.Servers[0].DialCluster()
		mode.Want("-UNAVAILABLE need 2 of 3 replicas, 1 reachable", "GET", "k")
	})
}

// A client that follows MOVED reaches a node that serves it, within the few redirections that clients make.
func TestFollowMoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 5, 3)
		follow := func(addr string, words ...string) (reply resp.Value, hops int) {
			conns := map[string]*servertest.Client{}
			for ; hops < 10; hops++ {
				if conns[addr] == nil {
					conns[addr] = w.Servers[0].Dial(addr)
				}
				reply = conns[addr].Do(words...)
				if !reply.IsError() || !strings.HasPrefix(reply.Str, "MOVED ") {
					return reply, hops
				}
				addr = strings.Fields(reply.Str)[2]
			}
			return reply, hops
		}
		for version := range uint64(3) {
			for i := range 60 {
				key := "k" + strconv.Itoa(i)
				start := w.Servers[i%2] // nodes 1 and 2 stay alive
				reply, hops := follow(start.ClusterAddr, "AT", "ONE", "SET", key, "v")
				if servertest.Show(reply) != "OK" || hops > 2 {
					t.Errorf("version %d: SET %s: %s after %d redirections", version, key, servertest.Show(reply), hops)
				}
				list := w.Ring.Lookup(ring.Slot(command.Slot([]byte(key))))
				if id := ring.NodeID(i%2 + 1); hops == 0 && !slices.Contains(list, id) {
					t.Errorf("node %d took a key of %v", id, list)
				}
			}
			if version < 2 {
				w.Kill(4-int(version), version+2)
			}
		}
	})
}

// When the store of the node that runs an operation fails, the client gets the same error text whichever node it asked.
func TestStoreErrorsOfOtherNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 5, 3)
		for i := range w.WriteErrors {
			w.WriteErrors[i].Store(new(servertest.ErrDiskFull))
		}
		for _, r := range w.Servers {
			c := r.DialForward()
			c.Want("-"+string(resp.ErrDiskFull), "SET", "k", "v")
			c.Want("-"+string(resp.ErrDiskFull), "INCR", "k")
			c.Want("-ERR 5 needs 5 replicas, the ring has 3", "AT", "5", "SET", "k", "v")
			c.Want("-ERR 5 needs 5 replicas, the ring has 3", "AT", "5", "GET", "k")
			c.Want("-"+string(resp.ErrDiskFull), "MSET", "a", "1", "b", "2", "c", "3")
			c.Want("OK", "MULTI")
			c.Want("QUEUED", "SET", "k", "v")
			c.Want("-"+string(resp.ErrDiskFull), "EXEC")
		}
		for i := range w.WriteErrors {
			w.WriteErrors[i].Store(nil)
		}
		c := w.Servers[0].DialForward()
		c.Want("OK", "SET", "k", "v")
		strange := errors.New("strange")
		w = servertest.NewCluster(t, 5, 3) // a replica repeats its last refusal for a second
		homes, other := w.ReplicasOf("k")
		w.Servers[other].DialForward().Want("OK", "SET", "k", "v")
		for _, i := range homes {
			w.WriteErrors[i].Store(&strange)
		}
		w.Servers[other].DialForward().Want("-ERR the node that ran the operation refused it: store: strange", "SET", "k", "v")
	})
}

// passingNode runs every operation as if another node had forwarded it: operation and reply are encoded and decoded.
type passingNode struct {
	server.Node
	t     testing.TB
	parse func(object.Slot, []byte) (request.ForwardedOp, error)
}

func (n *passingNode) Start(c *cluster.Call) {
	if c.Multi != nil { // such a call is never forwarded
		n.Node.Start(c)
		return
	}
	here := c.Op.(request.ForwardedOp)
	there, err := n.parse(c.Slot, here.AppendBody(nil))
	if err != nil {
		n.t.Errorf("parse: %v", err)
		c.Err = err
		return
	}
	c.Op = there
	n.Node.Start(c)
	c.Op = here
	if c.Err == nil {
		here.TakeReply(there.AppendReply(nil))
	}
	if !slices.Equal(here.AppendBody(nil), there.AppendBody(nil)) {
		n.t.Error("the body is another on the way back")
	}
}

func newPassingServer(t testing.TB) *servertest.Server {
	return servertest.NewServer(t, func(o *server.Options) {
		o.Node = &passingNode{Node: o.Node, t: t, parse: server.ForwardedParser(server.ForwardedOptions{MaxString: 1 << 20})}
	})
}

// A session must work the same when all its operations are forwarded.
func TestOperationsPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newPassingServer(t)
		c := r.DialForward()
		for _, s := range []struct{ reply, words string }{
			{"OK", "SET k v EX 100"}, {`"v"`, "GET k"}, {":100", "TTL k"}, {"nil", "GET nosuch"}, {"OK", "MSET a 1 b 2 c 3"},
			{`["1" "2" nil "3"]`, "MGET a b nosuch c"}, {":3", "DEL a b c"}, {`"embstr"`, "OBJECT ENCODING k"}, {":1", "INCR n"},
			{"-ERR value is not an integer or out of range", "INCR k"}, {"OK", "SELECT 3"}, {"nil", "GET k"}, {"OK", "SELECT 0"},
			{"OK", "WATCH k"}, {"OK", "MULTI"}, {"QUEUED", "SET k w"}, {"QUEUED", "OBJECT ENCODING k"}, {`[OK "embstr"]`, "EXEC"},
			{"OK", "WATCH k"}, {"OK", "SET k x"}, {"OK", "MULTI"}, {"QUEUED", "SET k y"}, {"nilarray", "EXEC"}, {`"x"`, "GET k"},
			{"OK", "MULTI"}, {"QUEUED", "MSET a 1 b 2"}, {"QUEUED", "SELECT 2"}, {"QUEUED", "GET a"}, {"QUEUED", "SELECT 0"}, {"QUEUED", "MGET a b"},
			{`[OK OK nil OK ["1" "2"]]`, "EXEC"}, {`"1"`, "AT ONE GETDEL a"},
		} {
			c.Want(s.reply, strings.Fields(s.words)...)
		}
	})
}

func TestParsePassed(t *testing.T) {
	c := command.Invocation{Name: "get", Args: [][]byte{[]byte("GET"), []byte("k")}}
	body := c.AppendBody(nil)
	if _, err := server.ForwardedParser(server.ForwardedOptions{})(command.Slot([]byte("k")), body); err != nil {
		t.Error(err)
	}
	if op, err := server.ForwardedParser(server.ForwardedOptions{})(0, body); err == nil || op != nil {
		t.Errorf("a key of another slot: %v %v", op, err)
	}
	s := new(executor.Step)
	s.TakeReply([]byte{99})
	if s.Reply.Str != string(executor.ErrBadReply) {
		t.Errorf("a reply that is none: %+v", s.Reply)
	}
}
