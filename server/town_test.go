package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/cluster/conflict"
	"github.com/rondokv/rondo/cluster/ring"
	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/memstore"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/testseed"
	"github.com/rondokv/rondo/internal/test/memnet"
	"github.com/rondokv/rondo/internal/test/testenv"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/script"
	"github.com/rondokv/rondo/server/topology"
)

// town is a ring of servers in one process: real nodes over stores in memory. It runs inside synctest.Test, because nodes have many
// timers, which would change replies and counts whenever the machine stalls.
//
// The virtual clock advances only while all goroutines wait for channels or timers. A loop that polls must sleep, and a goroutine must not
// sleep while another waits for its mutex.
type town struct {
	t       testing.TB
	ring    *ring.Ring
	sick    cluster.SicknessGossip // may be nil
	servers []*rig
	nodes   []*cluster.Node
	maps    []*changing
	down    []atomic.Bool
	mute    []atomic.Bool           // messages to the node are lost, though it counts as alive
	full    []atomic.Bool           // the queue to the node is full
	broken  []atomic.Pointer[error] // the error with which the node's store refuses writes
	held    atomic.Uint64           // id of a node that the others do not use, though all hear all; 0: none
	// conflicts are the monitors of the nodes, with the keyspace "cart:".
	conflicts []*conflict.Monitor
	// unrecorded says that the nodes have recorded no feature level.
	unrecorded atomic.Bool
	// short says that no node has memory for a large operation.
	short atomic.Bool
	// meter counts the work of all stores.
	meter
	// sent counts the messages of all nodes, by kind.
	sent [peerwire.KindTransport]atomic.Int64
	// lose reports whether a message is lost on its way, and refuse whether the link does not take it; nil: none is.
	lose   atomic.Pointer[func(from, to object.NodeID, m peerwire.Message) bool]
	refuse atomic.Pointer[func(to object.NodeID, m peerwire.Message) bool]
}

// brokenStore is a store that refuses writes while an error is set.
type brokenStore struct {
	cluster.Store
	why *atomic.Pointer[error]
}

func (b brokenStore) Apply(ws []object.Write) (object.Commit, error) {
	if why := b.why.Load(); why != nil {
		return nil, *why
	}
	return b.Store.Apply(ws)
}

// ApplyFreeing succeeds on a full disk, which has a reserve.
func (b brokenStore) ApplyFreeing(ws []object.Write) (object.Commit, error) {
	if b.why.Load() == &errTownFull {
		return b.Store.Apply(ws)
	}
	return b.Apply(ws)
}

// street is the Links of one node, with the faults that the town has set.
type street struct {
	memnet.Links
	town *town
	from object.NodeID
}

func (s street) Send(to object.NodeID, m peerwire.Message) bool {
	s.town.sent[m.Kind()].Add(1)
	if refuse := s.town.refuse.Load(); refuse != nil && (*refuse)(to, m) {
		return false
	}
	if lose := s.town.lose.Load(); s.town.mute[to-1].Load() || lose != nil && (*lose)(s.from, to, m) {
		return true
	}
	return s.Links.Send(to, m)
}

func (s street) Linked(to object.NodeID) bool {
	return s.town.mute[to-1].Load() || s.Links.Linked(to)
}

func (s street) CommonLevel() peerwire.FeatureLevel {
	if s.town.unrecorded.Load() {
		return peerwire.FeatureLevel0
	}
	return peerwire.OwnFeatureLevel
}

func (s street) Crowded(to object.NodeID) bool { return to == 0 || s.town.full[to-1].Load() }

func newTown(t testing.TB, nodes, replicas int, change ...func(*Options)) *town {
	return newTownBy(t, 0, nodes, replicas, change...)
}

// newTownBy is newTown with another layout of the keys.
func newTownBy(t testing.TB, layout command.Layout, nodes, replicas int, change ...func(*Options)) *town {
	return startTown(t, townShape{layout: layout, nodes: nodes, replicas: replicas}, change...)
}

