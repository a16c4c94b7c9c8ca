package gossip

import (
	"errors"
	"log/slog"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
)

func TestCallersAreNoReachedSeeds(t *testing.T) {
	inBubble(t, func(t *testing.T, net *network) {
		seed := run(t, net, options(1))
		joiner := run(t, net, options(2, seed.Address()))
		run(t, net, options(3, joiner.Address()))
		time.Sleep(time.Second)
		if got := joiner.ReachedSeeds(); !slices.Equal(got, []string{seed.Address()}) {
			t.Errorf("reached %v, want %s", got, seed.Address())
		}
	})
}

// A seed that is this node under another address counts as no other node.
func TestSeedIsTheNodeItself(t *testing.T) {
	inBubble(t, func(t *testing.T, net *network) {
		const alias = "127.0.0.2:1"
		x := run(t, net, options(1))
		net.mu.Lock()
		net.hosts[alias] = net.hosts[x.Address()]
		net.mu.Unlock()
		if err := x.try(alias); !errors.Is(err, errOnlySelf) {
			t.Errorf("joined itself: %v", err)
		}
	})
}

// The reason must come from the join's own dial. A second dial can reach a node that has started in between.
func TestJoinReturnsTheErrorOfItsDial(t *testing.T) {
	inBubble(t, func(t *testing.T, net *network) {
		if err := run(t, net, options(1)).try("127.0.0.1:1"); !errors.Is(err, errUnreachable) {
			t.Errorf("joined an address without a node: %v", err)
		}
	})
}

func TestEmptyStreamIsNoError(t *testing.T) {
	mine, theirs := net.Pipe()
	_ = theirs.Close()
	_, _, err := memberlist.RemoveLabelHeaderFromStream(&trackedConn{Conn: mine, in: true})
	if err == nil || parseLogLine("[ERR] "+err.Error()).level != slog.LevelDebug {
		t.Errorf("memberlist gets the error %v", err)
	}
}
