package server

import (
	"github.com/rondokv/rondo/internal/prefetch"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/executor"
	"github.com/rondokv/rondo/server/quota"
	"github.com/rondokv/rondo/server/stats"
)

// pipeline is the batch that a session works on: started operations, and replies that wait for them, in the order of the
// commands. It is cut into chunks. The operations of a chunk wait together, then their replies are written.
//
// The clock is read once for each read of the socket and once for each chunk, not for each command: with 16 commands in a
// pipeline that would be a twentieth of their cost. The time of a chunk counts as the time of each of its commands, since the
// client had to wait for all of them.
type pipeline struct {
	steps    []*step // the first used steps belong to this chunk; the others are kept for later
	used     int
	held     int      // roughly the bytes of the handlers' replies that wait
	expected int64    // the sum of the chunk's reply forecasts
	scratch  *scratch // where steps came from; nil between batches
	joined   []*entry // scratch memory of coalesce
	// smallReplies are the commands whose last reply on this connection was smaller than quota.Unit.
	smallReplies commandSet
	// sampleEvery is stats.HotKeys.Every as it was when the batch began.
	sampleEvery int64
	argsKept    bool // something may refer to arguments of the batch
	tally       userTally
}

// Bounds of a chunk.
const (
	chunkSteps = 512
	chunkBytes = 1 << 20
	// keptSteps and keptBytes bound a scratch.
	keptSteps = 32
	keptBytes = 32 << 10
	// writeAt is how many encoded bytes are collected before they are written.
	writeAt = 256 << 10
)

// step is one command of a chunk. A command that is no operation on keys uses only the Args, DB and Reply of its executor.Step.
type step struct {
	executor.Step
	e      *entry // nil if the command was refused, redirected or queued
	silent bool   // the client has asked for no reply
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
	t.e, t.Args, t.DB = e, args, db
	return t
}

// answer waits for the chunk's operations and writes their replies. If they are short and more commands follow, the replies stay
// in the buffer.
func (s *session) answer() {
	p := &s.pipe
	if p.used == 0 {
		return
	}
	steps := p.steps[:p.used]
	s.exec.Settle()
	if s.exec.HoldsSnapshot() { // any reply of the chunk may wait for the client
		defer s.conn.Hurry()()
	}
	if s.srv.tracker.Clients() > 0 { // before a worker can get a job that refers to these keys
		for _, t := range steps {
			s.exec.InvalidateWrites(&t.Step)
		}
	}
	s.exec.ServeWaiters()
	s.exec.Throttle()
	now := s.srv.nanos()
	size := int64(p.held + s.exec.ReplyBytes())
	s.buffers.Set(quota.Replies, size)
	user := s.tallyUser()
	took, walked := now-s.exec.Since, s.writeReplies(steps, max(size, p.expected) >= quota.Unit)
	if walked > 0 {
		took, now = took+walked, s.srv.nanos()
	}
	s.account(took)
	p.tally.countScripted()
	if e := steps[0].e; e == nil || !e.onlyWaits() {
		user.Nanos.Add(took)
	}
	if uses := s.uses(); uses != nil {
		uses.chunk(steps)
	}
	if p.sampleEvery != 0 {
		keySampler{&s.srv.hotKeys, p.sampleEvery}.chunk(steps)
	}
	if s.srv.slow(took) {
		cmds := make([]slowCommand, len(steps))
		for i, t := range steps {
			cmds[i] = slowCommand{queued{t.e, t.Args}, t.Partitions(), t.DB}
		}
		s.observeSlow(cmds, took)
	}
	for _, t := range steps {
		p.argsKept = p.argsKept || t.keepsArgs()
		t.Reset()
		t.e, t.silent = nil, false
	}
	s.exec.Release()
	s.buffers.Set(quota.Replies, 0)
	p.used, p.held, p.expected, s.exec.Since = 0, 0, 0, now
}

