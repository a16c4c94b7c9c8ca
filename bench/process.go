package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/rondokv/rondo/internal/machine"
	"github.com/rondokv/rondo/internal/proc"
)

// Server is a server to compare: a program and its arguments, in which {port}
// and {dir} stand for the port to listen on at 127.0.0.1 and a directory of
// its own.
type Server struct {
	Name string
	Path string
	Args []string

	Profiles bool // it serves CPU profiles where a Rondo node does
}

// RedisServer is a real redis-server with the durability that Rondo has by
// default. It never rewrites its log: that would be the work of a child process
// that no figure here counts.
func RedisServer(name, path string, extra ...string) Server {
	return Server{Name: name, Path: path, Args: append([]string{
		"--bind", "127.0.0.1", "--port", "{port}", "--dir", "{dir}", "--daemonize", "no",
		"--appendonly", "yes", "--appendfsync", "everysec", "--save", "", "--auto-aof-rewrite-percentage", "0",
	}, extra...)}
}

// RondoServer is a rondo binary. Its other ports follow from {port}.
func RondoServer(name, path string, extra ...string) Server {
	return Server{Name: name, Path: path, Profiles: true, Args: append([]string{
		"server", "--listen", "127.0.0.1:{port}", "--dir", "{dir}", "--log.level", "warn",
	}, extra...)}
}

// KvrocksServer is an Apache Kvrocks binary. It logs to its output, so that its directory holds only data.
func KvrocksServer(name, path string, extra ...string) Server {
	return Server{Name: name, Path: path, Args: append([]string{
		"--bind", "127.0.0.1", "--port", "{port}", "--dir", "{dir}", "--log-dir", "stdout",
	}, extra...)}
}

func (s Server) args(port int, dir string) []string {
	r := strings.NewReplacer("{port}", strconv.Itoa(port), "{dir}", dir)
	args := make([]string, len(s.Args))
	for i, a := range s.Args {
		args[i] = r.Replace(a)
	}
	return args
}

const (
	// startTimeout is how long a server may take to answer, or a cluster to form.
	startTimeout = time.Minute
	// stopGrace is how long a server may take to end after SIGTERM.
	stopGrace = 20 * time.Second
	// replyLimit is how long a server may take to answer. After a pause, Redis stands still while its log waits for the disk.
	replyLimit = 30 * time.Second
	// logLines is how many lines of a server's log an error quotes.
	logLines = 10
)

// nodeHost is where all servers listen.
const nodeHost = "127.0.0.1"

