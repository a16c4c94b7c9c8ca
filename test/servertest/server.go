package servertest

import (
	"bytes"
	"context"
	"math"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/keyspace/evict"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/routing/topology"
	"github.com/rondokv/rondo/server/script"
	"github.com/rondokv/rondo/test/clustertest"
	"github.com/rondokv/rondo/test/memstore"
	"github.com/rondokv/rondo/test/testenv"
	"github.com/rondokv/rondo/test/testseed"
)

// Server is a server with a node over a store in memory.
//
// Inside synctest.Test its ports are in memory, and it has the product's operation timeout. Outside, it has sockets on loopback, and no timeout that
// a slow machine could reach. So a test needs synctest.Test if it uses a short TTL, counts work, or meets any other timer.
// So does a test that names a client by its address: sockets to two different ports can have the same local address.
type Server struct {
	T     testing.TB
	Srv   *server.Server
	Store *FailingStore // nil in a cluster
	// The addresses of the two ports.
	ClusterAddr, ForwardAddr string
	Node                     *cluster.Node
	Options                  server.Options // as server.New got them
	config                   configTable
}

// NarrowSlots returns the slots of a partition, for nodes with many partitions. The short form has fewer, since each takes time to start.
func NarrowSlots() int { return testseed.Size(16, 256) }

func operationTimeout() time.Duration {
	if testenv.InVirtualTime() {
		return cluster.DefaultTimeout
	}
	return HangLimit
}

// newScriptClock returns a script.Options.Now that counts work and virtual time, and never the machine's time. Each reading takes a microsecond.
// A benchmark gets nil, which is the product's clock.
func newScriptClock(t testing.TB) func() int64 {
	if _, measures := t.(*testing.B); measures {
		return nil
	}
	var readings atomic.Int64
	began, virtual := time.Now(), testenv.InVirtualTime()
	return func() int64 {
		now := time.Duration(readings.Add(1)) * time.Microsecond
		if virtual {
			now += time.Since(began)
		}
		return int64(now)
	}
}

// NewServer starts a standalone server, which stops at the end of the test. Each change edits its options.
func NewServer(t testing.TB, change ...func(*server.Options)) *Server {
	t.Helper()
	return NewServerOver(t, func(s *FailingStore) cluster.Store { return s }, change...)
}

// NewServerOver is NewServer with something between the node and the store.
func NewServerOver(t testing.TB, over func(*FailingStore) cluster.Store, change ...func(*server.Options)) *Server {
	t.Helper()
	store := &FailingStore{Locked: memstore.WithLock(memstore.New())}
	node, err := cluster.NewNode(clustertest.Complete(cluster.Options{
		Store: over(store), ID: 1, Inc: 2, Secret: object.Secret{K0: 1, K1: 2}, SlotsPerPartition: NarrowSlots(), Timeout: operationTimeout(),
		Rules: local.KeyRules{KeepsSiblings: isCart, LinearOnly: isLinearOnly, Lifetime: lifetimeOfCached},
	}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(node.Close)
	r := serve(t, node, script.NewEngine(script.Options{Now: newScriptClock(t)}), change...)
	r.Store = store
	return r
}

// serve starts a server for a node. The caller closes the node.
func serve(t testing.TB, node *cluster.Node, scripts *script.Engine, change ...func(*server.Options)) *Server {
	t.Helper()
	o := server.Options{Node: node, Keys: node.Keyspace(), Scripts: scripts, Settings: DefaultSettings(), OperationTimeout: operationTimeout(), Version: "test"}
	o.Cluster, o.Forward = Listen(t), Listen(t)
	o.Topology = topology.NewRingOfOne(1, topology.Member{Node: 1, Host: "127.0.0.1", Port: o.Cluster.Addr().(*net.TCPAddr).Port, PeerPort: 16379})
	r := &Server{T: t, Node: node, ClusterAddr: o.Cluster.Addr().String(), ForwardAddr: o.Forward.Addr().String()}
	o.Config = &r.config
	for _, f := range change {
		f(&o)
	}
	r.Options, r.config.settings = o, o.Settings
	var err error
	if r.Srv, err = server.New(o); err != nil {
		t.Fatal(err)
	}
	r.Srv.Start()
	if testenv.InVirtualTime() {
		time.Sleep(time.Microsecond) // nodes and servers count their time from their start, and take 0 for no time
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), HangLimit)
		defer cancel()
		if err := r.Srv.Shutdown(ctx); err != nil {
			t.Errorf("shutdown: %v", err)
		}
	})
	return r
}

