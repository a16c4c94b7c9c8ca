package dev

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/proc"
	"github.com/rondokv/rondo/node"
)

// Options are the options of rondo dev.
type Options struct {
	Nodes, Replicas int
	CheckNodes      bool     // refuse an existing cluster with another number of nodes
	Dir             string   // empty: a temporary directory
	Port            int      // the client port of the first node; 0: any free ports
	JSON            bool     // print the Cluster as JSON instead of instructions
	Args            []string // further arguments of rondo server

	In       io.Reader // the line "failover" runs the demo, and any other line restarts the nodes that have ended; may be nil
	Out, Err io.Writer

	temporary bool // Dir is deleted at the end
	joinable  bool // a node with default settings can join
}

// formTimeout limits how long the cluster may take to form.
const formTimeout = time.Minute

// Cluster is a cluster of rondo dev. It is stored in its directory, and printed with --json.
type Cluster struct {
	Name     string `json:"name"`
	Replicas int    `json:"replicas"`
	Dir      string `json:"dir"`
	Nodes    []Node `json:"nodes"`

	reserved []*proc.Ports
}

// Node is one process of a Cluster.
type Node struct {
	Number  int      `json:"node"`
	PID     int      `json:"pid"`
	Clients string   `json:"clients"`
	Forward string   `json:"forward"`
	Peer    string   `json:"peer"`
	Gossip  string   `json:"gossip"`
	Admin   string   `json:"admin"`
	Dir     string   `json:"dir"`
	Log     string   `json:"log"`
	Command []string `json:"command"` // starts it again

	// The Sentinel port, its data port and its replica port are chosen for each run.
	Sentinel        string `json:"sentinel,omitempty"`
	SentinelData    string `json:"sentinel_data,omitempty"`
	SentinelReplica string `json:"sentinel_replica,omitempty"`
}

// clusterFile is the cluster's description in its directory.
const clusterFile = "cluster.json"

// Run runs a cluster until ctx ends.
func Run(ctx context.Context, o Options) (err error) {
	runtime.LockOSThread() // see OnParentDeath in supervisor.start
	defer runtime.UnlockOSThread()
	if o.Dir == "" {
		o.temporary, o.joinable = true, o.Port != 0
		if o.Dir, err = os.MkdirTemp("", "rondo-dev-"); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, os.RemoveAll(o.Dir)) }()
	}
	c, err := openCluster(ctx, o)
	if err != nil {
		return err
	}
	defer c.ReleasePorts()
	if err := c.addSentinels(ctx); err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find this program: %w", err)
	}
	c.SetCommands(self, o.Args)
	if !o.JSON {
		_, _ = fmt.Fprintf(o.Out, "Starting %s ...\n", english.Plural(len(c.Nodes), "node", "nodes")) // a closed stdout is no reason to stop
	}
	s, err := launch(c, o.Err)
	if err != nil {
		return errors.Join(err, s.stop())
	}
	if err := s.awaitFormed(ctx); err != nil {
		return errors.Join(err, s.stop())
	}
	if err := c.announce(o.Out, o.JSON, o.temporary); err != nil {
		return errors.Join(err, s.stop())
	}
	s.follow(ctx, o.In)
	if !o.JSON {
		_, _ = fmt.Fprintln(o.Out, "Stopping ...")
	}
	return s.stop()
}

