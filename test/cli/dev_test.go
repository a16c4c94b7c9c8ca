//go:build blackbox

package cli

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rondokv/rondo/cmd/rondo/dev"
	"github.com/rondokv/rondo/test/harness"
)

// startDev starts rondo dev and waits for its line of JSON.
func startDev(t *testing.T, errs *bytes.Buffer, args ...string) (*exec.Cmd, dev.Cluster) {
	t.Helper()
	return startDevWith(t, nil, errs, args...)
}

func startDevWith(t *testing.T, in io.Reader, errs io.Writer, args ...string) (*exec.Cmd, dev.Cluster) {
	t.Helper()
	cmd := exec.Command(rondo(), append([]string{"dev", "--json", "--arg=--partition.slots=1024"}, args...)...)
	cmd.Stdin, cmd.Stderr = in, errs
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

// threePorts reserves three consecutive client ports, and returns the first.
func threePorts(t *testing.T) string {
	reserved := map[int]bool{}
	for {
		reserved[harness.ReservePort(t)] = true
		for port := range reserved {
			if reserved[port+1] && reserved[port+2] {
				return fmt.Sprint(port)
			}
		}
	}
}

// rondo dev works for scripts: it prints one line of JSON, stops all nodes at the end, and starts the same cluster again from its
// directory.
func TestDev(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "dev")
	port := threePorts(t) // the ports must stay free between the two runs
	var first dev.Cluster
	for round := range 2 {
		var errs bytes.Buffer
		cmd, c := startDev(t, &errs, "--nodes", "3", "--replicas", "2", "--dir", dir, "--port", port)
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

// devSession is a rondo dev at which a test types.
type devSession struct {
	dev.Cluster
	t                *testing.T
	cmd              *exec.Cmd
	keyboard, screen *os.File
	lines            *bufio.Scanner
}

func newDevSession(t *testing.T, args ...string) *devSession {
	t.Helper()
	pipe := func() (r, w *os.File) {
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _, _ = r.Close(), w.Close() })
		return r, w
	}
	in, keyboard := pipe()
	screen, errs := pipe()
	s := &devSession{t: t, keyboard: keyboard, screen: screen, lines: bufio.NewScanner(screen)}
	s.cmd, s.Cluster = startDevWith(t, in, errs, append(args, "--port", "0")...)
	t.Cleanup(s.interrupt)
	return s
}

func (s *devSession) enter(line string) {
	s.t.Helper()
	if _, err := fmt.Fprintln(s.keyboard, line); err != nil {
		s.t.Fatal(err)
	}
}

// shows checks that the next lines match the patterns.
func (s *devSession) shows(patterns ...string) {
	s.t.Helper()
	if err := s.screen.SetReadDeadline(time.Now().Add(2 * time.Minute)); err != nil {
		s.t.Fatal(err)
	}
	for _, pattern := range patterns {
		if !s.lines.Scan() || !regexp.MustCompile(pattern).MatchString(s.lines.Text()) {
			s.t.Fatalf("read %q, %v; want %q", s.lines.Text(), s.lines.Err(), pattern)
		}
	}
}

func (s *devSession) interrupt() {
	if s.cmd.ProcessState != nil {
		return
	}
	if err := errors.Join(s.cmd.Process.Signal(os.Interrupt), s.cmd.Wait(), gone(s.Cluster)); err != nil {
		s.t.Error(err)
	}
}

// The demo runs three times: undisturbed, with two damaged writes, and until Ctrl-C. Only the user's key remains.
func TestDevFailover(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := newDevSession(t, "--dir", dir)
	addr := s.Nodes[0].Forward
	replies := func(command, want string) {
		t.Helper()
		eventually(t, func() error { return expect(sayAll(t, addr, command), want) })
	}
	const onlyMine = "*1\r\n$4\r\nmine"
	replies("SET mine 1", "+OK")
	s.enter("failover")
	s.shows("^A client writes", "^Killed node3")
	if err := syscall.Kill(s.Nodes[2].PID, 0); err == nil {
		t.Error("node3 is still running")
	}
	s.shows("^Restarted node3", "is healthy", `^[1-9]\d* writes acknowledged, 0 missing`, "^Deleted")
	replies("KEYS *", onlyMine)

	s.enter("failover")
	s.shows("^A client writes")
	var prefix string
	eventually(t, func() error { // key 2 is written after keys 0 and 1 are acknowledged
		prefix = regexp.MustCompile(`rondo-dev:\w+:`).FindString(sayAll(t, addr, "KEYS rondo-dev:*:2"))
		return expect(prefix, "rondo-dev:")
	})
	replies("DEL "+prefix+"0", ":")
	replies("SET "+prefix+"1 wrong", "+OK")
	s.shows("^Killed node2", "^Restarted", "is healthy", "acknowledged, 2 missing", "^failover: .* missing, such as "+prefix+"0$")

	s.enter("failover")
	s.shows("^A client writes", "^Killed")
	s.interrupt()
	s = newDevSession(t, "--dir", dir)
	replies("KEYS *", onlyMine)

	if err := syscall.Kill(s.Nodes[1].PID, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	s.shows("^node 2 ended")
	s.enter("failover")
	s.shows("^failover: node2 is down")
	s.enter("")
	s.shows("^node 2 runs again")
}

// The demo reports a node that dies meanwhile, and does not wait for that node.
func TestDevFailoverNoticesAnotherDeath(t *testing.T) {
	t.Parallel()
	s := newDevSession(t)
	s.enter("failvoer")
	s.shows(`^"failvoer" is not a command`)
	s.enter(" Failover\r")
	s.shows("^A client writes", "^Killed node3")
	if err := syscall.Kill(s.Nodes[1].PID, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	s.shows("^Restarted node3", `^failover: node 2 ended \(signal: killed\)$`)
	s.enter("")
	s.shows("^node 2 runs again")
}

func TestDevFailoverNeedsMajority(t *testing.T) {
	t.Parallel()
	for flag, want := range map[string]string{"--nodes=1": "1 replica", "--nodes=2": "2 replicas", "--replicas=1": "1 replica"} {
		t.Run(flag, func(t *testing.T) {
			s := newDevSession(t, flag)
			s.enter("failover")
			s.shows("^failover: each key has only " + want + ",")
		})
	}
}
