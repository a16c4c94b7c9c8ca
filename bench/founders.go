package bench

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/bench/internal/delay"
	"github.com/rondokv/rondo/bench/proc"
)

// The distances of a Rondo node's other ports from its client port.
const forwardDistance, peerDistance, gossipDistance = 1000, 10000, 11000

// Nodes listen at nodeHost. Behind proxies they advertise proxyHost, since a node can advertise another host but not another port.
const nodeHost, proxyHost = "127.0.0.1", "127.0.0.2"

// founders starts a Rondo cluster node by node. Unlike rondo dev, it can put proxies between the nodes.
type founders struct {
	server  Server         // Args has only the further arguments
	network *delay.Network // nil: the nodes reach each other directly
	ports   []int
	running []*process
}

// start returns the cluster once it takes writes. The addresses of its nodes are the forwarding ports.
func (f *founders) start(ctx context.Context, nodes int, dir string) (*system, error) {
	for len(f.ports) < nodes {
		port, err := proc.FreePort()
		if err != nil {
			return nil, err
		}
		// All ports of a node end in the same three digits.
		if !slices.ContainsFunc(f.ports, func(p int) bool { return p%forwardDistance == port%forwardDistance }) {
			f.ports = append(f.ports, port)
		}
	}
	s := &system{name: f.server.Name, stop: f.stop}
	for i, port := range f.ports {
		data := filepath.Join(dir, strconv.Itoa(i+1))
		p, err := f.launch(port, data)
		if err != nil {
			return nil, errors.Join(err, s.end())
		}
		f.running, s.nodes = append(f.running, p), append(s.nodes, systemNode{addr: p.addr, pid: p.PID(), dir: data, admin: p.admin})
	}
	if err := f.awaitWrites(ctx); err != nil {
		return nil, errors.Join(err, s.end())
	}
	s.version = f.running[0].version()
	return s, nil
}

func hostPort(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

func (f *founders) launch(port int, dir string) (*process, error) {
	advertised := nodeHost
	if f.network != nil {
		advertised = proxyHost
		if _, err := f.network.Proxy(hostPort(proxyHost, port+peerDistance), hostPort(nodeHost, port+peerDistance)); err != nil {
			return nil, err
		}
	}
	var all []string
	for _, p := range f.ports {
		all = append(all, hostPort(advertised, p+gossipDistance))
	}
	s := RondoServer(f.server.Name, f.server.Path, append([]string{
		"--founders", strings.Join(all, ","), "--gossip", hostPort(advertised, port+gossipDistance), "--peer-advertise", advertised,
	}, f.server.Args...)...)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	log := dir + ".log"
	child, err := proc.StartPinned(exec.Command(s.Path, s.args(port, dir)...), -1, log)
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", s.Path, err)
	}
	return &process{Process: child, server: s, addr: hostPort(nodeHost, port+forwardDistance), admin: hostPort(nodeHost, port+adminDistance), logPath: log}, nil
}

func (f *founders) awaitWrites(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for _, p := range f.running {
		err := p.Await(ctx, func() bool {
			reply, err := p.ask("AT ALL DEL a b c d e f g h i j k l m n o p") // of many partitions, so that all links are needed
			return err == nil && strings.HasPrefix(reply, ":")
		})
		if err != nil {
			return p.explain("form the cluster of", err)
		}
	}
	return nil
}

func (f *founders) stop() (err error) {
	for _, p := range f.running {
		err = errors.Join(err, p.failure(), p.stop())
	}
	return err
}
