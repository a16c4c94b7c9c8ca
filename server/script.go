package server

import (
	"math/rand/v2"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// runScript starts the script of a step.
func (s *session) runScript(t *step, script *command.Program) {
	alone, declared := s.ring.Standalone(), len(script.Reads().Keys) > 0
	options := s.scriptOptions(command.AdmitEach)
	options.Apply(script)
	if reply, ended := s.probe(script, alone); ended {
		command.Conclude(script)
		t.reply, t.ran = reply, script
		return
	}
	slot, one := s.slotOf(script)
	one = one && !script.NeedsAll()
	bad := disputed(s.ring, script) // it may have found its first key by now
	switch {
	case bad != "":
		t.reply = bad.Value()
		return
	case !one && !alone:
		t.reply = resp.ErrCrossSlot.Value()
		return
	case one && declared && s.moved(t, slot):
		return
	case one:
		t.body = s.srv.withOptions(script, options)
		s.start(t, script, slot, t.e.write)
		if t.call.Pending() || !script.Elsewhere() {
			return // a pending call belongs to the node
		}
	}
	if !s.startJoint(t, script) {
		t.reply = errJoined.Value()
	}
}

// probe runs a script that names no keys up to the first one that it touches, to learn its slot. If it ends before, it is done, except for
// command.Conclude.
func (s *session) probe(script *command.Program, alone bool) (reply resp.Value, ended bool) {
	if alone {
		script.SetReach(command.ReachMore)
	}
	if len(script.Reads().Keys) > 0 {
		return resp.Value{}, false
	}
	t := step{op: script}
	var m object.Mutation
	t.Eval(&object.Input{Stamp: object.Stamp{HLC: s.srv.node.Present()}, Rand: rand.Uint64()}, &object.View{}, &m)
	s.checkPanic(&t)
	return t.reply, !m.WantsMore() && !script.Elsewhere()
}

// scriptOptions returns the options of a script of this client, or of a transaction with scripts.
func (s *session) scriptOptions(a command.Admission) command.Options {
	return command.Options{
		Admission: a, NoChannels: !s.login.Rights().Channels, Report: true, Monitored: s.srv.monitors.active(),
		ClusterPort: s.port == clusterMode, ClusterMode: s.mode == clusterMode,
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
