package server

import (
	"slices"
	"sync/atomic"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/conn"
	"github.com/rondokv/rondo/server/executor"
	"github.com/rondokv/rondo/server/rights"
)

// transaction is the state of MULTI and WATCH on one connection.
type transaction struct {
	multiState

	// For CLIENT LIST, which reads them on other goroutines.
	shownQueue atomic.Int32 // commands queued in MULTI; -1 outside of it
	shownBytes atomic.Int64
}

// multiState is the part of a transaction that EXEC, DISCARD and RESET clear.
type multiState struct {
	open   bool
	failed bool  // a command could not be queued, so EXEC will fail
	alone  bool  // the node was standalone at MULTI, so the queue must not run slot by slot
	db     uint8 // of the next command, once those of the queue have run
	queue  []queued
	bytes  int64 // of the queued commands and watched keys

	watched []command.Watched
	slot    object.Slot // the slot of watched, unless wide is set
	wide    bool        // the watched keys are in several slots
}

type queued struct {
	e    *entry
	args [][]byte
}

// dbAfter returns the selected database after the command has run in db.
func (q queued) dbAfter(db uint8) uint8 {
	if q.e.cmd.Name == "select" {
		if to, bad := parseDB(q.args[1]); bad == "" {
			return to
		}
	}
	return db
}

// close removes the queue and the watches.
func (t *transaction) close() {
	executor.Unwatch(t.watched)
	t.multiState = multiState{}
	t.publish()
}

// publish updates the figures that other goroutines read.
func (t *transaction) publish() {
	n := int32(-1)
	if t.open {
		n = int32(len(t.queue))
	}
	t.shownQueue.Store(n)
	t.shownBytes.Store(t.bytes)
}

// holdInTransaction counts the bytes that a transaction keeps, and disconnects a client whose transaction is too long.
func (s *session) holdInTransaction(args [][]byte) {
	s.tx.bytes += int64(command.SizeOf(args) + 64*len(args))
	s.tx.publish()
	if s.tx.bytes > s.srv.live.Load().QueryBufferLimit {
		s.conn.RecordClose(conn.QueryLimit, "transaction over client-query-buffer-limit")
		s.out.closing = true
	} else if !s.buffers.Allows(s.tx.bytes) {
		s.conn.RecordClose(conn.Evicted, "transaction over maxmemory-clients")
		s.out.closing = true
	}
}

// enqueue queues a command for EXEC.
func (s *session) enqueue(e *entry, args [][]byte) {
	if s.srv.node.Evictor().Full() { // a queue takes room too
		s.reject(e, args, resp.ErrOOM)
		return
	}
	q := queued{e, args}
	if db := q.dbAfter(s.tx.db); db != s.tx.db {
		s.tx.db = db
		s.selected(db)
	}
	if !s.tx.failed { // a transaction that will fail needs no queue
		s.tx.queue = append(s.tx.queue, q)
		s.holdInTransaction(args)
	}
	t := s.pipe.push(nil, args, s.db)
	t.Reply = resp.Queued()
	t.silent = s.nextSilent()
}

// nextDB returns the database of the next command. In MULTI, a queued SELECT counts.
func (s *session) nextDB() uint8 {
	if s.tx.open {
		return s.tx.db
	}
	return s.db
}

func multiCommand(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	if s.tx.open {
		return resp.ErrNestedMulti.Value()
	}
	s.tx.open, s.tx.alone, s.tx.db = true, s.exec.Topology.Standalone(), s.db
	s.tx.publish()
	return resp.OK()
}

func discardCommand(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	if !s.tx.open {
		return resp.ErrDiscardNoMulti.Value()
	}
	s.tx.close()
	return resp.OK()
}

func unwatchCommand(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	executor.Unwatch(s.tx.watched)
	s.tx.watched, s.tx.wide = nil, false
	s.tx.publish()
	return resp.OK()
}

