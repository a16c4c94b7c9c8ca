package bench

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/rondokv/rondo/bench/proc"
)

// system is several server processes that hold the same keys between them: a Rondo cluster, or a Redis primary with its
// replicas. What an operation costs is what all of them spend.
type system struct {
	name    string
	version string
	nodes   []systemNode
	entry   string // address to ask, and all load where there are no slots
	levels  bool   // connections take CONSISTENCY, and the load goes by CLUSTER SLOTS
	stop    func() error
	revive  func() error // starts nodes that have ended again; nil where there is no such thing
}

// systemNode is one process of a system.
type systemNode struct {
	addr  string
	pid   int
	dir   string // its data
	admin string // where its CPU profile is to be had; empty = nowhere
}

// end stops all processes and removes their data. Their logs stay, for the caller to keep or remove.
func (s *system) end() error {
	err := s.stop()
	for _, n := range s.nodes {
		err = errors.Join(err, os.RemoveAll(n.dir))
	}
	return err
}

// pids are the processes of some nodes.
func pids(nodes []systemNode) (all []int) {
	for _, n := range nodes {
		all = append(all, n.pid)
	}
	return all
}

// metered runs a load and adds what it cost all processes together.
func (s *system) metered(run func() (Sample, error)) (Sample, error) {
	before, err := s.calls()
	if err != nil {
		return Sample{}, err
	}
	sample, err := metered(run, pids(s.nodes)...)
	after, cerr := s.calls()
	sample.CallsPerOp = float64(after-before) / float64(max(sample.Operations, 1))
	return sample, errors.Join(err, cerr)
}

// calls is how often all processes together have called the kernel to read or write.
func (s *system) calls() (int64, error) {
	var sum int64
	for _, n := range s.nodes {
		c, err := proc.IOCalls(n.pid)
		if err != nil {
			return sum, err
		}
		sum += c
	}
	return sum, nil
}

// devCluster is what rondo dev --json prints, as far as it is needed here.
type devCluster struct {
	Nodes []struct {
		PID     int    `json:"pid"`
		Clients string `json:"clients"`
		Admin   string `json:"admin"`
		Dir     string `json:"dir"`
	} `json:"nodes"`
}

// parseDev reads the line that rondo dev --json prints when the cluster is formed.
func parseDev(line []byte) ([]systemNode, error) {
	var c devCluster
	if err := json.Unmarshal(line, &c); err != nil {
		return nil, fmt.Errorf("what rondo dev printed is no description of a cluster: %w: %.80q", err, line)
	}
	var nodes []systemNode
	for i, n := range c.Nodes {
		if n.PID <= 0 || n.Clients == "" || n.Dir == "" {
			return nil, fmt.Errorf("rondo dev does not say process, address and directory of node %d", i+1)
		}
		nodes = append(nodes, systemNode{addr: n.Clients, pid: n.PID, dir: n.Dir, admin: n.Admin})
	}
	if len(nodes) == 0 {
		return nil, errors.New("rondo dev started no nodes")
	}
	return nodes, nil
}

// startRondo starts a cluster with rondo dev: the program's own servers, as a user would run them.
func startRondo(ctx context.Context, o ClusterOptions, name, program, dir string) (*system, error) {
	path, err := absolute(program)
	if err == nil {
		err = os.MkdirAll(dir, 0o755)
	}
	if err != nil {
		return nil, err
	}
	args := []string{
		"dev", "--nodes", strconv.Itoa(o.Nodes), "--replicas", strconv.Itoa(min(o.Nodes, 3)), "--json", "--port", "0",
		"--dir", filepath.Join(dir, "data"), "--arg=--log.level=warn",
	}
	for _, a := range o.RondoArgs {
		args = append(args, "--arg="+a)
	}
	log := filepath.Join(dir, "dev.log")
	cmd := exec.Command(path, args...)
	out, err := cmd.StdoutPipe()
	in, ierr := cmd.StdinPipe()
	var child *proc.Process
	if err = errors.Join(err, ierr); err == nil {
		child, err = proc.StartPinned(cmd, -1, log)
	}
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", program, err)
	}
	s := &system{name: name, levels: true}
	s.stop = func() error {
		if err := child.Stop(stopGrace); err != nil {
			return fmt.Errorf("stop %s: %w", name, err)
		}
		return nil
	}
	s.revive = func() error { // as Enter does at a terminal
		_, err := io.WriteString(in, "\n")
		return err
	}
	said := make(chan []byte, 1)
	go func() { // it ends with the line, or with the process
		line, _ := bufio.NewReader(out).ReadBytes('\n') // what is no line is no description either
		said <- line
	}()
	select {
	case line := <-said:
		s.nodes, err = parseDev(line)
	case <-ctx.Done():
		err = ctx.Err()
	case <-time.After(startTimeout):
		err = fmt.Errorf("the cluster is not formed after %s", startTimeout)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%w; it said: %s", err, proc.Tail(log, logLines)), s.end())
	}
	s.entry = s.nodes[0].addr
	s.version = (&process{addr: s.entry}).version()
	return s, nil
}

// startReplicated starts a primary and o.Nodes-1 replicas of it, each with an append-only file that is synced every second.
func startReplicated(ctx context.Context, o ClusterOptions, name, dir string) (_ *system, err error) {
	s := &system{name: name}
	var all []*process
	s.stop = func() error {
		var errs []error
		for _, p := range all {
			errs = append(errs, p.stop())
		}
		return errors.Join(errs...)
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, s.end())
		}
	}()
	for i := range o.Nodes {
		var extra []string
		if i > 0 {
			host, port, _ := strings.Cut(all[0].addr, ":") // ours: it has a port
			extra = []string{"--replicaof", host, port, "--repl-diskless-sync-delay", "0"}
		}
		data := filepath.Join(dir, strconv.Itoa(i+1))
		if err := os.MkdirAll(data, 0o755); err != nil {
			return nil, err
		}
		p, err := startServer(ctx, RedisServer(name, o.Redis, extra...), startOptions{dir: data, logPath: data + ".log", core: -1})
		if err != nil {
			return nil, err
		}
		all = append(all, p)
		s.nodes = append(s.nodes, systemNode{addr: p.addr, pid: p.PID(), dir: data})
	}
	s.entry, s.version = all[0].addr, all[0].version()
	return s, awaitReplicas(ctx, all[0], o.Nodes-1)
}

// awaitReplicas polls until so many replicas follow the primary.
func awaitReplicas(ctx context.Context, primary *process, count int) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	err := primary.Await(ctx, func() bool {
		info, err := primary.ask("INFO replication")
		return err == nil && strings.Count(info, "state=online") >= count
	})
	return primary.explain(fmt.Sprintf("wait for %d replicas of", count), err)
}
