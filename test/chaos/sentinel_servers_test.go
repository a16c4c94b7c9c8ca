//go:build blackbox

package chaos

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/rondokv/rondo/internal/proc"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/stress"
)

// sentinelSystem is three servers with a Sentinel on each host, and their clients.
type sentinelSystem struct {
	name    string
	net     *harness.Network
	hosts   []*harness.Node // of Redis, only the IP is set
	clients []*sentinelClient
	signal  func(host int, s syscall.Signal)
	restart func(host int) // waits until the server has ended, and starts it
	synced  func(master int) bool
	heal    func() // ends a cut
}

func (s *sentinelSystem) addresses() (all []string) {
	for _, host := range s.hosts {
		all = append(all, host.IP)
	}
	return all
}

// master returns the host that all Sentinels name; -1 if they disagree.
func (s *sentinelSystem) master() int {
	var named []int
	for _, at := range s.addresses() {
		reply := replyOf(at+":26379", "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster")
		named = append(named, slices.IndexFunc(s.addresses(), func(host string) bool { return strings.Contains(reply, host) }))
	}
	if slices.Min(named) != slices.Max(named) {
		return -1
	}
	return named[0]
}

func replyOf(addr, command string) string {
	k := stress.Client{Addr: addr, Patience: answerWithin}
	defer k.Close()
	return k.Do(strings.Fields(command)...).Text
}

func rondoSystem(c *scene) *sentinelSystem {
	return &sentinelSystem{
		name: "Rondo", net: c.net, hosts: c.Nodes,
		signal: func(i int, s syscall.Signal) { c.Nodes[i].Signal(s) },
		restart: func(i int) {
			<-c.Nodes[i].Exited()
			c.Nodes[i].Launch()
		},
		synced: func(i int) bool {
			return strings.HasPrefix(replyOf(c.Nodes[i].IP+":26379", "SENTINEL CKQUORUM mymaster"), "+OK 3")
		},
	}
}

// redisSystem starts a master, two replicas and three Sentinels on new hosts. Signals spare the Sentinels, which favours Redis: after a
// pause, a Sentinel would not act for 30 s.
func redisSystem(c *scene) *sentinelSystem {
	s, servers := &sentinelSystem{name: "Redis", net: c.net}, map[int]*proc.Process{}
	var enter [3][]string
	file := func(kind string, i int) string { return filepath.Join(c.dir, fmt.Sprint(kind, i, ".conf")) }
	start := func(kind string, i int, args ...string) *proc.Process {
		argv := slices.Concat(enter[i], []string{harness.Tool(c.t, "redis-server"), file(kind, i)}, args)
		return startInGroup(c.t, exec.Command(argv[0], argv[1:]...), file(kind, i)+".log")
	}
	for i := range enter {
		s.hosts = append(s.hosts, new(harness.Node))
		s.hosts[i].IP, enter[i] = c.net.AddHost()
		first := s.hosts[0].IP
		configs := map[string]string{
			"redis":    fmt.Sprintf("dbfilename %d.rdb\nrepl-diskless-sync-delay 0\n", i),
			"sentinel": "sentinel monitor mymaster " + first + " 6379 2\nsentinel down-after-milliseconds mymaster 2000\nsentinel failover-timeout mymaster 4000\n",
		}
		if i > 0 {
			configs["redis"] += "replicaof " + first + " 6379\n"
		}
		for kind, text := range configs {
			if err := os.WriteFile(file(kind, i), fmt.Appendf(nil, "dir %s\nprotected-mode no\n%s", c.dir, text), 0o600); err != nil {
				c.t.Fatal(err)
			}
		}
		servers[i] = start("redis", i)
		start("sentinel", i, "--sentinel")
	}
	s.signal = func(i int, sig syscall.Signal) {
		if err := servers[i].Signal(sig); err != nil {
			c.t.Fatal(err)
		}
	}
	s.restart = func(i int) {
		<-servers[i].Done()
		servers[i] = start("redis", i)
	}
	s.synced = func(master int) bool {
		return strings.Count(replyOf(s.hosts[master].IP+":6379", "INFO replication"), "state=online") == 2 &&
			!slices.ContainsFunc(s.addresses(), func(at string) bool {
				return !strings.Contains(replyOf(at+":26379", "INFO sentinel"), "slaves=2,sentinels=3")
			})
	}
	return s
}
