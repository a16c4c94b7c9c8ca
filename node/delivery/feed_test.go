package delivery

import (
	"context"
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo"
)

type forwardedOnly struct{ dynamo.ForwardedOp }

func (o forwardedOnly) Needs() dynamo.Needs { return dynamo.Needs{Forward: o} }

func TestAppendIsRecovered(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	c := callOf(ctx, &dynamo.Request{Op: forwardedOnly{}, Write: true, Atomic: true}, 1)
	op, recovered := c.Op.Needs().Recovery.(dynamo.Recoverable)
	if !recovered || c.Deadline != 0 || op.Abandoned() {
		t.Errorf("the append is not recovered; its deadline is %d", c.Deadline)
	}
	stop()
	if recovered && !op.Abandoned() {
		t.Error("the recovery goes on while the node stops")
	}
}