// writeReplies encodes the replies of settled steps. It returns the ns that it has spent reading long collections. The replies of a large
// chunk change the forecasts of their commands.
func (s *session) writeReplies(steps []*step, large bool) (walked int64) {
	check := s.tracked != nil // whether the node is cut off: once is enough for steps that ran together
	if s.srv.tracker.Clients() > 0 {
		s.beginInvalidations()
	}
	tracking := s.exec.Tracking
	for i, t := range steps {
		if tracking != nil {
			s.beforeReply(i + 1)
		}
		if i+2 < len(steps) {
			prefetch.Of(steps[i+2]) // other connections have run meanwhile
		}
		s.exec.Complete(&t.Step)
		hangUp := s.exec.TimedOut && s.srv.live.Load().CloseOnTimeout
		if check && !hangUp && t.lacksReplicas() {
			check, hangUp = false, s.srv.opt.Tracked.CutOff()
		}
		if hangUp {
			s.out.flush() // the replies before this one
			s.out.abort()
		}
		s.exec.TimedOut = false
		long := t.Long()
		if t.e != nil {
			s.pipe.smallReplies |= t.e.bit
			if f := &t.e.forecast; !f.tried.Load() {
				f.tried.Store(true)
			}
			if large || long != nil {
				s.pipe.learnReply(t.e, int64(executor.ReplySize(&t.Reply))+longBytes(long))
			}
		}
		if t.silent {
			continue
		}
		if long != nil {
			s.buffers.Set(quota.Replies, int64(s.pipe.held+s.exec.ReplyBytes())+longBytes(long))
			s.out.box.Hold() // no push may come between the pieces
			w := longWriter{out: &s.out, clock: s.srv.conns, log: s.srv.log}
			err := w.send(t.Elements(long), long)
			walked += w.walked
			if err == nil {
				continue
			}
			t.Reply = s.exec.Fail(&t.Step, err).Reply
		}
		s.out.emit(&t.Reply)
	}
	if tracking != nil {
		tracking.EndChunk()
		s.out.emitPushes()
	}
	return walked
}

// longBytes returns roughly the memory that sending a long reply takes. l may be nil.
func longBytes(l *command.Long) int64 {
	const sortedElement = 64
	switch {
	case l == nil:
		return 0
	case l.Sorted != nil:
		return writeAt + int64(l.Count)*sortedElement
	}
	return writeAt
}

// kind returns whether the step counts as a read or a write.
func (t *step) kind() int {
	if t.e != nil && t.e.write {
		return stats.Write
	}
	return stats.Read
}

// account adds the chunk to the commands' counters. Equal commands in a row are added together.
func (s *session) account(took int64) {
	p := &s.pipe
	each, tracked := took/int64(p.used), s.srv.live.Load().LatencyTracking.enabled()
	var commands, hits, misses int64
	for i := 0; i < p.used; {
		e, level, n, failed := p.steps[i].e, p.steps[i].Level(), int64(0), int64(0)
		for ; i < p.used && p.steps[i].e == e && p.steps[i].Level() == level; i++ {
			t := p.steps[i]
			n++
			if t.Reply.Kind == resp.KindError {
				failed++
				s.srv.totals.CountError(t.Reply.Str)
			}
			if e != nil && e.script {
				s.countCalls(t.Report())
				s.logScriptFlushes(t.Report(), &t.Reply)
			}
			if e != nil && e.hits != command.HitNone {
				h, m := e.hits.Found(t.Op(), t.Args, &t.Reply)
				hits, misses = hits+h, misses+m
			}
		}
		if e != nil { // nil for commands that were refused or queued
			if tracked {
				e.stats.Add(n, failed, each*n, took)
			} else {
				e.stats.Count(n, failed, each*n)
			}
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

// scratch is the memory that a session needs only during a batch. Sessions share it, so that an idle connection holds none.
type scratch struct {
	steps []*step
	buf   []byte // for replyWriter
	uses  useCounter
}

func (s *session) borrowScratch() {
	b, ok := s.srv.scratch.Get().(*scratch)
	if !ok {
		b = new(scratch)
	}
	s.pipe.scratch, s.pipe.steps, s.out.buf = b, b.steps, b.buf
}

// returnScratch ends a batch. REQUIRES: its replies are written.
func (s *session) returnScratch() {
	p := &s.pipe
	if len(p.steps) > keptSteps {
		clear(p.steps[keptSteps:])
		p.steps = p.steps[:keptSteps:keptSteps]
	}
	p.scratch.steps, p.scratch.buf = p.steps, s.out.buf
	s.srv.scratch.Put(p.scratch)
	p.scratch, p.steps, s.out.buf = nil, nil, nil
}

// keepsArgs reports whether anything may refer to the arguments of a step after its reply was written.
func (t *step) keepsArgs() bool { return t.e == nil || !t.e.transient || !t.Released() }