type townShape struct {
	layout          command.Layout
	nodes, replicas int
	timeout         time.Duration          // of an operation; 0: operationTimeout
	realTime        bool                   // the town runs outside synctest.Test, so its test must hold whenever a timer fires
	latency         time.Duration          // of each delivery, so that the operations of several clients overlap
	slots           int                    // of a partition; 0: 512
	sick            cluster.SicknessGossip // may be nil
	stores          []*memstore.Locked     // of the nodes; nil: new stores
	node            func(*cluster.Options) // may be nil
	scriptClock     func() int64           // script.Options.Now; nil: newScriptClock
	scriptLog       func(int, string)      // script.Options.Log
}

// store returns the store of node i. A store that the test has supplied is never compacted.
func (s townShape) store(i int, m *meter) cluster.Store {
	if s.stores == nil {
		return meteredStore{Store: memstore.WithLock(memstore.New()), meter: m}
	}
	return meteredStore{Store: s.stores[i], meter: m, uncompacted: true}
}

func startTown(t testing.TB, shape townShape, change ...func(*Options)) *town {
	if !shape.realTime && !testenv.InVirtualTime() {
		t.Fatal("a town needs synctest.Test, or townShape.realTime")
	}
	layout, nodes, replicas := shape.layout, shape.nodes, shape.replicas
	network := memnet.New(t, nodes, ring.Options{Replicas: replicas, SlotsPerPartition: cmp.Or(shape.slots, 512)})
	w := &town{t: t, ring: network.Ring, down: network.Down, mute: make([]atomic.Bool, nodes), full: make([]atomic.Bool, nodes), broken: make([]atomic.Pointer[error], nodes)}
	w.sick = shape.sick
	t.Cleanup(func() { // after the servers have stopped
		if shape.timeout > 0 || shape.realTime { // Close waits for the last steps of transactions, which would run into the long timeout without the network
			ctx, cancel := context.WithTimeout(context.Background(), operationTimeout())
			defer cancel()
			for _, n := range w.nodes {
				_ = n.Drain(ctx) // a test may have lost messages on purpose
			}
		}
		network.Close()
		for _, n := range w.nodes {
			n.Close()
		}
	})
	engines := make([]*script.Engine, nodes)
	events := make([]KeyEvents, nodes)
	for i := range nodes {
		records := catalog.New(catalog.Options{})
		clock := shape.scriptClock
		if clock == nil {
			clock = newScriptClock(t)
		}
		engines[i] = script.NewEngine(script.Options{Layout: layout, Catalog: records, Now: clock, Log: shape.scriptLog})
		w.conflicts = append(w.conflicts, conflict.NewMonitor([]string{"cart:"}, slog.New(slog.DiscardHandler)))
		o := cluster.Options{
			Store: brokenStore{shape.store(i, &w.meter), &w.broken[i]}, ID: object.NodeID(i + 1), Inc: object.Incarnation(100 + i), Secret: object.Secret{K0: 1, K1: 2},
			SlotsPerPartition: cmp.Or(shape.slots, 512), RaiseCeiling: func(object.HLC) error { return nil }, Ring: w.ring, Links: street{network.Links(i), w, object.NodeID(i + 1)},
			HeldDown: func(id object.NodeID) bool { return !w.down[id-1].Load() && w.held.Load() == uint64(id) },
			Alive: func(id object.NodeID) bool {
				return !w.down[id-1].Load() && (w.held.Load() != uint64(id) || id == object.NodeID(i+1))
			}, Parse: ForwardedParser(ForwardedOptions{Layout: layout, StoreError: townStoreError, Scripts: engines[i], Events: &events[i],
				IdleTimes: func(key []byte, now object.HLC) (int64, bool) { return w.nodes[i].Evictor().IdleTime(key, now) },
				Full:      func() bool { return w.nodes[i].Evictor().Full() }}),
			Handlers: ScriptHandlers(engines[i]), Catalog: records, KeepsSiblings: isCart, LinearOnly: isLinearOnly, Conflicts: w.conflicts[i],
			Batch: Batch, SyncTransactions: func() bool { return true },

			Errors: StoreErrors(townStoreError), HasRoom: w.hasRoom, Timeout: cmp.Or(shape.timeout, operationTimeout()),
			Sickness: shape.sick, Writable: func() error { return nil },
		}
		if shape.node != nil {
			shape.node(&o)
		}
		n, err := cluster.NewNode(o)
		if err != nil {
			t.Fatal(err)
		}
		w.nodes = append(w.nodes, n)
	}
	for i, n := range w.nodes {
		network.Attach(i, func(from object.NodeID, ms []peerwire.Message) {
			time.Sleep(shape.latency)
			n.Receive(from, ms)
		})
		w.maps = append(w.maps, new(changing))
		w.maps[i].now.Store(topology.NewRingOfOne(1, topology.Member{Node: object.NodeID(i + 1), Host: "127.0.0.1", Port: 1}).Topology()) // until all nodes exist
		w.servers = append(w.servers, serve(t, n, engines[i], append([]func(*Options){func(o *Options) {
			o.HasRoom, o.Topology, o.StoreError, o.Events, o.Layout = w.hasRoom, w.maps[i], townStoreError, &events[i], layout
		}}, change...)...))
	}
	w.redraw(1)
	for _, n := range w.nodes {
		if err := n.AwaitTime(context.Background()); err != nil {
			t.Fatal(err)
		}
	}
	if !shape.realTime {
		synctest.Wait()
	}
	return w
}

