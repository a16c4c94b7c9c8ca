package bench

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/rondokv/rondo/internal/proc"
)

const (
	// quietShare of a core is what a server may use and still count as quiet.
	quietShare = 0.03
	quietProbe = 200 * time.Millisecond
	quietFor   = 2 * quietProbe
	// quietLimit ends the wait for a server that is never quiet.
	quietLimit = 20 * time.Second
)

// Host is a server that has its turns beside others. It is frozen (stopped by signal) but while it is its turn, so that what it
// does in the background is paid for in its own time and not in another's.
type Host struct {
	server  Server
	dir     string
	proc    *process // nil until Launch
	version string
	memory  int64 // see process.memory
}

// NewHost gives server number i of a measurement a directory of its own in work.
func NewHost(work string, i int, s Server) Host {
	return Host{server: s, dir: filepath.Join(work, fmt.Sprintf("%d-%s", i, fileName(s.Name)))}
}

// LimitMemory makes Launch start the server in a memory cgroup, whose limit includes the page cache. That needs Linux and root.
func (h *Host) LimitMemory(bytes int64) { h.memory = bytes }

// Launch starts the server. Whether it fails or not, the caller calls End.
func (h *Host) Launch(ctx context.Context, core int) error {
	p := &process{server: h.server, dir: h.DataDir(), logPath: filepath.Join(h.dir, "server.log"), core: core, memory: h.memory}
	if err := p.start(ctx); err != nil {
		return err
	}
	h.proc, h.version = p, p.version()
	return nil
}

// End stops the server. The data goes; the log stays, for the caller to keep or
// remove.
func (h *Host) End() error {
	if h.proc == nil {
		return nil
	}
	return h.proc.end()
}

// Kill ends the server at once, and removes its data as End does.
func (h *Host) Kill() error {
	if h.proc != nil {
		h.proc.Kill()
	}
	return h.End()
}

// Name returns the name of the server.
func (h *Host) Name() string { return h.server.Name }

// DataDir returns the directory of the server's data.
func (h *Host) DataDir() string { return filepath.Join(h.dir, "data") }

// Version returns the version that the server reported. This method and all below it require a successful Launch.
func (h *Host) Version() string { return h.version }

// Addr returns the address for clients.
func (h *Host) Addr() string { return h.proc.addr() }

// PID returns the process id.
func (h *Host) PID() int { return h.proc.PID() }

// Failure returns an error that says how the server ended, or nil while it runs.
func (h *Host) Failure() error { return h.proc.failure() }

// Freeze pauses the server until Thaw.
func (h *Host) Freeze() error { return h.proc.freeze() }

// Thaw lets the server go on, and returns when it answers again.
func (h *Host) Thaw() error { return h.proc.thaw() }

// Profile runs work, and writes the server's CPU profile of that time to file. It only runs work if the server has no profiles.
func (h *Host) Profile(file string, work func() error) error {
	if !h.server.Profiles {
		return work()
	}
	return profileDuring(h.proc.admin(), file, work)
}

// settle waits until the server is quiet and returns the CPU time of the work
// that it had put off.
func (h *Host) settle(ctx context.Context) (time.Duration, error) {
	later, _, err := Settle(ctx, h.proc.PID(), Quiet{For: quietFor, Limit: quietLimit})
	return later, errors.Join(err, h.proc.failure())
}

// Quiet says how long Settle waits.
type Quiet struct {
	For   time.Duration // how long the process must use next to no CPU
	Limit time.Duration // longest wait
}

// Settle waits until a process is quiet, and returns the CPU time that it used meanwhile. busy means that the limit ended the wait.
func Settle(ctx context.Context, pid int, q Quiet) (used time.Duration, busy bool, err error) {
	tick := time.NewTicker(quietProbe)
	defer tick.Stop()
	first, err := proc.CPU(pid)
	if err != nil {
		return 0, false, err
	}
	last, quiet, begin := first, time.Duration(0), time.Now()
	at := begin
	for quiet < q.For && time.Since(begin) < q.Limit {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return 0, false, ctx.Err()
		}
		now := time.Now()
		cpu, err := proc.CPU(pid)
		if err != nil {
			return 0, false, err
		}
		if cpu.Sub(last).Total.Seconds() < quietShare*now.Sub(at).Seconds() {
			quiet += quietProbe
		} else {
			quiet = 0
		}
		last, at = cpu, now
	}
	return last.Sub(first).Total, quiet < q.For, nil
}

// fileName makes a server's name fit for a directory.
func fileName(name string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '.' {
			return r
		}
		return '_'
	}, name)
}
