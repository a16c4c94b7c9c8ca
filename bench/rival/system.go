package rival

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/rondokv/rondo/internal/proc"
	"github.com/rondokv/rondo/internal/stdx"
)

// System is a store with its settings.
type System struct {
	Name         string        // on the command line, and of the result's file
	Title        string        // in tables
	WarmUp       time.Duration // the longest warm-up
	JIT          bool          // the servers compile their code while they run
	FailoverOnly bool          // only the failure tests run
	// KillTimeout is the timeout of each write in the failure tests; 0 is one second.
	KillTimeout time.Duration

	// Start starts the servers on c, and returns when all replicas take writes.
	Start func(ctx context.Context, c *Cluster) (Store, error)
	// Avoid returns a second driver, which sends no request to host. It is nil if clients must write to the leader.
	Avoid func(c *Cluster, host string) (Writer, error)
}

// Writer is the part of a Store that writes values.
type Writer interface {
	// Set returns nil if the write was acknowledged.
	Set(ctx context.Context, key string, value []byte) error
}

// Store is the driver of a running system. Many goroutines call its methods at once. A call returns when its context ends.
type Store interface {
	Writer
	// Get returns nil and no error for a missing key.
	Get(ctx context.Context, key string) ([]byte, error)
	// Increment adds 1 to a counter, and returns the counter's value.
	Increment(ctx context.Context, key string) (int64, error)
	// Leader asks the system for the host of its leader. A leaderless system returns a host that clients use.
	Leader(ctx context.Context) (string, error)
	// Version asks the system for its version.
	Version(ctx context.Context) (string, error)
}

// Hosts returns the addresses of the three nodes. All nodes use the same ports, because Cassandra's driver requires that.
func Hosts() []string { return []string{"127.0.0.1", "127.0.0.2", "127.0.0.3"} }

// HostsExcept returns the addresses of the other two nodes.
func HostsExcept(host string) []string {
	return slices.DeleteFunc(Hosts(), func(h string) bool { return h == host })
}

// Addrs returns the address of a port on each host.
func Addrs(port int) (addrs []string) {
	for _, host := range Hosts() {
		addrs = append(addrs, Addr(host, port))
	}
	return addrs
}

// Addr joins a host and a port.
func Addr(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

// Cluster owns the processes and the clients of one system.
type Cluster struct {
	Port, SecondPort int // reserved, with the ports that Rondo derives from Port

	ports   *proc.Ports
	dir     string
	servers []server
	closers []func()
}

type server struct {
	*proc.Process
	host, log string
}

func newCluster(dir string) (*Cluster, error) {
	ports, err := proc.ReservePorts()
	if err != nil {
		return nil, err
	}
	c := &Cluster{Port: ports.First, SecondPort: ports.First + proc.ForwardDistance, ports: ports, dir: dir}
	for _, host := range Hosts() {
		if err := os.Mkdir(c.Dir(host), 0o755); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// Dir returns the directory for a host's files.
func (c *Cluster) Dir(host string) string { return filepath.Join(c.dir, host) }

// Spawn starts a process in a host's directory. A failure test kills or freezes the first process of the leader's host.
func (c *Cluster) Spawn(host, program string, args ...string) error {
	cmd := exec.Command(program, args...)
	cmd.Dir = c.Dir(host)
	log := filepath.Join(c.dir, fmt.Sprintf("%s-%d.log", host, len(c.servers)))
	p, err := proc.Start(cmd, proc.Options{Log: log, OwnGroup: true})
	if err != nil {
		return fmt.Errorf("start %s: %w", program, err)
	}
	c.servers = append(c.servers, server{p, host, log})
	return nil
}

// OnStop adds a function that closes a client, before the servers are killed.
func (c *Cluster) OnStop(closer func()) { c.closers = append(c.closers, closer) }

// Await calls ready until it returns nil. It fails if a process exits, or after five minutes.
func (c *Cluster) Await(ctx context.Context, ready func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	for {
		err := attempt(ctx, 10*time.Second, ready)
		if err == nil {
			return nil
		}
		if exit := c.failure(); exit != nil {
			return exit
		}
		if stdx.Sleep(ctx, 500*time.Millisecond) != nil {
			return fmt.Errorf("wait for the servers: %w", err)
		}
	}
}

// failure returns an error if a process has exited.
func (c *Cluster) failure() error {
	for _, s := range c.servers {
		if s.Exited() {
			return fmt.Errorf("a server of %s has ended with %s:\n%s", s.host, s.Status(), proc.Tail(s.log, 10))
		}
	}
	return nil
}

// cpu returns the CPU time that all processes have used.
func (c *Cluster) cpu() (sum time.Duration, _ error) {
	for _, s := range c.servers {
		times, err := proc.CPU(s.PID())
		if err != nil {
			return 0, err
		}
		sum += times.Total
	}
	return sum, nil
}

// server returns the first process of a host.
func (c *Cluster) server(host string) (server, error) {
	i := slices.IndexFunc(c.servers, func(s server) bool { return s.host == host })
	if i < 0 {
		return server{}, fmt.Errorf("no server runs on %q", host)
	}
	return c.servers[i], nil
}

func (c *Cluster) stop() {
	for _, closer := range c.closers {
		closer()
	}
	for _, s := range c.servers {
		s.Kill()
	}
	c.ports.Release()
}
