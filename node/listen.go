package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"syscall"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/node/sentinel"
	"github.com/rondokv/rondo/server/conn"
)

// listeners are the bound addresses of a node; those that are off are nil.
type listeners struct {
	clients, forward, admin net.Listener
	replica                 net.Listener // the cluster replica port
	socket                  net.Listener // the Unix socket
	peer                    net.Listener // bound once it is known that there are others
	sentinel                net.Listener // see bindSentinel
	sentinelData            *sentinel.DataPort
	sentinelReplica         *sentinel.ReplicaPort
	noReplica               error  // why the default replica port is not bound
	ports                   string // the answer of the client ports to resp.PortsQuestion
	noClusterCommands       bool   // clients is served like forward

	clientTLS  *conn.TLSOptions                // nil: TLS is off
	adminGuard func(http.Handler) http.Handler // wraps all pages of the admin port; nil: no guard
}

// guardWith returns a guard that applies adminGuard, and then inner.
func (l *listeners) guardWith(inner func(http.Handler) http.Handler) func(http.Handler) http.Handler {
	if l.adminGuard == nil {
		return inner
	}
	return func(pages http.Handler) http.Handler { return l.adminGuard(inner(pages)) }
}

// secure reads the certificates for clients, and makes the admin port speak TLS. It returns nil if TLS is off.
func (l *listeners) secure(cfg conf.Config, log *slog.Logger) (c *credentials, err error) {
	if l.clientTLS, c, err = clientTLS(cfg, log); c == nil {
		return nil, err
	}
	if l.admin != nil {
		l.admin = newDualListener(l.admin, adminTLS(c, cfg), log)
	}
	if cfg.TLSAdminRequired {
		l.adminGuard = requireTLS
	}
	return c, nil
}

// takenError reports an address that another process uses.
type takenError struct {
	setting, addr string
	try           string // value of --listen that was free a moment ago; empty when none was found
}

func (e *takenError) Error() string {
	text := "address " + e.addr + " is in use"
	if e.setting != "listen" {
		text += " (setting " + e.setting + ")"
	}
	if e.try != "" {
		text += "; try --listen " + e.try
	}
	return text
}

// listen binds every address of cfg, or none. It runs before the store is opened, so that a taken port is found early.
func listen(ctx context.Context, host Host, cfg conf.Config) (l listeners, err error) {
	defer func() {
		if err != nil {
			l.Close()
			l = listeners{}
		}
	}()
	l.noClusterCommands = !cfg.ClusterCommands
	for _, b := range []struct {
		setting, addr string
		out           *net.Listener
	}{
		{"listen", cfg.Listen, &l.clients},
		{"forward", cfg.Forward, &l.forward},
		{"admin", cfg.Admin, &l.admin},
	} {
		if b.addr == conf.Off {
			continue
		}
		if *b.out, err = bind(ctx, host, cfg, b.setting, b.addr); err != nil {
			return l, err
		}
	}
	if cfg.ClusterListReplicas {
		l.replica, err = bind(ctx, host, cfg, "cluster.replica-listen", cfg.ClusterReplicaListen)
		if err != nil {
			return l, err
		}
	}
	if cfg.UnixSocket != "" {
		if l.socket, err = bindSocket(ctx, cfg.UnixSocket, cfg.UnixSocketPerm); err != nil {
			return l, fmt.Errorf("setting unixsocket: %w", err)
		}
	}
	var trial listeners
	defer func() { trial.Close() }()
	return l, trial.bindSentinel(ctx, host, cfg)
}

func bind(ctx context.Context, host Host, cfg conf.Config, setting, addr string) (net.Listener, error) {
	ln, err := host.Listen(ctx, addr)
	if errors.Is(err, syscall.EADDRINUSE) {
		return nil, &takenError{setting: setting, addr: addr, try: freeListen(ctx, cfg)}
	}
	if err != nil {
		return nil, fmt.Errorf("setting %s: %w", setting, err)
	}
	return ln, nil
}

// Close closes what is open. Closing twice does no harm.
func (l listeners) Close() {
	all := []net.Listener{l.clients, l.forward, l.replica, l.socket, l.admin, l.peer, l.sentinel}
	if l.sentinelData != nil {
		all = append(all, l.sentinelData)
	}
	if l.sentinelReplica != nil {
		all = append(all, l.sentinelReplica)
	}
	for _, ln := range all {
		if ln != nil {
			_ = ln.Close() // its only error is that it was closed before
		}
	}
}

