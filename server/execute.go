package server

import (
	"runtime/debug"
	"strings"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/conn"
	"github.com/rondokv/rondo/server/executor"
	"github.com/rondokv/rondo/server/monitor"
)

// Serve implements conn.Handler: it runs the commands of a batch and writes their replies. A panic ends this connection only.
func (s *session) Serve(cmds [][][]byte, readAt int64) (outcome conn.Outcome) {
	defer func() {
		if cause := recover(); cause != nil {
			s.contain(cause)
			outcome = conn.Disconnect
		}
	}()
	s.borrowScratch()
	s.exec.Since, s.pipe.argsKept = readAt, s.exec.Tracking != nil
	s.pipe.sampleEvery = s.srv.hotKeys.Every()
	s.exec.Topology = s.srv.topology()
	s.turn()
	s.beginRouting(cmds)
	s.exec.BeginPipeline(len(cmds))
	s.exec.Levels.SetPolicy(s.srv.policy.Load())
	s.refreshLogin()
	s.out.box.OpenIfRequested()
	for prefetched, fetched, paid := 0, 0, 0; len(cmds) > 0 && !s.out.closing && !s.exec.Panicked; {
		if s.pipe.used >= chunkSteps || s.pipe.held+s.exec.ReplyBytes() >= chunkBytes {
			s.endWrites()
			s.answer()
			s.refreshLogin()
		}
		if silent := s.reply != replyOn; silent != s.exec.Silent {
			s.answer()
			s.exec.Silent = silent
		}
		ready := cmds
		if s.login.Limiter() != nil {
			if paid <= 0 {
				paid = s.pace(cmds)
			}
			ready = cmds[:paid]
		}
		// A client that met a standstill may have given up, and repeated its command at another node.
		if s.srv.node.StoodStill() {
			s.out.checkClient()
		}
		if s.out.closing {
			break
		}
		if prefetched <= 0 {
			prefetched = s.prefetch(cmds)
		}
		if s.srv.tiered {
			fetched = s.fetchAhead(cmds, fetched)
		}
		n := s.coalesce(ready)
		if n == 0 {
			s.run(cmds[0])
			n = 1
		}
		cmds, prefetched, fetched = cmds[n:], prefetched-n, fetched-n
		paid -= n
	}
	s.endWrites()
	s.answer()
	s.out.flush()
	s.endRouting()
	s.out.endBatch()
	s.exec.Trim()
	s.out.returnBuffer()
	s.returnScratch()
	s.settleMemory()
	if s.feed != nil {
		s.feed.Start(&s.srv.loops, s.out.box.WriteDirect, s.kill)
	}
	switch {
	case s.out.closing || s.exec.Panicked:
		return conn.Disconnect
	case s.pipe.argsKept:
		return conn.Continue
	}
	return conn.Recycle
}

// dropIfAbandoned refuses a command whose client has gone without the reply, and reports whether it has. Commands with replies off still
// run, and so do the commands that prepare the connection for them. REQUIRES: s.out.gone.
func (s *session) dropIfAbandoned(e *entry, args [][]byte) bool {
	if s.reply != replyOn || e.preparesConnection() {
		return false
	}
	s.reject(e, args, executor.ErrClientGone)
	return true
}

// contain handles a panic: the command that was running gets an error, and the connection is closed.
func (s *session) contain(cause any) {
	s.srv.executors.ReportPanic(cause, debug.Stack())
	s.out.closing = true
	defer func() {
		if again := recover(); again != nil {
			s.srv.executors.ReportPanic(again, debug.Stack()) // the replies themselves cause the panic, so nothing more is sent
		}
	}()
	if p := &s.pipe; p.used > 0 {
		p.steps[p.used-1].Abort()
	}
	s.answer()
	s.out.flush()
}

// run executes one command. Its reply becomes a step of the chunk.
func (s *session) run(args [][]byte) {
	if s.reply == replySkip {
		s.reply = replySkipping
	}
	if s.afterSentinel {
		s.detectProbe(args)
	}
	e, bad := s.resolve(args)
	switch {
	case bad != "":
		s.reject(e, args, bad)
	case e.at:
		s.runAt(e, args)
	default:
		s.execute(e, args)
	}
}

