package cluster

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/operation/home"
	"github.com/rondokv/rondo/cluster/operation/multislot"
	"github.com/rondokv/rondo/cluster/operation/span"
	"github.com/rondokv/rondo/datatype/object"
)

// AnySlot is the slot that Member.Parse gets for the body of a call with MultiSlot.Portable. The result must set Needs.Spanning.
const AnySlot object.Slot = object.SlotCount

var errNotSpanning = errors.New("cluster: the operation cannot run over several slots")

// newCoordinator returns the coordinator of two-phase commits. core has the options of the partitions.
func newCoordinator(ctx context.Context, n *Node, core *local.Options) *multislot.Coordinator {
	steps := &stepRunner{ctx: ctx, calls: n, workers: n.replica.Workers}
	return multislot.NewCoordinator(ctx, multislot.Options{
		Courier: n.courier, Steps: steps, Core: core, Ceiling: n.ceiling, Operations: &n.operations, Running: &n.done, Logger: n.log,
		SendHome: steps.sendHome, Parse: n.parseSpanning, EndBatch: n.partitions.endHomeBatch,
	})
}

func (n *Node) parseSpanning(body []byte) (home.Op, error) {
	op, err := n.parse(AnySlot, body)
	if err != nil {
		return nil, err
	}
	if spanning := op.Needs().Spanning; spanning != nil {
		return spanning, nil
	}
	return nil, errNotSpanning
}

func (t partitionTable) endHomeBatch(partition int, b *dynamo.HomeBatch, replies [][]byte) {
	p := &t[partition]
	p.step(func(now timing.Time) { b.End(p.core, now, replies) })
}

// stepRunner runs the operations of a multislot.Coordinator as calls of the node.
type stepRunner struct {
	ctx     context.Context // ends when the node stops
	calls   runner
	workers *multislot.Pool
	idle    sync.Pool // of *Call
}

// Run implements multislot.Steps.
func (r *stepRunner) Run(steps []*span.Call) { r.finish(steps, r.start(steps)) }

// postWindow is how many calls that nobody waits for are under way at once, for one transaction.
const postWindow = 256

// Post implements multislot.Steps.
func (r *stepRunner) Post(steps []*span.Call) {
	first := min(len(steps), postWindow)
	calls := r.start(steps[:first])
	r.workers.Go(func() {
		r.finish(steps[:first], calls)
		for some := range slices.Chunk(steps[first:], postWindow) {
			if r.ctx.Err() == nil {
				r.Run(some)
			}
		}
	})
}

// Detach implements multislot.Steps.
func (r *stepRunner) Detach(steps []*span.Call, h span.Host, then func(span.Host)) {
	if len(steps) == 0 {
		r.workers.Go(func() { then(h) })
		return
	}
	calls := r.start(steps)
	r.workers.Go(func() {
		r.finish(steps, calls)
		then(h)
	})
}

func (r *stepRunner) start(steps []*span.Call) []*Call {
	calls := make([]*Call, len(steps))
	for i, s := range steps {
		c, ok := r.idle.Get().(*Call)
		if !ok {
			c = new(Call)
		}
		c.Op, c.Slot, c.ReadLevel, c.WriteLevel = &s.Step, s.Slot, s.Level, s.Level
		r.calls.Start(c)
		calls[i] = c
	}
	return calls
}

func (r *stepRunner) finish(steps []*span.Call, calls []*Call) {
	r.calls.Finish(calls)
	for i, c := range calls {
		if steps[i].Err = c.Err; c.Err == nil {
			c.Reset()
			r.idle.Put(c)
		}
	}
}

// sendHome runs a request.HomeOp to its end.
func (r *stepRunner) sendHome(req *request.Request, client request.Op) error {
	op := req.Op.(*request.HomeOp)
	op.Recovery = homeClientOp{HomeOp: op, client: client.Needs().Recovery}
	return runRequest(r.calls, req)
}

// homeClientOp has a HomeOp recovered as a transaction.
type homeClientOp struct {
	*request.HomeOp
	request.NoRenewal
	client request.Recoverable // may be nil
}

func (o homeClientOp) Abandoned() bool { return o.client != nil && o.client.Abandoned() }
