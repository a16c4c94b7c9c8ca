package command

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"github.com/rondokv/rondo/resp"
)

// A pipeline begins no further command once its scripts have reached one of these limits, since other clients wait for its keys.
const (
	maxPipelineCalls = 8192
	maxPipelineBytes = 2 << 20
	maxPipelineNanos = 100e6
)

// pipeline is the state of the operation that NewPipeline returns.
type pipeline struct {
	ops []Op // an evaluation that ends early shortens the list for all later evaluations
	// stopped is the reply to the last of ops, if a limit or SCRIPT KILL has ended that script.
	stopped resp.Error
}

// NewPipeline returns consecutive commands of one client as one operation. Unlike in a transaction, the limits of scripts and maxmemory
// apply to each command by itself.
//
// The reply is an array with the replies of the first commands, at least one. It can end early after a script. The remaining
// commands have not run then.
func NewPipeline(ops []Op) Op {
	op := NewTransaction(ops, nil)
	if p, ok := op.(*Program); ok {
		p.main = (&pipeline{ops: ops}).run
	}
	return op
}

func (p *pipeline) run(s *Steps) resp.Value {
	replies := make([]resp.Value, 0, len(p.ops))
	size, nanos := 0, int64(0)
	for i, op := range p.ops {
		s.admitted, s.memory = false, memory{}
		replies = append(replies, p.runOne(s, i))
		script := programOf(op)
		if script == nil || script.caller == nil {
			continue
		}
		size, nanos = size+s.held+s.loaded, nanos+script.caller.took
		if i+1 < len(p.ops) && (s.calls > maxPipelineCalls || size > maxPipelineBytes || nanos > maxPipelineNanos) {
			p.ops, p.stopped = p.ops[:i+1], ""
			break
		}
	}
	return resp.Array(replies...)
}

func (p *pipeline) runOne(s *Steps, i int) resp.Value {
	op := p.ops[i]
	script := programOf(op)
	switch {
	case p.stopped != "" && i == len(p.ops)-1:
		return p.stopped.Value()
	case script == nil || OverLimit(op):
		return s.Call(op)
	}
	defer func() {
		s.part = nil
		switch cause := s.guesses.excuse(recover()).(type) {
		case nil:
		case resp.Error: // drafts cannot undo the script's writes, so the earlier commands run again without it
			p.ops, p.stopped = p.ops[:i+1], cause
			panic(more{again: true})
		default:
			panic(cause)
		}
	}()
	s.part = script
	return script.main(s)
}

// CloneScript returns a second operation for a script that was at most probed.
func (p *Program) CloneScript() *Program {
	c := NewScript(p.caller.opt, p.caller.main)
	c.passed, c.source, c.options, c.reach, c.elsewhere = p.passed, p.source, p.options, p.reach, p.elsewhere
	if p.tracked != nil {
		c.Track(p.tracked.note, p.tracked.expires)
	}
	c.Undeclare()
	for _, k := range p.union.Keys {
		c.touch(k)
	}
	return c
}

// minSharedBytes is the length from which a first argument is sent only once. That argument is the source of a script or a library.
const minSharedBytes = 64

// AppendPipelineBody appends commands as NewPipeline runs them.
func AppendPipelineBody(dst []byte, commands []Invocation) []byte {
	dst = binary.AppendUvarint(append(dst, BodyVersion, bodyPipeline), uint64(len(commands)))
	var args [][]byte
	for i, c := range commands {
		source := 0
		if len(c.Args) > 1 && len(c.Args[1]) >= minSharedBytes {
			source = 1 + slices.IndexFunc(commands[:i], func(e Invocation) bool { return len(e.Args) > 1 && bytes.Equal(e.Args[1], c.Args[1]) })
		}
		if source > 0 {
			args = append(args[:0], c.Args...)
			args[1], c.Args = nil, args
		}
		dst = c.append(binary.AppendUvarint(dst, uint64(source)))
	}
	return dst
}

func (r *BodyReader) pipeline() Op {
	ops := make([]Op, r.Count(4, math.MaxInt))
	firsts := make([][]byte, len(ops))
	for i := range ops {
		source := r.Uvarint(uint64(i))
		db, args := r.invocation()
		if r.Err() != nil || len(args) < 2 {
			r.Fail(errMalformed)
			return nil
		}
		if source > 0 {
			args[1] = firsts[source-1]
		}
		ops[i], firsts[i] = r.parse(db, args), args[1]
	}
	if r.Err() != nil {
		return nil
	}
	return NewPipeline(ops)
}
