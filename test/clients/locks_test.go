//go:build blackbox

package clients

import (
	"context"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

// TestLocks runs locks and a limiter whose scripts use keys without hash tags: on a standalone node, on a default ring,
// and there while a node dies.
func TestLocks(t *testing.T) {
	if testing.Short() {
		t.Skip("make clients runs it")
	}
	node := harness.Tool(t, "node")
	harness.Tool(t, "npm")
	dir, err := modulesOf("testdata/locks", t.TempDir())()
	if err != nil {
		t.Fatal(err)
	}
	lock, err := filepath.Abs("testdata/lock.py")
	if err != nil {
		t.Fatal(err)
	}
	programs := []struct {
		name string
		argv []string
	}{
		{"redis-py Lock", []string{testenv.Python(t), lock, "HOST", "PORT", "1"}},
		{"rate-limiter-flexible", []string{node, "run.js", "limiter", "HOST", "PORT", "2"}},
		// The suite of its makers. What else is in it uses database 0.
		{"redlock", []string{node, "--require", "./port.js", "node_modules/.bin/_mocha", "--exit", "-R", "dot", "-g", "multi-server", "node_modules/redlock/test.js"}},
	}
	for _, at := range []string{"node", "ring", "ring, a node dies"} {
		t.Run(at, func(t *testing.T) {
			var addr string
			var ring *harness.Ring
			if at == "node" {
				addr = harness.StartRondo(t, harness.Options{}).Clients
			} else {
				ring = harness.StartRing(t, 3, harness.Options{})
				addr = ring.Nodes[0].Forward
			}
			host, port := harness.HostPort(t, addr)
			for i, p := range programs {
				dies := at == "ring, a node dies"
				if dies && p.name == "redlock" {
					continue // its tests want an answer each time
				}
				ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
				argv := strings.Split(strings.NewReplacer("HOST", host, "PORT", strconv.Itoa(port)).Replace(strings.Join(p.argv, "\x00")), "\x00")
				cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
				cmd.Dir, cmd.Env = dir, append(cmd.Environ(), "REDIS_AT="+addr)
				killed := make(chan struct{})
				var victim *harness.Node
				if dies {
					victim = ring.Nodes[1+i%2] // not that of the clients
					time.AfterFunc(700*time.Millisecond, func() { victim.Kill(); close(killed) })
				}
				out, err := cmd.CombinedOutput()
				cancel()
				text := strings.Join(strings.Fields(string(out)), " ")
				if err != nil {
					t.Errorf("%s: %v: %.3000s", p.name, err, out)
				}
				t.Logf("%s: %s", p.name, text[max(0, len(text)-200):])
				if dies {
					<-killed
					victim.Start()
					ring.AwaitWhole(t, victim)
				}
			}
		})
	}
}
