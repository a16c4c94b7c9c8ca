//go:build blackbox

package clients

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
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

// returnPause is the longest pause that the return of a node may cause.
const returnPause = 2 * time.Second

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
	rondo := map[int][]*loadClient{}
	for _, size := range ringSizes() {
		run := func(name string, libraries ...library) {
			t.Run(name, func(t *testing.T) { rondo[size] = append(rondo[size], failoverOfRondo(t, size, libraries)...) })
		}
		if together := slices.DeleteFunc(slices.Clone(libraries), func(l library) bool { return l.alone }); len(together) > 0 {
			run(fmt.Sprint("rondo", size), together...)
		}
		for _, l := range libraries {
			if l.alone {
				run(fmt.Sprint("rondo", size, " ", l.name), l)
			}
		}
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
			t.Log("for docs/benchmarks.md:\n" + comparisonTable(libraries, same, control.clients))
		}
	})
}

// failoverOfRondo runs the events on a new cluster, and judges the results of the clients that it returns.
func failoverOfRondo(t *testing.T, size int, libraries []library) []*loadClient {
	s := startRondoSystem(t, size)
	tr := failover(t, s, libraries, func(tr *traffic, phase string) {
		if phase == returned {
			tr.requireEvenShares(s.ring, s.ring.Nodes[0])
		}
		tr.requireRecovery(tr.clients)
	})
	tr.requireIntact()
	limitErrors(t, tr.clients, errorLimit{}, steady)
	unscattered := slices.DeleteFunc(slices.Clone(tr.clients), func(c *loadClient) bool { return c.library.scatters })
	limitErrors(t, unscattered, errorLimit{}, down, returned)
	limitPauses(t, unscattered, returnPause, returned)
	for _, c := range unscattered {
		// After a join, a node answers MOVED for the slots of which it has no replica any more.
		var limit errorLimit
		if c.library.ignoresMoved {
			limit.perWorker = 2
		}
		limitErrors(t, []*loadClient{c}, limit, joined)
	}
	// A connection ends under one pipeline, and the next pipeline finds the port closed.
	limitErrors(t, unscattered, errorLimit{perWorker: 2}, restarted, left)
	return tr.clients
}

// failover runs the events under load, and calls settle at the end of each phase.
func failover(t *testing.T, s system, libraries []library, settle func(tr *traffic, phase string)) *traffic {
	seeds := s.primaries()
	tr := newTraffic(t, seeds)
	for _, l := range libraries {
		// A node redirects a connection with only hot keys by other rules, so each choice has its own client.
		tr.add(l, l.connect(t, Cluster, seeds), freshKeys)
		if !l.oneClient {
			tr.add(l, l.connect(t, Cluster, seeds), hotKeys)
		}
	}
	tr.start()
	for _, e := range []struct {
		phase string
		event func()
	}{{killed, s.kill}, {down, func() {}}, {returned, s.revive}, {restarted, s.restart}, {joined, s.join}, {left, s.leave}} {
		tr.enter(e.phase)
		e.event()
		least := harness.Duration(t, "FAILOVER_PHASE", 10*time.Second, time.Second)
		lasting(harness.Duration(t, "FAILOVER_"+strings.ToUpper(e.phase), least, least))
		settle(tr, e.phase)
	}
	tr.finish(s.primaries())
	return tr
}
