package sim

import (
	"errors"
	"fmt"
	"iter"
	"runtime/debug"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/operation/span"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// task is a goroutine of a real node that runs package span or operation. Here it is a coroutine, which only events of its node resume. So it stands still
// while the node is paused, and never runs inside a step of the core.
type task struct {
	node     *node
	rec      *record      // of the client's operation; nil: none
	resolves object.Stamp // the entry, of a task that resolves one
	timeout  Time         // of a step
	ambush   *ambush      // nil: none

	next  func() (struct{}, bool)
	stop  func()
	yield func(struct{}) bool
	err   error
	ended func(error)
}

var _ span.Host = (*task)(nil)

// killed is the panic that unwinds a task whose node has crashed.
type killed struct{}

// start runs a function as the task. ended gets its result, or errBroken after a crash.
func (t *task) start(run func() error, ended func(error)) {
	t.err, t.ended = errBroken, ended
	t.next, t.stop = iter.Pull(func(yield func(struct{}) bool) {
		defer func() {
			if p := recover(); p != nil && p != (killed{}) {
				panic(fmt.Sprintf("%v\n%s", p, debug.Stack())) // iter.Pull would lose this stack
			}
		}()
		t.yield = yield
		t.err = run()
	})
	t.node.tasks = append(t.node.tasks, t)
	t.wake(0)
}

func (t *task) wake(in Time) {
	n := t.node
	n.w.after(in, n, func() {
		if _, waits := t.next(); !waits {
			n.tasks = slices.DeleteFunc(n.tasks, func(o *task) bool { return o == t })
			t.ended(t.err)
		}
	})
}

func (t *task) wait() {
	if !t.yield(struct{}{}) {
		panic(killed{})
	}
}

// alarm ends the task's next wait at a time of its node's clock. The result ends that wait earlier, and has no effect on later waits.
func (t *task) alarm(at Time) (wake func()) {
	n, woken := t.node, false
	wake = func() {
		if !woken {
			woken = true
			t.wake(0)
		}
	}
	n.w.after(max(n.virtual(at)-n.w.now, microsecond), n, wake)
	return wake
}

var errNoAnswer = errors.New("sim: a node has not answered")

// ask runs the handler of a question at a node. The question and its answer take time, and may be lost.
func (t *task) ask(peer *node, timeout Time, handler func() ([]byte, error)) ([]byte, error) {
	n, w := t.node, t.node.w
	if peer == n {
		return handler()
	}
	clock, delay := n.Now(), w.plan.netMin+w.questions.around(w.plan.netMean)
	t.Sleep(delay)
	for end := w.now - delay + timeout; w.now < peer.pausedUntil && peer.pausedUntil < end; {
		t.Sleep(peer.pausedUntil - w.now + microsecond)
	}
	lost := w.phase == chaos && (w.link(n, peer).cuts+w.link(peer, n).cuts > 0 || w.questions.chance(w.loss()))
	if lost || !peer.up || peer.pausedUntil > w.now {
		t.Sleep(max(timeout-delay, 0))
		return nil, errNoAnswer
	}
	var answer []byte
	err := peer.Observe(clock)
	if err == nil {
		answer, err = handler()
	}
	t.Sleep(delay)
	return answer, err
}

// killTasks unwinds all tasks, and returns them.
func (n *node) killTasks() []*task {
	tasks := n.tasks
	n.tasks = nil
	for _, t := range tasks {
		t.stop()
	}
	return tasks
}

// Run implements span.Host.
func (t *task) Run(steps []*span.Call) { t.finishSteps(steps, t.startSteps(steps)) }

// Post implements span.Host.
func (t *task) Post(steps []*span.Call) { t.detach(steps, func(span.Host) {}) }

// detach is span.Transaction.Detach.
func (t *task) detach(steps []*span.Call, then func(span.Host)) {
	calls := t.startSteps(steps)
	rest := &task{node: t.node, rec: t.rec, timeout: t.timeout, ambush: t.ambush}
	rest.start(func() error {
		rest.finishSteps(steps, calls)
		then(rest)
		return nil
	}, func(error) {})
}

func (t *task) startSteps(steps []*span.Call) []*call {
	n, w := t.node, t.node.w
	calls := make([]*call, len(steps))
	for i, s := range steps {
		rec := t.stepRecord(w.plan.keyIn(s.Slot))
		w.trace.line(w.now, n.index, onStep, [3]uint64{uint64(rec.id), uint64(s.Slot), uint64(s.Step.Kind)}, func() string { return describeStep(s) })
		t.watch(s.Step.Kind, s.Slot)
		calls[i] = t.newCall(rec, request.Request{Op: &s.Step, Slot: s.Slot, ReadLevel: s.Level, WriteLevel: s.Level})
		calls[i].machine.Start(n.time())
	}
	return calls
}

// finishSteps waits for the calls of some steps. Another task may have started them.
func (t *task) finishSteps(steps []*span.Call, calls []*call) {
	n, w := t.node, t.node.w
	for i, s := range steps {
		c := calls[i]
		c.task = t
		c.machine.Finish()
		s.Err, c.rec.err = c.Err, c.Err
		w.checkCalm(c.rec)
		w.trace.line(w.now, n.index, onStepped, [3]uint64{uint64(c.rec.id), uint64(s.Slot), uint64(s.Step.Reply.Verdict)}, func() string {
			return fmt.Sprintf("%s: %s %v", describeStep(s), verdictNames[s.Step.Reply.Verdict], s.Err)
		})
	}
}

func describeStep(s *span.Call) string {
	return fmt.Sprintf("%s of %v", stepNames[s.Step.Kind], s.Step.ID)
}

// watch shows a step to the task's ambush.
func (t *task) watch(kind wire.StepKind, slot object.Slot) {
	if t.ambush != nil {
		t.ambush.watch(t, kind, t.node.w.plan.keyIn(slot))
	}
}

// keyIn returns a key of a slot.
func (p *plan) keyIn(slot object.Slot) int {
	key := slices.IndexFunc(p.keys, func(k keyPlan) bool { return k.group != 0 && k.slot == slot })
	if key < 0 { // a home that a node has chosen for itself has no key
		key = max(0, slices.IndexFunc(p.keys, func(k keyPlan) bool { return k.slot == slot }))
	}
	return key
}

// stepRecord returns the record of a step in the slot of a key. It is not in the history, but I12 holds for it.
func (t *task) stepRecord(key int) *record {
	n := t.node
	rec := &record{client: -1, node: n.index, commands: []command{{verb: verbNone, key: key}}, invoked: n.w.now, timeout: t.timeout}
	if t.rec != nil {
		rec.id, rec.client = t.rec.id, t.rec.client
	}
	return rec
}

var (
	stepNames    = [...]string{"", "Lock", "Check", "Prepare", "Commit", "Outcome", "Finish", "Release", "Forget"}
	verdictNames = [...]string{"", "done", "settled", "lost", "running", "large", "alone"}
)

// Sleep implements span.Host.
func (t *task) Sleep(d Time) bool {
	t.wake(d)
	t.wait()
	return true
}

// Time implements span.Host.
func (t *task) Time() Time { return t.node.time() }

// Now implements span.Host.
func (t *task) Now() object.HLC { return t.node.Now() }

// Tick implements span.Host.
func (t *task) Tick(above object.HLC, n int) (object.HLC, bool) {
	t.node.makeRoom()
	return t.node.Tick(above, n)
}

// Random implements span.Host.
func (t *task) Random() uint64 { return t.node.spans.random.Uint64() }
