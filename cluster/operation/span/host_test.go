package span

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/coretest"
)

// scriptedHost plays the primaries by a script. Each line has the calls of one Run, or of one Post after the word "post":
//
//	prepare 2, check 3 = lost
//
// A call is its kind, "!" if it has Step.Last, and its slot. It is answered with "done", unless another verdict or an error follows it.
// "= late" is the verdict "lost" after Span.Until, and "= enough" is "done" with StepReply.Enough. "= queued" is "done" after ten timeouts.
type scriptedHost struct {
	Courier // nil, since Ring turns multi-steps off

	t     *testing.T
	lines []string
	steps []wire.Step // all so far

	time   timing.Time
	clock  object.HLC
	until  object.HLC
	values map[string]string // by key
	// written is when the keys were written. It is 0 by default, and their rows are then older than the clock.
	written map[string]object.HLC
}

func newScriptedHost(t *testing.T, script string) *scriptedHost {
	h := &scriptedHost{t: t, clock: object.HLCOf(1_000_000)}
	for line := range strings.Lines(strings.TrimSpace(script)) {
		h.lines = append(h.lines, strings.TrimSpace(line))
	}
	t.Cleanup(func() {
		if len(h.lines) > 0 && !t.Failed() {
			t.Errorf("these calls were not made: %q", h.lines)
		}
	})
	return h
}

func (*scriptedHost) Ring() *ring.Ring { return nil }

func (h *scriptedHost) Run(calls []*Call)  { h.play("", calls) }
func (h *scriptedHost) Post(calls []*Call) { h.play("post ", calls) }

func (h *scriptedHost) play(prefix string, calls []*Call) {
	var made, wanted, answers []string
	for _, c := range calls {
		kind := []string{"", "lock", "check", "prepare", "commit", "outcome", "finish", "release", "forget"}[c.Step.Kind]
		if c.Step.Last {
			kind += "!"
		}
		made, h.steps = append(made, fmt.Sprint(kind, " ", c.Slot)), append(h.steps, c.Step.Step)
	}
	got := prefix + strings.Join(made, ", ")
	if len(h.lines) == 0 {
		h.t.Fatalf("%q after the end of the script", got)
	}
	for call := range strings.SplitSeq(h.lines[0], ", ") {
		call, answer, _ := strings.Cut(call, " = ")
		wanted, answers = append(wanted, call), append(answers, answer)
	}
	if got != strings.Join(wanted, ", ") {
		h.t.Fatalf("%q, but the script goes on with %q", got, h.lines)
	}
	h.lines = h.lines[1:]
	for i, c := range calls {
		h.answer(c, answers[i])
	}
}

var errBroken = errors.New("the disk is broken")

func (h *scriptedHost) answer(c *Call, answer string) {
	s := &c.Step
	if s.Kind == wire.StepCommit {
		h.until = s.Entry.Span.Until
	}
	if s.Token != 0 && s.Token != tokenOf(c.Slot) || s.Token == 0 && s.Kind > wire.StepLock && s.Kind <= wire.StepCommit {
		h.t.Errorf("a step of kind %d for slot %d has the token %d", s.Kind, c.Slot, s.Token)
	}
	switch answer {
	case "queued":
		h.time += 10 * testTimeout
		fallthrough
	case "", "enough":
		s.Reply = wire.StepReply{Verdict: wire.VerdictDone, Enough: answer == "enough", Token: tokenOf(c.Slot)}
		for _, k := range s.Keys {
			s.Reply.Keys = append(s.Reply.Keys, h.lend(string(k.Ref.Name)))
		}
	case "timeout":
		h.time += testTimeout
		c.Err = timeout(request.NotStarted)
	case "unavailable":
		c.Err = &quorum.UnavailableError{Count: quorum.Count{Have: 1, Need: 2, Of: 3}}
	case "broken":
		c.Err = errBroken
	case "late":
		h.clock, s.Reply.Verdict = h.until+1, wire.VerdictLost
	default:
		s.Reply.Verdict = wire.Verdict(slices.Index([]string{"unreadable", "done", "settled", "lost", "running", "large", "alone"}, answer))
	}
}

