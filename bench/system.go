package bench

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/bench/delay"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/machine"
	"github.com/rondokv/rondo/internal/proc"
)

// system is several server processes that hold the same keys between them: a Rondo cluster, or a Redis primary with its
// replicas. What an operation costs is what all of them spend.
type system struct {
	name    string
	version string
	nodes   []*process
	levels  bool         // connections take CONSISTENCY, and the load goes by CLUSTER SLOTS
	memory  int64        // of each node; see process.memory
	disk    machine.Disk // likewise
}

// entry is the address to ask, and gets all load where there are no slots.
func (s *system) entry() string { return s.nodes[0].addr() }

// end stops all processes and removes their data. It reports the processes that have ended by themselves.
func (s *system) end() (err error) {
	for _, n := range s.nodes {
		err = errors.Join(err, n.failure(), n.end())
	}
	return err
}

// kill is end without the wait for an orderly stop.
func (s *system) kill() (err error) {
	for _, n := range s.nodes {
		err = errors.Join(err, n.failure())
		n.Kill()
		err = errors.Join(err, n.end())
	}
	return err
}

// pids are the processes of some nodes.
func pids(nodes []*process) (all []int) {
	for _, n := range nodes {
		all = append(all, n.PID())
	}
	return all
}

// metered runs a load and adds what it cost all processes together.
func (s *system) metered(run func() (Sample, error)) (Sample, error) {
	before, err := s.calls()
	if err != nil {
		return Sample{}, err
	}
	sample, err := metered(run, pids(s.nodes)...)
	after, cerr := s.calls()
	sample.CallsPerOp = float64(after-before) / float64(max(sample.Operations, 1))
	return sample, errors.Join(err, cerr)
}

// calls is how often all processes together have called the kernel to read or write.
func (s *system) calls() (int64, error) {
	var sum int64
	for _, n := range s.nodes {
		c, err := proc.IOCalls(n.PID())
		if err != nil {
			return sum, err
		}
		sum += c
	}
	return sum, nil
}

// nodeOf returns the next node of a system, which is not started yet.
func (s *system) nodeOf(server Server, dir string) process {
	data := filepath.Join(dir, strconv.Itoa(len(s.nodes)+1))
	return process{server: server, dir: data, logPath: data + ".log", core: -1, memory: s.memory, disk: s.disk}
}

// startAlone starts the only node of a system.
func (s *system) startAlone(ctx context.Context, server Server, dir string) error {
	n := s.nodeOf(server, dir)
	if err := n.start(ctx); err != nil {
		return err
	}
	s.nodes, s.version = []*process{&n}, n.version()
	return nil
}

// usage sums the memory and the disk traffic of all processes.
func (s *system) usage() (sum proc.Usage, err error) {
	for _, n := range s.nodes {
		u, err := proc.UsageOf(n.PID())
		if err != nil {
			return sum, err
		}
		sum.RSS, sum.Read, sum.Written = sum.RSS+u.RSS, sum.Read+u.Read, sum.Written+u.Written
	}
	return sum, nil
}

// proxyHost is what nodes behind proxies advertise, since a node can advertise another host but not another port.
const proxyHost = "127.0.0.2"

// rondoCluster describes a Rondo cluster to start.
type rondoCluster struct {
	name, path string
	nodes      int
	args       []string       // further arguments of every node
	network    *delay.Network // nil: the nodes reach each other directly
	memory     int64          // of each node; see process.memory
}

// startRondo starts a cluster whose nodes together use as much memory as a single node would.
func startRondo(ctx context.Context, o ClusterOptions, name, path, dir string) (*system, error) {
	args := append(conf.SharedMemoryFlags(dir, o.Nodes), o.RondoArgs...)
	return rondoCluster{name: name, path: path, nodes: o.Nodes, args: args}.start(ctx, dir)
}

// start returns the cluster once it takes writes.
func (c rondoCluster) start(ctx context.Context, dir string) (_ *system, err error) {
	s := &system{name: c.name, levels: true, memory: c.memory}
	defer func() {
		if err != nil {
			err = errors.Join(err, s.end())
		}
	}()
	blocks := make([]*proc.Ports, c.nodes)
	for i := range blocks {
		if blocks[i], err = proc.ReservePorts(); err != nil {
			return nil, err
		}
	}
	advertised := nodeHost
	if c.network != nil {
		advertised = proxyHost
	}
	var founders []string
	for _, ports := range blocks {
		founders = append(founders, hostPort(advertised, ports.First+proc.GossipDistance))
	}
	for i, ports := range blocks {
		if c.network != nil {
			if _, err := c.network.Proxy(hostPort(proxyHost, ports.First+proc.PeerDistance), ports.Addr(proc.PeerDistance)); err != nil {
				return nil, err
			}
		}
		n := s.nodeOf(RondoServer(c.name, c.path, append([]string{
			"--founders", strings.Join(founders, ","), "--gossip", founders[i], "--peer-advertise", advertised, "--replicas", strconv.Itoa(min(c.nodes, 3)),
		}, c.args...)...), dir)
		n.ports = ports
		if err := n.launch(); err != nil {
			return nil, err
		}
		s.nodes = append(s.nodes, &n)
	}
	for _, n := range s.nodes {
		const write = "AT ALL DEL a b c d e f g h i j k l m n o p" // of many partitions, so that all links are needed
		if err := n.await(ctx, n.forward(), write, func(reply string) bool { return strings.HasPrefix(reply, ":") }); err != nil {
			return nil, n.explain("form the cluster of", err)
		}
	}
	s.version = s.nodes[0].version()
	return s, nil
}

// startReplicated starts a primary and o.Nodes-1 replicas of it, each with an append-only file that is synced every second.
func startReplicated(ctx context.Context, o ClusterOptions, name, dir string) (*system, error) {
	s := &system{name: name}
	var extra []string
	for range o.Nodes {
		n := s.nodeOf(RedisServer(name, o.Redis, extra...), dir)
		if err := n.start(ctx); err != nil {
			return nil, errors.Join(err, s.end())
		}
		s.nodes = append(s.nodes, &n)
		extra = []string{"--replicaof", nodeHost, strconv.Itoa(s.nodes[0].ports.First), "--repl-diskless-sync-delay", "0"}
	}
	primary, replicas := s.nodes[0], o.Nodes-1
	err := primary.await(ctx, primary.addr(), "INFO replication", func(info string) bool { return strings.Count(info, "state=online") >= replicas })
	if err != nil {
		return nil, errors.Join(primary.explain(fmt.Sprintf("wait for %d replicas of", replicas), err), s.end())
	}
	s.version = primary.version()
	return s, nil
}
