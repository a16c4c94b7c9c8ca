package sim

import (
	"errors"
	"fmt"

	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/datatype/object"
)

// relayPlan has the sizes and times of the relays of one reader.
type relayPlan struct {
	limits                        outbox.Limits
	ownPause, sparePause, timeout Time // the timeout is that of a question
	longRow                       int  // Skim leaves out longer rows
}

// retryPause follows a failure of a relay, and a pass over the orphans.
const retryPause = 100 * millisecond

// drawRelay draws small pages. A short pause lets the relay meet writes under way, and a long pause lets records meet crashes and moves.
func (p *plan) drawRelay(r rng) relayPlan {
	g := relayPlan{
		limits:   outbox.Limits{PageRecords: oneOf(r, 4, 16, 64), PageBytes: oneOf(r, 600, 1<<20, 1<<20), PatienceMillis: oneOf[int64](r, 200, 1000, 5000)},
		ownPause: oneOf(r, 5*millisecond, 50*millisecond, 300*millisecond, 3*second), sparePause: oneOf(r, 50*millisecond, 250*millisecond),
		timeout: 200 * millisecond, longRow: oneOf(r, 60, 1<<20),
	}
	if p.profile == ProfileCalm || p.onlyHiccups { // a slow write is no fault
		g.limits.PatienceMillis = 30_000
		g.timeout = 5 * second // as in the product, where a paused owner does not count as down
	}
	return g
}

// relayDriver runs the product's relay for one reader of the outbox, during one life of a node.
type relayDriver struct {
	node    *node
	plan    *relayPlan
	r       rng
	section *outbox.Section
	sink    func(*task) outbox.Sink // returns a sink that waits as that task
}

func (d *relayDriver) start() {
	l := d.newLoop(0, nil)
	l.task.start(l.relay.Load, func(crashed error) {
		if crashed == nil {
			d.newLoop(d.plan.ownPause, (*outbox.Relay).DeliverOwn).run()
			d.newLoop(d.plan.sparePause, (*outbox.Relay).CheckSpares).run()
			d.newLoop(retryPause, (*outbox.Relay).DeliverOrphans).run()
		}
	})
}

// relayLoop repeats one step of a relay, and is its outbox.Host. Each loop has a Relay of its own, because a host must know which task waits.
type relayLoop struct {
	*relayDriver
	task  *task
	relay outbox.Relay
	pause Time
	step  func(*outbox.Relay) (more bool, err error)
}

func (d *relayDriver) newLoop(pause Time, step func(*outbox.Relay) (bool, error)) *relayLoop {
	l := &relayLoop{relayDriver: d, task: &task{node: d.node, timeout: d.node.w.plan.deadline}, pause: pause, step: step}
	l.relay = outbox.Relay{Section: d.section, Host: l, Sink: d.sink(l.task), Limits: d.plan.limits}
	return l
}

func (l *relayLoop) run() {
	if empty := l.section.NotifyIfEmpty(l.rest); empty {
		return
	}
	l.task.start(func() (err error) {
		for more := true; more && err == nil; {
			more, err = l.step(&l.relay)
		}
		return err
	}, func(err error) {
		if err != nil && !errors.Is(err, errBroken) {
			l.node.w.fail("I84 drained", -1, "the relay of node %d fails: %v", l.node.index, err)
		}
		l.rest()
	})
}

func (l *relayLoop) rest() {
	w, pause := l.node.w, l.pause
	if w.phase != chaos {
		pause = retryPause
	}
	w.after(l.r.around(pause), l.node, l.run)
}

// Skim implements outbox.Host. Records may be stored just before and after its snapshot.
func (l *relayLoop) Skim(lo, hi []byte, fn func(key, row []byte, size int) bool) error {
	l.dawdle()
	err := l.node.store.Scan(lo, hi, func(key, row []byte) bool {
		if len(row) > l.plan.longRow {
			return fn(key, nil, len(row))
		}
		return fn(key, row, len(row))
	})
	l.dawdle()
	return err
}

func (l *relayLoop) dawdle() {
	if l.r.chance(0.3) {
		l.task.Sleep(l.r.log(100*microsecond, 30*millisecond))
	}
}

// Get implements outbox.Host.
func (l *relayLoop) Get(dst, key []byte) ([]byte, error) { return l.node.store.Get(dst, key) }

// Apply implements outbox.Host.
func (l *relayLoop) Apply(ws []object.Write) error {
	n := l.node
	n.w.trace.line(n.w.now, n.index, onRelay, [3]uint64{uint64(len(ws)), 0, 0}, func() string { return n.describeWrites(ws) })
	commit, err := n.store.Apply(ws)
	if err != nil {
		return err
	}
	n.batches = append(n.batches, batch{part: -1, commit: commit, waiter: l.task})
	n.sync()
	l.task.wait()
	return nil
}

// Ask implements outbox.Host.
func (l *relayLoop) Ask(owner object.NodeID, question []byte) ([]byte, error) {
	peer := l.node.w.nodeOf(owner)
	return l.task.ask(peer, l.plan.timeout, func() ([]byte, error) { return peer.outbox.Answer(l.node.id, question) })
}

// Now implements outbox.Host.
func (l *relayLoop) Now() object.HLC { return l.node.Now() }

func (l *relayLoop) OldestEntry(slot object.Slot) object.HLC {
	return l.node.parts[l.node.w.partitionOf(slot)].OldestEntry()
}

// firstRecord describes the first record in a node's store; "" if there is none.
func (n *node) firstRecord() (text string) {
	span := outbox.Span()
	_ = n.store.Scan(span.Lo, span.Hi, func(key, row []byte) bool { // the store is open
		text = n.w.describeRecord(key, row)
		return false
	})
	return text
}

func (w *world) describeRecord(key, row []byte) string {
	_, owner, id := outbox.ParseKey(key)
	return fmt.Sprintf("record %v of %s %.80q", object.Stamp{HLC: id.HLC, Node: id.Node}, w.nodeName(owner), row)
}

// undelivered names a node whose outbox is not empty; "" if there is none.
func (w *world) undelivered() string {
	for _, n := range w.nodes {
		if len(n.parts) > 0 && !n.stopped && !n.outbox.Empty() {
			return fmt.Sprintf("the outbox of node %d is not empty: %s", n.index, n.firstRecord())
		}
	}
	return ""
}

// checkDrained is a part of I84: a node that counts its outbox as empty stores no record.
func (n *node) checkDrained() {
	if n.outbox == nil {
		return
	}
	*n.w.totals.ofCheck(checkDrained)++
	if text := n.firstRecord(); text != "" {
		n.w.fail("I84 drained", -1, "node %d still stores the %s", n.index, text)
	}
}

// dropOutbox is called when a node is removed without having emptied its outbox. No other node gets new copies of its records.
func (n *node) dropOutbox() {
	n.dropped = true
	if n.guard.oldDisk || n.firstRecord() != "" {
		n.w.lostOutboxes = append(n.w.lostOutboxes, n.w.now)
	}
}
