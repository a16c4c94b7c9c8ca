package server

import (
	"slices"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/internal/counter"
	"github.com/rondokv/rondo/server/rights"
)

// execution is one EXEC. The queue is cut into segments. A segment is a run of operations on keys, together with commands between
// them that neither see nor change keys (PING, SELECT ...), or a single other command (INFO, DBSIZE, FLUSHALL ...).
//
// A segment is one atomic operation. The exception is a transaction that runs slot by slot (see maySplit): there only the part of a
// segment that concerns one slot is atomic.
type execution struct {
	s       *session
	queue   []queued
	plans   []plan
	replies []result
	watched []command.Watched
	rights  *rights.Rights // that the queue was checked against
	slots   slotSet        // of the operations and the watched keys
	alone   bool           // the node is alone on its ring
	joined  bool           // the node was standalone when the transaction began, but is not now
	bySlot  bool           // it runs slot by slot
	linear  bool           // it is at LINEAR, so all its operations are in the first segment
	begun   bool           // a segment or a write has run, so maxmemory refuses no later part
	failed  bool           // a group has failed, so later segments are skipped and nothing more is published

	inPlace   bool // see publishesInPlace
	published int  // the messages of the commands before this index are dealt with
}

// result is the reply to one command. If that is an error of the node, known says what is known of the outcome.
type result struct {
	reply  resp.Value
	known  outcome
	lost   bool // the reply is an error of the node
	denied bool // the command has not run: the user may not run it, or it was skipped
	// partitions is how many the command's spanning transaction has touched; 0 if it had none.
	partitions int
}

// group holds the operations of a segment that run as one.
type group struct {
	ops   []command.Op
	from  []command.Invocation // the commands that ops were made from
	dst   []*result            // where the replies to ops go
	write bool
	step  step
	// settled: the replies have been taken from step.
	settled bool
}

func execCommand(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	if !s.tx.open {
		return resp.ErrExecNoMulti.Value()
	}
	x := execution{s: s, queue: s.tx.queue, watched: s.tx.watched, alone: s.ring.Standalone()}
	x.joined = s.tx.alone && !x.alone
	failed := s.tx.failed
	s.tx.close()
	if s.srv.node.Evictor().Full() && slices.ContainsFunc(x.queue, func(q queued) bool { return q.e.cmd.Is(resp.DenyOOM) }) {
		return command.ErrTransactionOOM.Value()
	}
	if failed && s.mode == plainMode {
		return resp.ErrExecAbort.Value()
	}
	if failed {
		x.watched = nil // the transaction will not run, so there is nothing to compare
	}
	x.replies = make([]result, len(x.queue))
	if bad := x.prepare(); bad != "" {
		return bad.Value()
	}
	if x.slots.any && !x.slots.several {
		if to := s.redirect(x.slots.first, false); to != "" {
			return to.Value()
		}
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
		if s.pipe.sampleEvery != 0 {
			samplerOf(s).transaction(&x)
		}
		if took := s.srv.nanos() - s.pipe.since; s.srv.slow(took) {
			cmds := make([]slowCommand, len(x.queue))
			for i, q := range x.queue {
				cmds[i] = slowCommand{q, x.replies[i].partitions, x.plans[i].db}
			}
			s.observeSlow(cmds, took) // as in Redis, EXEC itself is not logged
		}
	}
	return reply
}

// run runs the segments in order.
func (x *execution) run() resp.Value {
	last := x.lastOperation()
	x.inPlace = x.publishesInPlace()
	for i := 0; i < len(x.queue); {
		end := x.segment(i)
		x.track(i, end)
		if abort, ok := x.runGroups(x.groups(i, end)); !ok {
			return abort
		}
		x.finishSegment(i, end)
		if end > last || x.inPlace || x.failed {
			x.publish(end)
		}
		if x.failed && !x.bySlot {
			x.skip(end, len(x.queue))
			break
		}
		if x.divides(x.queue[i].e) {
			x.followRights(end)
		}
		i, x.begun = end, true
	}
	if abort, ok := x.runGroups(nil); !ok { // an empty queue has not compared the watched keys yet
		return abort
	}
	return x.reply()
}

// errSkipped is the reply to a command that EXEC has not run.
const errSkipped resp.Error = "ERR the command was not run, because another part of the transaction has failed"

// skip answers commands without running them.
func (x *execution) skip(from, to int) {
	for i := from; i < to; i++ {
		x.plans[i], x.replies[i] = plan{}, result{reply: errSkipped.Value(), denied: true}
	}
}

