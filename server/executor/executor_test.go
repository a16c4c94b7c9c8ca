package executor

import (
	"log/slog"
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/operation/span"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/route"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/consistency"
	"github.com/rondokv/rondo/server/routing/topology"
	"github.com/rondokv/rondo/server/stats"
)

// fakeNode evaluates each call on no keys, and counts the calls of Finish.
type fakeNode struct {
	Node     // nil
	finishes int
	m        object.Mutation
}

func (n *fakeNode) Start(c *cluster.Call)                { c.Op.Eval(new(object.Input), nil, &n.m) }
func (n *fakeNode) Finish([]*cluster.Call)               { n.finishes++ }
func (*fakeNode) AnyAwaited() bool                       { return false }
func (*fakeNode) Remote(object.Slot, quorum.Choice) bool { return false }
func (*fakeNode) Present() object.HLC                    { return 1 }
func (*fakeNode) Time() timing.Time                      { return 1 }

type okOp struct{ command.Defaults }

func (okOp) Reads() object.ReadSet                                         { return object.ReadSet{} }
func (okOp) Eval(*object.Input, *object.View, *object.Mutation) resp.Value { return resp.OK() }

func newExecutor(n Node) *Executor {
	x := New(NewShared(Options{
		Node: n, Totals: new(stats.Counters), Levels: new(stats.Levels), Log: slog.New(slog.DiscardHandler),
	}), nil)
	x.Topology = topology.NewRingOfOne(1, topology.Member{Node: 1}).Topology()
	level := quorum.Choice{Level: quorum.Quorum}
	x.Levels.SetPolicy(&Policy{Defaults: consistency.Levels{Read: level, Write: level}})
	return &x
}

func TestOrderOfSteps(t *testing.T) {
	type use struct {
		at            Location
		write, linear bool
	}
	read := func(slot object.Slot) use { return use{at: Location{Slot: slot}} }
	write := func(slot object.Slot) use { return use{at: Location{Slot: slot}, write: true} }
	several := use{at: Location{Slot: 9, Several: true}, write: true}
	for _, c := range []struct {
		name    string
		pending []use
		next    use
		waits   bool
	}{
		{"nothing pending", nil, write(1), false},
		{"read after read", []use{read(1), read(2)}, read(1), false},
		{"read after LINEAR read", []use{{linear: true}}, read(0), true},
		{"write after read", []use{read(1), read(2)}, write(2), true},
		{"read after write", []use{read(1), write(2)}, read(2), true},
		{"write after write", []use{write(1)}, write(1), true},
		{"another slot", []use{read(1), write(2)}, write(3), false},
		{"too many", slices.Repeat([]use{read(1)}, maxPending), read(2), true},
		{"several slots after one", []use{read(1)}, several, true},
		{"one slot after several", []use{several}, read(1), true},
		{"several slots twice", []use{several}, several, false},
	} {
		n := new(fakeNode)
		x := newExecutor(n)
		start := func(u use) *Step {
			s := &Step{write: u.write, awaited: true} // it stays pending
			x.start(s, okOp{}, u.at)
			if u.linear {
				s.call.ReadLevel.Level = quorum.Linear
			}
			return s
		}
		for _, u := range c.pending {
			start(u)
		}
		s := start(c.next)
		if waited := n.finishes > 0; waited != c.waits {
			t.Errorf("%s: waited %v", c.name, waited)
		}
		if c.waits && (len(x.pending) != 1 || len(x.calls) != 1) {
			t.Errorf("%s: earlier steps are still pending after the wait", c.name)
		}
		if c.next == several && s.call.Multi.Deferred == c.waits {
			t.Errorf("%s: deferred is %v", c.name, s.call.Multi.Deferred)
		}
	}
}

func TestRouteTravelsInTheCall(t *testing.T) {
	for several, want := range map[bool]route.Path{false: route.Local, true: route.Joint} {
		x, s := newExecutor(new(fakeNode)), new(Step)
		x.start(s, okOp{}, Location{Several: several})
		if got := s.call.Route.Path; got != want || (s.call.Multi != nil) != several {
			t.Errorf("got %v, want %v", got, want)
		}
		x.Settle()
		s.Reset()
		if s.call.Route.Path != route.Unchosen {
			t.Errorf("%v: the next operation of the step would inherit the path", want)
		}
	}
}

func TestPanicOfAStep(t *testing.T) {
	x, s := newExecutor(new(fakeNode)), new(Step)
	x.start(s, panickingOp{}, Location{})
	x.Settle()
	x.Complete(s)
	if n := x.shared.opt.Totals.Panics.Load(); n != 1 || !x.Panicked || s.Reply.Str != string(ErrInternal) {
		t.Errorf("%d panics counted, Panicked is %v, reply %q", n, x.Panicked, s.Reply.Str)
	}
}

func TestTimeLimitReply(t *testing.T) {
	const want = "ERR the transaction took more than 1500 ms, the limit of transaction-max-time; nothing was written"
	if got := limitError(&span.LimitError{Limit: span.LimitTime, Most: 1500e6}); got != want {
		t.Error(got)
	}
}

// BenchmarkStep measures the executor without a node: levels, route and bookkeeping.
func BenchmarkStep(b *testing.B) {
	x, s := newExecutor(new(fakeNode)), new(Step)
	b.ReportAllocs()
	for b.Loop() {
		x.start(s, okOp{}, Location{})
		x.Settle()
		s.Reset()
	}
}

// The node finds out the outcome of a blocked client's pop even if the client has gone, so that the element can be given back.
func TestPopInTurnIsNotAbandoned(t *testing.T) {
	for _, inTurn := range []bool{false, true} {
		x, step := newExecutor(new(fakeNode)), new(Step)
		x.client, x.InTurn = fakeClient{}, inTurn
		x.start(step, okOp{}, Location{})
		x.Settle()
		if step.Abandoned() == inTurn {
			t.Errorf("in turn: %v, abandoned: %v", inTurn, step.Abandoned())
		}
	}
}
