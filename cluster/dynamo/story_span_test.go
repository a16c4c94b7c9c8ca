package dynamo

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// The commands of transactions over several slots. The story plays the coordinator and span.Resolve for one slot, and the other slots are left out.
// Transactions are named t1, t2 ... A transaction that is named earlier is older, and the node of its first step is its coordinator.
// A step answers with its verdict: done, settled, lost, running, large or alone.
//
//	d: t1 lock k j              locks more keys, and shows their values. Others may take them after 1 s, and they are free after 30 s
//	d: t1 relock k              the first lock arrives once more, and the coordinator does not see the reply
//	d: t1 check [last]          see wire.StepKind for this and the next steps
//	d: t1 prepare SET k 1       evaluates the commands on the locked keys
//	d: t1 commit INCR k ; ...   the same for the home slot. Only the coordinator may have the decision dropped for 4 s
//	d: t1 outcome [last]
//	d: t1 finish, d: t1 release, d: t1 forget
//	pause a 4s                  a backup pauses a
//	stall a                     a finds that it has stood still
//	expect entries 1 at a b     how many entries the registers of these nodes have
//	expect quiet at a b         a backup need not wait for these nodes; unquiet: it must wait for each
//	expect recovered 1 at a     how many adopted entries count against a backup at these nodes
//	expect doubts t1 some|none  whether a node has reported an entry of t1 since the last such line

// storySpan is what the coordinator knows of a transaction.
type storySpan struct {
	id       object.Stamp
	token    uint64
	lender   object.Stamp
	disowned object.HLC
	loans    map[string][]byte
	doubted  bool
	batch    *storyBatch // nil unless it runs at a home
}

func stepKindOf(word string) wire.StepKind {
	words := []string{"lock", "check", "prepare", "commit", "outcome", "finish", "release", "forget"}
	return wire.StepKind(slices.Index(words, strings.Replace(word, "relock", "lock", 1)) + 1)
}

func isStoryStep(f []string) bool { return len(f) > 1 && f[0][0] == 't' && stepKindOf(f[1]) != 0 }

// spanNamed returns a transaction. A new transaction gets a as its coordinator.
func (s *stage) spanNamed(name string, a *actor) *storySpan {
	if s.spans[name] == nil {
		s.spans[name] = &storySpan{id: object.Stamp{HLC: a.Now(), Node: a.id, Inc: object.Incarnation(a.lives)}, loans: map[string][]byte{}}
	}
	return s.spans[name]
}

// makeStep gives a play the step that its words name.
func (s *stage) makeStep(p *play, f []string) error {
	t := s.spanNamed(f[0], p.at)
	step := &request.SpanStep{Step: wire.Step{Kind: stepKindOf(f[1]), ID: t.id, Token: t.token, Last: slices.Contains(f, "last")}}
	p.op, p.step, p.span = &storyOp{}, step, t
	if t.batch != nil && (step.Kind == wire.StepLock || step.Kind == wire.StepCommit) {
		step.Batch, step.Replies = t.batch.ID, t.batch.replies
	}
	switch step.Kind {
	case wire.StepLock:
		step.Age, step.Writes, step.Patience, step.Lasts, step.MaxBytes = t.id, true, 1000, 30_000, 1<<20
		if f[1] == "relock" {
			step.Token, p.span = 0, &storySpan{loans: map[string][]byte{}}
		}
		for _, name := range f[2:] {
			ref := object.KeyRef{Name: []byte(name)}
			step.Keys = append(step.Keys, wire.AskedKey{Ref: ref, Refs: object.AppendRef(nil, &object.ElementRef{})})
			p.op.reads.Keys = append(p.op.reads.Keys, ref)
		}
	case wire.StepPrepare, wire.StepCommit:
		return t.evaluate(p.at, &step.Step, strings.Join(f[2:], " "))
	}
	return nil
}

