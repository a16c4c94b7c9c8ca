package servertest

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/keyspace/conflict"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/sickness"
	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/routing/topology"
	"github.com/rondokv/rondo/server/script"
	"github.com/rondokv/rondo/test/clustertest"
	"github.com/rondokv/rondo/test/coretest"
	"github.com/rondokv/rondo/test/memnet"
	"github.com/rondokv/rondo/test/memstore"
	"github.com/rondokv/rondo/test/testenv"
)

// Cluster is several servers in one process: real nodes over stores in memory. It runs inside synctest.Test, because nodes have many
// timers, which would change replies and counts whenever the machine stalls.
//
// The virtual clock advances only while all goroutines wait for channels or timers. A loop that polls must sleep, and a goroutine must not
// sleep while another waits for its mutex.
type Cluster struct {
	T           testing.TB
	Ring        *ring.Ring
	sick        map[object.NodeID]sickness.State
	Servers     []*Server
	Nodes       []*cluster.Node
	Topologies  []*TopologySource
	Down        []atomic.Bool
	Muted       []atomic.Bool           // messages to the node are lost, though it counts as alive
	QueueFull   []atomic.Bool           // the queue to the node is full
	WriteErrors []atomic.Pointer[error] // the error with which the node's store refuses writes
	HeldDown    atomic.Uint64           // id of a node that the others do not use, though its messages arrive; 0: none
	// Conflicts are the monitors of the nodes, with the keyspace "cart:".
	Conflicts []*conflict.Monitor
	// NoMemory says that no node has memory for a large operation.
	NoMemory atomic.Bool
	// Meter counts the work of all stores.
	Meter
	// Sent counts the messages of all nodes, by kind.
	Sent [peerwire.KindTransport]atomic.Int64
	// Lose reports whether a message is lost on its way, and Refuse whether the link does not take it; nil: none is.
	Lose   atomic.Pointer[func(from, to object.NodeID, m peerwire.Message) bool]
	Refuse atomic.Pointer[func(to object.NodeID, m peerwire.Message) bool]
}

// faultyLinks is the Links of one node, with the faults that the cluster has set.
type faultyLinks struct {
	memnet.Links
	cluster *Cluster
	from    object.NodeID
}

func (s faultyLinks) Send(to object.NodeID, m peerwire.Message) bool {
	s.cluster.Sent[m.Kind()].Add(1)
	if refuse := s.cluster.Refuse.Load(); refuse != nil && (*refuse)(to, m) {
		return false
	}
	if lose := s.cluster.Lose.Load(); s.cluster.Muted[to-1].Load() || lose != nil && (*lose)(s.from, to, m) {
		return true
	}
	return s.Links.Send(to, m)
}

func (s faultyLinks) Linked(to object.NodeID) bool {
	return s.cluster.Muted[to-1].Load() || s.Links.Linked(to)
}

func (s faultyLinks) Crowded(to object.NodeID) bool {
	return to == 0 || s.cluster.QueueFull[to-1].Load()
}

// NewCluster starts a cluster, which stops at the end of the test. Each change edits the options of every server.
func NewCluster(t testing.TB, nodes, replicas int, change ...func(*server.Options)) *Cluster {
	return NewClusterWithLayout(t, 0, nodes, replicas, change...)
}

// NewClusterWithLayout is NewCluster with another layout of the keys.
func NewClusterWithLayout(t testing.TB, layout command.Layout, nodes, replicas int, change ...func(*server.Options)) *Cluster {
	return StartCluster(t, ClusterOptions{Layout: layout, Nodes: nodes, Replicas: replicas}, change...)
}

