package dynamo

import (
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/ring/rollback"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// checkpointLog is Checkpoints that are synced at once.
type checkpointLog struct{ reached, required rollback.Checkpoint }

func (l *checkpointLog) Reach(c rollback.Checkpoint) bool {
	l.reached = c
	return true
}

func (l *checkpointLog) Require(c rollback.Checkpoint, _ object.HLC) bool {
	l.required = c
	return true
}

func (l *checkpointLog) RequireOf(_ []object.NodeID, c rollback.Checkpoint, mark object.HLC) bool {
	return l.Require(c, mark)
}

func TestRoundRequiresTheCheckpointThatAllHaveReached(t *testing.T) {
	s, err := newStage(4, 3, nil, local.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	logs := make([]checkpointLog, len(s.nodes))
	for i, a := range s.nodes {
		a.p.en.Opts.Checkpoints = &logs[i]
	}
	if err := s.round(s.nodes[0], nil); err != nil || s.nodes[0].p.Stats().RoundsForgot != 1 {
		t.Fatalf("the round has not purged: %v", err)
	}
	want := logs[3].reached
	if want == (rollback.Checkpoint{}) {
		t.Error("the member that is no owner has no checkpoint")
	}
	for i := range 3 {
		if logs[i].required != want {
			t.Errorf("owner %d requires %v, want %v", i, logs[i].required, want)
		}
	}
}

// A member that was restarted with an unreadable partition answers with an error. It may still hold hints, so the round
// must not purge, however far it has come.
func TestErrorLateInRoundPurgesNothing(t *testing.T) {
	for _, stage := range []string{"settle-again", "deliver-again", "agree"} {
		s, err := newStage(4, 3, nil, local.Limits{})
		if err != nil {
			t.Fatal(err)
		}
		a, d := s.nodes[0], s.nodes[3]
		if err := s.round(a, []string{stage}); err != nil {
			t.Fatal(err)
		}
		s.holds = []rule{{}}
		s.forward(a.p.en.Opts.Limits.RoundPause + 50*timing.Millisecond)
		asked := slices.IndexFunc(s.held, func(l letter) bool { return l.to == d && l.m.Kind() == wire.KindAsk })
		if asked < 0 || !a.p.Round() {
			t.Fatalf("no round waits in %s", stage)
		}
		refusal := &wire.Answer{Header: *s.held[asked].m.Head(), Status: wire.StatusError}
		s.step(a, "gets an error", func(p *Partition) { p.Receive(s.now, d.id, refusal) })
		if a.p.Round() {
			t.Errorf("after an error in %s the round goes on", stage)
		}
	}
}
