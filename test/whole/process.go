package whole

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/clock/hlc"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/member/peer"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/internal/version"
	"github.com/rondokv/rondo/node"
	"github.com/rondokv/rondo/test/whole/network"
)

// process is one run of a node. It implements node.Host.
type process struct {
	machine *Machine
	host    *network.Host
	disk    disk
	syncs   syncGate
	boot    uint64
	booted  time.Time

	cancel    context.CancelCauseFunc
	abandoned atomic.Bool // it has lost its network, so nothing that it does counts
	exited    chan struct{}
	err       atomic.Pointer[error] // of the exit, until the story takes it
}

func startProcess(m *Machine, cfg conf.Config) *process {
	c := m.cluster
	p := &process{machine: m, host: c.network.Attach(m.IP, cfg.DC), disk: m.disk, boot: m.boot, booted: m.booted, exited: make(chan struct{})}
	p.syncs.delay = c.options.SyncTime
	ctx, cancel := context.WithCancelCause(context.Background())
	p.cancel = cancel
	o := node.Options{
		Log: slog.New(logHandler{process: p}), LogLevel: new(slog.LevelVar), Out: io.Discard, Version: version.Number, Embedded: true, Host: p,
		Source: func(string) string { return conf.SourceDefault },
	}
	go func() {
		defer close(p.exited)
		err := node.Run(ctx, cfg, o, func(*node.Node) {})
		p.abandon(func() {
			c.Eventf("%s has exited: %v", m, err)
			p.err.Store(&err)
			p.host.Kill()
		})
	}()
	c.processes = append(c.processes, p)
	return p
}

// abandon calls detach to take the network from the process, and stops its remains. Only the first call counts.
func (p *process) abandon(detach func()) {
	if !p.abandoned.Swap(true) {
		detach()
		p.syncs.resume()
		p.cancel(node.ErrKilled)
	}
}

// takeError returns the error with which the node has ended by itself, once.
func (p *process) takeError() error {
	if err := p.err.Swap(nil); err != nil && *err != nil {
		return fmt.Errorf("%s has ended: %w", p.machine, *err)
	}
	return nil
}

// Listen implements node.Host.
func (p *process) Listen(_ context.Context, addr string) (net.Listener, error) {
	at, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, err
	}
	l, err := p.host.Listen(at.Port())
	if err != nil {
		return nil, err
	}
	return l, nil
}

// Store implements node.Host.
func (p *process) Store(o *engine.Options) {
	o.FS, o.BootID = p.disk.fs(&p.syncs), func() string { return fmt.Sprint(p.boot) }
}

// Core implements node.Host.
func (p *process) Core(o *cluster.Options) {
	o.Now = func() time.Time { return time.Now().Round(0).Add(time.Duration(p.machine.clockLead.Load())) }
	o.Monotonic = func() time.Duration { return time.Since(p.booted) }
	o.Uptime = func() hlc.Uptime { return hlc.Uptime{Boot: p.boot, Since: time.Since(p.booted)} }
	o.CPUTime = func() (time.Duration, bool) { return 0, false }
}

// Gossip implements node.Host. Without a Finder, founders and join must name gossip ports.
func (p *process) Gossip(s *member.Settings) { s.Network, s.Find = gossipNetwork{p.host}, nil }

// Links implements node.Host.
func (p *process) Links(o *peer.Options) { o.Dial = p.host.Dial }

// NewLoad implements node.Host. The load, in thousandths, varies a little every ten seconds, as that of an idle real node does.
func (p *process) NewLoad() func(time.Time) (uint32, bool) {
	var last time.Time
	return func(now time.Time) (uint32, bool) {
		if now.Sub(last) < 10*time.Second {
			return 0, false
		}
		last = now
		return 5 + rand.Uint32N(3), true
	}
}