// ClusterOptions are the parameters of StartCluster.
type ClusterOptions struct {
	Layout          command.Layout
	Nodes, Replicas int
	Timeout         time.Duration                    // of an operation; 0: operationTimeout
	RealTime        bool                             // the cluster runs outside synctest.Test, so its test must hold whenever a timer fires
	Latency         time.Duration                    // of each delivery, so that the operations of several clients overlap
	Slots           int                              // of a partition; 0: 512
	DCs             []string                         // of the nodes; nil: one datacenter
	Sickness        map[object.NodeID]sickness.State // of the sick nodes
	Stores          []*memstore.Locked               // of the nodes; nil: new stores
	ChangeNode      func(*cluster.Options)           // may be nil
	ScriptClock     func() int64                     // script.Options.Now; nil: newScriptClock
	ScriptLog       func(int, string)                // script.Options.Log
}

// store returns the store of node i. A store that the test has supplied is never compacted.
func (s ClusterOptions) store(i int, m *Meter) cluster.Store {
	if s.Stores == nil {
		return meteredStore{Store: memstore.WithLock(memstore.New()), Meter: m}
	}
	return meteredStore{Store: s.Stores[i], Meter: m, uncompacted: true}
}

// StartCluster is NewCluster with all options.
func StartCluster(t testing.TB, opt ClusterOptions, change ...func(*server.Options)) *Cluster {
	if !opt.RealTime && !testenv.InVirtualTime() {
		t.Fatal("a cluster needs synctest.Test, or ClusterOptions.RealTime")
	}
	layout, nodes, replicas := opt.Layout, opt.Nodes, opt.Replicas
	network := memnet.New(t, nodes, ring.Options{Replicas: replicas, SlotsPerPartition: cmp.Or(opt.Slots, 512)}, opt.DCs...)
	w := &Cluster{T: t, Ring: network.Ring, Down: network.Down, Muted: make([]atomic.Bool, nodes), QueueFull: make([]atomic.Bool, nodes), WriteErrors: make([]atomic.Pointer[error], nodes)}
	w.sick = opt.Sickness
	t.Cleanup(func() { // after the servers have stopped
		if opt.Timeout > 0 || opt.RealTime { // Close waits for the last steps of transactions, which would run into the long timeout without the network
			ctx, cancel := context.WithTimeout(context.Background(), operationTimeout())
			defer cancel()
			for _, n := range w.Nodes {
				_ = n.Drain(ctx) // a test may have lost messages on purpose
			}
		}
		network.Close()
		for _, n := range w.Nodes {
			n.Close()
		}
	})
	engines := make([]*script.Engine, nodes)
	events := make([]server.KeyEvents, nodes)
	for i := range nodes {
		records := catalog.New(catalog.Options{})
		clock := opt.ScriptClock
		if clock == nil {
			clock = newScriptClock(t)
		}
		engines[i] = script.NewEngine(script.Options{Layout: layout, Catalog: records, Now: clock, Log: opt.ScriptLog})
		w.Conflicts = append(w.Conflicts, conflict.NewMonitor([]string{"cart:"}, slog.New(slog.DiscardHandler)))
		o := cluster.Options{
			Store: brokenStore{opt.store(i, &w.Meter), &w.WriteErrors[i]}, ID: object.NodeID(i + 1), Inc: object.Incarnation(100 + i), Secret: object.Secret{K0: 1, K1: 2},
			SlotsPerPartition: cmp.Or(opt.Slots, 512), RaiseCeiling: func(object.HLC) error { return nil },
			Rules:     local.KeyRules{KeepsSiblings: isCart, LinearOnly: isLinearOnly},
			Conflicts: w.Conflicts[i], HasRoom: w.hasRoom, Timeout: cmp.Or(opt.Timeout, operationTimeout()),
			Member: &cluster.Member{
				Ring: w.Ring, Links: faultyLinks{network.Links(i), w, object.NodeID(i + 1)}, Peers: coretest.Peers(w.peer),
				Parse: server.ForwardedParser(server.ForwardedOptions{Layout: layout, StoreError: storeError, Scripts: engines[i], Events: &events[i],
					IdleTimes: func(key []byte, now object.HLC) (int64, bool) { return w.Nodes[i].Evictor().IdleTime(key, now) },
					Full:      func() bool { return w.Nodes[i].Evictor().Full() }}),
				Handlers: server.ScriptHandlers(engines[i]), Catalog: records,
				Batch: server.Batch, SyncTransactions: func() bool { return true }, Errors: server.StoreErrors(storeError),
			},
		}
		o.Disks = fullDisks{o.ID, w.WriteErrors}
		if opt.ChangeNode != nil {
			opt.ChangeNode(&o)
		}
		n, err := cluster.NewNode(clustertest.Complete(o))
		if err != nil {
			t.Fatal(err)
		}
		w.Nodes = append(w.Nodes, n)
	}
	for i, n := range w.Nodes {
		network.Attach(i, func(from object.NodeID, ms []peerwire.Message) {
			time.Sleep(opt.Latency)
			n.Receive(from, ms)
		})
		w.Topologies = append(w.Topologies, new(TopologySource))
		w.Topologies[i].Current.Store(topology.NewRingOfOne(1, topology.Member{Node: object.NodeID(i + 1), Host: "127.0.0.1", Port: 1}).Topology()) // until all nodes exist
		w.Servers = append(w.Servers, serve(t, n, engines[i], append([]func(*server.Options){func(o *server.Options) {
			o.HasRoom, o.Topology, o.StoreError, o.Events, o.Layout = w.hasRoom, w.Topologies[i], storeError, &events[i], layout
		}}, change...)...))
	}
	w.UpdateTopology(1)
	for _, n := range w.Nodes {
		if err := n.AwaitTime(context.Background()); err != nil {
			t.Fatal(err)
		}
	}
	if !opt.RealTime {
		synctest.Wait()
	}
	return w
}

