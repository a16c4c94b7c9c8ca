package whole

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/whole/network"
)

// The ports of each node.
const (
	ClusterPort  = 6379
	ForwardPort  = 7379
	PeerPort     = 16379
	GossipPort   = 17379
	AdminPort    = 18379
	SentinelPort = 26379 // with the setting sentinel
)

// maxFounders is the limit of the setting founders.
const maxFounders = 64

// Cluster is the machines of a story. Only the story's own goroutine may start nodes and cause faults.
type Cluster struct {
	// Rand is for the story's own goroutine.
	Rand *rand.Rand

	t       *testing.T
	options Options
	dir     string // for certificates, real disks and the repository
	history *history
	network *network.Network
	outside *network.Host // of the clients and the operator
	trust   trust

	processes []*process // all that were started

	ctx     context.Context // ends with the story
	cancel  context.CancelFunc
	clients sync.WaitGroup

	mu       sync.Mutex
	machines []*Machine
}

// found starts the first nodes. Those beyond the limit of founders join.
func (c *Cluster) found(nodes int) {
	var founders []string
	for range min(nodes, maxFounders) {
		founders = append(founders, c.NewMachine().Addr(GossipPort))
	}
	for _, m := range c.Nodes() {
		m.Settings["founders"] = strings.Join(founders, ",")
		m.Start()
		time.Sleep(time.Duration(c.Rand.IntN(10)) * time.Millisecond)
	}
	c.AwaitHealthy()
	if nodes > len(founders) {
		c.Join(nodes - len(founders))
		c.AwaitHealthy()
	}
}

// NewMachine adds a machine with an empty disk. Its node does not run until Start, and has neither founders nor nodes to join.
func (c *Cluster) NewMachine() *Machine {
	i, o := len(c.Nodes()), c.options
	m := &Machine{
		Name: fmt.Sprint("n", i), IP: netip.AddrFrom4([4]byte{127, 1, byte(i / 200), byte(i%200 + 1)}),
		cluster: c, disk: c.newDisk(), boot: 1, booted: time.Now(),
	}
	m.Settings = Settings{
		"name": m.Name, "listen": m.Addr(ClusterPort), "partition.slots": "256",
		"cores": "2", "memory.limit": "off", "cache.rows": "1mb", "cache.blocks": "1mb",
	}
	if o.Datacenters > 0 {
		m.Settings["dc"] = fmt.Sprint("dc", i%o.Datacenters)
	}
	if o.Racks > 0 {
		m.Settings["rack"] = fmt.Sprint("r", i/max(o.Datacenters, 1)%o.Racks)
	}
	if o.Backups {
		m.Settings["backup.to"] = c.Repository()
	}
	if o.TLS {
		maps.Copy(m.Settings, c.certify(m))
	}
	maps.Copy(m.Settings, o.Settings)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.machines = append(c.machines, m)
	return m
}

// Join starts new nodes that join the cluster. AwaitHealthy waits until they are members.
func (c *Cluster) Join(nodes int) (joined []*Machine) {
	seeds := c.seeds()
	for range nodes {
		m := c.NewMachine()
		m.Settings["join"] = seeds
		m.Start()
		joined = append(joined, m)
		time.Sleep(10 * time.Millisecond)
	}
	return joined
}

// seeds returns a value for the setting join.
func (c *Cluster) seeds() string {
	var addrs []string
	for _, m := range c.Running() {
		addrs = append(addrs, m.Addr(GossipPort))
	}
	return strings.Join(addrs[:min(len(addrs), 3)], ",")
}

// Node returns the machine named n<i>.
func (c *Cluster) Node(i int) *Machine { return c.Nodes()[i] }

// Nodes returns all machines that the story has had. Any goroutine may call it.
func (c *Cluster) Nodes() []*Machine {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.machines)
}

// Running returns the machines whose process runs, or is frozen.
func (c *Cluster) Running() []*Machine {
	return slices.DeleteFunc(c.Nodes(), func(m *Machine) bool { return !m.Runs() })
}

// With returns the machines that have a setting, as in With("rack", "r0").
func (c *Cluster) With(setting, value string) []*Machine {
	return slices.DeleteFunc(c.Nodes(), func(m *Machine) bool { return m.Settings[setting] != value })
}

// Except returns the running machines that are not listed.
func (c *Cluster) Except(machines ...*Machine) []*Machine {
	return slices.DeleteFunc(c.Running(), func(m *Machine) bool { return slices.Contains(machines, m) })
}

// Cut stops the traffic from some machines to others, in that direction only. Clients still reach all of them.
func (c *Cluster) Cut(from, to []*Machine) (repair func()) {
	c.Eventf("cut from %v to %v", from, to)
	undo := c.network.Cut(addresses(from), addresses(to))
	return func() {
		c.Eventf("repair the cut from %v to %v", from, to)
		undo()
	}
}

// Split stops the traffic between two groups of machines, in both directions.
func (c *Cluster) Split(a, b []*Machine) (repair func()) {
	there, back := c.Cut(a, b), c.Cut(b, a)
	return func() {
		there()
		back()
	}
}

func addresses(machines []*Machine) (ips []netip.Addr) {
	for _, m := range machines {
		ips = append(ips, m.IP)
	}
	return ips
}

// Traffic returns what has been sent so far, by port.
func (c *Cluster) Traffic() map[network.Service]network.Traffic { return c.network.Traffic() }

// Go runs a client in a goroutine. When the story ends, its connections fail and Sleep returns false. The client must then return.
func (c *Cluster) Go(client func()) { c.clients.Go(client) }

// Sleep waits for some virtual time, and reports whether the story still runs.
func (c *Cluster) Sleep(d time.Duration) bool {
	select {
	case <-c.ctx.Done():
		return false
	case <-time.After(d):
		return c.ctx.Err() == nil
	}
}

// Await repeats a check until it returns nil. It ends the story if that takes longer than limit.
func (c *Cluster) Await(what string, limit time.Duration, check func() error) {
	for began := time.Now(); ; time.Sleep(min(max(time.Since(began)/8, 100*time.Millisecond), 5*time.Second)) {
		err := check()
		if err == nil {
			return
		}
		if time.Since(began) > limit {
			c.Fatalf("waited %s for %s: %v", limit, what, err)
		}
	}
}
