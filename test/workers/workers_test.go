//go:build blackbox

package workers

import (
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

// The only case of a short run.
const shortApplication, shortServer = "RQ", "ring3"

func TestApplications(t *testing.T) {
	servers := []struct {
		name string
		test func(t *testing.T, a application, dir string)
	}{
		// What fails on redis-server is a mistake of the test.
		{"redis", func(t *testing.T, a application, dir string) { onServer(t, a, dir, harness.StartRedis(t).Addr) }},
		{"standalone", func(t *testing.T, a application, dir string) {
			onServer(t, a, dir, harness.StartRondo(t, harness.Options{}).Clients)
		}},
		{"ring3", onRing(3, defaultDB)},
		{"ring5", onRing(5, defaultDB)},
		{"one-slot", onRing(3, oneSlotDB)},
	}
	for _, a := range applications() {
		if testing.Short() && a.name != shortApplication {
			continue
		}
		t.Run(a.name, func(t *testing.T) {
			var dir string
			if a.java != "" {
				a = compiled(t, a)
			} else {
				dir = install(t, a.probe)
			}
			for _, server := range servers {
				if !testing.Short() || server.name == shortServer {
					t.Run(server.name, func(t *testing.T) { server.test(t, a, dir) })
				}
			}
		})
	}
}

func jobsInPhase(t *testing.T) int { return harness.Number(t, "WORKER_JOBS", 2000, 12) }

func onServer(t *testing.T, a application, dir, addr string) {
	s := startSystem(t, a, dir, "redis://"+addr)
	s.phase("calm", true, func() { s.advance(jobsInPhase(t)) })
}

func onRing(size int, db string) func(*testing.T, application, string) {
	return func(t *testing.T, a application, dir string) { onCluster(t, a, dir, startCluster(t, size, db, a.keys)) }
}

func onCluster(t *testing.T, a application, dir string, c *cluster) {
	jobs, kills := jobsInPhase(t), harness.Number(t, "WORKER_KILLS", 6, 1)
	s := startSystem(t, a, dir, "redis://"+c.home.Forward+"/"+c.db)
	s.phase("calm", true, func() { s.advance(jobs) })
	s.phase("kill", true, func() {
		third := jobs/(3*max(kills, 1)) + 1
		for i := range kills {
			victim := c.victim(i)
			s.advance(third)
			victim.Kill()
			s.advance(third) // the queue works without the node
			c.restart(victim)
			s.advance(third)
		}
	})
	s.phase("join", true, func() {
		s.advance(jobs / 2)
		c.grow()
		s.advance(jobs - jobs/2)
	})
	if a.reconnects {
		s.phase("own node", false, func() {
			s.advance(jobs / 2)
			c.home.Kill()
			c.restart(c.home)
			s.advance(jobs - jobs/2)
		})
	}
}
