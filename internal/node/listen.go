package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"syscall"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/node/sentinel"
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
		l.admin = newDualListener(l.admin, adminTLS(c), log)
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
func listen(ctx context.Context, cfg conf.Config) (l listeners, err error) {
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
		if *b.out, err = bind(ctx, cfg, b.setting, b.addr); err != nil {
			return l, err
		}
	}
	if cfg.ClusterListReplicas {
		l.replica, err = bind(ctx, cfg, "cluster.replica-listen", cfg.ClusterReplicaListen)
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
	return l, trial.bindSentinel(ctx, cfg)
}

func bind(ctx context.Context, cfg conf.Config, setting, addr string) (net.Listener, error) {
	var lc net.ListenConfig
	ln, err := lc.Listen(ctx, "tcp", addr)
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