// publish sends the messages of PUBLISH, and of scripts without keys, up to an index. After a failure it drops them.
func (x *execution) publish(end int) {
	for ; x.published < end; x.published++ {
		switch i := x.published; {
		case x.plans[i].done == nil && !x.queue[i].e.cmd.Publishes():
		case x.failed:
			x.skip(i, i+1)
		case x.plans[i].done != nil:
			command.Conclude(x.plans[i].done)
		default:
			x.runHandler(i)
		}
	}
}

// reply returns the array of the commands' replies.
func (x *execution) reply() resp.Value {
	replies := make([]resp.Value, len(x.replies))
	for i := range replies {
		replies[i] = x.replies[i].reply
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

// checkLinear finds out whether the transaction is at LINEAR. It refuses such a transaction if an operation is not in the first segment: other
// clients could come between that operation and the earlier ones, or the comparison of the watched keys.
func (x *execution) checkLinear() resp.Error {
	s := x.s
	if len(s.levels.rules) == 0 && !s.levels.force.Linear(true) && !s.levels.force.Linear(false) {
		return ""
	}
	x.linear = s.levels.forKeys(s.ring, x.keys(), 0).Linear(x.writes())
	for _, q := range x.queue[:x.lastOperation()] {
		if x.linear && x.divides(q.e) {
			return resp.ExecAborted("at LINEAR, '" + q.e.cmd.Name + "' must come after all commands on keys")
		}
	}
	return ""
}

// groups returns the operations of a segment as one group. If the transaction runs slot by slot, it returns one group for each slot, in
// the order in which the slots first appear.
func (x *execution) groups(from, to int) []*group {
	var all []*group
	index := make(map[object.Slot]*group)
	add := func(slot object.Slot, op command.Op, from command.Invocation, write bool, dst *result) {
		if !x.bySlot {
			slot = 0
		}
		g := index[slot]
		if g == nil {
			g = new(group)
			index[slot] = g
			all = append(all, g)
		}
		g.ops, g.from, g.dst, g.write = append(g.ops, op), append(g.from, from), append(g.dst, dst), g.write || write
	}
	for i := from; i < to; i++ {
		p, q := &x.plans[i], &x.queue[i]
		from := command.Invocation{Name: q.e.cmd.Name, DB: p.db, Args: q.args}
		if script, ok := command.Inner(p.op).(*command.Program); ok {
			from = script.Passed()
		}
		if p.op != nil {
			add(p.slot, p.op, from, q.e.write, &x.replies[i])
		}
		if p.parts != nil {
			for j := range p.parts.parts {
				part := &p.parts.parts[j]
				from.Args = part.args
				add(part.slot, part.op, from, q.e.write, &part.result)
			}
		}
	}
	return all
}

// runGroups runs the groups one after the other. On a ring of one node all of them share one wait. The first group to run also
// compares the watched keys. If ok is false, abort is the reply to the whole transaction: nil if a watched key has changed and
// nothing was done, or an error if the watched keys could not be compared or the only group failed.
func (x *execution) runGroups(groups []*group) (abort resp.Value, ok bool) {
	guarded := len(x.watched) > 0
	if len(groups) == 0 {
		if !guarded {
			return abort, true
		}
		groups = []*group{{}}
	}
	whole := guarded || len(groups) == 1 && (len(groups[0].ops) == len(x.queue) || x.linear)
	first := !x.begun && len(groups) == 1
	calls := make([]*cluster.Call, 0, len(groups))
	for i, g := range groups {
		if x.start(g) {
			calls = append(calls, &g.step.call)
		}
		// The error of a transaction over several slots may say that nothing was written. Then nothing may be published either.
		whole = whole || first && (x.slots.several && !x.bySlot || g.step.spanned())
		if g.step.call.Pending() || g.step.reply.IsError() || guarded && i == 0 {
			// The next slot begins only after this one is done, and not at all if a watched key has changed or maxmemory has refused it.
			x.s.srv.node.Finish(calls)
			x.s.wait(-x.s.pipe.waits)
			x.s.noteWrites(calls)
			calls = calls[:0]
			if abort, ok = x.settle(g, whole && i == 0); !ok {
				return abort, false
			}
		}
	}
	x.s.srv.node.Finish(calls)
	x.s.noteWrites(calls)
	for _, g := range groups {
		if g.settled {
			continue
		}
		if abort, ok = x.settle(g, whole); !ok {
			return abort, false
		}
	}
	return abort, true
}

// start begins the operation of one group. It reports whether the group's call has to be finished.
func (x *execution) start(g *group) (started bool) {
	t := &g.step
	op := command.NewTransaction(g.ops, x.watched)
	t.body = &multiBody{commands: g.from, watched: x.watched}
	script, scripted := command.Inner(op).(*command.Program)
	options := command.Options{Admission: command.AdmitWhole}
	if scripted {
		t.body, options = &touchedBody{script, t.body}, x.s.scriptOptions(command.AdmitWhole)
	}
	if x.begun {
		options.Admission = command.Admitted
	}
	options.Apply(op)
	t.body, x.begun = withOptions(t.body, options), x.begun || g.write
	x.watched = nil
	if scripted && options.Spans && !x.alone {
		tryThenSpan(x.s, t, script, g.write)
		x.s.settle()
		return false
	}
	slot, one := x.s.slotOf(op)
	if x.alone && scripted {
		script.SetReach(command.ReachMore)
		one = one && !script.NeedsAll()
	}
	x.s.ready(t, op, slot, g.write)
	if !one {
		runAcross(x.s, t, x.alone)
		return false
	}
	if x.s.srv.crowded() {
		t.call.Err = errWaiting
		return false
	}
	x.s.srv.node.Start(&t.call)
	if scripted && x.alone && (t.call.Pending() || script.Elsewhere()) { // it is pending if another node has just joined
		if x.s.srv.node.Finish([]*cluster.Call{&t.call}); t.call.Err == nil && script.Elsewhere() {
			runAcross(x.s, t, x.alone)
		}
		return false
	}
	if t.call.Pending() {
		for _, c := range g.from {
			x.s.wait(argBytes(c.Args))
		}
	}
	return true
}

// settle takes the result of a group. whole means that a failure of this group is one of the whole transaction, because nothing
// else was done or will be.
func (x *execution) settle(g *group, whole bool) (abort resp.Value, ok bool) {
	g.settled = true
	t := &g.step
	x.s.checkPanic(t)
	t.conclude()
	kind := counter.Read
	if g.write {
		kind = counter.Write
	}
	x.s.srv.levels[kind][t.level].Latency.Add(1, x.s.srv.nanos()-x.s.pipe.since)
	if err := t.call.Err; err != nil {
		bad, known := x.s.failed(err, kind, t.level)
		if whole {
			return bad, false
		}
		x.failed = true
		for _, dst := range g.dst {
			dst.reply, dst.known, dst.lost = bad, known, true
		}
		return abort, true
	}
	switch {
	case t.reply.IsError():
		return t.reply, false // maxmemory has refused the transaction, or the evaluation panicked
	case t.reply.IsNil():
		return resp.NilArray(), false
	case len(t.reply.Elems) != len(g.dst):
		return errBadReply.Value(), false
	}
	for i, dst := range g.dst {
		dst.reply, dst.partitions = t.reply.Elems[i], t.partitions
	}
	return abort, true
}

// finishSegment joins the replies of split commands and runs the handlers that publish nothing.
func (x *execution) finishSegment(from, to int) {
	for i := from; i < to; i++ {
		q := x.queue[i]
		if x.plans[i].parts != nil {
			x.replies[i].reply = x.plans[i].parts.gather()
		}
		eachOp(x.plans[i].op, x.plans[i].parts, func(op command.Op) { x.s.tracking.Done(op, x.replies[i].partitions > 0) })
		if q.e.run != nil && !q.e.cmd.Publishes() {
			x.runHandler(i)
		}
	}
}

// runHandler runs a command that is no operation on keys.
func (x *execution) runHandler(i int) {
	q, r := x.queue[i], &x.replies[i].reply
	if r.IsError() { // the user may have lost the right to it
		return
	}
	*r = q.e.run(x.s, q.e.cmd, q.args)
	if r.Kind == resp.KindNone {
		*r = resp.Nil() // every element of an array needs a value
	}
}

// account counts the commands that ran. They have no time of their own, since EXEC counts it.
func (x *execution) account() {
	var hits, misses int64
	for i, q := range x.queue {
		q.e.stats.Calls.Add(1)
		if r := &x.replies[i].reply; r.IsError() {
			q.e.stats.Failed.Add(1)
			x.s.srv.totals.CountError(r.Str)
		}
		if q.e.script {
			x.s.countCalls(x.report(i))
		}
		h, m := q.e.hits.Found(x.plans[i].op, q.args, &x.replies[i].reply)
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
		case x.replies[i].denied:
		case q.e.script:
			x.s.showScript(q.args, x.report(i))
		default:
			x.s.showMonitors(q.e, q.args)
		}
	}
}

// report returns which commands the script at i ran; nil if its operation failed.
func (x *execution) report(i int) *command.Report {
	if x.replies[i].lost {
		return nil
	}
	return x.plans[i].report()
}
