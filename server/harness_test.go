package server

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"net"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/engine/memstore"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/testseed"
	"github.com/rondokv/rondo/internal/test/testenv"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/script"
	"github.com/rondokv/rondo/server/topology"
)

// TestMain makes the collector run after about every 250 MB. A node takes megabytes, and its pools keep it alive for two collections after
// its test. With a high GOGC, the heap would grow with each collection, to many gigabytes.
func TestMain(m *testing.M) {
	flag.Parse()
	if flag.Lookup("test.bench").Value.String() == "" {
		ballast := make([]byte, 1<<30) // it is never touched, so it takes no memory. A memory limit would cost many page faults
		defer runtime.KeepAlive(ballast)
		debug.SetGCPercent(20)
	}
	m.Run()
}

// failingStore is the store in memory, but its reads fail on demand.
type failingStore struct {
	*memstore.Locked
	mu      sync.Mutex
	failure error
}

func (f *failingStore) setFailure(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.failure = err
}

func (f *failingStore) Get(dst, key []byte) ([]byte, error) {
	f.mu.Lock()
	err := f.failure
	f.mu.Unlock()
	if err != nil {
		return nil, err
	}
	return f.Locked.Get(dst, key)
}

// rig is a server with a node over a store in memory.
//
// Inside synctest.Test its ports are in memory, and it has the product's operation timeout. Outside, it has sockets on loopback, and no timeout that
// a slow machine could reach. So a test needs synctest.Test if it uses a short TTL, counts work, or meets any other timer.
// So does a test that names a client by its address: sockets to two different ports can have the same local address.
type rig struct {
	t     testing.TB
	srv   *Server
	store *failingStore // nil in a town
	// The addresses of the two ports.
	cluster, forward string
	node             *cluster.Node
	options          Options // as New got them
	config           *configTable
}

// hangLimit ends a wait that only a fault makes so long.
const hangLimit = 5 * time.Minute