// newSettledTown is newTown for a test that lets time pass while it counts work.
func newSettledTown(t testing.TB, nodes, replicas int) *town {
	return newTown(t, nodes, replicas).settled()
}

// settled waits for the background jobs, such as the purge, which set up all partitions a second after the start.
func (w *town) settled() *town {
	<-time.After(5 * time.Second)
	synctest.Wait()
	return w
}

// newBusyTown is newTown with a latency. So clients meet on the same keys, and time passes while the nodes work.
func newBusyTown(t testing.TB, nodes, replicas int, change ...func(*Options)) *town {
	return startTown(t, townShape{nodes: nodes, replicas: replicas, latency: 100 * time.Microsecond}, change...)
}

// dial connects to the forwarding port of a node.
func (w *town) dial(node int) *client { return w.servers[node].dialForward() }

// redraw gives every server the current map.
func (w *town) redraw(version uint64) {
	w.t.Helper()
	v := topology.View{Version: version, Epoch: 1}
	for i, r := range w.servers {
		_, port, _ := strings.Cut(r.cluster, ":")
		n, _ := strconv.Atoi(port)
		v.Members = append(v.Members, topology.Member{Node: object.NodeID(i + 1), Host: "127.0.0.1", Port: n, PeerPort: 1, Failed: w.down[i].Load()})
		if w.sick != nil {
			v.Members[i].Sickness = w.sick.Sickness(object.NodeID(i + 1))
		}
	}
	for p := range w.ring.Partitions() {
		var list []object.NodeID
		for _, id := range w.ring.PreferenceList(ring.Partition(p)) {
			list = append(list, object.NodeID(id))
		}
		v.Lists = append(v.Lists, list)
	}
	for i := range w.servers {
		v.Self = object.NodeID(i + 1)
		w.maps[i].now.Store(mustTopology(w.t, v))
	}
}

// kill cuts node i off and tells the other nodes.
func (w *town) kill(i int, version uint64) {
	w.down[i].Store(true)
	for j, n := range w.nodes {
		if j != i {
			n.PeerDown(object.NodeID(i + 1))
		}
	}
	w.redraw(version)
}

// A pipeline on the forwarding port takes effect in order, whichever nodes its keys are on and whichever node runs them.
func TestPipelinesOverNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 5, 3)
		var clients sync.WaitGroup
		for i, r := range w.servers {
			c := r.dialForward()
			clients.Go(func() {
				for round := range testseed.Size(4, 1) {
					var in []byte
					var want []string
					add := func(reply string, words ...string) {
						in, want = append(in, encode(words...)...), append(want, reply)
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
					c.send(in)
					for _, reply := range want {
						c.next(reply)
					}
				}
			})
		}
		clients.Wait()
		var own int64
		for _, r := range w.servers {
			own += r.dialCluster().do("DBSIZE").Int
		}
		if all := w.servers[0].dialForward().do("DBSIZE").Int; all != own || all < 100 {
			t.Errorf("DBSIZE of all %d, of the nodes' own together %d", all, own)
		}
	})
}

