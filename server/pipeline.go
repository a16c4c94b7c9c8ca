package server

import (
	"runtime/debug"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/prefetch"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/conn"
	"github.com/rondokv/rondo/server/internal/counter"
	"github.com/rondokv/rondo/server/internal/push"
	"github.com/rondokv/rondo/server/internal/tracking"
)

// pipeline is the batch that a session works on: started operations, and replies that wait for them, in the order of the
// commands. It is cut into chunks. The operations of a chunk wait together, then their replies are written.
//
// The clock is read once for each read of the socket and once for each chunk, not for each command: with 16 commands in a
// pipeline that would be a twentieth of their cost. The time of a chunk counts as the time of each of its commands, since the
// client had to wait for all of them.
type pipeline struct {
	steps  []*step // the first used steps belong to this chunk; the others are kept for later
	used   int
	calls  []*cluster.Call // of this chunk: started, not finished
	groups []*writeGroup   // of this chunk
	shared int             // so many of them have shared their replies
	spare  []*writeGroup   // kept for later
	// joints are the joint operations of this chunk, on a node that is alone.
	joints []*cluster.Joint
	// pending are the steps whose calls wait for other nodes. A node that is alone has none.
	pending []*step
	// spanning are the steps whose spanning transactions wait for settle. No other step is under way beside them.
	spanning []*step
	held     int   // approximate bytes of the replies that wait
	waits    int64 // bytes of the commands in pending, which count in Server.waiting
	// present is the wall clock, read once for all operations of the chunk that began at presentOf.
	present   object.HLC
	presentOf int64
	walked    int64 // ns for which long collections were read while the replies were sent
	since     int64 // srv.nanos when the chunk began; for the first of a batch, when the batch was read
	// sampleEvery is stats.HotKeys.Every as it was when the batch began.
	sampleEvery int64
	argsKept    bool // something may refer to arguments of the batch
}

// Bounds of a chunk.
const (
	chunkSteps = 512
	chunkBytes = 1 << 20
	// keptSteps, keptGroups and keptBytes bound what an idle session keeps.
	keptSteps  = 32
	keptGroups = 2
	keptBytes  = 32 << 10
	// maxPending bounds the operations that one connection has under way with other nodes, and so the replies that are not
	// counted in held yet.
	maxPending = 128
	// writeAt is how many encoded bytes are collected before they are written.
	writeAt = 256 << 10
)

// step is one command of a chunk. It is also the operation that the node runs, and keeps the reply, which the node does not look
// at. Between Start and Finish of its call the node may evaluate it on any goroutine, so op, reply and panicked belong to the
// node.
type step struct {
	call     cluster.Call
	op       command.Op
	reply    resp.Value
	e        *entry
	args     [][]byte
	parts    *scattered     // of a command that is split over several slots, which does not use call
	joint    *cluster.Joint // the same on a node that is alone
	body     bodyAppender   // of an operation that is more than one command
	ran      command.Op     // a script that touched no key, and so needed no call
	panicked *evalPanic
	events   *push.Notifier   // of the server
	writer   *tracking.Client // who is not told of what the operation changes
	client   *conn.Conn
	// partitions is how many a spanning transaction has touched; 0 for other operations.
	partitions int
	db         uint8
	level      uint8 // index of the level at which it is counted
	// silent: the client asked for no reply.
	silent bool
	// coalesced: it runs the pipelined writes of one key.
	coalesced bool
	batched   command.MemberState
}

// Reads implements dynamo.Op.
func (t *step) Reads() object.ReadSet { return t.op.Reads() }

// Eval implements dynamo.Op. The node calls it under a lock that others need, so a panic must not pass through. Eval changes
// nothing then and replies with an error, and the session ends the connection when it sees panicked.
func (t *step) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	defer func() {
		if cause := recover(); cause != nil {
			m.Reset()
			t.panicked = &evalPanic{cause: cause, stack: debug.Stack()}
			t.reply = errInternal.Value()
		}
	}()
	t.batched.Unchanged = false
	t.reply = t.op.Eval(in, v, m)
}

// evalPanic is a panic during the evaluation of an operation.
type evalPanic struct {
	cause any
	stack []byte
}

// push adds a step to the chunk, for a command in a database.
func (p *pipeline) push(e *entry, args [][]byte, db uint8) *step {
	if p.used == len(p.steps) {
		p.steps = append(p.steps, new(step))
	}
	t := p.steps[p.used]
	if p.used++; p.used < len(p.steps) {
		prefetch.Of(p.steps[p.used])
	}
	t.e, t.args, t.parts, t.db = e, args, nil, db
	return t
}

