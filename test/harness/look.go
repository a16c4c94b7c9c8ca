package harness

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/internal/proc"
)

// lookWithin bounds a question to a node's admin HTTP, or a command that asks one.
const lookWithin = 10 * time.Second

// Run runs rondo with some arguments, as an operator does who has a terminal on the node's machine, and returns what it printed.
// The node's admin address is added.
func (n *Node) Run(args ...string) ([]byte, error) { return n.RunWithin(6*lookWithin, args...) }

// RunWithin is like Run, for a command that may take longer.
func (n *Node) RunWithin(limit time.Duration, args ...string) ([]byte, error) {
	argv := slices.Concat(n.enter, []string{n.Options.Binary}, args, []string{"--addr", loopback(n.port + proc.AdminDistance)})
	cmd := exec.Command(argv[0], argv[1:]...)
	var out, complaint bytes.Buffer
	cmd.Env, cmd.Stdout, cmd.Stderr = cleanEnvironment(), &out, &complaint
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	late := time.AfterFunc(limit, func() { _ = cmd.Process.Kill() }) // Wait tells
	defer late.Stop()
	if err := cmd.Wait(); err != nil {
		return out.Bytes(), fmt.Errorf("rondo %s: %w: %s", strings.Join(args, " "), err, bytes.TrimSpace(complaint.Bytes()))
	}
	return out.Bytes(), nil
}

// Page gets a page of the node's admin HTTP.
func (n *Node) Page(path string) ([]byte, error) {
	client := http.Client{Timeout: lookWithin}
	reply, err := client.Get("http://" + n.Admin + path)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(reply.Body)
	if err := errors.Join(err, reply.Body.Close()); err != nil {
		return nil, err
	}
	if reply.StatusCode != http.StatusOK {
		return body, fmt.Errorf("%s: %s: %s", path, reply.Status, bytes.TrimSpace(body))
	}
	return body, nil
}

// Status returns the ring as the node sees it. The node asks all other nodes for it.
func (n *Node) Status() (*adminapi.Ring, error) {
	page, err := n.Page("/admin/ring")
	if err != nil {
		return nil, err
	}
	status := new(adminapi.Ring)
	return status, json.Unmarshal(page, status)
}

// Logged returns how often the node's log has a text.
func (n *Node) Logged(text string) int {
	n.t.Helper()
	log, err := os.ReadFile(n.Log)
	Must(n.t, err)
	return strings.Count(string(log), text)
}

// AwaitLog waits until the node's log has a text.
func (n *Node) AwaitLog(text string) {
	n.t.Helper()
	Until(n.t, Patience, fmt.Sprintf("%s logs %q", n, text), func() bool { return n.Logged(text) > 0 })
}

// Metric reads one of the node's metrics: the sum of those whose labels contain a text.
func (n *Node) Metric(name, label string) (sum float64, err error) {
	page, err := n.Page("/metrics")
	if err != nil {
		return 0, err
	}
	lines := bufio.NewScanner(bytes.NewReader(page))
	for lines.Scan() {
		key, value, ok := strings.Cut(lines.Text(), " ")
		family, labels, _ := strings.Cut(key, "{")
		if !ok || family != name || !strings.Contains(labels, label) {
			continue
		}
		v, err := strconv.ParseFloat(value, 64)
		if err != nil {
			return 0, fmt.Errorf("%s: %w", lines.Text(), err)
		}
		sum += v
	}
	return sum, lines.Err()
}

// CPU is the time that the node's process has had of processors, in user and kernel mode. Where the system does not tell, 0.
func (n *Node) CPU() time.Duration { return processCPU(n.PID()) }

// CPU is as that of a Node.
func (r *Redis) CPU() time.Duration { return processCPU(r.PID()) }

func processCPU(pid int) time.Duration {
	c, err := proc.CPU(pid)
	if err != nil {
		return 0
	}
	return c.User + c.System
}
