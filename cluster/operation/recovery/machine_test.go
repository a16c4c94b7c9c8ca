package recovery

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/receipt"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// story is one recovery. The replicas are A, B and C, and A is the primary.
type story struct {
	op     string // "pop", or empty for any other operation
	first  string // how the first try has ended: see errorOf
	others int    // nodes that are no replicas; each is called F
	moves  bool   // the partition moves to a new node, N
	down   string // the replicas that seem dead
	gone   bool   // the client has gone
	// steps are the expected steps with their results, as "step=result". A replica's name is a question to it. Sleeps are left out.
	steps string
	want  string // the reply, "unknown" or "refused"
}

func TestStories(t *testing.T) {
	for name, s := range map[string]story{
		"a try that stored nothing runs again": {first: "unstarted", steps: "rerun=unstarted rerun", want: "own"},
		"nothing runs for a client that left":  {first: "unstarted", gone: true, want: "refused"},
		"nothing runs without replicas":        {first: "unavailable", down: "AB", want: "refused"},
		"replicas that seem back get few tries": {
			first: "unavailable", steps: strings.Repeat("rerun=unavailable ", 7), want: "refused",
		},
		"tries end at the deadline":       {first: "unstarted", steps: "rerun=slow", want: "refused"},
		"an increment does not run again": {first: "stored", want: "unknown"},
		"nor does a forwarded increment":  {first: "forwarded", want: "unknown"},

		"a transaction without an id gets no renewal":  {op: "pop", first: "transaction", want: "unknown"},
		"a transaction is resent at once":              {first: "repeatable", steps: "resend", want: "own"},
		"a repeat that stored nothing allows no rerun": {first: "repeatable", steps: "resend=unstarted resend=unavailable resend=repeatable resend", want: "own"},
		"a refused repeat leaves the outcome open":     {first: "repeatable", down: "BC", steps: "resend=unavailable", want: "unknown"},
		"repeats end at the deadline":                  {first: "repeatable", steps: "resend=slow", want: "unknown"},
		"nothing is resent for a client that left":     {first: "repeatable", gone: true, want: "unknown"},

		"a pop that is stored here is delivered": {op: "pop", first: "stored", want: "own"},
		"a silent replica is asked again": {
			op: "pop", first: "forwarded", steps: "C=unknown B=absent A=absent C=garbled B=absent A=absent C=found", want: "receipt",
		},
		"an absent pop is renewed and runs again": {
			op: "pop", first: "forwarded", down: "A", want: "own",
			steps: "C=absent B=absent renewal clock C=absent B=absent renewal=unknown renewal C=absent B=absent rerun",
		},
		"a pop that has reached only a fallback is delivered": {
			op: "pop", first: "forwarded", down: "A", others: 3, steps: "C=absent B=absent F=absent F=found", want: "receipt",
		},
		"a pop that has reached only a new replica is delivered": {op: "pop", first: "forwarded", down: "A", moves: true, steps: "N=found", want: "receipt"},
		"a silent fallback does not stop a renewal": {
			op: "pop", first: "forwarded", down: "A", others: 1, want: "own",
			steps: "C=absent B=absent F=unknown renewal clock C=absent B=absent renewal C=absent B=absent F=unknown rerun",
		},
		"a renewal may commit the pop": {
			op: "pop", first: "forwarded", down: "A", want: "receipt",
			steps: "C=absent B=absent renewal clock C=absent B=absent renewal C=found",
		},
		"a minority cannot call a pop absent": {op: "pop", first: "forwarded", down: "A", steps: "C=absent B=restarted", want: "unknown"},
		"a clock below the limit allows no rerun": {
			op: "pop", first: "forwarded", down: "A", steps: "C=absent B=absent renewal clock=unknown", want: "unknown",
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDriver(t, s)
			for step := range d.machine.Steps {
				d.do(step)
			}
			if got := d.result(); got != s.want || len(d.script) > 0 {
				t.Errorf("%s after %v, want %s; steps left: %v", got, d.machine.Path(), s.want, d.script)
			}

			d = newDriver(t, s)
			for range d.machine.Steps {
				break
			}
			if s.steps != "" && d.machine.Err() == nil {
				t.Error("the call has succeeded although the driver has stopped")
			}
		})
	}
}

func TestAnswer(t *testing.T) {
	question := make([]byte, len(receipt.Name{})+8)
	for started, want := range map[object.HLC]receipt.Verdict{0: receipt.Absent, 1: receipt.Unknown} {
		answer, err := Answer(receipt.NewLog(started, 0), question)
		if err != nil || receipt.Verdict(answer[0]) != want {
			t.Errorf("a node that started at %d answers %x, %v", started, answer, err)
		}
	}
	_, err := Answer(receipt.NewLog(0, 0), question[1:])
	if !errors.Is(err, errQuestion) {
		t.Errorf("a short question: %v", err)
	}
}

const (
	// limitMillis is the limit of every forwarded write. Both clocks start at 0.
	limitMillis = 400
	// receiptStamp is the stamp in every receipt.
	receiptStamp = 7
)

// driver plays a story.
type driver struct {
	t       *testing.T
	machine *Machine
	op      *fakeOp
	ring    *ring.Ring
	slot    ring.Slot
	now     timing.Time
	script  []string
}

