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

	"github.com/rondokv/rondo/bench/proc"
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
	// thawLimit is how long a server may take to answer after a pause: Redis stands still while its log waits for the disk.
	thawLimit = 30 * time.Second
	// startTries bounds new ports after a server that ended at once: another
	// process may have taken one of its ports in between.
	startTries = 3
	// logLines is how many lines of a server's log an error quotes.
	logLines = 10
)

// process is a running Server.
type process struct {
	*proc.Process
	server  Server
	addr    string
	admin   string // of a Rondo node
	logPath string
}

type startOptions struct {
	dir     string
	logPath string
	core    int
}

// startServer starts s and waits until it answers PING.
func startServer(ctx context.Context, s Server, o startOptions) (*process, error) {
	var errs []error
	for range startTries {
		p, err := launch(s, o)
		if err != nil {
			return nil, err
		}
		err = p.awaitReady(ctx)
		if err == nil {
			return p, nil
		}
		ended := p.Exited()
		errs = append(errs, err, p.stop())
		if !ended || ctx.Err() != nil {
			break
		}
	}
	return nil, errors.Join(errs...)
}

func launch(s Server, o startOptions) (*process, error) {
	port, err := proc.FreePort()
	if err != nil {
		return nil, err
	}
	path, err := absolute(s.Path)
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(path, s.args(port, o.dir)...)
	cmd.Dir = o.dir
	child, err := proc.StartPinned(cmd, o.core, o.logPath)
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", s.Path, err)
	}
	at := func(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }
	return &process{Process: child, server: s, addr: at(port), admin: at(port + adminDistance), logPath: o.logPath}, nil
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
		return fmt.Errorf("stop %s: %w", p.server.Name, err)
	}
	return nil
}

// awaitReady polls until the server answers PING.
func (p *process) awaitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	return p.explain("no answer to PING from", p.Await(ctx, func() bool {
		reply, err := p.ask("PING")
		return err == nil && strings.HasPrefix(reply, "+PONG")
	}))
}

// ask sends one inline command and returns the first kilobytes of its reply.
func (p *process) ask(command string) (string, error) {
	conn, err := net.DialTimeout("tcp", p.addr, time.Second)
	if err != nil {
		return "", err
	}
	defer func() { _ = conn.Close() }()
	if err := conn.SetDeadline(time.Now().Add(2 * time.Second)); err != nil {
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
		reply, err := p.ask("INFO " + field.section)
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
	_, err := p.ask("PING")
	for begin := time.Now(); errors.Is(err, os.ErrDeadlineExceeded) && time.Since(begin) < thawLimit; {
		_, err = p.ask("PING")
	}
	if err != nil {
		return errors.Join(fmt.Errorf("no answer to PING after a pause: %w", err), p.failure())
	}
	return nil
}

// adminDistance is the distance of the admin port of a Rondo node from its client port.
const adminDistance = 12000