func TestOneOfThreeIsDead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3)
		c := w.servers[0].dialForward()
		c.want("OK", "SET", "k", "v")
		c.want(":2", "WAIT", "2", "0")
		c.want(":3", "WAIT", "3", "1000")
		w.kill(2, 2)
		c.want("OK", "SET", "k", "w")
		c.want(":2", "WAIT", "3", "100")
		c.want("-UNAVAILABLE need 3 of 3 replicas, 2 reachable", "AT", "ALL", "SET", "k", "x")
		c.want("OK", "AT", "ONE", "SET", "k", "x")
		c.want("OK", "MSET", "a", "1", "b", "2", "c", "3")
		w.kill(1, 3)
		c.want("-UNAVAILABLE need 2 of 3 replicas, 1 reachable", "SET", "k", "y")
		c.want("-UNAVAILABLE need 2 of 3 replicas, 1 reachable", "MSET", "a", "1", "b", "2", "c", "3")
		c.want("OK", "MULTI")
		c.want("QUEUED", "SET", "k", "y")
		c.want("-UNAVAILABLE need 2 of 3 replicas, 1 reachable", "EXEC")
		c.want("OK", "CONSISTENCY", "ANY")
		c.want("OK", "SET", "k", "z")
		c.want(`"z"`, "GET", "k")
		mode := w.servers[0].dialCluster()
		mode.want("-CLUSTERDOWN UNAVAILABLE need 2 of 3 replicas, 1 reachable", "GET", "k")
	})
}

// A client that follows MOVED reaches a node that serves it, within the few redirections that clients make.
func TestFollowMoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 5, 3)
		follow := func(addr string, words ...string) (reply resp.Value, hops int) {
			conns := map[string]*client{}
			for ; hops < 10; hops++ {
				if conns[addr] == nil {
					conns[addr] = w.servers[0].dial(addr)
				}
				reply = conns[addr].do(words...)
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
				start := w.servers[i%2] // nodes 1 and 2 stay alive
				reply, hops := follow(start.cluster, "AT", "ONE", "SET", key, "v")
				if show(reply) != "OK" || hops > 2 {
					t.Errorf("version %d: SET %s: %s after %d redirections", version, key, show(reply), hops)
				}
				list := w.ring.Lookup(ring.Slot(command.Slot([]byte(key))))
				if id := ring.NodeID(i%2 + 1); hops == 0 && !slices.Contains(list, id) {
					t.Errorf("node %d took a key of %v", id, list)
				}
			}
			if version < 2 {
				w.kill(4-int(version), version+2)
			}
		}
	})
}

var errTownFull = errors.New("no room in town")

func townStoreError(err error) (resp.Error, bool) {
	return resp.ErrDiskFull, errors.Is(err, errTownFull)
}

// When the store of the node that runs an operation fails, the client gets the same error text whichever node it asked.
func TestStoreErrorsOfOtherNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 5, 3)
		for i := range w.broken {
			w.broken[i].Store(&errTownFull)
		}
		for _, r := range w.servers {
			c := r.dialForward()
			c.want("-"+string(resp.ErrDiskFull), "SET", "k", "v")
			c.want("-"+string(resp.ErrDiskFull), "INCR", "k")
			c.want("-ERR 5 needs 5 replicas, the ring has 3", "AT", "5", "SET", "k", "v")
			c.want("-ERR 5 needs 5 replicas, the ring has 3", "AT", "5", "GET", "k")
			c.want("-"+string(resp.ErrDiskFull), "MSET", "a", "1", "b", "2", "c", "3")
			c.want("OK", "MULTI")
			c.want("QUEUED", "SET", "k", "v")
			c.want("-"+string(resp.ErrDiskFull), "EXEC")
		}
		for i := range w.broken {
			w.broken[i].Store(nil)
		}
		c := w.servers[0].dialForward()
		c.want("OK", "SET", "k", "v")
		strange := errors.New("strange")
		w = newTown(t, 5, 3) // a replica repeats its last refusal for a second
		homes, other := w.replicasOf("k")
		w.servers[other].dialForward().want("OK", "SET", "k", "v")
		for _, i := range homes {
			w.broken[i].Store(&strange)
		}
		w.servers[other].dialForward().want("-ERR the node that ran the operation refused it: store: strange", "SET", "k", "v")
	})
}

// townOf returns the town of a node, for townShape.node.
func townOf(o *cluster.Options) *town { return o.Links.(street).town }