// full reports whether the chunk must be answered before the next command runs.
func (p *pipeline) full() bool { return p.used >= chunkSteps || p.held >= chunkBytes }

// start runs a step's operation on the keys of a slot as far as possible without waiting. REQUIRES: e and args are set.
func (s *session) start(t *step, op command.Op, slot object.Slot, write bool) {
	if len(s.pipe.pending)+len(s.pipe.spanning) > 0 {
		s.keepOrder(slot, write)
	}
	s.ready(t, op, slot, write)
	t.call.ReadsLong = true
	if s.srv.crowded() {
		t.call.Err = errWaiting
		return
	}
	s.srv.node.Start(&t.call)
	s.pipe.calls = append(s.pipe.calls, &t.call)
	if t.call.Pending() {
		s.pipe.pending = append(s.pipe.pending, t)
		s.wait(argBytes(t.args))
		return
	}
	s.taken(t)
}

// ready sets what the node needs to know of a step.
func (s *session) ready(t *step, op command.Op, slot object.Slot, write bool) {
	t.op, t.db, t.events, t.client = op, s.db, s.srv.events, s.conn
	if s.tracking.NoLoop() {
		t.writer = s.tracking
	}
	force := s.levels.force
	if s.levels.open && len(s.levels.rules) > 0 {
		force = s.levels.forKeys(s.ring, knownKeys(op), slot)
	}
	force = force.For(write)
	t.level = counter.LevelIndex(force.Read)
	if write {
		t.level = counter.LevelIndex(force.Write)
	}
	if p := &s.pipe; p.presentOf != p.since {
		p.present, p.presentOf = s.srv.node.Present(), p.since
	}
	c := &t.call
	c.Present = s.pipe.present
	c.Op, c.Slot, c.Write = t, slot, write
	c.ReadLevel, c.WriteLevel = force.Read, force.Write
	c.Atomic = write && !s.ring.Standalone() && t.atomic(s.srv.opt.Layout) && !s.srv.live.Load().PlainTransactions
}

// keepOrder waits for pending operations on the same slot, so that a connection's commands take effect in the order in which they
// were sent. A read waits for an earlier read only if that is at LINEAR. A call that is not pending has its place in the order already.
func (s *session) keepOrder(slot object.Slot, write bool) {
	if len(s.pipe.pending) >= maxPending || len(s.pipe.spanning) > 0 {
		s.settle()
		return
	}
	for _, t := range s.pipe.pending {
		if t.call.Slot == slot && (write || t.call.Write || t.call.Linear()) {
			s.settle()
			return
		}
	}
}

// settle waits for all started operations.
func (s *session) settle() {
	p := &s.pipe
	switch {
	case len(p.spanning) > 0:
		settleSpans(s)
		return
	case len(p.joints) > 0:
		s.srv.node.FinishAll(p.calls, p.joints)
		clear(p.joints)
		p.joints = p.joints[:0]
	case len(p.calls) > 0:
		s.srv.node.Finish(p.calls)
	default:
		p.shareReplies()
		return
	}
	s.wait(-p.waits)
	p.presentOf = 0 // the wait may have been long
	s.noteWrites(p.calls)
	clear(p.calls)
	p.calls = p.calls[:0]
	for _, t := range p.pending {
		s.taken(t)
	}
	clear(p.pending)
	p.pending = p.pending[:0]
	p.shareReplies()
}

// taken accounts for the result of a step that was evaluated.
func (s *session) taken(t *step) {
	s.checkPanic(t)
	t.conclude()
	s.pipe.held += weight(&t.reply)
}

// checkPanic ends the session if the step's evaluation panicked.
func (s *session) checkPanic(t *step) {
	if t.panicked != nil {
		s.srv.panicked(t.panicked.cause, t.panicked.stack)
		t.panicked = nil
		s.out.closing = true
	}
}

// weight returns roughly how many bytes of memory a reply holds.
func weight(v *resp.Value) int {
	n := len(v.Str)
	for i := range v.Elems {
		n += 32 + weight(&v.Elems[i])
	}
	return n
}

