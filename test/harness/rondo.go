package harness

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/rondokv/rondo/internal/proc"
)

// Options say how a Rondo node is started. The zero value is a node with the
// defaults of the product in a directory of its own.
type Options struct {
	Dir        string   // "": a new one, removed at the end
	Port       int      // 0: a free one, the others follow from it
	Durability string   // "": the product's default
	Flags      []string // more flags of rondo server
	Env        []string // more environment, "NAME=value"
	Wrapper    []string // a command that runs the server, such as taskset -c 0
	Binary     string   // "": the one that Main built
	Named      bool     // the nodes of a Ring get names: rondo1, rondo2 and so on, or the name given to Join

	FlagsOf func(number int) []string // more flags for each node of a Ring, by Node.Number; may be nil
}

// Node is a Rondo server of this test.
type Node struct {
	Number  int    // from 1, in the order in which a Ring has made its nodes
	IP      string // of all its addresses
	Clients string // host:port of the cluster port
	Forward string // host:port of the forwarding port
	Admin   string // host:port of the admin HTTP server
	Peer    string // host:port of the peer port, of a node of a Ring
	Gossip  string // host:port of gossip, of a node of a Ring
	Dir     string
	Log     string  // file with what the server wrote
	Options Options // of the next start

	t       testing.TB
	port    int
	enter   []string // a command that runs another command on the node's host; nil on loopback
	running *proc.Process
	excuses atomic.Int64
}

func (n *Node) String() string { return fmt.Sprint("node ", n.Number) }

// setPort sets all addresses.
func (n *Node) setPort(port int) {
	at := func(distance int) string { return net.JoinHostPort(n.IP, strconv.Itoa(port+distance)) }
	n.port = port
	n.Clients = at(0)
	n.Forward = at(proc.ForwardDistance)
	n.Peer = at(proc.PeerDistance)
	n.Gossip = at(proc.GossipDistance)
	n.Admin = at(proc.AdminDistance)
}

// StartRondo starts a node and waits until it answers. The node ends with the
// test.
func StartRondo(t testing.TB, o Options) *Node {
	t.Helper()
	if o.Binary == "" {
		o.Binary = binary(t)
	}
	place := newPlace(t, "rondo")
	n := &Node{Number: 1, IP: "127.0.0.1", t: t, Options: o, Dir: o.Dir, Log: place.log}
	if n.Dir == "" {
		n.Dir = filepath.Join(place.dir, "data")
	}
	n.setPort(cmp.Or(o.Port, ReservePort(t)))
	t.Cleanup(n.end)
	n.Start()
	return n
}

// binary is the one that Main built.
func binary(t testing.TB) string {
	t.Helper()
	path := os.Getenv(binaryVariable)
	if path == "" {
		t.Fatal("no rondo binary: the package needs a TestMain that calls harness.Main")
	}
	return path
}

func (n *Node) launch() error {
	if err := n.begin(); err != nil {
		return err
	}
	if err := n.await(); err != nil {
		n.running.Kill()
		return err
	}
	return nil
}

// begin starts the process.
func (n *Node) begin() error {
	admin := n.Admin
	if n.enter != nil { // also on the loopback of its own host, where admin commands need no password
		admin = fmt.Sprint("0.0.0.0:", n.port+proc.AdminDistance)
	}
	argv := append(slices.Concat(n.enter, n.Options.Wrapper), n.Options.Binary, "server", "--dir", n.Dir,
		"--listen", n.Clients, "--forward", n.Forward, "--admin", admin)
	if n.Options.Durability != "" {
		argv = append(argv, "--durability", n.Options.Durability)
	}
	p, err := startProcess(n.Log, n.Options.Env, append(argv, n.Options.Flags...)...)
	if err != nil {
		return err
	}
	n.running = p
	return nil
}

// await waits until the process answers on both ports.
func (n *Node) await() error {
	return await(n.running, "answer to PING", func() bool { return answersPing(n.Clients) && answersPing(n.Forward) })
}

