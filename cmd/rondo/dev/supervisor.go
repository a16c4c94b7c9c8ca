package dev

import (
	"bufio"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/rondokv/rondo/internal/proc"
	"github.com/rondokv/rondo/internal/stdx"
)

// supervisor runs the processes of rondo dev. Separate processes can be killed, stopped and inspected like real nodes, and a node that
// ends itself after a failed fsync does not end the others.
type supervisor struct {
	cluster *Cluster
	running []*proc.Process // nil for a node that has ended
	ends    chan end
	demos   int // how often failover has chosen a node

	messages io.Writer
}

// end is the end of one process.
type end struct {
	at    int // of the node in the cluster
	state string
}

// launch starts all nodes. Stop the supervisor even after an error.
func launch(c *Cluster, messages io.Writer) (*supervisor, error) {
	s := &supervisor{cluster: c, running: make([]*proc.Process, len(c.Nodes)), ends: make(chan end, len(c.Nodes)), messages: messages}
	for i := range c.Nodes {
		if err := s.start(i); err != nil {
			return s, err
		}
	}
	return s, nil
}

// start starts node i, which is not running.
func (s *supervisor) start(i int) error {
	n := &s.cluster.Nodes[i]
	// Ctrl-C reaches only rondo dev, which then stops the nodes. If rondo dev is killed, the nodes still shut down cleanly.
	child, err := proc.Start(exec.Command(n.Command[0], n.Command[1:]...), proc.Options{Log: n.Log, OwnGroup: true, OnParentDeath: syscall.SIGTERM})
	if err != nil {
		return fmt.Errorf("start node %d: %w", n.Number, err)
	}
	n.PID, s.running[i] = child.PID(), child
	go func() { s.ends <- end{i, child.Status()} }() // ends with its process; s.ends has space for every node
	return nil
}

// follow waits for ctx. It reports when a node ends, and runs the user's commands.
func (s *supervisor) follow(ctx context.Context, in io.Reader) {
	lines := make(chan string)
	if in != nil {
		go readLines(ctx, in, lines) // ends with its input, or with the process
	}
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case e := <-s.ends:
			s.ended(e)
		case line := <-lines:
			s.run(ctx, line)
		}
	}
}

// run runs a line that the user has typed.
func (s *supervisor) run(ctx context.Context, line string) {
	switch strings.ToLower(strings.TrimSpace(line)) {
	case "":
		s.restartEnded()
	case "failover":
		err := s.failover(ctx)
		if err == nil {
			s.say("Deleted the demo's keys.")
		} else if ctx.Err() == nil {
			s.say("failover: %v", err)
		}
	default:
		s.restartEnded()
		s.say("%q is not a command. Type failover, or press Enter to restart killed nodes.", line)
	}
}

// readLines sends the lines of in. In a background job, it waits until the job is in the foreground.
func readLines(ctx context.Context, in io.Reader, lines chan<- string) {
	signal.Ignore(syscall.SIGTTIN) // a background read of the terminal then returns EIO, and does not suspend the process
	for {
		scanner := bufio.NewScanner(in)
		for scanner.Scan() {
			select {
			case lines <- scanner.Text():
			case <-ctx.Done():
				return
			}
		}
		if !errors.Is(scanner.Err(), syscall.EIO) {
			return
		}
		if err := stdx.Sleep(ctx, time.Second); err != nil {
			return
		}
	}
}

// await repeats a check until each node has passed it. It fails when ctx or any node ends. state names the result in the error.
func (s *supervisor) await(ctx context.Context, state string, nodes []Node, check func(context.Context, Node) error) error {
	for _, n := range nodes {
		for err := check(ctx, n); err != nil; err = check(ctx, n) {
			select {
			case <-ctx.Done():
				return fmt.Errorf("the cluster is not %s: node %d: %w; see %s", state, n.Number, err, n.Log)
			case e := <-s.ends:
				return s.noteEnd(e)
			case <-time.After(50 * time.Millisecond):
			}
		}
	}
	return nil
}

// noteEnd records that a node has ended, and returns the reason.
func (s *supervisor) noteEnd(e end) error {
	s.running[e.at] = nil
	n := s.cluster.Nodes[e.at]
	why := e.state
	if strings.HasPrefix(why, "exit") {
		why += ": " + proc.Tail(n.Log, 1)
	}
	return fmt.Errorf("node %d ended (%s)", n.Number, why)
}

func (s *supervisor) ended(e end) { s.say("%v. Enter starts it again.", s.noteEnd(e)) }

func (s *supervisor) restartEnded() {
	for i, child := range s.running {
		if child != nil {
			continue
		}
		if err := s.start(i); err != nil {
			s.say("%v", err)
			continue
		}
		s.say("node %d runs again, as process %d", i+1, s.cluster.Nodes[i].PID)
	}
}

func (s *supervisor) say(format string, args ...any) {
	_, _ = fmt.Fprintf(s.messages, format+"\n", args...) // a closed output is no reason to stop
}

// stopTimeout is how long a node may take to stop; then it is killed.
const stopTimeout = 15 * time.Second

// randomText returns a name that no other cluster has.
func randomText() string { return rand.Text()[:10] }

// stop stops all running nodes at once, and waits for them.
func (s *supervisor) stop() error {
	errs := make([]error, len(s.running))
	var all sync.WaitGroup
	for i, child := range s.running {
		if child == nil {
			continue
		}
		all.Go(func() {
			switch err := child.Stop(stopTimeout); {
			case errors.Is(err, proc.ErrKilled):
				errs[i] = fmt.Errorf("node %d: %w", i+1, err)
			case err != nil && !strings.HasPrefix(child.Status(), "signal"):
				errs[i] = fmt.Errorf("node %d: %w: %s", i+1, err, proc.Tail(s.cluster.Nodes[i].Log, 1))
			}
		})
	}
	all.Wait()
	return errors.Join(errs...)
}
