package dev

import (
	"bufio"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"
)

// supervisor runs the processes of rondo dev. Separate processes can be killed, stopped and inspected like real nodes, and a node that
// ends itself after a failed fsync does not end the others.
type supervisor struct {
	cluster *Cluster
	running []*exec.Cmd // nil: it is not
	ends    chan end
}

// end is the end of one process.
type end struct {
	at    int // of the node in the cluster
	state string
}

// launch starts all nodes. Stop the supervisor even after an error.
func launch(c *Cluster) (*supervisor, error) {
	p := &supervisor{cluster: c, running: make([]*exec.Cmd, len(c.Nodes)), ends: make(chan end, len(c.Nodes))}
	for i := range c.Nodes {
		if err := p.start(i); err != nil {
			return p, err
		}
	}
	return p, nil
}

// start starts node i, which is not running.
func (p *supervisor) start(i int) error {
	n := &p.cluster.Nodes[i]
	log, err := os.OpenFile(n.Log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	cmd := exec.Command(n.Command[0], n.Command[1:]...)
	cmd.Stdout, cmd.Stderr = log, log
	detach(cmd)
	if err := errors.Join(cmd.Start(), log.Close()); err != nil {
		return fmt.Errorf("start node %d: %w", n.Number, err)
	}
	n.PID = cmd.Process.Pid
	p.running[i] = cmd
	go func() { // ends with its process, which stop ends
		_ = cmd.Wait() // ProcessState has the result
		p.ends <- end{i, cmd.ProcessState.String()}
	}()
	return nil
}

// follow waits for ctx. It reports when a node ends, and starts it again when Enter is pressed.
func (p *supervisor) follow(ctx context.Context, in io.Reader, w io.Writer) {
	enter := make(chan struct{})
	if in != nil {
		go func() { // ends with its input, or with the process
			for lines := bufio.NewScanner(in); lines.Scan(); {
				select {
				case enter <- struct{}{}:
				case <-ctx.Done():
					return
				}
			}
		}()
	}
	say := func(format string, args ...any) { _, _ = fmt.Fprintf(w, format, args...) } // a closed output is no reason to stop
	for {
		select {
		case <-ctx.Done():
			return
		case e := <-p.ends:
			p.running[e.at] = nil
			n := p.cluster.Nodes[e.at]
			why := e.state
			if strings.HasPrefix(why, "exit") {
				why += ": " + lastLine(n.Log)
			}
			say("node %d ended (%s). Enter starts it again.\n", n.Number, why)
		case <-enter:
			for i, cmd := range p.running {
				if cmd != nil {
					continue
				}
				if err := p.start(i); err != nil {
					say("%v\n", err)
					continue
				}
				say("node %d runs again, as process %d\n", i+1, p.cluster.Nodes[i].PID)
			}
		}
	}
}

// stopTimeout is how long a node may take to stop; then it is killed.
const stopTimeout = 15 * time.Second

// stop ends all processes that still run, and waits for them.
func (p *supervisor) stop() error {
	for _, cmd := range p.running {
		if cmd != nil {
			_ = cmd.Process.Signal(syscall.SIGTERM) // it may have ended
		}
	}
	patience := time.NewTimer(stopTimeout)
	defer patience.Stop()
	var errs []error
	for p.anyRunning() {
		select {
		case e := <-p.ends:
			p.running[e.at] = nil
			if n := p.cluster.Nodes[e.at]; e.state != "exit status 0" && !strings.HasPrefix(e.state, "signal") {
				errs = append(errs, fmt.Errorf("node %d: %s: %s", n.Number, e.state, lastLine(n.Log)))
			}
		case <-patience.C:
			for _, cmd := range p.running {
				if cmd != nil {
					_ = cmd.Process.Kill() // it may have ended
				}
			}
			errs = append(errs, errors.New("some nodes did not stop in time and were killed"))
		}
	}
	return errors.Join(errs...)
}

// anyRunning reports whether any process is still running.
func (p *supervisor) anyRunning() bool {
	return slices.ContainsFunc(p.running, func(cmd *exec.Cmd) bool { return cmd != nil })
}

// lastLine returns the last line of a log.
func lastLine(file string) string {
	f, err := os.Open(file)
	if err != nil {
		return err.Error()
	}
	defer func() { _ = f.Close() }() // it was read only
	const most = 4096
	if st, err := f.Stat(); err == nil && st.Size() > most {
		if _, err := f.Seek(-most, io.SeekEnd); err != nil {
			return err.Error()
		}
	}
	b, err := io.ReadAll(f)
	if err != nil {
		return err.Error()
	}
	text := strings.TrimSpace(string(b))
	return text[strings.LastIndexByte(text, '\n')+1:]
}

// randomText returns a name that no other cluster has.
func randomText() string { return rand.Text()[:10] }
