package cluster

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/coretest"
	"github.com/rondokv/rondo/test/memnet"
)

// testCluster is a cluster of nodes in one process.
type testCluster struct {
	*memnet.Network
	t      *testing.T
	nodes  []*Node
	stores []*brittle
}

func newTestCluster(t *testing.T, nodes, replicas int, changes ...func(*Options)) *testCluster {
	needVirtualTime(t)
	c := &testCluster{Network: memnet.New(t, nodes, ring.Options{Replicas: replicas, SlotsPerPartition: 512}), t: t}
	t.Cleanup(func() {
		c.Close()
		for _, n := range c.nodes {
			n.Close()
		}
	})
	for i := range nodes {
		c.stores = append(c.stores, newBrittle())
		c.nodes = append(c.nodes, c.newNode(i, changes...))
	}
	for i, n := range c.nodes {
		c.Attach(i, n.Receive)
	}
	return c
}

func (c *testCluster) newNode(i int, changes ...func(*Options)) *Node {
	o := Options{
		Store: c.stores[i], ID: object.NodeID(i + 1), Inc: object.Incarnation(100 + i), Secret: object.Secret{K0: 1, K1: 2},
		SlotsPerPartition: 512, RaiseCeiling: func(object.HLC) error { return nil },
		Member: &Member{Ring: c.Ring, Links: c.Links(i), Peers: coretest.Alive(c.Links(i).Linked), Parse: parseForwardedText},
	}
	for _, change := range changes {
		change(&o)
	}
	n, err := newTestNode(o)
	if err != nil {
		c.t.Fatal(err)
	}
	confirmTime(n)
	return n
}

func parseForwardedText(_ object.Slot, body []byte) (request.ForwardedOp, error) {
	return parseTextOp(string(body)), nil
}

type textOp struct {
	verb, key, value string
	reply            string
}

func parseTextOp(text string) *textOp {
	f := append(strings.Fields(strings.TrimPrefix(text, "\x01")), "", "")
	return &textOp{verb: f[0], key: f[1], value: f[2]}
}

func (o *textOp) Reads() object.ReadSet {
	return object.ReadSet{Keys: []object.KeyRef{{Name: []byte(o.key)}}, Blind: o.verb == "SET"}
}

func (o *textOp) Needs() request.Needs   { return request.Needs{Forward: o} }
func (*textOp) Outcome() request.Outcome { return request.Outcome{} }

func (o *textOp) Eval(_ *object.Input, v *object.View, m *object.Mutation) {
	text, _ := v.Keys[0].Text()
	switch o.verb {
	case "GET":
		o.reply = string(text.AppendTo(nil))
	case "SET":
		o.reply = "OK"
		m.Set(0, []byte(o.value), 0)
	case "SETEX":
		o.reply = "OK"
		m.Set(0, []byte(o.value), 1<<45) // in a thousand years
	case "INCR":
		m.Add(0, 1)
		o.reply = fmt.Sprint(text.Int + 1)
	}
}

func (o *textOp) AppendBody(dst []byte) []byte {
	return append(dst, "\x01"+o.verb+" "+o.key+" "+o.value...)
}
func (o *textOp) AppendReply(dst []byte) []byte { return append(dst, o.reply...) }
func (o *textOp) TakeReply(b []byte)            { o.reply = string(b) }

func (c *testCluster) run(node int, text string, level quorum.Level) (string, error) {
	o := parseTextOp(text)
	call := &Call{Request: request.Request{Op: o, Slot: slotOf(o.key), Write: o.verb != "GET", ReadLevel: quorum.Choice{Level: level}, WriteLevel: quorum.Choice{Level: level}}}
	c.nodes[node].Start(call)
	c.nodes[node].Finish([]*Call{call})
	return o.reply, call.Err
}

func (c *testCluster) must(node int, text string, level quorum.Level, want string) {
	c.t.Helper()
	if got, err := c.run(node, text, level); err != nil || got != want {
		c.t.Fatalf("node %d: %s: %q, %v, want %q", node, text, got, err, want)
	}
}

func TestRingOfSeveral(t *testing.T) { synctest.Test(t, testRingOfSeveral) }

