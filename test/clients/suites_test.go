//go:build blackbox

package clients

import (
	"context"
	"os"
	"os/exec"
	"strconv"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// TestSuites runs the test suites of libraries that live on hashes and sets, as their makers wrote them, on the default port of a node that
// is alone and on the forwarding port of a ring. BLACKBOX_SUBJECT=redis puts a redis-server in their place, which shows what is wrong with
// the suites.
func TestSuites(t *testing.T) {
	node := harness.Tool(t, "node")
	harness.Tool(t, "npm")
	dir, err := modulesOf("testdata/suites", t.TempDir())()
	if err != nil {
		t.Fatal(err)
	}
	for _, at := range suiteSubjects() {
		t.Run(at.name, func(t *testing.T) {
			host, port := harness.HostPort(t, at.start(t))
			for _, library := range []string{"acl", "express-redis-cache", "launchdarkly"} {
				t.Run(library, func(t *testing.T) {
					runSuite(t, node, dir+"/suite.js", library, host, strconv.Itoa(port), library)
				})
			}
		})
	}
}

// runSuite runs a program that tells by its exit status whether it passed.
func runSuite(t *testing.T, argv ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.WaitDelay = 5 * time.Second // its children may hold the output open
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Error(err)
	}
	t.Logf("%s", out)
}

// suiteSubject is a server.
type suiteSubject struct {
	name  string
	start func(*testing.T) (addr string)
}

func suiteSubjects() []suiteSubject {
	if os.Getenv("BLACKBOX_SUBJECT") == "redis" {
		return []suiteSubject{{name: "redis", start: func(t *testing.T) string { return harness.StartRedis(t).Addr }}}
	}
	return []suiteSubject{
		{name: "node", start: func(t *testing.T) string { return harness.StartRondo(t, harness.Options{}).Clients }},
		{name: "ring", start: func(t *testing.T) string { return harness.StartRing(t, 3, harness.Options{}).Nodes[0].Forward }},
	}
}
