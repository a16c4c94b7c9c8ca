//go:build blackbox

package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testcert"
)

// socketPath returns a path that is short enough for a socket, which that of t.TempDir may not be.
func socketPath(t *testing.T) string {
	dir, err := os.MkdirTemp("/tmp", "rondo")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return filepath.Join(dir, "s")
}

func wantInReply(t *testing.T, c *harness.Conn, want string, command ...string) {
	t.Helper()
	if got := c.Do(command...); !strings.Contains(got, want) {
		t.Fatalf("%.40q = %.400q; want %.100q", command, got, want)
	}
}

func TestUnixSocket(t *testing.T) {
	t.Parallel()
	path := socketPath(t)
	cert, key, _ := testcert.SelfSigned(t)
	n := harness.StartRondo(t, harness.Options{Flags: []string{"--unixsocket", path, "--unixsocketperm", "770", "--partition.slots", "1024",
		"--tls.cert", cert, "--tls.key", key}})
	c, monitor, blocked := harness.Dial(t, path), harness.Dial(t, path), harness.Dial(t, path)
	wantInReply(t, c, fmt.Sprintf(" addr=%s:0 laddr=%[1]s:0 ", path), "CLIENT", "INFO")
	wantInReply(t, c, " flags=U ", "CLIENT", "INFO")
	wantInReply(t, c, path, "CONFIG", "GET", "unixsocket")
	wantInReply(t, c, "\r\n770\r\n", "CONFIG", "GET", "unixsocketperm")
	long := strings.Repeat("x", 1<<20)
	wantInReply(t, c, long, "ECHO", long)
	wantInReply(t, monitor, "+OK", "MONITOR")
	wantInReply(t, c, "+OK", "SET", "k", "v")
	if line, err := monitor.Receive(); !strings.Contains(string(line), "[0 unix:"+path+"]") {
		t.Errorf("MONITOR: %q, %v", line, err)
	}

	// A blocked client that has left must not take an element.
	awaitBlocked := func(count int) {
		for deadline := time.Now().Add(time.Minute); !strings.Contains(c.Do("INFO", "clients"), fmt.Sprint("blocked_clients:", count)); {
			if now := <-time.After(10 * time.Millisecond); now.After(deadline) {
				t.Fatalf("never %d blocked clients", count)
			}
		}
	}
	if err := blocked.Send(harness.AppendCommand(nil, "BLPOP", "jobs", "0")); err != nil {
		t.Fatal(err)
	}
	awaitBlocked(1)
	_ = blocked.Close()
	awaitBlocked(0)

	n.Kill()
	n.StartWith("--requirepass", "secret")
	c = harness.Dial(t, path)
	wantInReply(t, c, "NOAUTH", "GET", "k")
	wantInReply(t, c, "+OK", "AUTH", "secret")
	wantInReply(t, c, "\r\nv\r\n", "GET", "k")
	n.Stop()
	if _, err := os.Lstat(path); err == nil {
		t.Error("the socket is left after a stop")
	}
}

func TestUnixSocketForwardsInACluster(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED: it starts a cluster")
	}
	ring := harness.StartRing(t, 3, harness.Options{Flags: []string{"--replicas", "1", "--partition.slots", "1024"}})
	n, path := ring.Nodes[0], socketPath(t)
	n.Stop()
	n.StartWith("--unixsocket", path)
	ring.AwaitWhole(t, n)
	c := harness.Dial(t, path)
	for i := range 30 {
		wantInReply(t, c, "+OK", "SET", fmt.Sprint(i), "v")
	}
	wantInReply(t, c, ":30\r\n", "DBSIZE")
	wantInReply(t, c, "-ERR", "CLUSTER", "SLOTS")
}