// openCluster reads the cluster of a directory, or lays out a new one.
func openCluster(ctx context.Context, o Options) (*Cluster, error) {
	dir, err := filepath.Abs(o.Dir)
	if err != nil {
		return nil, err
	}
	file := filepath.Join(dir, clusterFile)
	b, err := os.ReadFile(file)
	if errors.Is(err, os.ErrNotExist) {
		c, err := NewCluster(ctx, o, dir)
		if err != nil {
			return nil, err
		}
		return c, c.save(file)
	}
	if err != nil {
		return nil, err
	}
	c := new(Cluster)
	if err := json.Unmarshal(b, c); err != nil || len(c.Nodes) == 0 {
		return nil, fmt.Errorf("%s is not a description of a cluster of rondo dev: %w", file, err)
	}
	if o.CheckNodes && len(c.Nodes) != o.Nodes {
		return nil, fmt.Errorf("%s holds a cluster of %d nodes, not %d: give --dir a new directory", dir, len(c.Nodes), o.Nodes)
	}
	for _, n := range c.Nodes {
		if !node.PortsFree(ctx, n.addresses()...) {
			return nil, fmt.Errorf("a port of node %d of the cluster in %s is in use (one of %s): is the cluster running already?", n.Number, dir, strings.Join(n.addresses(), ", "))
		}
	}
	return c, nil
}

func (c *Cluster) save(file string) error {
	b, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return os.WriteFile(file, append(b, '\n'), 0o644)
}

// NewCluster chooses ports and directories for a new cluster. It starts nothing.
func NewCluster(ctx context.Context, o Options, dir string) (*Cluster, error) {
	c := &Cluster{Name: "dev-" + strings.ToLower(randomText()), Replicas: o.Replicas, Dir: dir}
	taken := map[string]bool{}
	for port := o.Port; len(c.Nodes) < o.Nodes; port++ {
		n := Node{Number: len(c.Nodes) + 1}
		if o.Port == 0 {
			if err := c.anyPorts(taken, &n.Clients, &n.Forward, &n.Peer, &n.Gossip, &n.Admin); err != nil {
				return nil, err
			}
		} else {
			cfg := conf.Default()
			cfg.Listen = net.JoinHostPort("127.0.0.1", fmt.Sprint(port))
			cfg, err := cfg.Resolve(conf.Machine{})
			if err != nil {
				return nil, fmt.Errorf("no free ports for %d nodes from --port %d on: %w", o.Nodes, o.Port, err)
			}
			n.Clients, n.Forward, n.Peer, n.Gossip, n.Admin = cfg.Listen, cfg.Forward, cfg.Peer, cfg.Gossip, cfg.Admin
			if !node.PortsFree(ctx, n.addresses()...) {
				continue
			}
		}
		n.Dir = filepath.Join(dir, n.name())
		n.Log = n.Dir + ".log"
		c.Nodes = append(c.Nodes, n)
	}
	if o.joinable {
		// The cluster id is a hash of the name and the gossip addresses. It must differ from that of the previous run, whose added nodes
		// may still be running.
		last := &c.Nodes[len(c.Nodes)-1]
		c.Name, last.Gossip = conf.Default().ClusterName, ""
		return c, c.anyPorts(taken, &last.Gossip)
	}
	return c, nil
}

// anyPorts sets addresses to the ports of a block that has none of the taken addresses. The block stays reserved until ReleasePorts.
func (c *Cluster) anyPorts(taken map[string]bool, addrs ...*string) error {
	for {
		ports, err := proc.ReservePorts()
		if err != nil {
			return err
		}
		c.reserved = append(c.reserved, ports)
		free := ports.Addrs()
		if slices.ContainsFunc(free, func(addr string) bool { return taken[addr] }) {
			continue
		}
		for i, out := range addrs {
			*out = free[i]
		}
		return nil
	}
}

// ReleasePorts lets other clusters have the ports that this cluster has chosen. Call it after the nodes have ended.
func (c *Cluster) ReleasePorts() {
	for _, ports := range c.reserved {
		ports.Release()
	}
}

func (n *Node) name() string { return fmt.Sprintf("node%d", n.Number) }

func (n *Node) addresses() []string {
	return []string{n.Clients, n.Forward, n.Peer, n.Gossip, n.Admin}
}

