//go:build blackbox

package chaos

import (
	"cmp"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/stress"
)

const (
	continentsApart = 400 * time.Millisecond
	// farTimeout is the operation-timeout that docs/datacenters.md recommends for that distance.
	farTimeout = 3 * time.Second
)

// continents are two datacenters with a line between them.
type continents struct {
	*harness.Ring
	t      *testing.T
	net    *harness.Network
	line   *harness.Line
	eu, us []*harness.Node
	locks  int // asked for so far
}

// TestFarLink founds a cluster on two continents, and damages the link between them in several ways. The local levels must notice nothing.
func TestFarLink(t *testing.T) {
	o := light("--cluster.name", "far", "--memory.limit", "256mb", "--disk.reserve", fmt.Sprint(reserveBytes), "--protected-mode=no", "--insecure",
		"--replicas-by-dc", "eu=3,us=3", "--operation-timeout", farTimeout.String())
	o.FlagsOf = func(number int) []string { return []string{"--dc", []string{"eu", "us"}[(number-1)/dcNodes]} }
	c := &continents{t: t}
	c.Ring, c.net, c.line = harness.StartRingAcross(t, 2*dcNodes, o, continentsApart)
	c.eu, c.us, c.Patience = c.Nodes[:dcNodes], c.Nodes[dcNodes:], 4*time.Minute
	c.awaitWrites("ALL", c.Nodes)
	c.Admin("ring", "wait", "--healthy")
	c.distant()

	lasts := time.Duration(harness.Number(t, "FAR_SECONDS", 20, 6)) * time.Second
	heal := c.net.Drop(c.eu[2:], c.us)
	c.compete("one node without a route", lasts)
	c.awaitWrites("QUORUM", c.eu)
	heal()
	heal = c.net.Drop(c.eu[1:], c.us)
	c.compete("two nodes without a route", lasts)
	heal()
	heal = c.congest()
	c.compete("congested", lasts)
	heal()
	heal = c.net.Drop(c.eu, c.us)
	c.compete("one way", lasts)
	heal()
	for _, short := range []time.Duration{3 * time.Second, lasts} { // after a short cut, the verdicts of the far nodes are still fresh
		c.compete("healed", lasts/2)
		heal = c.net.Cut(c.eu, c.us)
		c.compete("cut", short)
		heal()
	}
	c.awaitWrites("ALL", c.Nodes)
}

func (c *continents) client(n *harness.Node) *stress.Client {
	return &stress.Client{Addr: n.Forward, Patience: time.Minute}
}

// awaitWrites waits until some nodes can write and read keys of many primaries at a level.
func (c *continents) awaitWrites(level string, nodes []*harness.Node) {
	const keys = 20
	c.Eventually("writes and reads at "+level, func() error {
		errs := make([]error, keys*len(nodes))
		var calls sync.WaitGroup
		for i, key := range numbered(level, len(errs)) {
			calls.Go(func() {
				k := c.client(nodes[i/keys])
				defer k.Close()
				errs[i] = cmp.Or(k.Do("AT", level, "SET", key, "1").Err(), k.Do("AT", level, "GET", key).Err())
			})
		}
		calls.Wait()
		return cmp.Or(errs...)
	})
}

// distant runs commands that need answers of the other continent.
func (c *continents) distant() {
	k := c.client(c.eu[0])
	defer k.Close()
	for _, command := range []string{
		"INCR far:n", "AT LINEAR GET far:n", "RPUSH far:a x", "LMOVE far:a far:b LEFT LEFT", "MGET far:n far:m", "DBSIZE", "KEYS far:*", "KEYINFO far:n",
		"CONFIG SET slowlog-max-len 200", "ACL SETUSER far on nopass",
	} {
		if reply := k.Do(strings.Fields(command)...); !reply.OK() {
			c.t.Errorf("%s: %s", command, reply)
		}
	}
	if !testing.Short() { // a plan needs the votes of both continents
		c.Admin("ring", "plan", "--rack", c.eu[0].Clients+"=a")
		c.Admin("ring", "commit", "--watch")
	}
}

// congest makes the line far too narrow for the local writes of both datacenters, until heal is called.
func (c *continents) congest() (heal func()) {
	c.line.SetRate(50 << 10)
	stop, value := make(chan struct{}), strings.Repeat("x", 20<<10)
	var writers sync.WaitGroup
	for _, n := range []*harness.Node{c.eu[0], c.us[0]} {
		writers.Go(func() {
			k := c.client(n)
			defer k.Close()
			for i := 0; ; i++ {
				if reply := k.Do("AT", "LOCAL_QUORUM", "SET", fmt.Sprint("bulk:", i%20), value); !reply.OK() {
					c.t.Errorf("congested: SET at %s: %s", n, reply)
				}
				select {
				case <-stop:
					return
				case <-time.After(100 * time.Millisecond):
				}
			}
		})
	}
	return func() {
		close(stop)
		writers.Wait()
		c.line.SetRate(0)
	}
}

// compete lets the nodes of each datacenter ask for the same locks for a while. Exactly one node must get each lock.
func (c *continents) compete(when string, lasts time.Duration) {
	c.t.Log(time.Now().Format(time.TimeOnly), when)
	var sides [][]*stress.Client
	for _, nodes := range [][]*harness.Node{c.eu, c.us} {
		var clients []*stress.Client
		for _, n := range nodes {
			k := c.client(n)
			defer k.Close()
			clients = append(clients, k)
		}
		sides = append(sides, clients)
	}
	wrong, first := 0, ""
	for end := time.Now().Add(lasts); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		c.locks++
		replies := make([]stress.Reply, dcNodes)
		var asking sync.WaitGroup
		for i, k := range sides[c.locks%2] {
			asking.Go(func() { replies[i] = k.Do("AT", "LOCAL_QUORUM", "SET", fmt.Sprint("lock:", c.locks), "mine", "NX") })
		}
		asking.Wait()
		if !grantedOnce(replies) {
			if wrong++; wrong == 1 {
				first = fmt.Sprint(replies)
			}
		}
	}
	if wrong > 0 {
		c.t.Errorf("%s: %d locks were not granted exactly once. The first had the replies %s", when, wrong, first)
	}
}

func grantedOnce(replies []stress.Reply) bool {
	granted := 0
	for _, reply := range replies {
		switch {
		case reply.Null():
		case !reply.OK():
			return false
		default:
			granted++
		}
	}
	return granted == 1
}