// peer returns the state of a node, on which all nodes agree.
func (w *Cluster) peer(id object.NodeID) local.Peer {
	up, held := !w.Down[id-1].Load(), w.HeldDown.Load() == uint64(id)
	p := local.Peer{Sickness: w.sick[id]}
	if up {
		p.Alive, p.HeldDown = !held, held
	}
	return p
}

// NewSettledCluster is NewCluster for a test that lets time pass while it counts work.
func NewSettledCluster(t testing.TB, nodes, replicas int) *Cluster {
	return NewCluster(t, nodes, replicas).Settled()
}

// Settled waits for the background jobs, such as the purge, which set up all partitions a second after the start.
func (w *Cluster) Settled() *Cluster {
	<-time.After(5 * time.Second)
	synctest.Wait()
	return w
}

// NewBusyCluster is NewCluster with a latency. So clients meet on the same keys, and time passes while the nodes work.
func NewBusyCluster(t testing.TB, nodes, replicas int, change ...func(*server.Options)) *Cluster {
	return StartCluster(t, ClusterOptions{Nodes: nodes, Replicas: replicas, Latency: 100 * time.Microsecond}, change...)
}

// Dial connects to the forwarding port of a node.
func (w *Cluster) Dial(node int) *Client { return w.Servers[node].DialForward() }

// UpdateTopology gives every server a topology that shows which nodes are down now.
func (w *Cluster) UpdateTopology(version uint64) {
	w.T.Helper()
	v := topology.View{Version: version, Epoch: 1}
	for i, r := range w.Servers {
		_, port, _ := strings.Cut(r.ClusterAddr, ":")
		n, _ := strconv.Atoi(port)
		v.Members = append(v.Members, topology.Member{Node: object.NodeID(i + 1), Host: "127.0.0.1", Port: n, PeerPort: 1, Failed: w.Down[i].Load()})
		v.Members[i].Sickness = w.sick[object.NodeID(i+1)]
	}
	for p := range w.Ring.Partitions() {
		var list []object.NodeID
		for _, id := range w.Ring.PreferenceList(ring.Partition(p)) {
			list = append(list, object.NodeID(id))
		}
		v.Lists = append(v.Lists, list)
	}
	for i := range w.Servers {
		v.Self = object.NodeID(i + 1)
		w.Topologies[i].Current.Store(MustTopology(w.T, v))
	}
}

