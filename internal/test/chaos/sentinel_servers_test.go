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

	"github.com/rondokv/rondo/bench/proc"
	"github.com/rondokv/rondo/internal/test/harness"
)

// sentinelSystem is three servers with a Sentinel on each host, and their clients.
type sentinelSystem struct {
	name    string
	net     *network
	hosts   []int // in net
	clients []*sentinelClient
	signal  func(host int, s syscall.Signal)
	restart func(host int) // waits until the server has ended, and starts it
	synced  func(master int) bool
}

func (s *sentinelSystem) addresses() []string { return s.net.hosts[s.hosts[0]:][:len(s.hosts)] }

// master returns the host that all Sentinels name; -1 if they disagree.
func (s *sentinelSystem) master() int {
	var named []int
	for _, at := range s.addresses() {
		reply := replyOf(at+":26379", "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster")
		named = append(named, slices.IndexFunc(s.net.hosts, func(host string) bool { return strings.Contains(reply, host) }))
	}
	if slices.Min(named) != slices.Max(named) {
		return -1
	}
	return named[0]
}

// links calls change for each direction between a host and the other hosts.
func (s *sentinelSystem) links(host int, change func(from, to int)) {
	for _, other := range s.hosts {
		if other != host {
			change(host, other)
			change(other, host)
		}
	}
}

func replyOf(addr, command string) string {
	k := client{node: new(node), addr: addr}
	defer k.Close()
	reply, _ := k.do(AnswerWithin, strings.Fields(command)...)
	return string(reply)
}

func rondoSystem(c *cluster) *sentinelSystem {
	return &sentinelSystem{
		name: "Rondo", net: c.net, hosts: []int{0, 1, 2},
		signal: func(i int, s syscall.Signal) { c.signal(c.nodes[i], s) },
		restart: func(i int) {
			<-c.nodes[i].done
			c.start(c.nodes[i])
		},
		synced: func(i int) bool {
			return strings.HasPrefix(replyOf(c.net.hosts[i]+":26379", "SENTINEL CKQUORUM mymaster"), "+OK 3")
		},
	}
}

// redisSystem starts a master, two replicas and three Sentinels on new hosts. Signals spare the Sentinels, which favours Redis: after a
// pause, a Sentinel would not act for 30 s.
func redisSystem(c *cluster) *sentinelSystem {
	s, servers := &sentinelSystem{name: "Redis", net: c.net, hosts: []int{3, 4, 5}}, map[int]*proc.Process{}
	file := func(kind string, i int) string { return filepath.Join(c.dir, fmt.Sprint(kind, i, ".conf")) }
	start := func(kind string, i int, args ...string) *proc.Process {
		argv := slices.Concat(c.net.wrapper(i), []string{harness.Tool(c.t, "redis-server"), file(kind, i)}, args)
		return startInGroup(c.t, exec.Command(argv[0], argv[1:]...), file(kind, i)+".log")
	}
	for _, i := range s.hosts {
		c.net.hosts, c.net.in = append(c.net.hosts, ""), append(c.net.in, "")
		c.net.addHost(i)
		first := c.net.hosts[s.hosts[0]]
		configs := map[string]string{
			"redis":    fmt.Sprintf("dbfilename %d.rdb\nrepl-diskless-sync-delay 0\n", i),
			"sentinel": "sentinel monitor mymaster " + first + " 6379 2\nsentinel down-after-milliseconds mymaster 2000\nsentinel failover-timeout mymaster 4000\n",
		}
		if i != s.hosts[0] {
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
		return strings.Count(replyOf(c.net.hosts[master]+":6379", "INFO replication"), "state=online") == 2 &&
			!slices.ContainsFunc(s.addresses(), func(at string) bool {
				return !strings.Contains(replyOf(at+":26379", "INFO sentinel"), "slaves=2,sentinels=3")
			})
	}
	return s
}