func testRingOfSeveral(t *testing.T) {
	c := newTestCluster(t, 5, 3)
	for i := range c.nodes {
		for k := range 20 {
			c.must(i, fmt.Sprintf("SET key%d v%d.%d", k, k, i), quorum.Quorum, "OK")
			c.must((i+k)%5, fmt.Sprintf("GET key%d", k), quorum.Quorum, fmt.Sprintf("v%d.%d", k, i))
		}
	}
	for _, scope := range []keyspace.Scope{keyspace.All, keyspace.Own} {
		total, seen := int64(0), map[string]int{}
		for i, n := range c.nodes {
			size, err := n.Keyspace().Size(scope, 0)
			if err != nil {
				t.Fatal(err)
			}
			if total += size; scope == keyspace.All && size != 20 {
				t.Errorf("node %d says %d keys", i, size)
			}
			if err := n.Keyspace().Keys(scope, 0, func(name []byte) bool { seen[string(name)]++; return true }); err != nil {
				t.Fatal(err)
			}
		}
		times := map[keyspace.Scope]int{keyspace.All: 5, keyspace.Own: 1}[scope]
		if total != int64(20*times) || len(seen) != 20 {
			t.Errorf("scope %d: %d keys in all, %d names", scope, total, len(seen))
		}
		for name, n := range seen {
			if n != times {
				t.Errorf("scope %d: %s was seen %d times", scope, name, n)
			}
		}
	}
	if err := c.nodes[3].Flush(0, quorum.Choice{Level: quorum.All}); err != nil {
		t.Fatal(err)
	}
	c.must(1, "GET key3", quorum.Quorum, "")
	if size, err := c.nodes[2].Keyspace().Size(keyspace.All, 0); size != 0 || err != nil {
		t.Errorf("after a flush: %d keys, %v", size, err)
	}
	c.must(4, "SET key3 again", quorum.All, "OK")
	if size, err := c.nodes[2].Keyspace().Size(keyspace.All, 0); size != 1 || err != nil {
		t.Errorf("after a flush and a SET: %d keys, %v", size, err)
	}
	if err := c.nodes[3].Flush(-1, quorum.Choice{Level: quorum.All}); err != nil {
		t.Fatal(err)
	}
	if name, ok, err := c.nodes[0].Keyspace().RandomKey(keyspace.All, 0); ok || err != nil {
		t.Errorf("after a flush: %s %v", name, err)
	}
}

func TestIncrementsFromEverywhere(t *testing.T) { synctest.Test(t, testIncrementsFromEverywhere) }

func testIncrementsFromEverywhere(t *testing.T) {
	c := newTestCluster(t, 5, 3)
	const each = 100
	var wg sync.WaitGroup
	var failed atomic.Int64
	for i := range c.nodes {
		for range 4 {
			wg.Add(1)
			go func() {
				defer wg.Done()
				for range each / 4 {
					if _, err := c.run(i, "INCR n", quorum.Quorum); err != nil {
						failed.Add(1)
					}
				}
			}()
		}
	}
	wg.Wait()
	if failed.Load() > 0 {
		t.Errorf("%d increments failed", failed.Load())
	}
	c.must(2, "GET n", quorum.Quorum, fmt.Sprint(5*each))
}

func TestNodeDiesAndReturns(t *testing.T) { synctest.Test(t, testNodeDiesAndReturns) }

func testNodeDiesAndReturns(t *testing.T) {
	c := newTestCluster(t, 3, 3)
	c.must(0, "SET k 1", quorum.All, "OK")
	c.Down[2].Store(true)
	for i := range 2 {
		c.nodes[i].PeerDown(3)
	}
	for k := range 50 {
		c.must(k%2, fmt.Sprintf("SET key%d x", k), quorum.Quorum, "OK")
	}
	var unavailable *quorum.UnavailableError
	if _, err := c.run(0, "SET k 2", quorum.All); !errors.As(err, &unavailable) {
		t.Errorf("ALL with a node down: %v", err)
	}
	if _, err := c.run(2, "SET k 3", quorum.Quorum); !errors.As(err, &unavailable) {
		t.Errorf("the minority: %v", err)
	}
	c.Down[2].Store(false)
	for i := range 2 {
		c.nodes[i].PeerUp(3)
	}
	deadline := time.Now().Add(10 * time.Second)
	for k := 0; k < 50; {
		if got, err := c.run(2, fmt.Sprintf("GET key%d", k), quorum.One); err == nil && got == "x" {
			k++
		} else if time.Now().After(deadline) {
			t.Fatalf("key%d did not come home: %q %v", k, got, err)
		} else {
			time.Sleep(time.Millisecond)
		}
	}
	c.must(2, "GET k", quorum.Quorum, "1")
}
