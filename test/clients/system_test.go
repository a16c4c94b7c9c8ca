//go:build blackbox

package clients

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

// rondoSystem is a cluster of Rondo. It implements system.
type rondoSystem struct{ ring *harness.Ring }

func startRondoSystem(t *testing.T, size int) rondoSystem {
	return rondoSystem{harness.StartRing(t, size, harness.Options{})}
}

func (s rondoSystem) primaries() (addrs []string) {
	for _, n := range s.ring.Nodes {
		addrs = append(addrs, n.Clients)
	}
	return addrs
}

func (s rondoSystem) kill()  { s.ring.Nodes[0].Kill() }
func (s rondoSystem) join()  { s.ring.Grow("joiner") }
func (s rondoSystem) leave() { s.ring.Leave(s.ring.Nodes[2]) }

// revive fetches no slot map, unlike Ring.Revive. The nodes would assume that the clients at the test's IP address have that map.
func (s rondoSystem) revive() {
	harness.StartAll(s.ring.Except(s.ring.Running()...)...)
	s.ring.AwaitStable()
}

func (s rondoSystem) restart() {
	s.ring.Nodes[1].Stop()
	s.revive()
}

const (
	redisPrimaries = 3
	// redisDrain is how long a node runs on without slots, so that its clients get a MOVED.
	redisDrain = 3 * time.Second
)

// redisSystem is a Redis Cluster. It implements system.
type redisSystem struct {
	t        *testing.T
	program  string
	replicas int              // of each primary
	nodes    []*harness.Redis // the first primaries, their replicas in any order, and the joiner
}

func startRedisSystem(t *testing.T, replicas int) *redisSystem {
	s := &redisSystem{t: t, program: testenv.Server(t, "REDIS_8"), replicas: replicas}
	var addrs []string
	for range (1 + s.replicas) * redisPrimaries {
		addrs = append(addrs, s.startNode().Addr)
	}
	s.manage("create", append(addrs, "--cluster-replicas", strconv.Itoa(s.replicas))...)
	s.awaitHealth()
	return s
}

func (s *redisSystem) stop() {
	for _, n := range s.nodes {
		n.Stop()
	}
}

func (s *redisSystem) primaries() (addrs []string) {
	for _, n := range s.nodes {
		if s.has(n, "role:master") {
			addrs = append(addrs, n.Addr)
		}
	}
	return addrs
}

func (s *redisSystem) kill() { s.nodes[0].Kill() }

func (s *redisSystem) revive() {
	s.nodes[0].Start()
	s.awaitHealth()
}

// restart first hands the primary's slots to its replica, as a careful operator does.
func (s *redisSystem) restart() {
	primary := s.nodes[1]
	_, port, _ := strings.Cut(primary.Addr, ":")
	replica := slices.IndexFunc(s.nodes, func(n *harness.Redis) bool { return s.has(n, "master_port:"+port) })
	s.ask(s.nodes[replica], "CLUSTER", "FAILOVER")
	harness.Until(s.t, harness.Patience, "the failover", func() bool { return s.has(primary, "master_link_status:up") })
	lasting(redisDrain)
	primary.Stop()
	primary.Start()
	s.awaitHealth()
}

func (s *redisSystem) join() {
	s.manage("add-node", s.startNode().Addr, s.nodes[0].Addr)
	s.awaitHealth()
	s.manage("rebalance", s.nodes[0].Addr, "--cluster-use-empty-masters")
}

func (s *redisSystem) leave() {
	leaver := s.nodes[2]
	id := s.id(leaver)
	s.awaitHealth()
	s.manage("rebalance", s.nodes[0].Addr, "--cluster-weight", id+"=0")
	lasting(redisDrain)
	s.manage("del-node", s.nodes[0].Addr, id)
	leaver.Stop()
	s.nodes = slices.Delete(s.nodes, 2, 3)
}

func (s *redisSystem) startNode() *harness.Redis {
	// Every primary syncs its nodes.conf for each slot that moves, which takes minutes on a disk.
	dir, err := os.MkdirTemp("/dev/shm", "redis-cluster")
	harness.Must(s.t, err)
	s.t.Cleanup(func() { _ = os.RemoveAll(dir) })
	const defaultSave = "3600 1 300 100 60 10000"
	n := harness.StartRedisProgram(s.t, s.program,
		"--cluster-enabled", "yes", "--cluster-config-file", filepath.Join(dir, "nodes.conf"), "--save", defaultSave)
	s.nodes = append(s.nodes, n)
	return n
}

// awaitHealth waits until all nodes serve and know each other, and all replicas have data. Only then do clients' slot maps list a replica.
func (s *redisSystem) awaitHealth() {
	for _, n := range s.nodes {
		harness.Until(s.t, harness.Patience, n.Addr+" is healthy", func() bool {
			nodes := s.ask(n, "CLUSTER", "NODES")
			return strings.Contains(s.ask(n, "CLUSTER", "INFO"), "cluster_state:ok") && !s.has(n, "master_link_status:down") &&
				strings.Count(nodes, " connected") == len(s.nodes) && strings.Count(nodes, "slave") == s.replicas*redisPrimaries &&
				strings.Count(s.ask(n, "CLUSTER", "SHARDS"), "online") == len(s.nodes)
		})
	}
}

func (s *redisSystem) id(n *harness.Redis) string {
	return strings.Fields(s.ask(n, "CLUSTER", "MYID"))[1]
}

// has reports whether a node's INFO replication has a line.
func (s *redisSystem) has(n *harness.Redis, line string) bool {
	return strings.Contains(s.ask(n, "INFO", "replication"), line+"\r\n")
}

func (s *redisSystem) ask(n *harness.Redis, args ...string) string {
	c := harness.Dial(s.t, n.Addr)
	defer c.Close()
	return c.Do(args...)
}

// manage runs redis-cli --cluster.
func (s *redisSystem) manage(command string, args ...string) {
	cmd := exec.Command(filepath.Join(filepath.Dir(s.program), "redis-cli"), slices.Concat([]string{"--cluster", command}, args, []string{"--cluster-yes"})...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		s.t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
}
