package delivery

import (
	"context"
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo/request"
)

type forwardedOnly struct{ request.ForwardedOp }

func (o forwardedOnly) Needs() request.Needs { return request.Needs{Forward: o} }

func TestAppendIsRecovered(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	c := callOf(ctx, &request.Request{Op: forwardedOnly{}, Write: true, Atomic: true}, 1)
	op := c.Op.Needs().Recovery
	recovered := op != nil
	if !recovered || c.Deadline != 0 || op.Abandoned() {
		t.Errorf("the append is not recovered; its deadline is %d", c.Deadline)
	}
	stop()
	if recovered && !op.Abandoned() {
		t.Error("the recovery goes on while the node stops")
	}
}