func newDriver(t *testing.T, s story) *driver {
	var nodes []ring.Node
	for i := range 3 + s.others {
		nodes = append(nodes, ring.Node{ID: ring.NodeID(i + 1), Weight: 1})
	}
	r, err := ring.Build(nodes, ring.Options{Replicas: len(nodes) - s.others, SlotsPerPartition: 1024})
	if err != nil {
		t.Fatal(err)
	}
	d := &driver{t: t, ring: r, op: &fakeOp{name: s.op, gone: s.gone, reply: "own"}, script: strings.Fields(s.steps)}
	if s.moves {
		d.ring, d.slot = movingRing(t, nodes)
	}
	alive := func(id object.NodeID) bool { return !strings.Contains(s.down, d.nameOf(id)) }
	d.machine = New(Call{Op: d.op, Slot: object.Slot(d.slot), Err: d.errorOf(s.first)}, View{
		Timeout: 800 * timing.Millisecond, Alive: alive, Linked: alive,
		Time:  func() timing.Time { return d.now },
		Clock: func() object.HLC { return object.HLCOf(int64(d.now / timing.Millisecond)).EndOfMilli() },
		Ring:  func() *ring.Ring { return d.ring },
	})
	return d
}

func (d *driver) nameOf(id object.NodeID) string {
	return string("FABCN"[1+slices.Index(d.ring.Owners(d.ring.PartitionOf(d.slot)), ring.NodeID(id))])
}

// movingRing returns a ring that a further node is joining, and a slot that moves to that node.
func movingRing(t *testing.T, nodes []ring.Node) (*ring.Ring, ring.Slot) {
	founding := ring.Founding{Cluster: strings.Repeat("1", 32), Name: "test", Replicas: len(nodes), Slots: 1024}
	for _, n := range nodes {
		founding.Members = append(founding.Members, ring.Member{Node: n})
	}
	document, err := ring.Found(founding)
	if err != nil {
		t.Fatal(err)
	}
	plan, err := document.Propose([]ring.Change{{Kind: ring.Join, Member: ring.Member{Node: ring.Node{ID: 9, Weight: 1}}}}, ring.PlanOptions{})
	if err != nil {
		t.Fatal(err)
	}
	r, err := plan.Next.Ring()
	if err != nil {
		t.Fatal(err)
	}
	for slot := range ring.Slot(object.SlotCount) {
		if len(r.Owners(r.PartitionOf(slot))) > len(nodes) {
			return r, slot
		}
	}
	t.Fatal("no slot moves")
	return nil, 0
}

func (d *driver) errorOf(result string) error {
	limit := object.HLCOf(limitMillis).EndOfMilli()
	return map[string]error{
		"unstarted":   &request.TimeoutError{Progress: request.NotStarted},
		"slow":        &request.TimeoutError{Progress: request.NotStarted},
		"unknown":     &request.TimeoutError{Progress: request.Unknown},
		"stored":      &request.TimeoutError{Progress: request.Stored},
		"forwarded":   &request.TimeoutError{Progress: request.Forwarded, Attempt: request.Attempt{Origin: wire.Origin{Node: 9}, Limit: limit}},
		"transaction": &request.TimeoutError{Progress: request.Forwarded, Attempt: request.Attempt{Limit: limit, Transaction: true}},
		"repeatable":  &request.TimeoutError{Progress: request.Forwarded, Attempt: request.Attempt{Transaction: true, Repeatable: true}},
		"unavailable": &quorum.UnavailableError{Count: quorum.Count{Have: 1, Need: 2}},
	}[result]
}

func (d *driver) do(s *Step) {
	name := map[Kind]string{Rerun: "rerun", Resend: "resend", AdvanceClock: "clock", Ask: d.nameOf(s.Node)}[s.Kind]
	switch {
	case s.Kind == Sleep:
		d.now += s.Duration
		return
	case s.Kind == Write:
		name = s.Op.(*fakeOp).name
	case s.Kind == AdvanceClock && (d.now <= limitMillis*timing.Millisecond || s.Clock <= object.HLCOf(limitMillis).EndOfMilli()):
		d.t.Errorf("the limit has not passed: the time is %v and the clock %v", d.now, s.Clock)
	}
	if len(d.script) == 0 {
		d.t.Fatalf("step %s, want no more steps", name)
	}
	want, result, _ := strings.Cut(d.script[0], "=")
	if name != want {
		d.t.Fatalf("step %s, want %v", name, d.script)
	}
	d.script, s.Err = d.script[1:], d.errorOf(result)
	s.Answer = d.answerOf(result)
	switch result {
	case "slow":
		d.now = s.Until
	case "garbled":
		s.Answer = s.Answer[:2]
	}
}

func (d *driver) answerOf(result string) []byte {
	verdict := receipt.Absent
	switch result {
	case "found":
		verdict = receipt.Found
	case "restarted", "unknown":
		verdict = receipt.Unknown
	}
	kept := receipt.Receipt{Primary: object.NodeID(d.ring.Lookup(0)[0]), Last: receiptStamp, Reply: []byte("receipt")}
	return kept.Append([]byte{byte(verdict)})
}

func (d *driver) result() string {
	timeout, late := errors.AsType[*request.TimeoutError](d.machine.Err())
	switch {
	case d.machine.Err() == nil:
		return d.op.reply
	case late && timeout.Progress != request.NotStarted:
		return "unknown"
	}
	return "refused"
}

// fakeOp is never evaluated.
type fakeOp struct {
	request.ForwardedOp
	name, reply string
	gone        bool
}

func (o *fakeOp) AppendReply(dst []byte) []byte          { return append(dst, o.reply...) }
func (o *fakeOp) TakeReply(reply []byte)                 { o.reply = string(reply) }
func (o *fakeOp) Abandoned() bool                        { return o.gone }
func (o *fakeOp) Pops() bool                             { return o.name == "pop" }
func (o *fakeOp) Renewal(object.HLC) request.ForwardedOp { return &fakeOp{name: "renewal"} }