// execute runs a command whose entry was found.
func (s *session) execute(e *entry, args [][]byte) {
	if s.out.announcing != nil && !e.pushes {
		s.out.awaitSubscriptions()
		s.releasePushes()
	}
	if s.out.gone && s.dropIfAbandoned(e, args) {
		return
	}
	if s.atReplica() {
		refusal := s.refuseAsReplica(e, args)
		if refusal != "" {
			s.reject(e, args, refusal)
			return
		}
	}
	if e.write || s.tx.open {
		s.setWriting(true)
	}
	if (s.srv.pause.on.Load() || e.throttled(&s.srv.opt)) && !s.heldBack(e, args) {
		return
	}
	if s.tx.open && !e.inMulti {
		s.enqueue(e, args)
		return
	}
	if s.router.HasFences() {
		if moved := s.redirectSeveral(queued{e: e, args: args}); moved != "" {
			s.reject(e, args, moved)
			return
		}
	}
	if s.mayHaveLargeReply(e) && !s.reserveReply(e, args) {
		return
	}
	switch {
	case e.run != nil && e.cmd.Is(resp.DenyOOM) && s.srv.node.Evictor().Full():
		s.reject(e, args, resp.ErrOOM)
		return
	case e.run != nil:
		s.runHandler(e, args)
	case e.timeout != nil:
		if s.srv.monitors.Active() {
			s.showMonitors(e, args) // before it waits, which may be for ever
		}
		s.runWaiting(e, args)
	default:
		if e.use == command.UseAsks { // the reply must show the uses of earlier commands
			s.answer()
			s.srv.node.Evictor().FlushUses()
		}
		t := s.pipe.push(e, args, s.db)
		t.silent = s.nextSilent()
		s.runOperation(t)
		if e.script && s.srv.monitors.Active() {
			s.exec.Settle()
			s.showScript(args, t.Report())
		}
	}
	s.exec.Tracking.EndCommand(e.cmd, s.tx.open)
	if s.srv.monitors.Active() && e.timeout == nil {
		s.showMonitors(e, args) // shown after it ran, as in Redis, so SELECT shows the new database
	}
}

// resolve returns the entry of a command, or the error for which it may not run. The checks are in the same order as in Redis.
func (s *session) resolve(args [][]byte) (*entry, resp.Error) {
	e := s.srv.table.find(args[0])
	if e == nil {
		return nil, s.notFound(args)
	}
	if len(e.subs) > 0 && len(args) > 1 {
		container := e
		if e = container.sub(args[1]); e == nil {
			return nil, command.ExplainUnknown(resp.UnknownSubcommand(args[0], args[1]), args[0], args[1])
		}
	}
	switch {
	case !e.cmd.ArityOK(len(args)):
		return e, resp.WrongArity(e.cmd.Name)
	case !s.login.Authenticated() && !e.cmd.Is(resp.NoAuth):
		return e, resp.ErrNoAuth
	case e.refused != "":
		return e, resp.NotSupported(e.cmd.Name, e.refused)
	case s.tx.open && e.cmd.Is(resp.NoMulti) && !e.inMulti:
		return e, resp.ErrNotAllowedMulti
	case s.login.Unconfirmed() && e.touchesData() && !s.needsNoMajority(e, args):
		return e, resp.ErrUsersUnconfirmed
	case !s.login.Unrestricted():
		if bad := s.checkRights(e, args); bad != "" {
			return e, bad
		}
	}
	if s.out.box.IsOpen() && s.confined() && !e.pushes && !e.confined {
		return e, resp.Confined(e.cmd.Name)
	}
	return e, ""
}

// notFound returns the error for a command that is not served.
func (s *session) notFound(args [][]byte) resp.Error {
	if resp.EqualFold(args[0], "post") || resp.EqualFold(args[0], "host:") {
		// A web page can make a browser send such a request. As in Redis nothing of it is answered.
		s.srv.log.Warn("possible attack: HTTP on a client port; the connection is closed", "client", s.addr)
		s.out.abort()
	}
	s.afterSentinel = resp.EqualFold(args[0], "sentinel")
	for _, e := range s.srv.table.refused {
		switch {
		case !resp.EqualFold(args[0], e.name):
		case !s.login.Authenticated():
			return resp.ErrNoAuth
		default:
			return resp.NotSupported(e.name, e.refused)
		}
	}
	return command.ExplainUnknown(resp.UnknownCommand(args), args[0])
}

