package member

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/cluster/member/peer"
)

func TestOwnNameFallsBackOnAnAddressOfTheMachine(t *testing.T) {
	c := State{Settings: Settings{Logger: slog.New(slog.DiscardHandler)}}
	at := Here{Local: []netip.Addr{netip.MustParseAddr("10.0.0.9")}}
	const unresolvable = "no..name:17379" // no name server is asked for it
	for last, want := range map[string]string{"10.0.0.9:1": "10.0.0.9:17379", "10.0.0.1:17379": "", "": ""} {
		if got, err := c.resolveOwn(t.Context(), unresolvable, last, at); got != want || (err == nil) != (want != "") {
			t.Errorf("after %q it announces %q (%v), want %q", last, got, err, want)
		}
	}
}

func startGossip(t *testing.T) *gossip.Gossip {
	t.Helper()
	g, err := gossip.Start(gossip.Options{
		ID: 1, Incarnation: 1, ClusterID: "test", Bind: "127.0.0.1:0", Meta: gossip.Meta{Client: "db1:6379", Peer: "db1:16379"},
		Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = g.Close() })
	return g
}

func TestAddressOfARunningNodeIsNotVacant(t *testing.T) {
	g := startGossip(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	poll(ctx, func() bool { return checkVacant(ctx, nil, g.Address()) != nil }) // a slow machine may miss the answer
	if ctx.Err() != nil {
		t.Fatal("the node is not noticed")
	}
	other, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = other.Close() }()
	if err := checkVacant(t.Context(), nil, other.Addr().String()); err != nil {
		t.Errorf("a silent proxy counts as a node: %v", err)
	}
}

func TestPeersAreDialedWhereGossipHasHeardThem(t *testing.T) {
	v := startGossip(t).View()
	for _, want := range []peer.Peer{
		{ID: 1, Addr: "db1:16379", Via: "127.0.0.1:16379"},
		{ID: 1, Addr: "10.0.0.1:16379"},
		{ID: 2, Addr: "db2:16379", Passive: true},
	} {
		if got := routed(peer.Peer{ID: want.ID, Addr: want.Addr}, v); got != want {
			t.Errorf("%+v, want %+v", got, want)
		}
	}
}
