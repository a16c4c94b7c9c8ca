package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/rondokv/rondo/bench/proc"
)

const (
	// quietShare of a core is what a server may use and still count as quiet.
	quietShare = 0.03
	quietProbe = 200 * time.Millisecond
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
}

// NewHost gives server number i of a measurement a directory of its own in work.
func NewHost(work string, i int, s Server) Host {
	return Host{server: s, dir: filepath.Join(work, fmt.Sprintf("%d-%s", i, fileName(s.Name)))}
}

// Launch starts the server. Whether it fails or not, the caller calls End.
func (h *Host) Launch(ctx context.Context, core int) error {
	data := filepath.Join(h.dir, "data")
	err := os.MkdirAll(data, 0o755)
	if err != nil {
		return err
	}
	h.proc, err = startServer(ctx, h.server, startOptions{dir: data, logPath: filepath.Join(h.dir, "server.log"), core: core})
	if err != nil {
		return err
	}
	h.version = h.proc.version()
	return nil
}

// End stops the server. The data goes; the log stays, for the caller to keep or
// remove.
func (h *Host) End() error {
	if h.proc == nil {
		return nil
	}
	return errors.Join(h.proc.stop(), os.RemoveAll(filepath.Join(h.dir, "data")))
}

// settle waits until the server is quiet and returns the CPU time of the work
// that it had put off.
func (h *Host) settle(ctx context.Context) (time.Duration, error) {
	later, err := settle(ctx, h.proc.PID(), quietLimit)
	return later, errors.Join(err, h.proc.failure())
}

func settle(ctx context.Context, pid int, limit time.Duration) (time.Duration, error) {
	tick := time.NewTicker(quietProbe)
	defer tick.Stop()
	first, err := proc.CPU(pid)
	if err != nil {
		return 0, err
	}
	last, quiet, begin := first, 0, time.Now()
	at := begin
	for quiet < 2 && time.Since(begin) < limit {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return 0, ctx.Err()
		}
		now := time.Now()
		cpu, err := proc.CPU(pid)
		if err != nil {
			return 0, err
		}
		if cpu.Sub(last).Total.Seconds() < quietShare*now.Sub(at).Seconds() {
			quiet++
		} else {
			quiet = 0
		}
		last, at = cpu, now
	}
	return last.Sub(first).Total, nil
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
