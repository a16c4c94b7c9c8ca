//go:build blackbox

package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cmd/rondo/dev"
	"github.com/rondokv/rondo/test/harness"
)

// testCluster is a cluster of real processes on free ports, with the layout of rondo dev.
type testCluster struct {
	*dev.Cluster
	running []*exec.Cmd
}

// newCluster prepares n nodes and starts none.
func newCluster(t *testing.T, n int, args ...string) *testCluster {
	t.Helper()
	c, err := dev.NewCluster(t.Context(), dev.Options{Nodes: n, Replicas: 3}, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.ReleasePorts)
	c.SetCommands(rondo(), append([]string{"--cache.rows", "1mb", "--cache.blocks", "8mb", "--partition.slots", "1024"}, args...))
	return &testCluster{Cluster: c, running: make([]*exec.Cmd, n)}
}

// start starts node i, with further arguments.
func (c *testCluster) start(t *testing.T, i int, args ...string) {
	t.Helper()
	log, err := os.OpenFile(c.Nodes[i].Log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(c.Nodes[i].Command[0], append(c.Nodes[i].Command[1:], args...)...)
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	_ = log.Close() // the process has its own
	c.running[i] = cmd
	t.Cleanup(func() {
		if cmd.ProcessState == nil {
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
		}
	})
}

// end waits until node i has ended.
func (c *testCluster) end(t *testing.T, i int) (code int, log string) {
	t.Helper()
	late := time.AfterFunc(patience, func() { _ = c.running[i].Process.Kill() })
	defer late.Stop()
	_ = c.running[i].Wait() // the process state has the result
	return c.running[i].ProcessState.ExitCode(), c.log(t, i)
}

func (c *testCluster) log(t *testing.T, i int) string {
	t.Helper()
	b, err := os.ReadFile(c.Nodes[i].Log)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// eventually repeats f until it returns no error.
func eventually(t *testing.T, f func() error) {
	t.Helper()
	harness.Eventually(t, patience, "no error", f)
}

// ready waits until node i takes clients.
func (c *testCluster) ready(t *testing.T, i int) {
	t.Helper()
	eventually(t, func() error {
		_, err := adminapi.Client{Addr: c.Nodes[i].Admin}.Get(t.Context(), "/readyz")
		if err != nil {
			return fmt.Errorf("node %d: %w\n%s", i+1, err, c.log(t, i))
		}
		return nil
	})
}

// say is sayAll, but returns only the first line of the reply, or the text of a bulk string.
func say(t *testing.T, addr, command string) string {
	t.Helper()
	lines := strings.Split(sayAll(t, addr, command), "\r\n")
	if strings.HasPrefix(lines[0], "$") && len(lines) > 1 && lines[0] != "$-1" {
		return lines[1]
	}
	return lines[0]
}

func (c *testCluster) ringHash(t *testing.T, i int) string {
	t.Helper()
	b, err := adminapi.Client{Addr: c.Nodes[i].Admin}.Get(t.Context(), "/admin/ring")
	if err != nil {
		t.Fatal(err)
	}
	var p adminapi.Ring
	if err := json.Unmarshal(b, &p); err != nil {
		t.Fatal(err)
	}
	return p.Hash
}

// stop stops node i in order.
func (c *testCluster) stop(t *testing.T, i int) {
	t.Helper()
	if err := c.running[i].Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if code, log := c.end(t, i); code != 0 {
		t.Errorf("node %d ended with %d:\n%s", i+1, code, log)
	}
}

func expect(got, want string) error {
	if !strings.HasPrefix(got, want) {
		return fmt.Errorf("%q; want %q", got, want)
	}
	return nil
}

func listNodes(t *testing.T, admin string) (p adminapi.NodeList) {
	t.Helper()
	code, out, errs := command(t, nil, "admin", "node", "list", "--addr", admin, "--json")
	if code != 0 {
		t.Fatal(errs)
	}
	if err := json.Unmarshal([]byte(out), &p); err != nil {
		t.Fatal(err)
	}
	if code, out, errs := command(t, nil, "admin", "node", "list", "--addr", admin); code != 0 || !strings.Contains(out, p.Self) {
		t.Errorf("node list: %s%s", out, errs)
	}
	return p
}

func withoutFlag(args []string, flag string) []string {
	var out []string
	for i := 0; i < len(args); i++ {
		if args[i] == flag {
			i++
			continue
		}
		out = append(out, args[i])
	}
	return out
}
