//go:build blackbox

package clients

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

// TestQueueLibraries runs two queues and two leaderboards that live on lists and sorted sets, on the servers of TestSuites.
// Only RQ needs a script.
func TestQueueLibraries(t *testing.T) {
	if testing.Short() {
		t.Skip("make clients runs it")
	}
	node := harness.Tool(t, "node")
	harness.Tool(t, "npm")
	python := testenv.Python(t)
	// npm takes as long as the rest, so it runs while the servers start and RQ works.
	dir := t.TempDir()
	install := modulesOf("testdata/suites", dir)
	var npm sync.WaitGroup
	npm.Go(func() { _, _ = install() }) // those who need it get the error
	t.Cleanup(npm.Wait)
	libraries := []struct {
		name     string
		argv     []string
		commands []string // some of those that it lives on
	}{
		{"rq", []string{python, "-B", "testdata/jobs.py"}, []string{"rpush", "blpop", "watch", "zrangebyscore", "xadd", "xrevrange", "evalsha"}},
		{"leaderboard", []string{node, dir + "/suite.js", "leaderboard"}, []string{"zadd", "zincrby", "zrevrank"}},
		{"agoragames-leaderboard", []string{node, dir + "/suite.js", "agoragames-leaderboard"}, []string{"exec", "zunionstore", "zinterstore"}},
		{"coffee-resque", []string{node, dir + "/resque.js"}, []string{"rpush", "lpop"}},
	}
	script := regexp.MustCompile(`cmdstat_(eval|fcall|script|function)\S*`)
	for _, at := range suiteSubjects() {
		t.Run(at.name, func(t *testing.T) {
			t.Parallel()
			addr := at.start(t)
			host, port := harness.HostPort(t, addr)
			for _, l := range libraries {
				t.Run(l.name, func(t *testing.T) {
					if l.argv[0] == node {
						if _, err := install(); err != nil {
							t.Fatal(err)
						}
					}
					conn := harness.Dial(t, addr)
					if reply := conn.Do("CONFIG", "RESETSTAT"); reply != "+OK\r\n" {
						t.Fatalf("CONFIG RESETSTAT: %q", reply)
					}
					runSuite(t, append(slices.Clone(l.argv), host, strconv.Itoa(port))...)
					stats := conn.Do("INFO", "commandstats")
					if ran := script.FindAllString(stats, -1); ran != nil && !slices.Contains(l.commands, "evalsha") {
						t.Errorf("scripts were used: %v", ran)
					}
					// Counters that missed the library would show no script either.
					for _, name := range l.commands {
						if !strings.Contains(stats, "cmdstat_"+name+":") {
							t.Errorf("%s was not counted:\n%s", name, stats)
						}
					}
				})
			}
		})
	}
}
