package command_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

func names(keys []object.KeyRef) (all []string) {
	for _, k := range keys {
		all = append(all, string(k.Name))
	}
	return all
}

// A script that leaves its slot changes nothing, is not evaluated again, and says so to the client's node.
func TestScriptLeavesItsSlot(t *testing.T) {
	s, try := newStore(t), command.Options{Spans: true, Report: true}
	lines := []string{"INCR {t}1", "PUBLISH c m", "INCR other"}
	there, here := s.script(lines, try).(*command.Program), s.script(lines, try).(*command.Program)
	reply := s.run(there)
	if sent := command.MessagesOf(there); !there.Elsewhere() || len(s.last.Changes) > 0 || sent != nil || slices.Contains(names(there.Reads().Keys), "other") {
		t.Fatalf("elsewhere %v, changes %v, sent %v, keys %q", there.Elsewhere(), s.last.Changes, sent, names(there.Reads().Keys))
	}
	if _, err := command.TakeReply(here, command.AppendReply(nil, there, &reply)); err != nil || !here.Elsewhere() {
		t.Fatalf("at the client's node: %v, elsewhere %v", err, here.Elsewhere())
	}
	there.Span(0)
	if keys, likely := there.Reads().Keys, names(there.Likely()); len(keys) > 0 || !slices.Equal(likely, []string{"{t}0", "{t}1"}) {
		t.Errorf("it reads %q, and likely %q", names(keys), likely)
	}
	if got := show(s.run(there)); got != "*3 :1 :0 :1" || there.Elsewhere() {
		t.Errorf("over several slots: %s", got)
	}
	// The primary that was asked later saw other rows, and has run the script.
	if got, _ := command.TakeReply(here, command.AppendReply(nil, there, new(resp.OK()))); here.Elsewhere() || show(got) != "+OK" {
		t.Errorf("a later reply: %s, elsewhere %v", show(got), here.Elsewhere())
	}
}

func TestMembersLeaveTheirSlot(t *testing.T) {
	s, try := newStore(t), command.Options{Spans: true}
	var sent []command.Message
	script := func(lines ...string) command.Op {
		return s.script(append([]string{"PUBLISH c m"}, lines...), try)
	}
	members := membersOf(script("INCR {t}0"), script("INCR {t}0", "GET other"), script("GET other"), script("INCR {t}0"))
	if sizes := s.runQueue(members, stoppedClock); !slices.Equal(sizes, []int{4}) {
		t.Errorf("batches of %v", sizes)
	}
	var left []bool
	for _, m := range members {
		sent = append(sent, command.MessagesOf(m.Op)...)
		left = append(left, m.Op.(*command.Program).Elsewhere())
	}
	if last := show(*members[3].Reply); !slices.Equal(left, []bool{false, true, true, false}) || last != "*2 :0 :2" || len(sent) != 2 {
		t.Errorf("left %v, the last reply %s, sent %v", left, last, sent)
	}
}

// clockLimit stops a script after 100 ticks of a clock.
type clockLimit struct {
	smallLimit
	now    *int64
	began  int64
	killed *bool
}

func (l *clockLimit) MaxMemory() int { return 1 << 20 }

func (l *clockLimit) Wait(wait func()) {
	from := *l.now
	wait()
	l.began += *l.now - from
}

func (l *clockLimit) Stopped() resp.Error {
	if *l.killed || *l.now-l.began > 100 {
		return "ERR stopped"
	}
	return ""
}

// farRing gives operations keys without rows. Each load takes wait.
type farRing struct {
	s         *store
	now, wait int64
	killed    bool
	onLoad    func() error
}

func (r *farRing) script(lines ...string) *command.Program {
	p := command.NewScript(command.ScriptOptions{Keys: []object.KeyRef{ref("declared")}, Table: r.s.table}, func(c *command.Caller) (reply resp.Value) {
		c.Limit(&clockLimit{now: &r.now, began: r.now, killed: &r.killed})
		for _, line := range lines {
			reply = c.Call(byteArgs(words(line)))
		}
		return reply
	})
	p.Span(0)
	return p
}

func (r *farRing) eval(op command.Op, ms int64) (resp.Value, *object.Mutation) {
	v, m := &object.View{Keys: make([]object.KeyState, len(op.Reads().Keys))}, new(object.Mutation)
	in := &object.Input{Stamp: object.Stamp{HLC: object.HLCOf(ms), Node: testNode}, Load: func(more *object.ReadSet) error {
		if r.now += r.wait; r.onLoad != nil {
			return r.onLoad()
		}
		v.Keys = append(v.Keys, make([]object.KeyState, len(more.Keys)-len(v.Keys))...)
		return nil
	}}
	return op.Eval(in, v, m), m
}

func TestSpanningScriptWaits(t *testing.T) {
	r := &farRing{s: newStore(t), wait: 1000}
	p := r.script("INCR a", "INCR b", "TIME")
	r.onLoad = func() error { return errors.New("a conflict") }
	if _, m := r.eval(p, 5000); !m.WantsMore() {
		t.Fatal("it went on without its key")
	}
	r.onLoad = nil
	if reply, m := r.eval(p, 9000); show(reply) != "*2 $1 9 $1 0" || len(m.Changes) != 2 {
		t.Errorf("the second attempt: %s, %d changes", show(reply), len(m.Changes))
	}

	p = r.script("INCR a")
	r.onLoad = func() error { r.killed = true; return errors.New("a conflict") }
	r.eval(p, 5000)
	r.onLoad, r.killed = nil, false
	if reply, m := r.eval(p, 9000); show(reply) != "-ERR stopped" || len(m.Changes) > 0 {
		t.Errorf("a script that was killed while it waited: %s", show(reply))
	}
}

// An evaluation that finds a new key does not count, so the time has to stand still for a script that makes a name from it.
func TestSpanningScriptNamesKeysByTime(t *testing.T) {
	r := &farRing{s: newStore(t)}
	p := command.NewProgram(nil, func(s *command.Steps) resp.Value {
		s.Call(r.s.queueText(fmt.Sprint("INCR at:", s.Now()))[0])
		return resp.Int(s.Now())
	})
	p.Span(0)
	var times []int64
	for _, ms := range []int64{1000, 1010, 1020, 1500, 1650, 9000} {
		reply, _ := r.eval(p, ms)
		times = append(times, reply.Int)
	}
	if !slices.Equal(times, []int64{1000, 1010, 1010, 1500, 1500, 9000}) {
		t.Errorf("its times: %v", times)
	}
}

func TestSpanningBatch(t *testing.T) {
	for wait, want := range map[int64]int{30e6: 4, 150e6: 2} {
		r := &farRing{s: newStore(t), wait: wait}
		var members []command.Member
		for i := range 5 {
			members = append(members, membersOf(r.script(fmt.Sprint("INCR k", i)))...)
			members[i].State.Spans = i < 4
		}
		b := command.NewBatch(members, nil, func() int64 { return r.now })
		if likely := names(b.Likely()); !slices.Equal(likely, []string{"declared"}) {
			t.Errorf("likely keys: %q", likely)
		}
		if _, m := r.eval(batchOp{Batch: b}, 5000); b.Len() != want || len(m.Changes) != want {
			t.Errorf("with loads of %d ns the batch has %d members and %d changes, want %d", wait, b.Len(), len(m.Changes), want)
		}
		if own := names(members[1].Op.Reads().Keys); !slices.Equal(own, []string{"k1"}) {
			t.Errorf("a member has touched %q", own)
		}
	}
}
