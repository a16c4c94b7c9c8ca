package server

import (
	"bytes"
	"sync"

	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/rights"
)

// writeGroup is several writes of one key that a client sent at once, such as members for a set one by one. They run as one transaction: the key is
// loaded and stored once, and a ring of several nodes is asked once instead of each time before the next write may begin.
type writeGroup struct {
	step    // of the transaction
	each    []*step
	entries []*entry
	ops     []command.Op
	multi   multiBody
}

// Bounds of a transaction that no client asked for, since others wait for it.
const (
	maxCoalesced      = 128
	maxCoalescedBytes = 64 << 10
)

// coalesce runs the first commands of a batch as one if it can, and returns how many.
func (s *session) coalesce(cmds [][][]byte) int {
	if len(cmds) < 2 || !sameKey(cmds[0], cmds[1]) || !s.mayJoin() {
		return 0
	}
	g := s.pipe.group()
	for size := 0; len(g.ops) < min(len(cmds), maxCoalesced); {
		args := cmds[len(g.ops)]
		size += command.SizeOf(args)
		if size > maxCoalescedBytes || !sameKey(cmds[0], args) || !s.join(g, args) {
			break
		}
	}
	n := len(g.ops)
	if n < 2 {
		s.pipe.keep(g)
		return 0
	}
	slot, _ := s.slotOf(g.ops[0])
	if to := s.redirect(slot, true); to != "" {
		first := g.entries[0]
		s.pipe.keep(g)
		s.redirected(s.pipe.push(first, cmds[0], s.db), to)
		return 1
	}
	for i, c := range g.multi.commands {
		t := s.pipe.push(g.entries[i], c.Args, s.db)
		t.op = g.ops[i]
		g.each = append(g.each, t)
	}
	g.body, g.coalesced = &g.multi, true
	s.start(&g.step, command.NewMulti(g.ops, nil).Using(&evaluations), slot, true)
	s.pipe.groups = append(s.pipe.groups, g) // not before: start may end those that are there
	for _, t := range g.each {
		t.level = g.level
		if g.call.Pending() {
			s.wait(argBytes(t.args))
		}
	}
	return n
}

// mayJoin reports whether commands have to be looked at only for what they do with keys.
func (s *session) mayJoin() bool {
	return s.login.Authenticated() && s.reply == replyOn && !s.tx.open && s.tracking == nil && !s.out.box.IsOpen() &&
		!s.srv.pause.on.Load() && !s.srv.monitors.Active()
}

func sameKey(a, b [][]byte) bool { return len(a) > 1 && len(b) > 1 && bytes.Equal(a[1], b[1]) }

// join adds a command to the group if it can run there.
func (s *session) join(g *writeGroup, args [][]byte) bool {
	e := s.srv.table.find(args[0])
	if e == nil || !e.joins || !e.cmd.ArityOK(len(args)) || !s.login.Unrestricted() && s.login.Rights().Check(e.cmd, args).Reason != rights.Allowed {
		return false
	}
	op, _ := e.parse[s.mode](args, s.db)
	if op == nil || !command.Joins(op) || disputed(s.ring, op) != "" {
		return false
	}
	g.entries, g.ops = append(g.entries, e), append(g.ops, op)
	g.multi.commands = append(g.multi.commands, command.Invocation{Name: e.cmd.Name, DB: s.db, Args: args})
	return true
}

// mayJoinOthers reports whether a command writes one key, which is its first argument.
func (e *entry) mayJoinOthers() bool {
	return e.write && e.parse[plainMode] != nil && e.timeout == nil && e.split == command.SplitNone &&
		len(e.cmd.KeySpecs) == 1 && e.cmd.FirstKey == 1 && e.cmd.LastKey == 1
}

// share gives each command its reply, or the error of the transaction.
func (g *writeGroup) share() {
	for i, t := range g.each {
		switch {
		case g.call.Err != nil:
			t.call.Err = g.call.Err
		case g.reply.IsError():
			t.reply = g.reply // the evaluation panicked
		case len(g.reply.Elems) != len(g.each):
			t.reply = errBadReply.Value()
		default:
			t.reply = g.reply.Elems[i]
		}
	}
}

// reset makes the group ready for other commands.
func (g *writeGroup) reset() {
	g.clear()
	clear(g.each)
	clear(g.entries)
	clear(g.ops)
	clear(g.multi.commands)
	g.each, g.entries, g.ops, g.multi.commands = g.each[:0], g.entries[:0], g.ops[:0], g.multi.commands[:0]
}

// group returns an empty group, which belongs to the chunk once it is in groups.
func (p *pipeline) group() *writeGroup {
	n := len(p.spare)
	if n == 0 {
		return new(writeGroup)
	}
	g := p.spare[n-1]
	p.spare = p.spare[:n-1]
	return g
}

// keep keeps a group for other commands.
func (p *pipeline) keep(g *writeGroup) {
	g.reset()
	if len(p.spare) < keptGroups {
		p.spare = append(p.spare, g)
	}
}

// shareReplies gives the commands in groups what their transactions have answered.
func (p *pipeline) shareReplies() {
	for _, g := range p.groups[p.shared:] {
		g.share()
	}
	p.shared = len(p.groups)
}

// endGroups makes the groups ready for the next chunk. REQUIRES: the replies were written, which may point into what a group has read.
func (p *pipeline) endGroups() {
	for _, g := range p.groups {
		p.keep(g)
	}
	clear(p.groups)
	p.groups, p.shared = p.groups[:0], 0
}

// evaluations has the buffers in which joined commands are evaluated.
//
//lint:global spare memory, which nothing depends on
var evaluations sync.Pool
