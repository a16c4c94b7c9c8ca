package network_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/test/whole/network"
)

var clientIP, serverIP = netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("127.0.0.2")

const serverAddr = "127.0.0.2:80"

// pair is a stream from a client to a server.
type pair struct {
	*network.Network
	client, server   *network.Host
	dialed, accepted net.Conn
}

func connect(t *testing.T) pair {
	p := pair{Network: network.New(1, 0)}
	p.client, p.server = p.Attach(clientIP, ""), p.Attach(serverIP, "")
	l, err := p.server.Listen(80)
	if err == nil {
		p.dialed, err = p.client.Dial(t.Context(), serverAddr)
	}
	if err == nil {
		p.accepted, err = l.Accept()
	}
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func readWithin(c net.Conn, limit time.Duration) error {
	_ = c.SetReadDeadline(time.Now().Add(limit))
	_, err := c.Read(make([]byte, 1))
	return err
}

// TestFaults checks the table in the package's comment.
func TestFaults(t *testing.T) {
	silent, unanswered := os.ErrDeadlineExceeded, context.DeadlineExceeded
	for name, c := range map[string]struct {
		begin             func(pair) (end func())
		read, dial, after error
	}{
		"kill": {func(p pair) func() { p.server.Kill(); return func() {} }, nil, syscall.ECONNREFUSED, io.EOF},
		"power cut": {func(p pair) func() {
			p.server.CutPower()
			return func() { p.Attach(serverIP, "") }
		}, silent, unanswered, syscall.ECONNRESET},
		"freeze": {func(p pair) func() {
			p.server.Freeze(true)
			return func() { p.server.Freeze(false) }
		}, silent, nil, nil},
		"cut": {func(p pair) func() { return p.Cut([]netip.Addr{serverIP}, []netip.Addr{clientIP}) }, silent, unanswered, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := connect(t)
				_, _ = p.accepted.Write([]byte("x"))
				end := c.begin(p)
				read := readWithin(p.dialed, time.Minute)
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				_, dial := p.client.Dial(ctx, serverAddr)
				end()
				after := readWithin(p.dialed, time.Minute)
				if !errors.Is(read, c.read) || !errors.Is(dial, c.dial) || !errors.Is(after, c.after) {
					t.Errorf("read: %v; dial: %v; read afterwards: %v. Want %v; %v; %v", read, dial, after, c.read, c.dial, c.after)
				}
			})
		})
	}
}

func TestCloseShowsBeforeTheDataIsRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := connect(t)
		server := p.accepted.(*network.Conn)
		_, _ = p.dialed.Write([]byte("BLPOP jobs 0\r\n"))
		time.Sleep(time.Millisecond)
		before := server.PeerClosed()
		_ = p.dialed.Close()
		time.Sleep(time.Millisecond)
		if before || !server.PeerClosed() {
			t.Errorf("PeerClosed is %v before the close, and %v after it", before, server.PeerClosed())
		}
	})
}