// watchCommand is WATCH. It remembers the versions of keys, and EXEC compares them in the same step in which it runs the
// transaction.
func watchCommand(s *session, _ *resp.Command, args [][]byte) resp.Value {
	if s.tx.open {
		return resp.ErrWatchInMulti.Value()
	}
	keys := make([]object.KeyRef, 0, len(args)-1)
	for _, name := range args[1:] {
		keys = append(keys, object.KeyRef{DB: s.db, Name: name})
	}
	if bad := s.exec.Disputed(keys); bad != "" {
		return bad.Value()
	}
	slot, one := s.srv.opt.Layout.SlotOf(keys)
	wide := !one || s.tx.wide || len(s.tx.watched) > 0 && slot != s.tx.slot
	if !wide && !s.router.SplitsTransactions() {
		if to := s.redirect(slot, false); to != "" {
			return to.Value()
		}
	}
	watched, bad := s.exec.Watch(keys)
	if bad != "" {
		return bad.Value()
	}
	s.tx.watched = append(s.tx.watched, watched...)
	s.tx.slot, s.tx.wide = slot, wide
	s.holdInTransaction(args)
	return resp.OK()
}

// execution is one EXEC. The queue is cut into segments. A segment is a run of operations on keys, together with commands between
// them that neither see nor change keys (PING, SELECT ...), or a single other command (INFO, DBSIZE, FLUSHALL ...).
//
// The executor runs the operations of a segment. This type checks rights, runs the other commands, and keeps the order of messages.
type execution struct {
	s      *session
	queue  []queued
	tx     executor.Transaction // has the reply to each command
	rights *rights.Rights       // that the queue was checked against

	inPlace   bool // see publishesInPlace
	published int  // the messages of the commands before this index are sent or dropped
}

func execCommand(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	if !s.tx.open {
		return resp.ErrExecNoMulti.Value()
	}
	x := execution{s: s, queue: s.tx.queue}
	watched, failed := s.tx.watched, s.tx.failed
	maySplit := s.mode == plainMode && !s.tx.alone // clients of the cluster port or of a standalone node rely on all or nothing
	s.tx.watched = nil                             // the watches last until the keys are compared
	defer executor.Unwatch(watched)
	s.tx.close()
	if s.srv.node.Evictor().Full() && slices.ContainsFunc(x.queue, func(q queued) bool { return q.e.cmd.Is(resp.DenyOOM) }) {
		return command.ErrTransactionOOM.Value()
	}
	if failed && s.mode == plainMode {
		return resp.ErrExecAbort.Value()
	}
	if failed {
		watched = nil // the transaction will not run, so there is nothing to compare
	}
	bad := x.prepare(watched, maySplit)
	if bad != "" {
		return bad.Value()
	}
	if to := x.redirect(); to != "" {
		return to.Value()
	}
	if failed { // a Redis Cluster checks the slots first
		return resp.ErrExecAbort.Value()
	}
	if bad := x.checkLinear(); bad != "" {
		return bad.Value()
	}
	reply := x.run()
	if reply.Kind == resp.KindArray { // otherwise no command ran
		x.showMonitors()
		x.account()
		if uses := s.uses(); uses != nil {
			uses.transaction(&x)
		}
		if s.pipe.sampleEvery != 0 {
			keySampler{&s.srv.hotKeys, s.pipe.sampleEvery}.transaction(&x)
		}
		if took := s.srv.nanos() - s.exec.Since; s.srv.slow(took) {
			cmds := make([]slowCommand, len(x.queue))
			for i, q := range x.queue {
				cmds[i] = slowCommand{q, x.tx.Plans[i].Partitions, x.tx.Plans[i].DB}
			}
			s.observeSlow(cmds, took) // as in Redis, EXEC itself is not logged
		}
	}
	return reply
}

// redirect returns the reply to a transaction that must not run at this node; empty: it runs.
func (x *execution) redirect() resp.Error {
	s := x.s
	switch slot, one := x.tx.Slot(); {
	case !one:
		return s.redirectSeveral(x.queue...)
	case !s.router.SplitsTransactions():
		return s.redirect(slot, false)
	case s.router.Fenced(slot):
		return resp.ExecAborted("an earlier command on its slot was redirected; send it again")
	}
	return ""
}