// reject answers a command that does not run. Within MULTI this makes EXEC fail.
func (s *session) reject(e *entry, args [][]byte, why resp.Error) {
	if e != nil && e.cmd.Name == "exec" { // EXEC ends the transaction even if the command is wrong
		s.tx.close()
		why = resp.ExecAborted(strings.TrimPrefix(string(why), "ERR "))
	}
	if s.tx.open {
		s.tx.failed = true
	}
	var cmd *resp.Command
	if e != nil {
		cmd = e.cmd
		e.stats.Rejected.Add(1)
	}
	t := s.pipe.push(nil, args, s.db)
	t.Reply = why.Value()
	s.exec.Tracking.EndCommand(cmd, s.tx.open)
	t.silent = s.nextSilent()
}

// nextSilent reports whether the client wants no reply to the present command. It uses up a CLIENT REPLY SKIP.
func (s *session) nextSilent() bool {
	silent := s.reply != replyOn
	if s.reply == replySkipping {
		s.reply = replyOn
	}
	return silent
}

// runHandler runs a command that is not an operation on keys. Unless the command is free, it runs after all earlier commands were
// answered, and its time is measured separately.
func (s *session) runHandler(e *entry, args [][]byte) {
	if !e.free {
		if !e.write && !s.tx.open { // a pause need not wait for WAIT or SYNC
			s.endWrites()
		}
		s.answer()
		s.exec.Since = s.srv.nanos()
	}
	if s.exec.InDoubt() && (e.write || e.cmd.Publishes() || e.cmd.Name == "exec") {
		s.reject(e, args, executor.ErrAfterTimeout)
		return
	}
	t := s.pipe.push(e, args, s.db)
	s.lastCmd.Store(e.cmd)
	s.exec.Tracking.Begin(s.pipe.used)
	t.Reply = e.run(s, e.cmd, args)
	s.pipe.held += executor.ReplySize(&t.Reply)
	t.silent = s.nextSilent() && !e.pushes
	if !e.free {
		s.answer()
		s.refreshLogin() // the command may have changed the user, or waited while another client did
	}
	if s.out.announcing == nil {
		s.releasePushes()
	}
}

// releasePushes writes the replies that pushes wait for. A client that tracks keys holds its pushes for the whole batch.
func (s *session) releasePushes() {
	if s.out.box.Held() && s.exec.Tracking == nil {
		s.out.flush()
		s.out.box.Release()
	}
}

// runOperation parses a command on keys, and hands it to the executor unless the client is redirected.
func (s *session) runOperation(t *step) {
	t.Command = &s.formOf(t.e).onKeys[s.mode]
	op, reply := t.Command.Parse(t.Args, t.DB)
	if op == nil {
		t.Reply = reply
		if s.mode == clusterMode { // a Redis Cluster checks the slot before the arguments
			if slot, keyed, one := s.argsSlot(t.e, t.Args); keyed && one {
				t.redirect(s.redirect(slot, false))
			}
		}
		return
	}
	if s.exec.Tracking != nil {
		s.exec.Tracking.Begin(s.pipe.used)
		op = s.exec.Track(t.Command, op)
	}
	keys := op.Reads().Keys
	if bad := s.exec.Disputed(keys); bad != "" {
		t.Reply = bad.Value()
		return
	}
	at, program := s.exec.Locate(keys), executor.ProgramOf(op)
	script := program != nil && !command.OverLimit(op)
	if s.mode == clusterMode && !at.Several && (len(keys) > 0 || !script) {
		t.redirect(s.redirect(at.Slot, true))
	}
	switch {
	case t.e == nil: // redirected
	case script:
		s.exec.RunScript(&t.Step, program, at, s.scriptOptions())
	default:
		s.exec.Run(&t.Step, op, at)
	}
}

// scriptOptions describes the client to its scripts.
func (s *session) scriptOptions() command.Options {
	o := command.Options{Report: true, Monitored: s.srv.monitors.Active(), ClusterPort: s.port == clusterMode, ClusterMode: s.mode == clusterMode}
	if t := s.exec.Topology; o.ClusterMode {
		o.Node = t.Members[t.SelfIndex].Node
	}
	if !s.login.Unrestricted() {
		o.Rights = s.login.Rights()
	}
	return o
}

// showMonitors sends a command to the clients that have sent MONITOR. Scripts have showScript.
func (s *session) showMonitors(e *entry, args [][]byte) {
	if !e.script {
		s.srv.monitors.Show(monitor.Source{Addr: s.addr, Socket: s.conn.SocketPath(), DB: s.db}, e.cmd, args)
	}
}