// SetCommands makes each node's command line. All nodes together use as much of the machine as a single node would.
func (c *Cluster) SetCommands(self string, args []string) {
	var founders []string
	for _, n := range c.Nodes {
		founders = append(founders, n.Gossip)
	}
	memory := conf.SharedMemoryFlags(c.Dir, len(c.Nodes))
	for i := range c.Nodes {
		n := &c.Nodes[i]
		n.Command = []string{self, "server",
			"--name", n.name(), "--dir", n.Dir, "--listen", n.Clients, "--forward", n.Forward, "--peer", n.Peer, "--gossip", n.Gossip, "--admin", n.Admin,
			"--cluster.name", c.Name, "--founders", strings.Join(founders, ","), "--replicas", fmt.Sprint(c.Replicas),
		}
		n.Command = append(n.Command, memory...)
		if n.Sentinel != "" {
			n.Command = append(n.Command, "--sentinel", n.Sentinel, "--sentinel-data", n.SentinelData, "--sentinel-replica", n.SentinelReplica)
		}
		n.Command = append(n.Command, args...)
	}
}

// awaitFormed waits until every node serves.
func (s *supervisor) awaitFormed(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, formTimeout)
	defer cancel()
	return s.await(ctx, "formed", s.cluster.Nodes, func(ctx context.Context, n Node) error {
		_, err := adminapi.Client{Addr: n.Admin}.Get(ctx, "/readyz")
		return err
	})
}

// announce prints where to connect and what to try.
func (c *Cluster) announce(w io.Writer, asJSON, temporary bool) error {
	if asJSON {
		b, err := json.Marshal(c)
		if err == nil {
			_, err = fmt.Fprintf(w, "%s\n", b)
		}
		return err
	}
	first, last := c.Nodes[0], c.Nodes[len(c.Nodes)-1]
	port := func(addr string) string { return addr[strings.LastIndexByte(addr, ':')+1:] }
	var b strings.Builder
	fmt.Fprintf(&b, "The cluster is ready: %s, %s of each key. Data and logs are in %s\n\n",
		english.Plural(len(c.Nodes), "node", "nodes"), english.Plural(min(c.Replicas, len(c.Nodes)), "copy", "copies"), c.Dir)
	const row = "  %-8s %-17s %-17s %-8v %s\n"
	fmt.Fprintf(&b, row, "NAME", "CLUSTER CLIENTS", "PLAIN CLIENTS", "PID", "SENTINEL")
	for _, n := range c.Nodes {
		fmt.Fprintf(&b, row, n.name(), n.Clients, n.Forward, n.PID, n.Sentinel)
	}
	fmt.Fprintf(&b, "\nThe console is at http://%s/\n\n", first.Admin)
	fmt.Fprintf(&b, "Try, in another terminal:\n")
	try := func(command, comment string) { fmt.Fprintf(&b, "  %-41s # %s\n", command, comment) }
	try("redis-cli -c -p "+port(first.Clients)+" set hello world", "follows MOVED to the key's node")
	try("redis-cli -p "+port(last.Forward)+" get hello", "this port serves every key")
	try("redis-cli -p "+port(first.Sentinel)+" sentinel masters", "the node for Sentinel clients")
	try(fmt.Sprint("kill -9 ", last.PID), "stops "+last.name())
	try("redis-cli -p "+port(first.Forward)+" AT ALL SET hello again", "fails while a replica is down")
	try(os.Args[0]+" status --addr "+first.Clients, "the health, and the next step")
	join := "--join " + first.Clients
	if c.Name != conf.Default().ClusterName {
		join += " --cluster.name " + c.Name
	}
	fmt.Fprintf(&b, "To add a node, start it with %s\n", join)
	data := "keeps their data"
	if temporary {
		data = "deletes their data (--dir keeps it)"
	}
	fmt.Fprintf(&b, "Enter restarts killed nodes. Ctrl-C stops all nodes and %s.\n", data)
	if min(c.Replicas, len(c.Nodes)) >= minReplicas {
		fmt.Fprintf(&b, "\nType failover and press Enter to kill a node under load and check every write.\n")
	}
	_, err := io.WriteString(w, b.String())
	return err
}