// Kill disconnects node i, notifies the other nodes, and updates the topology.
func (w *Cluster) Kill(i int, version uint64) {
	w.Down[i].Store(true)
	for j, n := range w.Nodes {
		if j != i {
			n.PeerDown(object.NodeID(i + 1))
		}
	}
	w.UpdateTopology(version)
}

// ClusterOf returns the cluster of a node, for ClusterOptions.ChangeNode.
func ClusterOf(o *cluster.Options) *Cluster { return o.Links.(faultyLinks).cluster }

// TagAt returns a hash tag whose primary is the i-th server.
func (w *Cluster) TagAt(i int) string {
	for n := 0; ; n++ {
		if tag := fmt.Sprintf("{%d}", n); w.Ring.Lookup(ring.Slot(command.Slot([]byte(tag))))[0] == ring.NodeID(i+1) {
			return tag
		}
	}
}

// ReplicasOf returns the indexes of the nodes that are replicas of a key, and of a node that is none.
func (w *Cluster) ReplicasOf(key string) (homes []int, other int) {
	is := map[int]bool{}
	for _, id := range w.Ring.Lookup(ring.Slot(command.Slot([]byte(key)))) {
		homes, is[int(id)-1] = append(homes, int(id)-1), true
	}
	for i := range w.Nodes {
		if !is[i] {
			other = i
		}
	}
	return homes, other
}

// PreferenceList returns the nodes that hold a key, the primary first.
func (w *Cluster) PreferenceList(key string) []ring.NodeID {
	return w.Ring.PreferenceList(w.Ring.PartitionOf(ring.Slot(command.Slot([]byte(key)))))
}

func (w *Cluster) hasRoom(int) bool { return !w.NoMemory.Load() }

// TopologySource is a topology.Source whose topology tests replace.
type TopologySource struct {
	Current atomic.Pointer[topology.Topology]
}

// Topology implements topology.Source.
func (c *TopologySource) Topology() *topology.Topology { return c.Current.Load() }

// NewClusterWithClock starts a cluster with a function that moves the clocks of all nodes by some milliseconds. Scripts call it as INFO persistence.
// Work takes no virtual time, and a script that sleeps may hold a mutex.
func NewClusterWithClock(t *testing.T, nodes int, change ...func(*server.Options)) (w *Cluster, moveClocks func()) {
	var lead atomic.Int64
	began := time.Now()
	moveClocks = func() { lead.Add(int64(3 * time.Millisecond)) }
	onInfo := func(o *server.Options) { o.Writable = func() error { moveClocks(); return nil } }
	w = StartCluster(t, ClusterOptions{Nodes: nodes, Replicas: nodes, ChangeNode: func(o *cluster.Options) {
		o.Now = func() time.Time { return time.Now().Add(time.Duration(lead.Load())) }
		o.Monotonic = func() time.Duration { return time.Since(began) + time.Duration(lead.Load()) }
	}}, append(change, onInfo)...)
	return w, moveClocks
}

// MustTopology returns the topology of a view, or ends the test.
func MustTopology(t testing.TB, v topology.View) *topology.Topology {
	t.Helper()
	topo, err := topology.New(v)
	if err != nil {
		t.Fatal(err)
	}
	return topo
}

// RowsIn returns how many rows a message asks its receiver to store.
func RowsIn(m peerwire.Message) (n int) {
	if write, ok := m.(*peerwire.Write); ok {
		return len(write.Rows)
	}
	if accept, ok := m.(*peerwire.Accept); ok && accept.Decisive {
		for _, e := range accept.Entries {
			n += len(e.Rows)
		}
	}
	return n
}
