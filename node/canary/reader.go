package canary

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/node/reach"
	"github.com/rondokv/rondo/server/command"
)

// leastPatience is how long a read may take, or twice Reader.Timeout if that is more.
const leastPatience = 2 * time.Second

// Reader runs test reads through a node's core.
type Reader struct {
	Node    *cluster.Node
	Self    ring.NodeID
	Layout  command.Layout
	Timeout time.Duration // of a client's operation
	// Down returns a test for the members that the node cannot reach now.
	Down func() func(ring.NodeID) bool
}

// Read reads random keys at once, and returns their results. It leaves out keys that lack replicas.
func (r Reader) Read(level quorum.Level, keys int) (results []error) {
	current := r.Node.Ring()
	sight := reach.NewSight(current, r.Self, r.Down(), level)
	var calls []*cluster.Call
	for range keys {
		key := object.KeyRef{Name: fmt.Appendf(nil, "rondo-canary-%016x", rand.Uint64())}
		slot := r.Layout.Slot(key)
		if !sight.Reaches(current.PartitionOf(ring.Slot(slot))) {
			continue
		}
		c := &cluster.Call{Request: request.Request{
			Op: &exists{[]object.KeyRef{key}}, Slot: slot, ReadLevel: quorum.Choice{Level: sight.ReadLevel()},
			Deadline: r.Node.Time() + timing.Time(max(leastPatience, 2*r.Timeout)),
		}}
		r.Node.Start(c)
		calls = append(calls, c)
	}
	r.Node.Finish(calls)
	for _, c := range calls {
		results = append(results, c.Err)
	}
	return results
}

// exists is EXISTS of one key, without a reply.
type exists struct{ keys []object.KeyRef }

var _ request.Op = (*exists)(nil)

func (e *exists) Reads() object.ReadSet                            { return object.ReadSet{Keys: e.keys} }
func (e *exists) Needs() request.Needs                             { return request.Needs{Forward: e} }
func (*exists) Outcome() request.Outcome                           { return request.Outcome{} }
func (*exists) Eval(*object.Input, *object.View, *object.Mutation) {}
func (*exists) AppendReply(dst []byte) []byte                      { return dst }
func (*exists) TakeReply([]byte)                                   {}

func (e *exists) AppendBody(dst []byte) []byte {
	c := command.Invocation{Name: "exists", Args: [][]byte{[]byte("exists"), e.keys[0].Name}}
	return c.AppendBody(dst)
}
