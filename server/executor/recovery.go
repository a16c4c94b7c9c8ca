package executor

import (
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/command/corecmd"
)

var _ request.Recoverable = (*Step)(nil)

// Abandoned implements request.Recoverable.
func (t *Step) Abandoned() bool { return t.client != nil && t.client.PeerClosed() }

// Pops implements request.Recoverable.
func (t *Step) Pops() bool {
	pops := false
	switch b := withoutOptions(t.body).(type) {
	case nil:
		pops = corecmd.Pops(t.forwarded())
	case *multiBody:
		pops = len(b.watched) == 0 && corecmd.Pops(b.commands...)
	}
	return pops && corecmd.NewRenewal(t.op, 0) != nil
}

// Renewal implements request.Recoverable.
func (t *Step) Renewal(after object.HLC) request.ForwardedOp {
	op := corecmd.NewRenewal(t.op, after)
	return &Step{op: op, body: op, events: t.events}
}
