//go:build blackbox

package clients

import (
	"fmt"
	"testing"
	"time"

	"github.com/rondokv/rondo/internal/test/harness"
	"github.com/rondokv/rondo/internal/test/testenv"
)

// The phases of a test. Each lasts until the clients have recovered from its event.
const (
	steady    = "steady"
	killed    = "kill"
	down      = "down" // the node is still dead
	returned  = "return"
	restarted = "restart"
	joined    = "join"
	left      = "leave"
)

// system is a cluster that goes through the events of TestFailover, in this order. Each event returns when the servers have done their part.
type system interface {
	primaries() []string
	kill()    // the first primary, with SIGKILL
	revive()  // the killed node
	restart() // the second primary
	join()
	leave() // the third primary
}

// TestFailover runs all cluster clients through a kill, a return, a clean restart, a join and a leave.
// Redis Cluster is the control, whose results are only printed.
func TestFailover(t *testing.T) {
	libraries := clusterLibraries(t)
	rondo := map[int]*traffic{}
	for _, size := range ringSizes() {
		t.Run(fmt.Sprint("rondo", size), func(t *testing.T) {
			s := startRondoSystem(t, size)
			tr := failover(t, s, libraries, func(tr *traffic, phase string) {
				if phase == returned {
					requireEvenShares(t, s.ring, s.ring.Nodes[0], tr.clients)
				}
				tr.requireRecovery(tr.clients)
			})
			tr.requireIntact()
			limitErrors(t, tr.clients, errorLimit{}, steady, down, returned, joined)
			// A connection ends under one pipeline, and the next pipeline finds the port closed.
			limitErrors(t, tr.clients, errorLimit{perWorker: 2}, restarted, left)
			rondo[size] = tr
		})
	}
	if testing.Short() {
		testenv.SkipPart(t, "comparison with Redis", "runs only without -short")
		return
	}
	t.Run("redis", func(t *testing.T) {
		control := failover(t, startRedisSystem(t, 1), libraries, func(tr *traffic, _ string) {
			if err := awaitRecovery(tr.clients); err != nil {
				t.Log(err)
			}
		})
		if same := rondo[redisPrimaries]; same != nil {
			t.Log("for docs/clients.md:\n" + comparisonTable(libraries, same, control))
		}
	})
}

// clusterLibraries returns the libraries of TestFailover. It allows for a fault of a library only after showing it on Redis Cluster.
func clusterLibraries(t *testing.T) []library {
	node, glide := newModules(t.TempDir()), modulesOf("testdata/glide", t.TempDir())
	nonAtomic := library{name: "non-atomic GLIDE", connect: nodeDriver(t, glide, "@valkey/valkey-glide")}
	if scattersOnRedis(t, nonAtomic) {
		nonAtomic.excused = []string{killed, down, returned, restarted, left} // a node is stopped for some of the time
	}
	// phpredis never dials a node again that it has found dead.
	php := library{name: "phpredis", connect: phpDriver(t), serial: true, keepsAway: []keyChoice{freshKeys, hotKeys}}
	if givesUpOnRedis(t, php) {
		php.connect = phpDriver(t, "RENEW=1") // a new client when no node is left
	}
	return []library{
		{name: "go-redis", connect: goRedisDriver},
		{name: "rueidis", connect: rueidisDriver},
		{name: "ioredis", connect: nodeDriver(t, node, "ioredis")},
		{name: "node-redis", connect: nodeDriver(t, node, "redis")},
		// No transaction is nudged, so GLIDE waits for its own check of the map.
		{name: "atomic GLIDE", connect: nodeDriver(t, glide, "@valkey/valkey-glide", "BATCH=atomic"), keepsAway: []keyChoice{freshKeys, hotKeys}},
		nonAtomic,
		// In pipelines, redis-py corrects only the slot of a MOVED.
		{name: "redis-py", connect: scriptDriver(testenv.Server(t, "REDIS_PYTHON"), "driver.py"), serial: true, keepsAway: []keyChoice{freshKeys}},
		php,
	}
}

// failover runs the events under load, and calls settle at the end of each phase.
func failover(t *testing.T, s system, libraries []library, settle func(tr *traffic, phase string)) *traffic {
	seeds := s.primaries()
	tr := newTraffic(t, seeds)
	for _, l := range libraries {
		// A node redirects a connection with only hot keys by other rules, so each choice has its own client.
		for _, keys := range []keyChoice{freshKeys, hotKeys} {
			tr.add(l, l.connect(t, Cluster, seeds), keys)
		}
	}
	tr.start()
	for _, e := range []struct {
		phase string
		event func()
	}{{killed, s.kill}, {down, func() {}}, {returned, s.revive}, {restarted, s.restart}, {joined, s.join}, {left, s.leave}} {
		tr.enter(e.phase)
		e.event()
		lasting(harness.Duration(t, "FAILOVER_PHASE", 10*time.Second, time.Second))
		settle(tr, e.phase)
	}
	tr.finish(s.primaries())
	return tr
}
