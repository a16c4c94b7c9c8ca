package gossip

import (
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
