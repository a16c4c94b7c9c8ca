package executor

import (
	"errors"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/command"
)

// Where MGET, EXISTS and TOUCH run slot by slot, they first run whole, as a cluster.MultiRead. They are split only if a slot needs a full operation.

// readsTogether reports whether a command that runs slot by slot begins as a multi-read.
func (x *Executor) readsTogether(t *Step, op command.Op) bool {
	// Tracking needs to know which node has read each key.
	if t.write || t.Command.Divide != nil || x.Tracking != nil {
		return false
	}
	reads := op.Reads()
	return len(reads.Elements) == 0 && x.Levels.sameReadLevel(reads.Keys) // a multi-read loads only key rows
}

// sameReadLevel reports whether the rules of all keys give them one read level.
func (l *Levels) sameReadLevel(keys []object.KeyRef) bool {
	if !l.dependOnKeys() {
		return true
	}
	first := l.forKeys(nil, keys[:1], 0).Read
	for i := range keys {
		if l.forKeys(nil, keys[i:i+1], 0).Read != first {
			return false
		}
	}
	return true
}

// SurveyLevel returns the level for a cluster.Survey that lets a command leave out some of its keys. It returns false if the command
// must run on all keys, and Confirm must not be set.
func (x *Executor) SurveyLevel(keys []object.KeyRef, write bool) (quorum.Choice, bool) {
	levels := x.Levels.forKeys(nil, keys[:1], 0)
	for i := 1; i < len(keys) && x.Levels.dependOnKeys(); i++ {
		if x.Levels.forKeys(nil, keys[i:i+1], 0) != levels {
			return quorum.Choice{}, false
		}
	}
	ok := !x.Topology.Standalone() && !levels.Linear(write) && x.Tracking == nil && x.Topology.Disputed == 0
	return levelOf(levels, write), ok
}

// splitReads starts the parts of the multi-reads that have ended with cluster.ErrBySlot.
func (x *Executor) splitReads() {
	steps, levels, admitted := x.unsplit, x.Levels, x.pass.admitted
	x.unsplit, x.pass.admitted = nil, true // a part that starts may call Settle
	defer func() { x.Levels, x.pass.admitted = levels, admitted }()
	for _, t := range steps {
		read := t.call.MultiRead
		x.Levels.Force(t.call.ReadLevel) // AT or CONSISTENCY may have changed the connection's level since
		t.resetCalls()
		x.scatter(t, read)
	}
}

func (t *Step) needsSplit() bool {
	return t.call.MultiRead != nil && errors.Is(t.call.Err, cluster.ErrBySlot)
}

// agreedPart evaluates a part on the rows of a multi-read. It is far smaller than a Step.
type agreedPart Part

func (p *agreedPart) Reads() object.ReadSet { return p.op.Reads() }

func (*agreedPart) Needs() request.Needs { return request.Needs{} }

func (*agreedPart) Outcome() request.Outcome { return request.Outcome{} }

func (p *agreedPart) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	p.Reply = p.op.Eval(in, v, m)
}
