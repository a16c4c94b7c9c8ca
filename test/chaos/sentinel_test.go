//go:build blackbox

package chaos

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// sentinelFault happens to the server that the clients use.
type sentinelFault struct {
	name       string
	begin, end func(s *sentinelSystem, host int)
}

func sentinelFaults() []sentinelFault {
	signal := func(sig syscall.Signal) func(*sentinelSystem, int) {
		return func(s *sentinelSystem, i int) { s.signal(i, sig) }
	}
	return []sentinelFault{
		{"killed", signal(syscall.SIGKILL), func(s *sentinelSystem, i int) { s.restart(i) }},
		{"paused", signal(syscall.SIGSTOP), signal(syscall.SIGCONT)},
		{"cut off", func(s *sentinelSystem, i int) {
			s.heal = s.net.Cut(s.hosts[i:i+1], slices.Concat(s.hosts[:i], s.hosts[i+1:]))
		}, func(s *sentinelSystem, _ int) { s.heal() }},
		{"restarted", func(s *sentinelSystem, i int) {
			s.signal(i, syscall.SIGTERM)
			s.restart(i)
		}, func(*sentinelSystem, int) {}},
	}
}

// A fault lasts for sentinelFaultTime, and then until all clients work, but at most for sentinelPatience more.
const (
	sentinelFaultTime = 5 * time.Second
	sentinelPatience  = 20 * time.Second
)

// TestSentinel runs five client libraries through Sentinel while their own node fails, beside Redis with three Sentinels. Rondo's
// clients must work again while the fault lasts.
func TestSentinel(t *testing.T) {
	if os.Getenv("SENTINEL_TRIALS") == "" {
		t.Skip("a long test: set SENTINEL_TRIALS=5")
	}
	c := newScene(t, 3, "--sentinel", "0.0.0.0:26379")
	systems := []*sentinelSystem{rondoSystem(c), redisSystem(c)}
	c.net.UseOneAddress()
	for _, s := range systems {
		s.awaitSteady(t)
		s.clients = startSentinelClients(t, c.dir, s.addresses())
	}
	pauses := []sentinelPauses{{}, {}}
	t.Cleanup(func() { t.Log(pauses[0].beside(pauses[1], systems[0].clients)) })
	for i, s := range systems {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			for range harness.Number(t, "SENTINEL_TRIALS", 5, 1) {
				for _, f := range sentinelFaults() {
					s.trial(t, f, pauses[i])
				}
			}
		})
	}
}

func (s *sentinelSystem) trial(t *testing.T, f sentinelFault, pauses sentinelPauses) {
	master := s.awaitSteady(t)
	for _, c := range s.clients {
		c.takePause()
	}
	f.begin(s, master)
	<-time.After(sentinelFaultTime)
	stuck := s.stuckAfter(sentinelPatience)
	if f.name == "paused" { // Celery awaits the reply to BRPOP without a timeout, with Redis too. It must work after the pause.
		stuck = slices.DeleteFunc(stuck, func(name string) bool { return name == "Celery" })
	}
	f.end(s, master)
	if now := s.awaitSteady(t); s.name == "Rondo" && (len(stuck) > 0 || now == master) {
		t.Errorf("node %d %s: the Sentinels name node %d; clients without work during the fault: %v", master+1, f.name, now+1, stuck)
	}
	var line []string
	for _, c := range s.clients {
		pause, key := c.takePause(), [2]string{c.name, f.name}
		pauses[key] = max(pauses[key], pause)
		line = append(line, fmt.Sprintf("%s %.1f s", c.name, pause.Seconds()))
	}
	t.Logf("%s %s: %s", s.name, f.name, strings.Join(line, ", "))
}

// stuckAfter waits until each client has finished a job, and returns the clients that have not.
func (s *sentinelSystem) stuckAfter(limit time.Duration) (stuck []string) {
	began := time.Now()
	for _, c := range s.clients {
		for !c.workedSince(began) && time.Since(began) < limit {
			<-time.After(50 * time.Millisecond)
		}
		if !c.workedSince(began) {
			stuck = append(stuck, c.name)
		}
	}
	return stuck
}

// awaitSteady waits until all servers are in sync and all clients work, and returns the master.
func (s *sentinelSystem) awaitSteady(t *testing.T) int {
	const limit = 3 * time.Minute // longer than the hold-down of a node that fails often
	for began := time.Now(); time.Since(began) < limit; <-time.After(200 * time.Millisecond) {
		if master := s.master(); master >= 0 && s.synced(master) {
			s.reviveRedisClients(t)
			if stuck := s.stuckAfter(readyWithin); len(stuck) > 0 {
				t.Fatalf("%s is in sync, but these clients do no work: %v", s.name, stuck)
			}
			return master
		}
	}
	t.Fatalf("the Sentinels of %s do not agree after %v", s.name, limit)
	return -1
}

// reviveRedisClients restarts the clients that a failover of Redis has stopped for good, so that the comparison can go on.
func (s *sentinelSystem) reviveRedisClients(t *testing.T) {
	if s.name != "Redis" {
		return
	}
	stuck := s.stuckAfter(sentinelPatience)
	for _, c := range s.clients {
		if slices.Contains(stuck, c.name) {
			t.Logf("%s does no work with Redis, and is restarted", c.name)
			for _, restart := range c.restart {
				restart()
			}
		}
	}
}

// sentinelPauses are the longest pauses by client and fault.
type sentinelPauses map[[2]string]time.Duration

func (p sentinelPauses) beside(redis sentinelPauses, clients []*sentinelClient) string {
	table := "the longest pause in seconds, Rondo / Redis:\n| Client |"
	for _, f := range sentinelFaults() {
		table += " Node " + f.name + " |"
	}
	table += "\n|---|---|---|---|---|"
	for _, c := range clients {
		table += "\n| " + c.name + " |"
		for _, f := range sentinelFaults() {
			key := [2]string{c.name, f.name}
			table += fmt.Sprintf(" %.1f / %.1f |", p[key].Seconds(), redis[key].Seconds())
		}
	}
	return table
}
