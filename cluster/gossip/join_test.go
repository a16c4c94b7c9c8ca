package gossip

import (
	"errors"
	"slices"
	"testing"
	"time"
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
