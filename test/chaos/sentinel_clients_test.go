//go:build blackbox

package chaos

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/internal/proc"
	"github.com/rondokv/rondo/test/testenv"
)

// sentinelClient is an application that finds its server through Sentinels. It records the pauses between its finished jobs.
type sentinelClient struct {
	name    string
	restart []func() // one for each of its processes

	mu      sync.Mutex
	last    time.Time
	longest time.Duration
}

// Write takes the application's output.
func (c *sentinelClient) Write(out []byte) (int, error) {
	if bytes.Contains(out, []byte("done\n")) {
		c.finished()
	}
	return len(out), nil
}

func (c *sentinelClient) finished() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.longest, c.last = max(c.longest, time.Since(c.last)), time.Now()
}

func (c *sentinelClient) workedSince(at time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last.After(at)
}

// takePause returns the longest pause since the last call, including a pause under way.
func (c *sentinelClient) takePause() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	pause := max(c.longest, time.Since(c.last))
	c.longest = 0
	return pause
}

// startSentinelClients starts all applications. hosts have Sentinels, and dir gets the logs.
func startSentinelClients(t *testing.T, dir string, hosts []string) (all []*sentinelClient) {
	python := testenv.Python(t) + " -B "
	for _, app := range [][]string{
		{"Sidekiq", "sidekiq -c 2 -r ./sidekiq_app.rb"},
		{"Celery", python + "-m celery --quiet -A celery_app worker -c 1", python + "celery_app.py"},
		{"BullMQ", "node bullmq_app.js"},
		{"redis-py", python + "redispy_app.py"},
	} {
		c := &sentinelClient{name: app[0]}
		for _, line := range app[1:] {
			var p *proc.Process
			start := func() {
				argv := strings.Fields(line)
				cmd := exec.Command(argv[0], argv[1:]...)
				cmd.Dir, cmd.Stdout, cmd.Env = "testdata/sentinel", c, append(os.Environ(), "SENTINELS="+strings.Join(hosts, " "))
				p = startInGroup(t, cmd, filepath.Join(dir, c.name+"-"+hosts[0]+".log"))
			}
			start()
			c.restart = append(c.restart, func() {
				killGroup(p)
				start()
			})
		}
		all = append(all, c)
	}
	return append(all, startFailoverClient(t, hosts))
}

// startInGroup starts a process that ends with the test, together with its children.
func startInGroup(t *testing.T, cmd *exec.Cmd, log string) *proc.Process {
	p, err := proc.Start(cmd, proc.Options{Log: log, OwnGroup: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { killGroup(p) })
	return p
}

func killGroup(p *proc.Process) {
	if !p.Exited() {
		_ = syscall.Kill(-p.PID(), syscall.SIGKILL) // it may have ended just now
		<-p.Done()
	}
}

func startFailoverClient(t *testing.T, hosts []string) *sentinelClient {
	o := &redis.FailoverOptions{MasterName: "mymaster", ReadTimeout: 2 * time.Second}
	for _, host := range hosts {
		o.SentinelAddrs = append(o.SentinelAddrs, host+":26379")
	}
	c, master := &sentinelClient{name: "go-redis"}, redis.NewFailoverClient(o)
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		defer master.Close()
		for ; t.Context().Err() == nil; <-time.After(100 * time.Millisecond) {
			if err := master.Incr(t.Context(), c.name).Err(); err == nil {
				c.finished()
			}
		}
	})
	return c
}