// prepare checks the rights to the queued commands, and plans their operations.
func (x *execution) prepare(watched []command.Watched, maySplit bool) resp.Error {
	s, db := x.s, x.s.db
	x.tx, x.rights = s.exec.NewTransaction(len(x.queue), watched), s.login.Rights()
	for i, q := range x.queue {
		if !s.login.Unrestricted() && x.denies(i, db) {
			continue
		}
		x.tx.Plans[i].DB = db
		if q.e.onKeys[s.mode].Parse != nil {
			bad := x.plan(i)
			if bad != "" {
				return bad
			}
		}
		db = q.dbAfter(db)
	}
	x.tx.Route(maySplit)
	return ""
}

// plan plans a command on keys. REQUIRES: its plan has the database.
func (x *execution) plan(i int) resp.Error {
	s, q, p := x.s, x.queue[i], &x.tx.Plans[i]
	bad := x.tx.Plan(i, s.formOf(q.e).invocation(s.mode, q.args, p.DB), s.scriptOptions())
	if p.Op == nil && p.Keyless == nil && s.mode == clusterMode { // a Redis Cluster checks the slot before the arguments
		if slot, keyed, _ := s.argsSlot(q.e, q.args); keyed {
			x.tx.AddSlot(slot)
		}
	}
	return bad
}

// denies checks the rights to a queued command again, since they may have changed. If it returns true, the command has its error reply.
func (x *execution) denies(i int, db uint8) bool {
	bad := x.s.checkQueued(x.queue[i], db)
	if bad != "" {
		x.tx.Plans[i].Refuse(bad)
	}
	return bad != ""
}

// followRights checks the commands from an index on again if the transaction itself has changed the rights, by AUTH or ACL SETUSER.
func (x *execution) followRights(from int) {
	x.s.refreshLogin()
	if x.rights == x.s.login.Rights() {
		return
	}
	x.rights = x.s.login.Rights()
	selected := x.s.db
	for i := from; i < len(x.queue); i++ {
		q, p, db := x.queue[i], &x.tx.Plans[i], selected
		if q.e.run == nil { // an operation keeps its planned database, even if the SELECT before it is refused now
			db = p.DB
		}
		if p.Refused || x.denies(i, db) {
			continue
		}
		selected = q.dbAfter(selected)
		if p.Keyless == nil {
			continue
		}
		bad := x.plan(i) // the script has run early, with the former rights
		if bad != "" {
			p.Reply = bad.Value()
		}
	}
}

// lastOperation returns the index of the last command on keys; 0 if there is none.
func (x *execution) lastOperation() (last int) {
	for i := range x.queue {
		if x.tx.Plans[i].OnKeys() {
			last = i
		}
	}
	return last
}

// publishesInPlace reports whether each PUBLISH divides the transaction. A standalone node does that to keep Redis's order of these messages,
// keyspace events and the messages of scripts. Otherwise messages wait until all operations have succeeded.
func (x *execution) publishesInPlace() bool {
	return x.s.exec.Topology.Standalone() && !x.tx.Linear() && (x.s.srv.events.Classes() != 0 || x.tx.HasScript())
}

// checkLinear refuses a transaction at LINEAR if an operation is not in the first segment. Other clients could come between that operation
// and the earlier ones, or the comparison of the watched keys.
func (x *execution) checkLinear() resp.Error {
	if !x.tx.Linear() {
		return ""
	}
	for _, q := range x.queue[:x.lastOperation()] {
		if x.divides(q.e) {
			return resp.ExecAborted("at LINEAR, '" + q.e.cmd.Name + "' must come after all commands on keys")
		}
	}
	return ""
}

