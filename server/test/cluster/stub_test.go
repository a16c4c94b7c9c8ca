package cluster_test

import (
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/routing/topology"
	"github.com/rondokv/rondo/test/servertest"
)

// stubNode is a member of a ring of several nodes. Tests set the errors of its calls by slot, and it records the calls.
type stubNode struct {
	server.Node

	mu    sync.Mutex
	errs  map[object.Slot]error
	seen  []string // each is a kind and two levels
	flush quorum.Choice
	multi error // of calls on several slots
}

func (n *stubNode) failMulti(err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.multi = err
}

func (n *stubNode) fail(key string, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.errs[command.Slot([]byte(key))] = err
}

func (n *stubNode) Start(c *cluster.Call) {
	n.mu.Lock()
	err := n.errs[c.Slot]
	if c.Multi != nil {
		err = n.multi
	}
	kind := "read "
	if c.Write {
		kind = "write "
	}
	n.seen = append(n.seen, kind+c.ReadLevel.String()+" "+c.WriteLevel.String())
	n.mu.Unlock()
	if err != nil {
		c.Err = err
		return
	}
	// The node below is alone, so it can only satisfy a level of one replica.
	wanted, wrote := c.ReadLevel, c.WriteLevel
	c.ReadLevel, c.WriteLevel = quorum.Choice{}, quorum.Choice{}
	n.Node.Start(c)
	c.ReadLevel, c.WriteLevel = wanted, wrote
}

func (n *stubNode) Finish(cs []*cluster.Call) {
	var well []*cluster.Call
	for _, c := range cs {
		if c.Err == nil {
			well = append(well, c)
		}
	}
	n.Node.Finish(well)
}

func (n *stubNode) Flush(db int, level quorum.Choice) error {
	n.flush = level
	return n.Node.Flush(db, level)
}

// last returns the last call that the node saw.
func (n *stubNode) last() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.seen[len(n.seen)-1]
}

// stubServer is a server that is node 1 of a ring.
type stubServer struct {
	*servertest.Server
	node *stubNode
	ring *servertest.TopologySource
}

func newStubServer(t testing.TB, v topology.View, change ...func(*server.Options)) *stubServer {
	t.Helper()
	r := &stubServer{ring: new(servertest.TopologySource)}
	r.ring.Current.Store(servertest.MustTopology(t, v))
	r.Server = servertest.NewServer(t, append([]func(*server.Options){func(o *server.Options) {
		r.node = &stubNode{Node: o.Node, errs: map[object.Slot]error{}}
		o.Node, o.Topology = r.node, r.ring
	}}, change...)...)
	return r
}

func view(n, replicas int, failed ...object.NodeID) topology.View {
	return topology.View{Version: 1, Epoch: 1, Self: 1, Members: members(n, failed...), Lists: preferenceLists(n, replicas)}
}

// keyAt returns a key in one of eight partitions.
func keyOf(p int) string {
	for i := 0; ; i++ {
		key := "k" + strings.Repeat("x", i)
		if int(command.Slot([]byte(key)))/2048 == p {
			return key
		}
	}
}

func unavailable(have, need, of int) error {
	return &quorum.UnavailableError{Count: quorum.Count{Have: have, Need: need, Of: of}}
}

func timedOut(have, need int) error {
	return &request.TimeoutError{Acks: quorum.Count{Have: have, Need: need, Of: 3}}
}

// members returns n members, with node i at 10.0.0.i:7000+i. The named ones have failed.
func members(n int, failed ...object.NodeID) []topology.Member {
	var ms []topology.Member
	for i := 1; i <= n; i++ {
		ms = append(ms, topology.Member{
			Node: object.NodeID(i), Host: "10.0.0." + strconv.Itoa(i), Port: 7000 + i, PeerPort: 17000 + i,
			Failed: slices.Contains(failed, object.NodeID(i)),
		})
	}
	return ms
}

// preferenceLists returns preference lists of eight partitions over n nodes. That of partition p begins with node p%n+1.
func preferenceLists(n, replicas int) [][]object.NodeID {
	out := make([][]object.NodeID, 8)
	for p := range out {
		for i := range replicas {
			out[p] = append(out[p], object.NodeID((p+i)%n+1))
		}
	}
	return out
}