// Await waits until a node that was only begun, as Join does, answers on both ports.
func (n *Node) Await() {
	n.t.Helper()
	if err := n.await(); err != nil {
		n.t.Fatalf("rondo server: %v\n%s", err, logTail(n.Log))
	}
}

// Start runs the node again after Stop or Kill: same directory, same ports.
func (n *Node) Start() {
	n.t.Helper()
	if err := n.TryStart(); err != nil {
		n.t.Fatalf("rondo server: %v\n%s", err, logTail(n.Log))
	}
}

// Launch is like Start, but does not wait for the node.
func (n *Node) Launch() {
	n.t.Helper()
	Must(n.t, n.begin())
}

// StartAll starts nodes together, so that none waits for a majority in vain.
func StartAll(nodes ...*Node) {
	for _, n := range nodes {
		n.Launch()
	}
	for _, n := range nodes {
		n.Await()
	}
}

// Excuse declares that the node owes its clients no replies until end is called. Excuses must not overlap.
func (n *Node) Excuse() (end func()) {
	n.excuses.Add(1)
	return func() { n.excuses.Add(1) }
}

// Excuses counts the beginnings and ends of excuses, so it is odd during an excuse. Any goroutine may call it.
func (n *Node) Excuses() int64 { return n.excuses.Load() }

// StartWith is Start with more flags, for this start only.
func (n *Node) StartWith(flags ...string) {
	n.t.Helper()
	usual := n.Options.Flags
	n.Options.Flags = append(flags, usual...)
	n.Start()
	n.Options.Flags = usual
}

// Upgrade is Start with the binary that Main built, for a node that was started with another Options.Binary.
func (n *Node) Upgrade() {
	n.t.Helper()
	n.SetBinary("")
	n.Start()
}

// SetBinary changes Options.Binary for the next start.
func (n *Node) SetBinary(path string) {
	if n.Options.Binary = path; path == "" {
		n.Options.Binary = binary(n.t)
	}
}

// TryStart is Start for a test that expects the node to refuse; what it said
// is at the end of the file n.Log.
func (n *Node) TryStart() error {
	if n.Running() {
		n.t.Fatal("the node runs already")
	}
	return n.launch()
}

// Stop asks the node to end (SIGTERM) and fails the test unless it exits 0.
func (n *Node) Stop() {
	n.t.Helper()
	if err := n.running.Stop(stopWithin); err != nil {
		n.t.Errorf("rondo server after SIGTERM: %v\n%s", err, logTail(n.Log))
	}
}

// Kill ends the node at once (SIGKILL) and waits until it is gone.
func (n *Node) Kill() { n.running.Kill() }

// Signal sends a signal to the node, SIGSTOP for instance.
func (n *Node) Signal(s os.Signal) {
	n.t.Helper()
	if err := n.running.Signal(s); err != nil {
		n.t.Fatal(err)
	}
}

// Exited is closed once the process that runs now has ended.
func (n *Node) Exited() <-chan struct{} { return n.running.Done() }

// Running says whether the node's process has not ended.
func (n *Node) Running() bool { return n.running != nil && !n.running.Exited() }

// Binary is the program that the node runs.
func (n *Node) Binary() string { return n.Options.Binary }

// PID is the process id of the node, or of its wrapper.
func (n *Node) PID() int { return n.running.PID() }

// LogTail is the end of what the node wrote.
func (n *Node) LogTail() string { return logTail(n.Log) }

func (n *Node) end() {
	if n.Running() {
		n.running.Kill()
	}
	if n.t.Failed() {
		n.t.Logf("%s at %s ended its log with:\n%s", n, n.Clients, logTail(n.Log))
	}
}

// HostPort splits an address of a Node or a Redis.
func HostPort(t testing.TB, addr string) (host string, port int) {
	t.Helper()
	host, text, err := net.SplitHostPort(addr)
	if err != nil {
		t.Fatal(err)
	}
	if port, err = strconv.Atoi(text); err != nil {
		t.Fatal(err)
	}
	return host, port
}
