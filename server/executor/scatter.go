package executor

import (
	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// Scatter is a command that is split into one part for each slot. Each part is atomic, but the whole command is not.
type Scatter struct {
	Parts []Part // in the order in which the slots first appear
	// Join returns the command's reply. Only Command.Divide sets it.
	Join func() resp.Value

	command *Command
	keys    int
}

// Part is the part of a Scatter in one slot.
type Part struct {
	Slot object.Slot
	Args [][]byte
	Keys []int // the positions of the part's keys among the command's keys
	Result

	op   command.Op
	step *Step // nil in a Transaction, and if a multi-read has answered the part
}

// split divides a command, and parses its parts. If a part is wrong, it returns nil and the command's reply.
func (c *Invocation) split(layout command.Layout) (*Scatter, resp.Value) {
	divide := c.Command.Divide
	if divide == nil {
		divide = divideKeys
	}
	s := divide(layout, *c)
	s.command = c.Command
	for i := range s.Parts {
		op, reply := c.Command.Parse(s.Parts[i].Args, c.DB)
		if op == nil {
			return nil, reply
		}
		s.Parts[i].op = op
	}
	return s, resp.Value{}
}

// divideKeys divides a command whose arguments are keys, or pairs of a key and a value. Each part gets any arguments after the last key.
func divideKeys(layout command.Layout, c Invocation) *Scatter {
	width := 1
	if c.Command.Split == command.SplitPairs {
		width = 2
	}
	s := new(Scatter)
	index := make(map[object.Slot]int)
	end := len(c.Args) + 1 + c.Command.Facts.LastKey // LastKey counts from the end
	for i := 1; i+width <= end; i += width {
		slot := layout.Slot(object.KeyRef{DB: c.DB, Name: c.Args[i]})
		at, ok := index[slot]
		if !ok {
			at = len(s.Parts)
			index[slot] = at
			s.Parts = append(s.Parts, Part{Slot: slot, Args: [][]byte{c.Args[0]}})
		}
		p := &s.Parts[at]
		p.Args = append(p.Args, c.Args[i:i+width]...)
		p.Keys = append(p.Keys, s.keys)
		s.keys++
	}
	for i := range s.Parts {
		s.Parts[i].Args = append(s.Parts[i].Args, c.Args[end:]...)
	}
	return s
}

// eachOp calls fn with the operation of a command, or with the operations of its parts. Both op and s may be nil.
func eachOp(op command.Op, s *Scatter, fn func(command.Op)) {
	if s != nil {
		for i := range s.Parts {
			fn(s.Parts[i].op)
		}
	} else if op != nil {
		fn(op)
	}
}

// scatter splits the command of a step, and starts the parts that read has not answered. read may be nil.
func (x *Executor) scatter(t *Step, read *cluster.MultiRead) {
	s, reply := t.split(x.shared.opt.Layout)
	if s == nil {
		t.Reply = reply
		return
	}
	for i := 0; x.Tracking != nil && i < len(s.Parts); i++ {
		s.Parts[i].op = x.Track(s.command, s.Parts[i].op)
	}
	budget, counted := object.Budget{HasRoom: x.shared.opt.HasRoom}, 0
	for i := range s.Parts {
		// The replies of a read stay in memory until its last part is done.
		for ; !t.write && counted < i && !s.Parts[counted].pending(); counted++ {
			if done := s.Parts[counted].step; done != nil && done.call.Err == nil {
				budget.Take(ReplySize(&done.Reply))
			}
		}
		p := &s.Parts[i]
		if agreed := read != nil && read.EvalSlot((*agreedPart)(p), p.Slot); agreed {
			x.replyBytes += ReplySize(&p.Reply)
			continue
		}
		p.step = &Step{Invocation: Invocation{t.Command, p.Args, t.DB}, write: t.write}
		p.step.call.Err = budget.Err()
		if p.step.call.Err == nil {
			x.start(p.step, p.op, Location{Slot: p.Slot})
		}
	}
	t.scatter = s
	if read == nil {
		t.level = s.Parts[0].step.level
	}
}

func (p *Part) pending() bool { return p.step != nil && p.step.call.Pending() }

// gather returns the reply to a command that scatter has started. REQUIRES: the parts are settled.
func (x *Executor) gather(s *Scatter) resp.Value {
	for i := range s.Parts {
		p := &s.Parts[i]
		if p.step == nil {
			continue
		}
		p.Reply = p.step.Reply
		if err := p.step.call.Err; err != nil {
			p.Result = x.Fail(p.step, err)
		}
	}
	return s.reply()
}

// reply joins the results of the parts.
func (s *Scatter) reply() resp.Value {
	if s.Join != nil {
		return s.Join()
	}
	if bad, failed := s.failure(); failed {
		return bad
	}
	switch s.command.Split {
	case command.SplitArray:
		elems := make([]resp.Value, s.keys)
		for i := range s.Parts {
			p := &s.Parts[i]
			for j, at := range p.Keys {
				elems[at] = p.Reply.Elems[j]
			}
		}
		return resp.Array(elems...)
	case command.SplitSum:
		var sum int64
		for i := range s.Parts {
			sum += s.Parts[i].Reply.Int
		}
		return resp.Int(sum)
	}
	return resp.OK()
}

// failure returns the reply if a part has failed. The other parts are not undone. So a write gets an error that is safe to retry only if no
// part was done.
func (s *Scatter) failure() (resp.Value, bool) {
	var failed, unknown *Part
	done := 0
	for i := range s.Parts {
		switch p := &s.Parts[i]; {
		case !p.Reply.IsError():
			done++
		case p.Outcome == Unknown && unknown == nil:
			unknown = p
		case failed == nil:
			failed = p
		}
	}
	switch {
	case unknown != nil && (!s.command.Write || len(s.Parts) == 1):
		return unknown.Reply, true
	case unknown != nil:
		return resp.PartlyUnknown(done, len(s.Parts), unknown.Reply.Str).Value(), true
	case failed != nil && (done == 0 || !s.command.Write):
		return failed.Reply, true
	case failed != nil:
		return resp.Partial(done, len(s.Parts), failed.Reply.Str).Value(), true
	}
	return resp.Value{}, false
}
