package server

import (
	"bytes"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/conn"
	"github.com/rondokv/rondo/server/executor"
	"github.com/rondokv/rondo/server/push"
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
	levels map[int]quorum.Choice // of the queued commands with AT, by their index
	bytes  int64                 // of the queued commands

	watched    []command.Watched
	watchBytes int64       // of watched
	slot       object.Slot // the slot of watched, unless wide is set
	wide       bool        // the watched keys are in several slots
}

type queued struct {
	e    *entry
	args [][]byte
}

// dbAfter returns the selected database after the command has run in db.
func (q queued) dbAfter(db uint8, databases int) uint8 {
	if q.e.cmd.Name == "select" {
		if to, bad := command.ParseDB(q.args[1], databases); bad == "" {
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

// add appends a command to the queue. level is zero without AT.
func (t *transaction) add(q queued, level quorum.Choice) {
	if level.Level != 0 {
		if t.levels == nil {
			t.levels = make(map[int]quorum.Choice)
		}
		t.levels[len(t.queue)] = level
	}
	t.queue = append(t.queue, q)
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

// holdInTransaction counts the bytes that a transaction keeps. If it returns false, the command must answer errLongTransaction, and the
// connection must close.
func (s *session) holdInTransaction(args [][]byte) bool {
	s.tx.bytes += int64(command.SizeOf(args) + 64*len(args))
	s.tx.publish()
	if s.tx.bytes > s.srv.live.Load().QueryBufferLimit {
		s.conn.RecordClose(conn.QueryLimit, "transaction over client-query-buffer-limit")
	} else if !s.buffers.Allows(s.tx.bytes) {
		s.conn.RecordClose(conn.Evicted, "transaction over maxmemory-clients")
	} else {
		return true
	}
	s.conn.Linger()
	return false
}

const errLongTransaction resp.Error = "ERR the transaction is larger than client-query-buffer-limit or maxmemory-clients, " +
	"so the connection is closed; split the transaction"

// enqueue queues a command for EXEC.
func (s *session) enqueue(e *entry, args [][]byte) {
	if s.srv.node.Evictor().Full() { // a queue takes room too
		s.reject(e, args, resp.ErrOOM)
		return
	}
	q := queued{e, args}
	if db := q.dbAfter(s.tx.db, s.srv.node.Databases()); db != s.tx.db {
		s.tx.db = db
		s.selected(db)
	}
	if !s.tx.failed { // a transaction that will fail needs no queue
		s.tx.add(q, s.exec.Levels.Forced())
		if !s.holdInTransaction(args) {
			s.reject(e, args, errLongTransaction)
			s.closeAfterReply()
			return
		}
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
	s.tx.watched, s.tx.watchBytes, s.tx.wide = nil, 0, false
	return resp.OK()
}

// watchCommand is WATCH. It remembers the versions of keys, and EXEC compares them in the same step in which it runs the
// transaction.
func watchCommand(s *session, _ *resp.Command, args [][]byte) resp.Value {
	if s.tx.open {
		if !s.holdInTransaction(args) { // they share their buffer with the queued commands
			s.closeAfterReply()
			return errLongTransaction.Value()
		}
		return resp.ErrWatchInMulti.Value()
	}
	size := sizeOfNames(args[1:], watchBytes)
	if !s.keep(size) {
		return errTooMuchState.Value()
	}
	keys := make([]object.KeyRef, 0, len(args)-1)
	for _, name := range args[1:] {
		keys = append(keys, object.KeyRef{DB: s.db, Name: bytes.Clone(name)}) // the name would keep its whole batch in memory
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
	s.tx.watchBytes += size
	s.tx.slot, s.tx.wide = slot, wide
	return resp.OK()
}

// execution is one EXEC. All commands on keys run as one operation, which also compares the watched keys and publishes the messages.
//
//	prepare ──> commands up to the last one that prepares a later command ──> the operation ──> all other commands
//
// The executor runs the operation. This type checks rights, and runs the other commands, which neither see nor change keys.
// See docs/design/transactions.md#server-commands-in-a-multi.
type execution struct {
	s      *session
	queue  []queued
	levels map[int]quorum.Choice // as in multiState
	tx     executor.Transaction  // has the reply to each command
	rights *rights.Rights        // that the queue was checked against

	scripted bool // commands such as DBSIZE run as scripts, within the operation
	lastCall int  // the index of the last command that callsByName; 0 if there is none
}

func execCommand(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	if !s.tx.open {
		return resp.ErrExecNoMulti.Value()
	}
	x := execution{s: s, queue: s.tx.queue, levels: s.tx.levels}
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
	if bad := x.checkPreparations(len(watched) > 0); bad != "" {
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
	x.scripted = len(watched) > 0 || x.countOnKeys() > 1
	for i, q := range x.queue {
		if !s.login.Unrestricted() && x.denies(i, db) {
			continue
		}
		x.tx.Plans[i].DB = db
		if q.callsByName() {
			x.lastCall = i
		}
		if x.isOperation(q.e) {
			bad := x.plan(i)
			if bad != "" {
				return bad
			}
		}
		db = q.dbAfter(db, x.s.srv.node.Databases())
	}
	x.tx.Route(maySplit && x.lastCall == 0) // such a call may get other code, and the parts could not be joined again
	return ""
}

// countOnKeys returns how many of the queued commands may see or change keys.
func (x *execution) countOnKeys() (n int) {
	for _, q := range x.queue {
		if q.e.run == nil || q.e.allKeys {
			n++
		}
	}
	return n
}

// isOperation reports whether a command is a part of the transaction's operation. Any other command has a handler.
func (x *execution) isOperation(e *entry) bool { return e.run == nil || e.allKeys && x.scripted }

// runsItsArguments is the script as which a command on all keys runs.
const runsItsArguments = "return redis.pcall(unpack(ARGV))"

// asScript returns a command on all keys as a command that runs it from a script.
func (x *execution) asScript(q queued) queued {
	name := "eval_ro"
	if q.e.write {
		name = "eval"
	}
	return queued{x.s.srv.table.named[name], append([][]byte{[]byte(name), []byte(runsItsArguments), []byte("0")}, q.args...)}
}

// plan plans a command on keys. REQUIRES: its plan has the database.
func (x *execution) plan(i int) resp.Error {
	s, q, p := x.s, x.queue[i], &x.tx.Plans[i]
	if q.e.allKeys {
		q = x.asScript(q)
	}
	bad := x.tx.Plan(i, s.formOf(q.e).invocation(s.mode, q.args, p.DB), s.scriptOptions())
	if level, ok := x.levels[i]; ok {
		x.tx.SetLevel(i, level)
	}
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
		if x.isOperation(q.e) { // an operation keeps its planned database, even if the SELECT before it is refused now
			db = p.DB
		}
		if p.Refused || x.denies(i, db) {
			continue
		}
		selected = q.dbAfter(selected, x.s.srv.node.Databases())
		if p.Keyless == nil {
			continue
		}
		bad := x.plan(i) // the script has run early, with the former rights
		if bad != "" {
			p.Reply = bad.Value()
		}
	}
}

// operationEnd returns the index behind the last command that the operation may include; 0 if no command touches a key.
func (x *execution) operationEnd() (end int) {
	onKeys := false
	for i, q := range x.queue {
		p := &x.tx.Plans[i]
		onKeys = onKeys || p.OnKeys()
		if p.OnKeys() || p.Keyless != nil || q.e.cmd.Publishes() {
			end = i + 1
		}
	}
	if !onKeys {
		return 0
	}
	return end
}

// preparationEnd returns the index behind the last command that must run before the operation.
func (x *execution) preparationEnd() (end int) {
	last := x.operationEnd()
	for i, q := range x.queue {
		if q.e.prepares && i < last || x.preparesCalls(i) {
			end = i + 1
		}
	}
	return end
}

// callsByName reports whether a command runs code that was loaded earlier.
func (q queued) callsByName() bool {
	return strings.HasPrefix(q.e.cmd.Name, "evalsha") || strings.HasPrefix(q.e.cmd.Name, "fcall")
}

// preparesCalls reports whether command i may change the code of a later command.
func (x *execution) preparesCalls(i int) bool { return x.queue[i].e.changesScripts && i < x.lastCall }

// followScripts plans the calls from an index on again, up to the next change of their code.
func (x *execution) followScripts(from int) {
	for i := from; i <= x.lastCall && !x.queue[i].e.changesScripts; i++ {
		if p := &x.tx.Plans[i]; x.queue[i].callsByName() && !p.Refused {
			if bad := x.plan(i); bad != "" {
				p.Reply = bad.Value()
			}
		}
	}
}

// checkPreparations refuses a transaction with a command that can run neither before the operation nor after it.
func (x *execution) checkPreparations(watches bool) resp.Error {
	afterScript := false
	for i, q := range x.queue[:x.preparationEnd()] {
		name := q.e.cmd.Name
		switch {
		case (q.e.prepares || x.preparesCalls(i)) && watches: // it must not run if a watched key has changed
			return resp.ExecAborted("after WATCH, '" + name + "' must come after all commands on keys")
		case q.e.changesRights() && afterScript: // all scripts of an operation have the same rights
			return resp.ExecAborted("'" + name + "' must come before all scripts, or after all commands on keys")
		}
		afterScript = afterScript || executor.ProgramOf(x.tx.Plans[i].Op) != nil
	}
	return ""
}

func (e *entry) changesRights() bool {
	return slices.Contains([]string{"auth", "hello", "acl|setuser", "acl|deluser"}, e.cmd.Name)
}

// run runs the queue, and returns the reply to EXEC.
func (x *execution) run() resp.Value {
	prepared := x.preparationEnd()
	for i, q := range x.queue[:prepared] {
		if !x.isOperation(q.e) && !q.e.cmd.Publishes() {
			x.tx.Track(i)
			x.runHandler(i)
			x.followRights(i + 1)
		}
		if x.preparesCalls(i) {
			x.followScripts(i + 1)
		}
	}
	if prepared > 0 && x.lastCall > 0 {
		x.tx.Route(false)
	}
	end := x.operationEnd()
	for i := range end {
		x.planMessage(i)
	}
	abort, ok := x.tx.Run(x.s.scriptOptions())
	x.logFlushes(ok, abort)
	if !ok {
		return abort
	}
	for i, q := range x.queue {
		switch {
		case q.e.cmd.Publishes() || x.tx.Plans[i].Keyless != nil:
			x.publish(i)
		case i < prepared || x.isOperation(q.e):
		default:
			x.runHandler(i)
			if i >= end && !q.e.free { // a command that has run keeps its reply
				x.followRights(i + 1)
			}
		}
	}
	return x.reply()
}

// planMessage offers a command to the operation, if it is a PUBLISH or an SPUBLISH.
func (x *execution) planMessage(i int) {
	q, p := x.queue[i], &x.tx.Plans[i]
	if !q.e.cmd.Publishes() || p.Refused {
		return
	}
	if to := x.s.preparePublish(q.e.cmd, q.args); to != "" {
		p.Reply = to.Value()
		return
	}
	x.tx.PlanMessage(i, q.e.cmd, q.args)
}

// errSkipped is the reply to a command that EXEC has not run.
const errSkipped resp.Error = "ERR the command was not run, because another part of the transaction has failed"

// publish completes a PUBLISH, or a script without keys. It sends the messages that the operation has left, unless a slot has failed.
func (x *execution) publish(i int) {
	switch q, p := x.queue[i], &x.tx.Plans[i]; {
	case x.tx.Failed():
		p.Refuse(errSkipped)
	case p.Keyless != nil:
		x.s.exec.PublishKeyless(p.Keyless)
	case p.Published:
		p.Reply = x.s.publishReply(x.s.srv.hub.Receivers(&pubsub.Message{Topic: push.TopicOf(q.e.cmd), Name: q.args[1]}, 0))
	default:
		x.runHandler(i)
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

// runHandler runs a command that is no operation on keys.
func (x *execution) runHandler(i int) {
	q, r := x.queue[i], &x.tx.Plans[i].Reply
	if r.IsError() { // the user may have lost the right to it
		return
	}
	if level, ok := x.levels[i]; ok {
		before := x.s.exec.Levels
		x.s.exec.Levels.Force(level)
		defer func() { x.s.exec.Levels = before }()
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