// Dial connects a client to a port.
func (r *Server) Dial(addr string) *Client {
	r.T.Helper()
	return Dial(r.T, addr)
}

// DialForward connects a client to the forwarding port.
func (r *Server) DialForward() *Client { return r.Dial(r.ForwardAddr) }

// DialCluster connects a client to the cluster port.
func (r *Server) DialCluster() *Client { return r.Dial(r.ClusterAddr) }

// configTable lets a test change the settings. CONFIG finds no setting in it, so it sets none.
type configTable struct {
	server.ConfigTable
	settings server.Settings
	apply    func(server.Settings)
}

func (c *configTable) Items() []server.ConfigItem        { return nil }
func (c *configTable) Watch(apply func(server.Settings)) { c.apply = apply }

// Configure changes the settings of the running server. REQUIRES: the test has not replaced Options.Config.
func (r *Server) Configure(change func(*server.Settings)) {
	change(&r.config.settings)
	r.config.apply(r.config.settings)
}

// DefaultSettings returns the settings that tests start from.
func DefaultSettings() server.Settings {
	return server.Settings{
		ProtectedMode:     true,
		MaxClients:        10000,
		TCPKeepAlive:      300 * time.Second,
		MaxBulk:           64 << 20,
		QueryBufferLimit:  1 << 30,
		OutputBufferLimit: 256 << 20,
		PubSubLimits:      server.PushLimits{Hard: 32 << 20, Soft: 8 << 20, SoftFor: 60 * time.Second},
		WriteTimeout:      time.Hour,
		CommandTimeout:    time.Hour,
		SlowlogSlowerThan: 10 * time.Millisecond,
		SlowlogMaxLen:     128,
		ACLLogMaxLen:      128,
		TrackingMaxKeys:   1_000_000,
		Encodings:         command.DefaultEncodings(),
		Scripts:           script.DefaultLimits(),
	}
}

type multiSlotNode struct {
	server.Node
	hook func(*cluster.Call)
}

func (n multiSlotNode) Start(c *cluster.Call) {
	if c.Multi != nil {
		n.hook(c)
	}
	if c.Err == nil {
		n.Node.Start(c)
	}
}

// OnMultiSlot returns a change of the options that passes each call on several slots to hook. A call does not start if hook gives it an error.
func OnMultiSlot(hook func(*cluster.Call)) func(*server.Options) {
	return func(o *server.Options) { o.Node = multiSlotNode{o.Node, hook} }
}

// Clients returns the connected clients, without connecting.
func (r *Server) Clients() []server.Client {
	all, _ := server.ObserverOf(r.Srv).Clients(math.MaxInt, "")
	return all
}

// DialBlocked sends a command on a new connection, and returns that client once watcher sees n blocked clients.
func (r *Server) DialBlocked(watcher *Client, n string, words ...string) *Client {
	r.T.Helper()
	c := r.DialForward()
	c.Send(Encode(words...))
	Eventually(r.T, strings.Join(words, " ")+" waits", func() bool { return watcher.Info("blocked_clients") == n })
	return c
}

// SetMaxMemory sets the maxmemory of a server.
func (r *Server) SetMaxMemory(l evict.Limit) { r.Configure(func(s *server.Settings) { s.Memory = l }) }

func isLinearOnly(name []byte) bool { return bytes.HasPrefix(name, []byte("linear:")) }

func lifetimeOfCached(name []byte) int64 {
	if bytes.HasPrefix(name, []byte("cached:")) {
		return time.Hour.Milliseconds()
	}
	return 0
}

// DialAs connects to the cluster port, and announces the name of a client library.
func (r *Server) DialAs(library string) *Client {
	c := r.DialCluster()
	c.Want("OK", "CLIENT", "SETINFO", "LIB-NAME", library)
	return c
}

// isCart is the rule "conflict: siblings" of all servers and clusters.
func isCart(name []byte) bool { return bytes.HasPrefix(name, []byte("cart:")) }

// DialRESP3 returns a client that speaks RESP3.
func (r *Server) DialRESP3(addr string) *Client {
	c := r.Dial(addr)
	c.Do("HELLO", "3")
	return c
}