func tokenOf(slot object.Slot) uint64 { return 100 + uint64(slot) }

func (h *scriptedHost) lend(name string) []byte {
	var k object.KeyState
	if value, ok := h.values[name]; ok {
		k.Row.Value = object.Value{Stamp: object.Stamp{HLC: max(h.written[name], 1), Node: 2, Inc: 1}, Kind: object.ValueBytes, Bytes: []byte(value)}
	}
	k.Row.HasElements = name[0] == 'h' // a large hash, which is not lent whole
	k.Look(h.clock)
	if name[0] == 'l' { // a lease, which ends just after its loan
		k.Row.Expiry = object.Expiry{Stamp: k.Row.Value.Stamp, At: h.clock.Millis() + 1}
		h.clock = object.HLCOf(h.clock.Millis() + 2)
	}
	return object.AppendLent(nil, &k, nil)
}

func (h *scriptedHost) Sleep(d timing.Time) bool { h.time += d; return true }
func (h *scriptedHost) Time() timing.Time        { return h.time }
func (h *scriptedHost) Now() object.HLC          { return h.clock }
func (h *scriptedHost) Random() uint64           { return 0 }

func (h *scriptedHost) Tick(above object.HLC, n int) (object.HLC, bool) {
	first := max(h.clock, above) + 1
	h.clock = first + object.HLC(n-1)
	return first, true
}

// stepsOf returns the steps of a kind that were sent.
func (h *scriptedHost) stepsOf(kind wire.StepKind) []wire.Step {
	return slices.DeleteFunc(slices.Clone(h.steps), func(s wire.Step) bool { return s.Kind != kind })
}

const testTimeout = 1000 * timing.Millisecond

// testOp appends "+" to its keys that begin with w, and reads its other keys. The digit in the name of a key is its slot.
type testOp struct {
	keys   []object.KeyRef
	finds  []object.KeyRef // it loads these while it runs, like a script
	likely []object.KeyRef
	stamps []object.Stamp // of its evaluations
}

func keysOf(names string) (keys []object.KeyRef) {
	for name := range strings.FieldsSeq(names) {
		keys = append(keys, object.KeyRef{Name: []byte(name)})
	}
	return keys
}

func (op *testOp) Reads() object.ReadSet   { return object.ReadSet{Keys: op.keys, Open: true} }
func (op *testOp) Likely() []object.KeyRef { return op.likely }

func (op *testOp) Needs() request.Needs  { return request.Needs{Guess: op} }
func (*testOp) Outcome() request.Outcome { return request.Outcome{} }

func (op *testOp) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	op.stamps = append(op.stamps, in.Stamp)
	if len(op.finds) > 0 {
		op.keys, op.finds = append(op.keys, op.finds...), nil
		if in.Load(&object.ReadSet{Keys: op.keys}) != nil {
			return
		}
	}
	for i, ref := range op.keys {
		if text, _ := v.Keys[i].Text(); ref.Name[0] == 'w' {
			m.Set(i, append(text.AppendTo(nil), '+'), 0)
		}
	}
}

func transactionOf(op *testOp) *Transaction {
	return &Transaction{
		Op: op, Write: true, ReadLevel: atQuorum(), WriteLevel: atQuorum(), Timeout: testTimeout, Options: coretest.Complete(nil, local.Options{ID: 1, Inc: 1}),
		SlotOf: func(ref object.KeyRef) object.Slot { return object.Slot(ref.Name[1] - '0') },
	}
}

// resultOf names the error of a transaction.
func resultOf(err error) string {
	if t, ok := errors.AsType[*request.TimeoutError](err); ok {
		return map[request.Progress]string{request.Unknown: "unknown", request.NotStarted: "not started"}[t.Progress]
	}
	if _, ok := errors.AsType[*quorum.UnavailableError](err); ok {
		return "unavailable"
	}
	if err == nil {
		return ""
	}
	return err.Error()
}
