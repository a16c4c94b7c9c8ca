package delay

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"testing"
	"time"
)

// connected returns both ends of a connection through a proxy.
func connected(t *testing.T, n *Network) (caller, callee net.Conn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	t.Cleanup(n.Close)
	addr, err := n.Proxy("127.0.0.1:0", l.Addr().String())
	if err == nil {
		caller, err = net.Dial("tcp", addr)
	}
	if err == nil {
		callee, err = l.Accept()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = caller.Close(), callee.Close() })
	return caller, callee
}

// A slow machine cannot break a lower bound on the time.
func TestEachDirectionIsDelayed(t *testing.T) {
	const trip = 100 * time.Millisecond
	n := NewNetwork()
	a, b := connected(t, n)
	n.SetRoundTrip(trip)
	for _, ends := range [][2]net.Conn{{a, b}, {b, a}} {
		begin := time.Now()
		_, err := ends[0].Write([]byte{1})
		if err == nil {
			_, err = ends[1].Read(make([]byte, 1))
		}
		if took := time.Since(begin); err != nil || took < trip/2 {
			t.Errorf("a byte took %s: %v", took, err)
		}
	}
	n.Close()
	if _, err := a.Read(make([]byte, 1)); err == nil {
		t.Error("the connection outlives its network")
	}
}

func TestBytesInFlightOutliveTheSender(t *testing.T) {
	n := NewNetwork()
	n.SetRoundTrip(20 * time.Millisecond)
	n.SetRate(4 << 20)
	begin := time.Now()
	a, b := connected(t, n)
	sent := make([]byte, 1<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(sent)
	go func() {
		_, _ = a.Write(sent) // the reader notices a failure
		_ = a.Close()
	}()
	if got, err := io.ReadAll(b); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("%d of %d bytes have arrived, or in another order: %v", len(got), len(sent), err)
	}
	if took := time.Since(begin); took < time.Second/4 {
		t.Errorf("1 MiB took %s at 4 MiB a second", took)
	}
}
