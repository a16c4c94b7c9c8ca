package delivery

import (
	"context"
	"log/slog"
	"testing"
)

type gapStore map[string][]byte

func (s gapStore) LoadState(name string) ([]byte, error) { return s[name], nil }

func (s gapStore) SaveState(name string, state []byte) error {
	s[name] = state
	return nil
}

func TestGapLastsUntilItIsAnnounced(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	store := gapStore{}
	var g *Gap
	restart := func(db uint8) {
		g = OpenGap(store, slog.New(slog.DiscardHandler))
		g.Follow(db)
	}
	expect := func(when string, want bool) int {
		t.Helper()
		version, err := g.await(ended)
		if (err == nil) != want {
			t.Fatalf("%s: a reset is due: %t", when, !want)
		}
		return version
	}
	restart(0)
	g.Follow(15)
	expect("at the first start", false)
	restart(15)
	expect("after a restart", false)
	g.Follow(0)
	expect("while the feed is off", false)
	restart(15)
	outdated := expect("after the feed was off", true)
	g.Follow(0)
	g.Follow(15)
	g.announced(outdated)
	g.announced(expect("after a gap during the reset", true))
	restart(15)
	expect("after the reset", false)
	g.Follow(14)
	expect("in another database", true)
	store[GapState] = RestoredGap()
	restart(15)
	expect("after a restore", true)
}
