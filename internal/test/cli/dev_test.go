//go:build blackbox

package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/rondokv/rondo/internal/dev"
)

// startDev starts rondo dev and waits for its line of JSON.
func startDev(t *testing.T, errs *bytes.Buffer, args ...string) (*exec.Cmd, dev.Cluster) {
	t.Helper()
	cmd := exec.Command(rondo(), append([]string{"dev", "--json", "--arg=--partition.slots=1024"}, args...)...)
	cmd.Stderr = errs
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var c dev.Cluster
	if err := json.NewDecoder(stdout).Decode(&c); err != nil {
		t.Fatalf("%v: %s", err, errs)
	}
	return cmd, c
}

// gone returns nil if no node of c accepts connections.
func gone(c dev.Cluster) error {
	for _, n := range c.Nodes {
		if conn, err := net.Dial("tcp", n.Clients); err == nil {
			_ = conn.Close()
			return fmt.Errorf("node %d is still there", n.Number)
		}
	}
	return nil
}

// rondo dev works for scripts: it prints one line of JSON, stops all nodes at the end, and starts the same cluster again from its
// directory.
func TestDev(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "dev")
	var first dev.Cluster
	for round := range 2 {
		var errs bytes.Buffer
		cmd, c := startDev(t, &errs, "--nodes", "3", "--replicas", "2", "--dir", dir, "--port", "0")
		if len(c.Nodes) != 3 || c.Replicas != 2 {
			t.Fatalf("%+v", c)
		}
		if round == 0 {
			first = c
			eventually(t, func() error { return expect(say(t, c.Nodes[0].Forward, "SET hello world"), "+OK") })
		} else if c.Nodes[2].Clients != first.Nodes[2].Clients {
			t.Errorf("other addresses: %+v, %+v", first, c)
		}
		eventually(t, func() error { return expect(say(t, c.Nodes[2].Forward, "GET hello"), "world") })
		eventually(t, func() error { return expect(say(t, c.Nodes[1].Sentinel, "SENTINEL CKQUORUM mymaster"), "+OK 3 usable") })
		if err := cmd.Process.Signal(os.Interrupt); err != nil {
			t.Fatal(err)
		}
		if err := cmd.Wait(); err != nil {
			t.Fatalf("%v: %s", err, &errs)
		}
		if err := gone(c); err != nil {
			t.Error(err)
		}
	}
	code, _, errs := command(t, nil, "dev", "--nodes", "4", "--dir", dir)
	if code != 1 || !strings.Contains(errs, "holds a cluster of 3 nodes, not 4") {
		t.Errorf("exit status %d: %s", code, errs)
	}
}

// If rondo dev is killed its nodes stop too, on systems whose kernel can do that.
func TestDevKilled(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("nothing ends the children of a killed process here")
	}
	var errs bytes.Buffer
	cmd, c := startDev(t, &errs, "--nodes", "3", "--dir", filepath.Join(t.TempDir(), "dev"), "--port", "0")
	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait() // it was killed
	eventually(t, func() error { return gone(c) })
}