// runVirtual runs a subtest inside synctest.Test, which allows no further subtests.
func runVirtual(t *testing.T, name string, test func(t *testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

// thinnedOut reports whether the short form leaves out a case of a table. It keeps every other row, and other rows in the next column.
func thinnedOut(row, column int) bool { return testing.Short() && (row+column)%2 == 1 }

// narrowSlots returns the slots of a partition, for nodes with many partitions. The short form has fewer, since each takes time to start.
func narrowSlots() int { return testseed.Size(16, 256) }

func operationTimeout() time.Duration {
	if testenv.InVirtualTime() {
		return cluster.DefaultTimeout
	}
	return hangLimit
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

func newRig(t testing.TB, change ...func(*Options)) *rig {
	t.Helper()
	return newRigOver(t, func(s *failingStore) cluster.Store { return s }, change...)
}

// newRigOver is newRig with something between the node and the store.
func newRigOver(t testing.TB, over func(*failingStore) cluster.Store, change ...func(*Options)) *rig {
	t.Helper()
	store := &failingStore{Locked: memstore.WithLock(memstore.New())}
	node, err := cluster.NewNode(cluster.Options{
		Store: over(store), ID: 1, Inc: 2, Secret: object.Secret{K0: 1, K1: 2}, SlotsPerPartition: narrowSlots(), Timeout: operationTimeout(),
		RaiseCeiling: func(object.HLC) error { return nil }, KeepsSiblings: isCart, LinearOnly: isLinearOnly, Lifetime: lifetimeOfCached,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(node.Close)
	r := serve(t, node, script.NewEngine(script.Options{Now: newScriptClock(t)}), change...)
	r.store = store
	return r
}

// serve starts a server for a node. The caller closes the node.
func serve(t testing.TB, node *cluster.Node, scripts *script.Engine, change ...func(*Options)) *rig {
	t.Helper()
	o := Options{Node: node, Keys: node.Keyspace(), Scripts: scripts, Settings: DefaultSettings(), OperationTimeout: operationTimeout(), Version: "test"}
	o.Cluster, o.Forward = listen(t), listen(t)
	o.Topology = topology.NewRingOfOne(1, topology.Member{Node: 1, Host: "127.0.0.1", Port: o.Cluster.Addr().(*net.TCPAddr).Port, PeerPort: 16379})
	r := &rig{t: t, node: node, cluster: o.Cluster.Addr().String(), forward: o.Forward.Addr().String()}
	r.config = new(configTable)
	o.Config = r.config
	for _, f := range change {
		f(&o)
	}
	r.options, r.config.settings = o, o.Settings
	var err error
	if r.srv, err = New(o); err != nil {
		t.Fatal(err)
	}
	r.srv.Start()
	if testenv.InVirtualTime() {
		time.Sleep(time.Microsecond) // nodes and servers count their time from their start, and take 0 for no time
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), hangLimit)
		defer cancel()
		if err := r.srv.Shutdown(ctx); err != nil {
			t.Errorf("shutdown: %v", err)
		}
	})
	return r
}

func listen(t testing.TB) net.Listener {
	t.Helper()
	if testenv.InVirtualTime() {
		return listenMemory()
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return ln
}

// connect connects to a listener of listen.
func connect(addr string) (net.Conn, error) {
	if testenv.InVirtualTime() {
		return dialMemory(addr)
	}
	return net.Dial("tcp", addr)
}

// bufferedConn is a TCP connection, or a connection in memory.
type bufferedConn interface {
	SetReadBuffer(bytes int) error
	SetWriteBuffer(bytes int) error
}

// client is a raw client: it sends bytes and reads replies.
type client struct {
	t    testing.TB
	conn net.Conn
	buf  []byte
}

func (r *rig) dial(addr string) *client {
	r.t.Helper()
	return dialAddr(r.t, addr)
}

// dialAddr connects a client to any server.
func dialAddr(t testing.TB, addr string) *client {
	t.Helper()
	conn, err := connect(addr)
	if err != nil {
		t.Fatal(err)
	}
	c := &client{t: t, conn: conn}
	t.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(hangLimit))
	return c
}

func (r *rig) dialForward() *client { return r.dial(r.forward) }

func (r *rig) dialCluster() *client { return r.dial(r.cluster) }

// configTable lets a test change the settings. CONFIG finds no setting in it, so it sets none.
type configTable struct {
	ConfigTable
	settings Settings
	apply    func(Settings)
}

func (c *configTable) Items() []ConfigItem        { return nil }
func (c *configTable) Watch(apply func(Settings)) { c.apply = apply }

// configure changes the settings of the running server. REQUIRES: the test has not replaced Options.Config.
func (r *rig) configure(change func(*Settings)) {
	change(&r.config.settings)
	r.config.apply(r.config.settings)
}

// encode returns a command as a RESP array.
func encode(words ...string) []byte {
	b := []byte("*" + strconv.Itoa(len(words)) + "\r\n")
	for _, w := range words {
		b = append(b, "$"+strconv.Itoa(len(w))+"\r\n"+w+"\r\n"...)
	}
	return b
}

func (c *client) send(b []byte) {
	c.t.Helper()
	if _, err := c.conn.Write(b); err != nil {
		c.t.Fatalf("send: %v", err)
	}
}

// read returns the next reply, or the error that ended the connection.
func (c *client) read() (resp.Value, error) {
	for {
		if len(c.buf) > 0 {
			v, n, err := resp.Decode(c.buf)
			if err == nil {
				c.buf = c.buf[n:]
				return v, nil
			}
			if !errors.Is(err, resp.ErrIncomplete) {
				return v, err
			}
		}
		if cap(c.buf)-len(c.buf) < 1<<10 {
			c.buf = slices.Grow(c.buf, max(len(c.buf), 4<<10))
		}
		n, err := c.conn.Read(c.buf[len(c.buf):cap(c.buf)])
		c.buf = c.buf[:len(c.buf)+n]
		if n == 0 && err != nil {
			return resp.Value{}, err
		}
	}
}

func (c *client) do(words ...string) resp.Value {
	c.t.Helper()
	c.send(encode(words...))
	v, err := c.read()
	if err != nil {
		c.t.Fatalf("%q: %v", words, err)
	}
	return v
}

// want runs a command and compares its reply, in the form that show prints.
func (c *client) want(reply string, words ...string) {
	c.t.Helper()
	if got := show(c.do(words...)); got != reply {
		c.t.Errorf("%q: got %s, want %s", words, got, reply)
	}
}

// next compares the next reply.
func (c *client) next(reply string) {
	c.t.Helper()
	v, err := c.read()
	if err != nil {
		c.t.Fatalf("want %s: %v", reply, err)
	}
	if got := show(v); got != reply {
		c.t.Errorf("got %s, want %s", got, reply)
	}
}

// wantEnd expects the server to close the connection.
func (c *client) wantEnd() {
	c.t.Helper()
	v, err := c.read()
	if err == nil {
		c.t.Fatalf("got %s, want the end of the connection", show(v))
	}
	var timeout net.Error
	if !errors.Is(err, io.EOF) && errors.As(err, &timeout) && timeout.Timeout() {
		c.t.Fatalf("the connection is still open")
	}
}

// show formats a reply: OK, (error) ..., :1, "bulk", nil, [a b], {k v}.
func show(v resp.Value) string {
	switch v.Kind {
	case resp.KindSimple:
		return v.Str
	case resp.KindError:
		return "-" + v.Str
	case resp.KindInt:
		return ":" + strconv.FormatInt(v.Int, 10)
	case resp.KindNil:
		return "nil"
	case resp.KindNilArray:
		return "nilarray"
	case resp.KindBulk:
		return strconv.Quote(v.Str)
	case resp.KindArray, resp.KindMap, resp.KindSet, resp.KindPush:
		var parts []string
		for _, e := range v.Elems {
			parts = append(parts, show(e))
		}
		open, end := "[", "]"
		switch v.Kind {
		case resp.KindMap:
			open, end = "{", "}"
		case resp.KindSet:
			open, end = "<", ">"
		}
		return open + strings.Join(parts, " ") + end
	}
	return fmt.Sprintf("kind %d %q", v.Kind, v.Str)
}

// eventually waits for a condition that another goroutine makes true.
func eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	deadline := time.Now().Add(hangLimit)
	for pause := 10 * time.Microsecond; !ok(); pause = min(2*pause, 10*time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("not in time: %s", what)
		}
		time.Sleep(pause) // polls; it orders nothing
	}
}

// DefaultSettings returns the settings that tests start from.
func DefaultSettings() Settings {
	return Settings{
		ProtectedMode:     true,
		MaxClients:        10000,
		TCPKeepAlive:      300 * time.Second,
		MaxBulk:           64 << 20,
		QueryBufferLimit:  1 << 30,
		OutputBufferLimit: 256 << 20,
		PubSubLimits:      PushLimits{Hard: 32 << 20, Soft: 8 << 20, SoftFor: 60 * time.Second},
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

// bareOp lets a test run an operation on a node, without a session.
type bareOp struct {
	call  cluster.Call
	op    command.Op
	reply resp.Value
}

func (b *bareOp) Reads() object.ReadSet { return b.op.Reads() }

func (b *bareOp) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	b.reply = b.op.Eval(in, v, m)
}

// multiSlotNode passes calls on several slots to a hook. A call does not start if the hook gives it an error.
type multiSlotNode struct {
	Node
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

func onMultiSlot(hook func(*cluster.Call)) func(*Options) {
	return func(o *Options) { o.Node = multiSlotNode{o.Node, hook} }
}

// clients returns the connected clients, without connecting.
func (r *rig) clients() []Client {
	all, _ := ObserverOf(r.srv).Clients(math.MaxInt)
	return all
}
