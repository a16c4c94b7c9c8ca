package server

import (
	"math/rand/v2"
	"slices"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/script"
)

// runScript starts the script of a step.
func (s *session) runScript(t *step, script *command.Program) {
	alone := s.ring.Standalone()
	slot, one := s.slotOf(script)
	declared := one && len(script.Reads().Keys) > 0
	options := s.scriptOptions(command.AdmitEach)
	options.Spans = alone || !declared || !script.Confined() // a script that cannot leave its slot holds up no pipeline
	options.Apply(script)
	if declared && s.moved(t, slot) {
		return
	}
	if reply, ended := s.probe(script, alone); ended {
		if command.Concludes(script) {
			s.settle() // its messages come after the earlier commands of the pipeline
		}
		command.Conclude(script)
		t.reply, t.ran = reply, script
		return
	}
	if bad := disputed(s.ring, script); bad != "" { // it may have found its first key by now
		t.reply = bad.Value()
		return
	}
	t.body = withOptions(script, options)
	if script.Reach() == command.ReachTry {
		tryThenSpan(s, t, script, t.e.write)
		return
	}
	slot, one = s.slotOf(script)
	if one && !script.NeedsAll() {
		s.start(t, script, slot, t.e.write)
		if alone && t.call.Pending() {
			s.settle() // another node has just joined
		}
		if t.call.Pending() || !script.Elsewhere() || t.call.Err != nil {
			return // a pending call belongs to the node
		}
	}
	s.startJoint(t, script)
}

// tryThenSpan runs a program of a cluster at the primary of its slot. If it has keys in several slots, or touches another slot there, it
// is started as a spanning transaction. The try is settled at once: a later command on any slot may depend on the program.
//
// REQUIRES: the program has ReachTry, its scripts were probed, and the step has its body.
func tryThenSpan(s *session, t *step, p *command.Program, write bool) {
	if slot, one := s.slotOf(p); one && !p.Elsewhere() {
		s.start(t, p, slot, write)
		if s.settle(); t.call.Err != nil || !p.Elsewhere() {
			return
		}
	}
	startSpan(s, t, p, write)
}

// noteHabits calls noteHabit for the scripts of a spanning transaction that has succeeded.
func noteHabits(s *session, t *step) {
	if p, ok := command.Inner(t.op).(*command.Program); ok && t.call.Err == nil {
		noteHabit(s, p)
		for _, part := range p.Parts() {
			noteHabit(s, part)
		}
	}
}

// noteHabit remembers which slots a script has touched in a spanning transaction.
func noteHabit(s *session, op command.Op) {
	p, ok := command.Inner(op).(*command.Program)
	if !ok || p.Name() == "" || len(p.Reads().Keys) == 0 {
		return
	}
	habit := script.Spans
	if slot, one := s.slotOf(p); one {
		habit = script.Stays
		if declared, one := s.srv.opt.Layout.SlotOf(p.Declared()); one && declared != slot {
			habit = script.Strays
		}
	}
	s.srv.opt.Scripts.Habits().Set(p.Name(), habit)
}

// needsProbe reports whether the declared keys of a program do not tell where to run it. With ReachTry it prepares the program for the
// probe, or ends the try of a program that will span slots.
func needsProbe(s *session, p *command.Program) bool {
	if len(p.Reads().Keys) == 0 {
		return true
	}
	if p.Reach() != command.ReachTry {
		return false
	}
	habit := s.srv.opt.Scripts.Habits().Of(p.Name())
	switch _, one := s.slotOf(p); {
	case one && habit != script.Strays:
		return false
	case !one && (habit == script.Spans || p.Name() == ""): // SORT touches the keys that it names
		p.Leave()
		return false
	}
	p.Undeclare()
	return true
}

// probe runs a script up to the first key that it touches, to learn its slot, unless its declared keys tell that. If it ends before, it
// is done, except for command.Conclude.
func (s *session) probe(script *command.Program, alone bool) (reply resp.Value, ended bool) {
	if alone {
		script.SetReach(command.ReachMore)
	}
	if !needsProbe(s, script) {
		return resp.Value{}, false
	}
	t := step{op: script}
	var m object.Mutation
	t.Eval(&object.Input{Stamp: object.Stamp{HLC: s.srv.node.Present()}, Rand: rand.Uint64()}, &object.View{}, &m)
	s.checkPanic(&t)
	if keys, declared := script.Reads().Keys, script.Declared(); len(keys) > 0 && len(declared) > 0 {
		if slot, one := s.srv.opt.Layout.SlotOf(declared); one && slot == s.srv.opt.Layout.Slot(keys[0]) {
			s.srv.opt.Scripts.Habits().Forget(script.Name()) // it strays no more
		}
	}
	return t.reply, !m.WantsMore() && !script.Elsewhere()
}

// knownKeys returns the keys that an operation is known or likely to touch.
func knownKeys(op command.Op) []object.KeyRef {
	if likely := command.LikelyOf(op); len(likely) > 0 {
		return slices.Concat(op.Reads().Keys, likely)
	}
	return op.Reads().Keys
}

// scriptOptions returns the options of a script of this client, or of a transaction with scripts.
func (s *session) scriptOptions(a command.Admission) command.Options {
	return command.Options{
		Admission: a, Rights: s.scriptRights(), Report: true, Monitored: s.srv.monitors.Active(),
		ClusterPort: s.port == clusterMode, ClusterMode: s.mode == clusterMode, Spans: true,
	}
}

// report returns which commands the step's script ran; nil if it did not run, or its outcome is unknown. REQUIRES: the step is settled.
func (t *step) report() *command.Report {
	switch {
	case t.ran != nil:
		return command.ReportOf(t.ran)
	case t.op == nil || t.failure() != nil:
		return nil
	}
	return command.ReportOf(t.op)
}

// conclude sends the messages of a script that this node has run.
func (t *step) conclude() {
	if t.op != nil && t.call.Err == nil {
		command.Conclude(t.op)
	}
}

// touchedBody is a transaction with scripts, to be sent to another node.
type touchedBody struct {
	script *command.Program
	bodyAppender
}

// AppendBody implements bodyAppender.
func (b *touchedBody) AppendBody(dst []byte) []byte {
	return command.AppendTouched(dst, b.script.Reads().Keys, b.bodyAppender)
}
