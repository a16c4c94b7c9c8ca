package executor

import (
	"cmp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/admission"
	"github.com/rondokv/rondo/server/routing/topology"
)

// crowdedNode refuses all calls until a time.
type crowdedNode struct {
	fakeNode
	until time.Time
	ran   int
}

func (n *crowdedNode) Start(c *cluster.Call) {
	if time.Now().Before(n.until) {
		c.Err = request.ErrOverloaded
		return
	}
	n.ran++
	n.fakeNode.Start(c)
}

func (n *crowdedNode) Finish(calls []*cluster.Call) {
	for c, began := calls[0], time.Now(); c.Err != nil; n.Start(c) {
		time.Sleep(100 * time.Millisecond)
		c.Err = c.Patience.KeepWaiting(time.Since(began))
		if c.Err != nil {
			return
		}
	}
}

// fakeClient closes its connection at a time.
type fakeClient struct{ closes time.Time }

func (c fakeClient) PeerClosed() bool { return !time.Now().Before(c.closes) }

func (fakeClient) Ended() bool { return false }

// newPair returns the topology of two nodes in epoch 7.
func newPair(t *testing.T, lists [][]object.NodeID) *topology.Topology {
	t.Helper()
	members := []topology.Member{{Node: 1, Host: "127.0.0.1", Port: 1}, {Node: 2, Host: "127.0.0.1", Port: 2}}
	pair, err := topology.New(topology.View{Version: 1, Epoch: 7, Self: 1, Members: members, Lists: lists})
	if err != nil {
		t.Fatal(err)
	}
	return pair
}

func TestPipelineWaitsForAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x, began := newExecutor(new(fakeNode)), time.Now()
		now := func() time.Duration { return time.Since(began) }
		x.Topology, x.pass.client = newPair(t, [][]object.NodeID{{1, 2}}), fakeClient{began.Add(time.Hour)}
		x.shared.opt.Gate = admission.New(admission.Options{
			Timeout: time.Second, MaxBytes: 1 << 30, Now: now, Stalled: func(slot object.Slot) bool { return slot == 2 && now() < time.Second },
		})
		x.pass.gate = x.shared.opt.Gate
		for slot := range object.Slot(3) {
			x.pass.nextCommand()
			x.start(&Step{write: true, Invocation: Invocation{Args: [][]byte{make([]byte, 64<<10)}}}, okOp{}, Location{Slot: slot})
			if waited := now() > 0; waited != (slot == 2) {
				t.Errorf("slot %d has waited: %v", slot, waited)
			}
		}
		x.Settle()
	})
}

// A pipeline of two commands waits for a full queue or at the gate. It fails as a whole, and only after a minute or if its client has given up.
func TestEndOfAWait(t *testing.T) {
	pair := newPair(t, [][]object.NodeID{{1, 2}})
	const overloaded = "OVERLOADED the queue of operations is full, nothing was done, try again later"
	const closed = "UNAVAILABLE the connection is closed"
	for _, c := range []struct {
		name        string
		queue, gate time.Duration // how long each is full
		closes      time.Duration // 0: never
		silent      bool
		reply       string
		after       time.Duration
	}{
		{name: "a full queue", queue: 50 * time.Second, reply: "OK", after: 50 * time.Second},
		{name: "a full gate", gate: 50 * time.Second, reply: "OK", after: 50 * time.Second},
		{name: "a queue that stays full", queue: time.Hour, reply: overloaded, after: time.Minute},
		{name: "a gate that stays full", gate: time.Hour, reply: overloaded, after: time.Minute},
		{name: "send and close at the gate", gate: 5 * time.Second, closes: time.Millisecond, reply: "OK", after: 5 * time.Second},
		{name: "send and close at a queue", queue: 5 * time.Second, closes: time.Millisecond, reply: "OK", after: 5 * time.Second},
		{name: "giving up at the gate", gate: 5 * time.Second, closes: 2 * time.Second, reply: closed, after: 5 * time.Second},
		{name: "giving up at a queue", queue: 5 * time.Second, closes: 2 * time.Second, reply: closed, after: 2 * time.Second},
		{name: "replies off at the gate", gate: 90 * time.Second, closes: 2 * time.Second, silent: true, reply: "OK", after: 90 * time.Second},
		{name: "replies off at a queue", queue: 90 * time.Second, closes: 2 * time.Second, silent: true, reply: "OK", after: 90 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			n := &crowdedNode{until: began.Add(c.queue)}
			gate := admission.New(admission.Options{Timeout: time.Second, MaxBytes: 2, Now: func() time.Duration { return time.Since(began) }})
			x := newExecutor(n)
			x.Topology, x.pass.client, x.shared.opt.Gate = pair, fakeClient{began.Add(cmp.Or(c.closes, time.Hour))}, gate
			x.Silent = c.silent
			var others [2]admission.Ticket
			for i := range others {
				gate.Hold(&others[i], admission.CostOf(1, 1))
			}
			defer time.AfterFunc(c.gate, func() { gate.Leave(&others[0], false) }).Stop()

			var steps [2]Step
			x.BeginPipeline(len(steps))
			for i := range steps {
				x.start(&steps[i], okOp{}, Location{})
				x.Settle()
				x.Complete(&steps[i])
				if got := steps[i].Reply.Str; !strings.HasPrefix(got, c.reply) {
					t.Errorf("%s: command %d has got %q", c.name, i, got)
				}
				x.Release()
			}
			if x.BeginPipeline(1); (x.pass.refusal != nil) != (c.reply == closed) {
				t.Errorf("%s: the next pipeline gets %v", c.name, x.pass.refusal)
			}
			if took := time.Since(began); took < c.after || took > c.after+time.Second/4 || (n.ran > 0) != (c.reply == "OK") || x.pass.ticket.Held() {
				t.Errorf("%s: after %v, %d commands have run, and the ticket is held: %v", c.name, took, n.ran, x.pass.ticket.Held())
			}
		})
	}
}

// Another user has taken all places with single commands.
func TestCommandTakesItsUsersShare(t *testing.T) {
	for user, waits := range map[string]bool{"batch": true, "app": false} {
		synctest.Test(t, func(t *testing.T) {
			x, began := newExecutor(new(fakeNode)), time.Now()
			gate := admission.New(admission.Options{Timeout: time.Second, MaxBytes: 1 << 30, Now: func() time.Duration { return time.Since(began) }})
			for range 100 {
				gate.Hold(&admission.Ticket{User: "batch"}, admission.CostOf(1, 0))
			}
			x.Topology, x.pass.client, x.shared.opt.Gate = newPair(t, [][]object.NodeID{{1, 2}}), fakeClient{began.Add(time.Hour)}, gate
			x.User = user
			x.start(new(Step), okOp{}, Location{})
			x.Settle()
			if waited := time.Since(began); (waited > 0) != waits {
				t.Errorf("%s has waited for %v", user, waited)
			}
		})
	}
}
