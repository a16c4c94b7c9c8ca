package span

import (
	"testing"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/test/invariantstest"
)

func TestEarlyDecisionsBreakInvariants(t *testing.T) {
	step := func() *Call { return newCall(0, atQuorum(), wire.Step{}) }
	lost := step()
	lost.Step.Reply.Verdict = wire.VerdictLost
	for text, c := range map[string]committer{
		"under all its locks":  {attempt: &attempt{void: true}, steps: []*Call{step()}},
		"clock has not issued": {attempt: &attempt{ticks: 1}, writers: make([]*part, 2), steps: []*Call{step()}},
		"are prepared":         {attempt: &attempt{}, steps: []*Call{step(), lost}},
	} {
		invariantstest.Breaks(t, text, func(*testing.T) { _, _, _ = c.decide() })
	}
}
