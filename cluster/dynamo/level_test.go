package dynamo

import (
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
)

// A write at QUORUM looks at a quorum, unless its read level asks a majority of every list: while a ring goes from three replicas to one, ONE is
// a majority of the shorter list only.
func TestGatherLevel(t *testing.T) {
	level := func(l quorum.Level) quorum.Choice { return quorum.Choice{Level: l} }
	for _, c := range []struct {
		name        string
		least, most int
		read, write quorum.Level
		want        quorum.Level
	}{
		{"three replicas", 3, 3, quorum.One, quorum.Quorum, quorum.Quorum},
		{"from three to one", 1, 3, quorum.One, quorum.Quorum, quorum.Quorum},
		{"one replica", 1, 1, quorum.One, quorum.Quorum, quorum.One},
		{"a read of all", 3, 3, quorum.All, quorum.Quorum, quorum.All},
		{"a write at ONE", 3, 3, quorum.One, quorum.One, quorum.One},
		{"ONE is a majority of one of the lists", 1, 3, quorum.One, quorum.One, quorum.Quorum},
	} {
		pl := plain{&dispatcher{Env: &local.Env{Place: local.Placement{Lead: c.least, Other: uint8(c.most)}}}}
		if got := pl.gatherLevel(request.CallOf(&request.Request{ReadLevel: level(c.read), WriteLevel: level(c.write)})); got != level(c.want) {
			t.Errorf("%s: looks at %v", c.name, got)
		}
	}
}