// answer waits for the chunk's operations and writes their replies. If they are short and more commands follow, the replies stay
// in the buffer.
func (s *session) answer() {
	p := &s.pipe
	if p.used == 0 {
		return
	}
	s.settle()
	now := s.srv.nanos()
	took := now - p.since
	misses := s.srv.events.Classes()&command.EventMiss != 0
	for i, t := range p.steps[:p.used] {
		if i+2 < p.used {
			prefetch.Of(p.steps[i+2]) // other connections have run meanwhile
		}
		if misses && t.e != nil {
			s.tellMisses(t)
		}
		switch {
		case t.parts != nil:
			t.parts.collect(s)
			t.reply = t.parts.gather()
		case t.op != nil && t.failure() != nil:
			t.reply, _ = s.failed(t.failure(), t.kind(), t.level)
		}
		if s.tracking != nil && t.call.Err == nil {
			eachOp(t.op, t.parts, func(op command.Op) { s.tracking.Done(op, t.spanned()) })
		}
		if long := t.longReply(); long != nil && !t.silent {
			s.sendLong(t, long)
		} else if !t.silent {
			s.out.emit(&t.reply)
		}
	}
	if p.walked > 0 {
		took, now, p.walked = took+p.walked, s.srv.nanos(), 0
	}
	s.account(took)
	if p.sampleEvery != 0 {
		samplerOf(s).chunk(p.steps[:p.used])
	}
	if s.srv.slow(took) {
		cmds := make([]slowCommand, p.used)
		for i, t := range p.steps[:p.used] {
			cmds[i] = slowCommand{queued{t.e, t.args}, t.partitions, t.db}
		}
		s.observeSlow(cmds, took)
	}
	for _, t := range p.steps[:p.used] {
		p.argsKept = p.argsKept || t.keepsArgs()
		t.clear()
	}
	p.endGroups()
	p.used, p.held, p.since = 0, 0, now
}

// kind returns whether the step counts as a read or a write.
func (t *step) kind() int {
	if t.e != nil && t.e.write {
		return counter.Write
	}
	return counter.Read
}

// clear releases what the step refers to.
func (t *step) clear() {
	if t.op != nil {
		t.call.Reset()
	}
	t.op, t.reply, t.e, t.args, t.parts, t.joint, t.body, t.writer, t.silent = nil, resp.Value{}, nil, nil, nil, nil, nil, nil, false
	t.level, t.ran, t.batched, t.partitions = 0, nil, command.MemberState{}, 0
}

// account adds the chunk to the commands' counters. Equal commands in a row are added together.
func (s *session) account(took int64) {
	p := &s.pipe
	each := took / int64(p.used)
	var commands, hits, misses int64
	for i := 0; i < p.used; {
		e, level, n, failed := p.steps[i].e, p.steps[i].level, int64(0), int64(0)
		for ; i < p.used && p.steps[i].e == e && p.steps[i].level == level; i++ {
			t := p.steps[i]
			n++
			if t.reply.Kind == resp.KindError {
				failed++
				s.srv.totals.CountError(t.reply.Str)
			}
			if e != nil && e.script {
				s.countCalls(t.report())
			}
			if e != nil && e.hits != command.HitNone {
				h, m := e.hits.Found(t.op, t.args, &t.reply)
				hits, misses = hits+h, misses+m
			}
		}
		if e != nil { // nil for commands that were refused or queued
			e.stats.Add(n, failed, each*n, took)
			commands += n
			if level != 0 {
				s.srv.levels[p.steps[i-1].kind()][level].Latency.Add(n, took)
			}
		}
	}
	tot := &s.srv.totals
	tot.Commands.Add(commands)
	addAny(&tot.Hits, hits)
	addAny(&tot.Misses, misses)
	if last := p.steps[p.used-1].e; last != nil {
		s.lastCmd.Store(last.cmd)
	}
}

// trim releases what a large batch needed and an idle connection does not.
func (p *pipeline) trim() {
	if len(p.steps) > keptSteps {
		clear(p.steps[keptSteps:])
		p.steps = p.steps[:keptSteps:keptSteps]
	}
	if cap(p.groups) > keptGroups {
		p.groups = nil
	}
	if cap(p.calls) > keptSteps {
		p.calls = nil
	}
	if cap(p.joints) > keptSteps {
		p.joints = nil
	}
	if cap(p.pending) > keptSteps {
		p.pending = nil
	}
}

// keepsArgs reports whether anything may refer to the arguments of a step after its reply was written.
func (t *step) keepsArgs() bool { return t.e == nil || !t.e.transient || !t.call.Released() }
