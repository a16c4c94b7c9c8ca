//go:build blackbox

package clients

import (
	"fmt"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/testenv"
)

// ringSizes are the rings that are tried: in one of three every node has every key, in one of five it has not.
func ringSizes() []int {
	if testing.Short() {
		return []int{3}
	}
	return []int{3, 5}
}

// TestRingPlainClients kills a node under plain clients of which half are connected to it.
func TestRingPlainClients(t *testing.T) {
	node := newModules(t.TempDir())
	libraries := []library{
		{name: "go-redis", connect: goRedisDriver},
		{name: "rueidis", connect: rueidisDriver},
		{name: "redigo", connect: redigoDriver},
		{name: "ioredis", connect: nodeDriver(t, node, "ioredis")},
		{name: "node-redis", connect: nodeDriver(t, node, "redis")},
		{name: "redis-py", connect: scriptDriver(testenv.Python(t), "driver.py"), serial: true},
	}
	for _, size := range ringSizes() {
		t.Run(fmt.Sprintf("%d_nodes", size), func(t *testing.T) {
			s := startRondoSystem(t, size)
			tr := newTraffic(t, s.primaries())
			for _, n := range s.ring.Nodes[:2] {
				for _, l := range libraries {
					l.name += " at " + n.String()
					tr.add(l, l.connect(t, Forward, []string{n.Forward}), freshKeys)
				}
			}
			spared := tr.clients[len(libraries):]
			tr.start()
			tr.enter(killed)
			s.kill()
			lasting(8 * time.Second)
			tr.requireRecovery(spared)
			tr.enter(returned)
			s.revive()
			tr.requireRecovery(tr.clients)
			tr.finish(s.primaries())
			tr.requireIntact()
			limitErrors(t, tr.clients, errorLimit{}, steady)
			limitErrors(t, spared, errorLimit{percent: 1}, killed, returned)
		})
	}
}
