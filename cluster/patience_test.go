package cluster

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// servingLinks answer each forwarded operation with its number of arrival. Their queues are full until a time.
type servingLinks struct {
	void
	node      *Node
	fullUntil time.Time
	refusals  int // of the first forwarded operations
	forwards  int
}

func (l *servingLinks) Crowded(object.NodeID) bool { return time.Now().Before(l.fullUntil) }

func (l *servingLinks) Send(to object.NodeID, m wire.Message) bool {
	if f, ok := m.(*wire.Forward); ok {
		l.forwards++
		reply := &wire.ForwardReply{Header: f.Header, Body: []byte{'0' + byte(l.forwards)}}
		if l.forwards <= l.refusals {
			reply.Status = wire.StatusOverloaded
		}
		time.AfterFunc(time.Millisecond, func() { l.node.partitions[f.Partition].receive(to, reply, new(readClocks(l.node.view)), nil) })
	}
	return l.void.Send(to, m)
}

// firstSlotWhere returns a slot whose primary is, or is not, the node.
func firstSlotWhere(n *Node, primary bool) (slot object.Slot) {
	for n.view.IsPrimary(slot) != primary {
		slot++
	}
	return slot
}

type waitUpTo time.Duration

func (limit waitUpTo) KeepWaiting(waited time.Duration) error {
	if waited > time.Duration(limit) {
		return errBroken
	}
	return nil
}

func TestFullQueues(t *testing.T) {
	for name, c := range map[string]struct {
		full     time.Duration
		refusals int
		patience Patience
		deadline dynamo.Time
		replies  string
		want     error
	}{
		"no patience":           {full: time.Second, want: ErrOverloaded},
		"longer than a timeout": {full: time.Second, patience: waitUpTo(time.Minute), replies: "12"},
		"the caller gives up":   {full: time.Second, patience: waitUpTo(time.Second / 2), want: errBroken},
		"the caller's deadline": {full: time.Second, patience: waitUpTo(time.Minute), deadline: dynamo.MaxBusyWait, want: ErrOverloaded},
		"a peer's queue":        {refusals: 3, patience: waitUpTo(time.Minute), replies: "54"},
	} {
		synctest.Test(t, func(t *testing.T) {
			links := &servingLinks{fullUntil: time.Now().Add(c.full), refusals: c.refusals}
			n, _ := amongSilent(t, newHeldStore(), func(o *Options) { o.Links = links })
			links.node = n
			slot := firstSlotWhere(n, false)
			calls := []*Call{textCall("SET", slot, quorum.One), textCall("SET", slot+1, quorum.One)}
			for _, call := range calls {
				call.Patience, call.Deadline = c.patience, c.deadline
				n.Start(call)
			}
			n.Finish(calls)
			replies := calls[0].Op.(*textOp).reply + calls[1].Op.(*textOp).reply
			if replies != c.replies || !errors.Is(calls[0].Err, c.want) || !errors.Is(calls[1].Err, c.want) {
				t.Errorf("%s: replies %q, errors %v and %v", name, replies, calls[0].Err, calls[1].Err)
			}
		})
	}
}