func hostPort(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

// process is a Server that this package runs, alone or as a node of a system.
type process struct {
	*proc.Process // nil until launch
	server        Server
	ports         *proc.Ports // reserved until end
	dir           string      // of its data
	workDir       string      // empty: that of this program
	logPath       string
	core          int             // -1: not pinned
	memory        int64           // limit in bytes, including the page cache; 0: none
	disk          machine.Disk    // needs a limit on memory
	group         *machine.Cgroup // enforces these limits from launch until stop
}

func (p *process) addr() string { return p.ports.Addr(0) }

// forward and admin are ports of a Rondo node.
func (p *process) forward() string { return p.ports.Addr(proc.ForwardDistance) }
func (p *process) admin() string   { return p.ports.Addr(proc.AdminDistance) }

// start launches the server at a free port, in the directory of its data, and waits until it answers PING.
func (p *process) start(ctx context.Context) (err error) {
	p.workDir = p.dir
	p.ports, err = proc.ReservePorts()
	if err != nil {
		return err
	}
	if err := p.launch(); err != nil {
		return err
	}
	if err := p.await(ctx, p.addr(), "PING", func(reply string) bool { return strings.HasPrefix(reply, "+PONG") }); err != nil {
		return errors.Join(p.explain("no answer to PING from", err), p.stop())
	}
	return nil
}

// launch starts the program at p.ports, and does not wait for it. After the program has ended, launch starts it again with its data.
func (p *process) launch() error {
	path, err := absolute(p.server.Path)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(p.dir, 0o755); err != nil {
		return err
	}
	cmd := exec.Command(path, p.server.args(p.ports.First, p.dir)...)
	if p.memory > 0 {
		if err := p.removeGroup(); err != nil {
			return err
		}
		if p.group, err = machine.NewCgroup(machine.Limits{Memory: p.memory, Disk: p.disk}); err != nil {
			return err
		}
		cmd = p.group.Command(cmd.Args...)
	}
	cmd.Dir = p.workDir
	child, err := proc.StartPinned(cmd, p.core, p.logPath)
	if err != nil {
		return errors.Join(fmt.Errorf("start %s: %w", p.server.Path, err), p.removeGroup())
	}
	p.Process = child
	return nil
}

// absolute finds a program as a shell would, for a child with a working
// directory of its own.
func absolute(program string) (string, error) {
	path, err := exec.LookPath(program)
	if err == nil {
		path, err = filepath.Abs(path)
	}
	if err != nil {
		return "", fmt.Errorf("find server: %w", err)
	}
	return path, nil
}

// failure returns an error that says how the server ended, or nil while it runs.
func (p *process) failure() error {
	if !p.Exited() {
		return nil
	}
	return fmt.Errorf("the server ended: %s; its log ends:\n%s", p.Status(), proc.Tail(p.logPath, logLines))
}

// explain adds the failed action and the server's failure to err, if err is not nil.
func (p *process) explain(action string, err error) error {
	if err == nil {
		return nil
	}
	return errors.Join(fmt.Errorf("%s %s: %w", action, p.server.Name, err), p.failure())
}

// stop stops the server. The exit status is ignored: failure reports a server that ended by itself.
func (p *process) stop() error {
	if err := p.Stop(stopGrace); errors.Is(err, proc.ErrKilled) {
		return errors.Join(fmt.Errorf("stop %s: %w", p.server.Name, err), p.removeGroup())
	}
	return p.removeGroup()
}

func (p *process) removeGroup() error {
	group := p.group
	if group == nil {
		return nil
	}
	p.group = nil
	return group.Remove()
}

// end stops the server and removes its data. Its log stays, for the caller to keep or remove.
func (p *process) end() error {
	defer p.ports.Release()
	return errors.Join(p.stop(), os.RemoveAll(p.dir))
}

// await repeats a command at one of the server's addresses until the reply is the wanted one.
func (p *process) await(ctx context.Context, addr, command string, wanted func(reply string) bool) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	return p.Await(ctx, func() bool {
		reply, err := ask(addr, command)
		return err == nil && wanted(reply)
	})
}

// ask sends one inline command and returns the first kilobytes of its reply.
func ask(addr, command string) (string, error) {
	conn, err := net.DialTimeout("tcp", addr, replyLimit)
	if err != nil {
		return "", err
	}
	defer func() { _ = conn.Close() }()
	if err := conn.SetDeadline(time.Now().Add(replyLimit)); err != nil {
		return "", err
	}
	if _, err := conn.Write([]byte(command + "\r\n")); err != nil {
		return "", err
	}
	buf := make([]byte, 8<<10)
	n, err := conn.Read(buf)
	if n > 0 {
		return string(buf[:n]), nil
	}
	return "", err
}

// version is what INFO says of the server: its own version if it is Rondo or Kvrocks, or else redis_version.
func (p *process) version() string {
	for _, field := range []struct{ section, name string }{
		{"rondo", "rondo_version:"}, {"server", "kvrocks_version:"}, {"server", "redis_version:"},
	} {
		reply, err := ask(p.addr(), "INFO "+field.section)
		if err != nil {
			return ""
		}
		for line := range strings.Lines(reply) {
			if v, ok := strings.CutPrefix(line, field.name); ok {
				return cmp.Or(strings.TrimSpace(v), "unreleased")
			}
		}
	}
	return ""
}

// freeze stops the server's execution until thaw.
func (p *process) freeze() error {
	return p.explain("freeze", p.Pause())
}

// thaw lets the server go on, and returns when it answers again.
func (p *process) thaw() error {
	if err := p.explain("thaw", p.Resume()); err != nil {
		return err
	}
	_, err := ask(p.addr(), "PING")
	if err != nil {
		return errors.Join(fmt.Errorf("no answer to PING after a pause: %w", err), p.failure())
	}
	return nil
}