// run runs the segments in order. An empty queue is one empty segment, which compares the watched keys.
func (x *execution) run() resp.Value {
	last := x.lastOperation()
	x.inPlace = x.publishesInPlace()
	for from := 0; ; {
		end := x.segment(from)
		abort, ok := x.tx.Run(from, end, x.s.scriptOptions())
		if !ok {
			return abort
		}
		for i := from; i < end; i++ {
			if e := x.queue[i].e; e.run != nil && !e.cmd.Publishes() {
				x.runHandler(i)
			}
		}
		if end > last || x.inPlace || x.tx.Failed() {
			x.publish(end)
		}
		if end == len(x.queue) || x.tx.Failed() && !x.tx.BySlot() {
			x.skip(end, len(x.queue))
			return x.reply()
		}
		if x.divides(x.queue[from].e) {
			x.followRights(end)
		}
		from = end
	}
}

// errSkipped is the reply to a command that EXEC has not run.
const errSkipped resp.Error = "ERR the command was not run, because another part of the transaction has failed"

// skip answers commands without running them.
func (x *execution) skip(from, to int) {
	for i := from; i < to; i++ {
		x.tx.Plans[i].Refuse(errSkipped)
	}
}

// publish sends the messages of PUBLISH, and of scripts without keys, up to an index. After a failure it drops them.
func (x *execution) publish(end int) {
	for ; x.published < end; x.published++ {
		switch i := x.published; {
		case x.tx.Plans[i].Keyless == nil && !x.queue[i].e.cmd.Publishes():
		case x.tx.Failed():
			x.skip(i, i+1)
		case x.tx.Plans[i].Keyless != nil:
			command.Conclude(x.tx.Plans[i].Keyless)
		default:
			x.runHandler(i)
		}
	}
}

// reply returns the array of the commands' replies.
func (x *execution) reply() resp.Value {
	replies := make([]resp.Value, len(x.queue))
	for i := range replies {
		replies[i] = x.tx.Plans[i].Reply
	}
	return resp.Array(replies...)
}

// segment returns the end of the segment that begins at i.
func (x *execution) segment(i int) int {
	for j := i; j < len(x.queue); j++ {
		if x.divides(x.queue[j].e) {
			return max(j, i+1)
		}
	}
	return len(x.queue)
}

// divides reports whether a command is a segment of its own.
func (x *execution) divides(e *entry) bool {
	return e.run != nil && !e.free && (!e.cmd.Publishes() || x.inPlace)
}

// runHandler runs a command that is no operation on keys.
func (x *execution) runHandler(i int) {
	q, r := x.queue[i], &x.tx.Plans[i].Reply
	if r.IsError() { // the user may have lost the right to it
		return
	}
	*r = q.e.run(x.s, q.e.cmd, q.args)
	x.s.out.awaitSubscriptions()
	if r.Kind == resp.KindNone {
		*r = resp.Nil() // every element of an array needs a value
	}
}

// account counts the commands that ran. They have no time of their own, since EXEC counts it.
func (x *execution) account() {
	var hits, misses int64
	for i, q := range x.queue {
		q.e.stats.Calls.Add(1)
		if r := &x.tx.Plans[i].Reply; r.IsError() {
			q.e.stats.Failed.Add(1)
			x.s.srv.totals.CountError(r.Str)
		}
		if q.e.script {
			x.s.countCalls(x.tx.Plans[i].Report())
		}
		h, m := q.e.hits.Found(x.tx.Plans[i].Op, q.args, &x.tx.Plans[i].Reply)
		hits, misses = hits+h, misses+m
	}
	x.s.srv.totals.Hits.Add(hits)
	x.s.srv.totals.Misses.Add(misses)
	x.s.srv.totals.Commands.Add(int64(len(x.queue)))
}

// showMonitors shows the commands that EXEC ran. They come before EXEC itself, because a command is shown after it has run.
func (x *execution) showMonitors() {
	if !x.s.srv.monitors.Active() {
		return
	}
	for i, q := range x.queue {
		switch {
		case x.tx.Plans[i].Refused:
		case q.e.script:
			x.s.showScript(q.args, x.tx.Plans[i].Report())
		default:
			x.s.showMonitors(q.e, q.args)
		}
	}
}