// evaluate runs commands on the lent keys, and gives a step its entry.
func (t *storySpan) evaluate(a *actor, step *wire.Step, commands string) error {
	op, err := parseStoryOp(a.s, "0 "+commands)
	if err != nil {
		return err
	}
	assembly := new(Assembly)
	assembly.Init(a.p.en.Opts, op, true, quorum.Choice{Level: quorum.Quorum})
	view, latest := assembly.Begin(len(op.reads.Keys)), object.HLC(0)
	for i, ref := range op.reads.Keys {
		k := &view.Keys[i]
		if err := object.DecodeLent(k, nil, t.loans[string(ref.Name)]); err != nil {
			return fmt.Errorf("the loan of %s: %w", ref.Name, err)
		}
		k.Secret, k.Lender, latest = &a.p.en.Opts.Secret, &t.lender, max(latest, k.Latest().HLC)
		object.Disown(k, t.disowned)
	}
	hlc, _ := a.Tick(latest, op.reads.Ticks)
	stamp := object.Stamp{HLC: hlc, Node: a.id, Inc: object.Incarnation(a.lives)}
	if _, err := assembly.Evaluate(object.Input{Stamp: stamp}); err != nil {
		return err
	}
	step.Entry = &wire.Entry{Stamp: stamp, Last: stamp.Tick(op.reads.Ticks - 1).HLC, Span: &wire.Span{ID: t.id, Prepared: true, Home: 1}}
	if step.Kind == wire.StepCommit {
		step.Entry.Span = &wire.Span{ID: t.id, Others: []object.Slot{1}, Until: object.HLCOf(hlc.Millis() + 4000).EndOfMilli()}
	}
	for i, written := range assembly.Written() {
		if err := assembly.AddKey(step, i, op.reads.Keys[i], written); err != nil {
			return err
		}
	}
	return nil
}

// takeReply keeps the keys that a step has lent, and returns its answer.
func (t *storySpan) takeReply(step *request.SpanStep) string {
	reply := &step.Reply
	text := []string{"unreadable", "done", "settled", "lost", "running", "large", "alone"}[reply.Verdict]
	for i, lent := range reply.Keys {
		name := string(step.Keys[i].Ref.Name)
		t.token, t.lender, t.disowned, t.loans[name] = reply.Token, reply.Lender, reply.Disowned, lent
		var k object.KeyState
		if err := object.DecodeLent(&k, nil, lent); err != nil {
			panic(err)
		}
		value, found := k.Text()
		text += " " + name + "=" + orNil(string(value.AppendTo(nil)), found)
	}
	return text
}

func (s *stage) noteDoubt(e *wire.Entry) {
	for _, t := range s.spans {
		t.doubted = t.doubted || t.id == e.Span.ID
	}
}

func (s *stage) expectDoubts(f []string) error {
	t := s.spans[f[0]]
	if t.doubted != (f[1] == "some") {
		return fmt.Errorf("an entry of %s was reported: %v", f[0], t.doubted)
	}
	t.doubted = false
	return nil
}

func (s *stage) expectEntries(f []string) error {
	for _, name := range f[2:] {
		a, err := s.node(name)
		if err != nil {
			return err
		}
		if n := len(a.p.voter.Entries()); int64(n) != number(f[0]) {
			return fmt.Errorf("%s has %d entries", name, n)
		}
	}
	return nil
}

func (s *stage) expectQuiet(want bool, f []string) error {
	for _, name := range f[1:] {
		a, err := s.node(name)
		if err != nil {
			return err
		}
		if a.p.Quiet() != want {
			return fmt.Errorf("%s is quiet: %v", name, !want)
		}
	}
	return nil
}

func (s *stage) expectRecovered(f []string) error {
	for _, name := range f[2:] {
		a, err := s.node(name)
		if err != nil {
			return err
		}
		if n := a.p.Recovered(); int64(n) != number(f[0]) {
			return fmt.Errorf("%s has recovered %d entries", name, n)
		}
	}
	return nil
}
