//go:build blackbox

package clients

import (
	"context"
	"os/exec"
	"strconv"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

// TestFrameworks has caches, session stores and settings do what applications do with them, on the default port of a node that is alone.
// They know one Redis: keys of any slots at once, databases, transactions.
func TestFrameworks(t *testing.T) {
	node := newModules(t.TempDir())
	rondo := harness.StartRondo(t, harness.Options{})
	for _, f := range []struct {
		name string
		argv func(*testing.T) []string
	}{
		{"django", pythonFramework},
		{"cachelib", pythonFramework},
		{"dogpile", pythonFramework},
		{"dynaconf", pythonFramework},
		{"cache-manager", nodeFramework(node)},
		{"connect-redis", nodeFramework(node)},
	} {
		t.Run(f.name, func(t *testing.T) {
			argv := f.argv(t)
			ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
			defer cancel()
			host, port := harness.HostPort(t, rondo.Clients)
			cmd := exec.CommandContext(ctx, argv[0], append(argv[1:], f.name, host, strconv.Itoa(port), "of-"+f.name)...)
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
}

func pythonFramework(t *testing.T) []string {
	return []string{testenv.Python(t), "testdata/framework.py"}
}

func nodeFramework(m modules) func(*testing.T) []string {
	return func(t *testing.T) []string {
		node := harness.Tool(t, "node")
		harness.Tool(t, "npm")
		dir, err := m()
		if err != nil {
			t.Fatal(err)
		}
		return []string{node, dir + "/framework.js"}
	}
}
