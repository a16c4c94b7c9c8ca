package dynamo

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/repair"
)

// storyLifetime makes a cache of the keys that begin with "cache".
func storyLifetime(name []byte) int64 {
	if bytes.HasPrefix(name, []byte("cache")) {
		return 3600_000
	}
	return 0
}

// forget lets a node remove what is dead of a cache's keys.
func (s *stage) forget(a *actor) error {
	s.step(a, "forgets", func(p *Partition) { p.BeginPurge() })
	for range 100 {
		if !s.mends() {
			return nil
		}
	}
	return errors.New("it forgets for ever")
}

// stageNames are those of repair/round.go, in order.
var stageNames = []string{"", "settle", "deliver", "gather", "spread", "settle-again", "deliver-again", "agree", "forget", "end"}

// round lets a node conduct a round, or go on with the one that it conducts, and everybody do what it asks for: to its end, or until a stage begins.
func (s *stage) round(a *actor, f []string) error {
	until := repair.Stage(len(stageNames) - 1)
	if len(f) > 0 {
		if until = repair.Stage(slices.Index(stageNames, f[0])); until < 1 {
			return fmt.Errorf("no stage is called %q", f[0])
		}
	}
	before := a.p.Stats()
	if !a.p.Round() {
		s.step(a, "begins a round", func(p *Partition) { p.BeginRound(s.now) })
	}
	s.deliverAll()
	for range 1000 {
		if a.p.Round() && a.p.rounds.Stage() >= until {
			return nil
		}
		if some := s.mends(); a.p.Stats().Rounds > before.Rounds && !some {
			return nil
		}
		if a.p.Stats().RoundsGivenUp > before.RoundsGivenUp {
			s.say("the round is given up")
			return nil
		}
		s.forward(20 * timing.Millisecond)
	}
	return errors.New("the round goes on for ever")
}

func (s *stage) expectStage(f []string) error {
	a, err := s.node(f[0])
	if err != nil {
		return err
	}
	if !a.p.Round() || stageNames[a.p.rounds.Stage()] != f[1] {
		return fmt.Errorf("%s conducts no round in the stage %s", a.name, f[1])
	}
	return nil
}

// mends takes everybody a step further in what rounds ask of them; false when nobody has anything to do.
func (s *stage) mends() (some bool) {
	for _, a := range s.nodes {
		if a.p == nil || !a.p.Repairs() {
			continue
		}
		some = true
		switch t := a.p.Transfer(); {
		case t.Unsynced:
			s.step(a, "has synced", func(p *Partition) { p.Synced(s.now) })
		case !t.Busy:
			s.goesOn(a, "mends")
		}
		s.deliverAll()
	}
	return some
}