// freeListen looks for a client port whose derived ports are free as well.
func freeListen(ctx context.Context, cfg conf.Config) string {
	host, _, err := net.SplitHostPort(cfg.Listen)
	if err != nil {
		return ""
	}
	for port := 7001; port < 7100; port++ {
		try := conf.Default()
		try.Listen = net.JoinHostPort(host, strconv.Itoa(port))
		try, err := try.Resolve(conf.Machine{})
		if err != nil {
			return ""
		}
		if PortsFree(ctx, try.Listen, try.Forward, try.Peer, try.Gossip, try.Admin) {
			return try.Listen
		}
	}
	return ""
}

// PortsFree reports whether all addresses can be bound now.
func PortsFree(ctx context.Context, addrs ...string) bool {
	for _, addr := range addrs {
		var lc net.ListenConfig
		ln, err := lc.Listen(ctx, "tcp", addr)
		if err != nil {
			return false
		}
		_ = ln.Close() // it was open for a moment only
	}
	return true
}

// portsLine returns the node's answer to resp.PortsQuestion. REQUIRES: n.state no longer changes.
func (n *Node) portsLine(cfg conf.Config, ln listeners) string {
	id, _, _ := n.store.Identity()
	p := adminapi.Ports{ID: member.HexID(id), Admin: beside(n.clients, n.admin), Gossip: conf.Off, Peer: beside(n.clients, addr(ln.peer))}
	if n.state != nil {
		host, _, _ := net.SplitHostPort(cfg.Gossip)
		_, port, _ := net.SplitHostPort(n.state.Gossip().Address()) // the setting may have port 0
		p.Gossip = beside(n.clients, net.JoinHostPort(host, port))
	}
	return p.Line()
}

// beside returns a bound address for a client that has reached the address clients. It has no host where the client's own works, which
// also keeps the addresses of a private network from a client that has not logged in.
func beside(clients, bound string) string {
	at, err := net.ResolveTCPAddr("tcp", bound)
	if bound == "" || err != nil {
		return conf.Off
	}
	if host, _, _ := net.SplitHostPort(clients); at.IP.IsUnspecified() || at.IP.Equal(net.ParseIP(host)) {
		at.IP, at.Zone = nil, ""
	}
	return at.String()
}

// findGossip implements member.Finder.
func findGossip(ctx context.Context, addr string) (string, object.NodeID, error) {
	gossip, id, err := adminapi.FindGossip(ctx, addr)
	if errors.As(err, new(*adminapi.SetupError)) {
		err = &member.UnusableError{Reason: err}
	}
	return gossip, object.NodeID(id), err
}

// bindSocket listens on a Unix socket. Closing the listener deletes the file. If mode is 0, the umask decides.
func bindSocket(ctx context.Context, path string, mode fs.FileMode) (net.Listener, error) {
	if strings.HasPrefix(path, "@") {
		path = "./" + path // Go would make an abstract socket, which has no permissions
	}
	if limit := len(syscall.RawSockaddrUnix{}.Path) - 1; len(path) > limit {
		return nil, fmt.Errorf("%s is too long for a socket: choose a path of at most %d bytes", path, limit)
	}
	if err := removeStaleSocket(ctx, path); err != nil {
		return nil, err
	}
	var lc net.ListenConfig
	if mode != 0 {
		lc.Control = func(_, _ string, c syscall.RawConn) error {
			return c.Control(func(fd uintptr) { presetMode(fd, mode) })
		}
	}
	ln, err := lc.Listen(ctx, "unix", path)
	if err != nil {
		return nil, fmt.Errorf("%w: choose a directory that exists, and that the node may write to", err)
	}
	if mode != 0 {
		if err := os.Chmod(path, mode); err != nil {
			return nil, errors.Join(err, ln.Close())
		}
	}
	return ln, nil
}

// removeStaleSocket deletes the socket of a process that has died, and refuses any other file.
func removeStaleSocket(ctx context.Context, path string) error {
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case info.Mode().Type() != fs.ModeSocket:
		return fmt.Errorf("%s exists, and is not a socket: remove it, or choose another path", path)
	}
	c, err := new(net.Dialer).DialContext(ctx, "unix", path)
	if errors.Is(err, syscall.ECONNREFUSED) {
		return os.Remove(path) //nolint:forbidigo // clients find the socket by this path
	} else if err != nil {
		return fmt.Errorf("%w: remove the socket if no process uses it, or choose another path", err)
	}
	_ = c.Close() // nothing was sent
	return fmt.Errorf("another process listens on %s: stop it, or choose another path", path)
}
