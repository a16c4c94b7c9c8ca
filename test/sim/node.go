package sim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/clock/hlc"
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/receipt"
	"github.com/rondokv/rondo/cluster/operation/turn"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/memstore"
)

// node is one virtual node: the product's core over a store in memory and a clock that may be wrong.
type node struct {
	w      *world
	index  int
	id     object.NodeID
	dc     string
	random rng

	// What a crash leaves.
	store    *memstore.Store
	ceiling  object.HLC
	inc      object.Incarnation
	saved    saved
	sickness sickView
	lateness map[object.NodeID]lateness

	place   ring.Node
	present bool // it has been started once
	gone    bool // for good, its disk with it
	stopped bool // it is no member any more, and has noticed
	departs bool // it wants to leave

	replaces ring.NodeID // the member that it asks to replace; 0: none

	membership
	dynamo.Pace
	hints       int // bytes of those in the store
	turns       turn.Queues
	guard       guard
	spans       spanning
	multiReads  multiReads
	up          bool
	life        uint32
	clock       *hlc.Clock
	poller      *poller
	receipts    *receipt.Log
	outbox      *outbox.Outbox
	parts       []*dynamo.Partition
	stocks      []*stock            // of parts
	workspaces  []*dynamo.Workspace // idle
	fast        fastDriver
	timers      []Time     // by partition: when Tick is due; 0: not
	tries       []*coreTry // that the cores have not finished
	tasks       []*task
	dropped     bool // its outbox has been given up
	pausedUntil Time
	hiccupUntil Time // the end of a pause that is too short to break a link
	lastPause   Time // when the last pause ended
	backlog     []event
	doom        *doom
	hiccup      *hiccup // nil: none is due
	standsIn    Time    // when an owner last could not run an operation that this node had forwarded
	forgetting  bool    // the step under way removes what a round has let go

	disk
	wallClock
	hardware
	detector
}

// doom is a crash that waits for the node to store something, so that it hits when there is something to lose.
type doom struct {
	r                  rng
	until, down, after Time
}

// wallClock is how wrong a node's clocks are.
type wallClock struct {
	offset Time // of the wall clock
	rate   Time // parts per million that both are fast
	origin Time // of the monotonic clock, so that nobody confuses two nodes' deadlines
	since  Time // when it read origin

	wrongBy Time // the error that clockFaults adds to offset

	// Faults of the clock source. They spare the node's timers.
	jumped                 Time // what source adds to the monotonic clock
	stoodSince, stoodUntil Time // by the monotonic clock: the source and the wall clock stand still
}

// source is the monotonic clock as the node's hlc.Clock sees it.
func (n *node) source() time.Duration { return time.Duration(n.time() + n.jumped - n.stood()) }

// stood returns for how long the clock source has been standing still.
func (n *node) stood() Time {
	if n.stoodUntil == 0 {
		return 0
	}
	return min(n.time(), n.stoodUntil) - n.stoodSince
}

// steady makes the clocks right from now on; the monotonic one goes on from where it is.
func (n *node) steady() {
	n.origin, n.since = n.time(), n.w.now
	n.rate, n.offset = 0, 0
}

func newNode(w *world, index int, m ring.Node) *node {
	n := &node{w: w, index: index, id: object.NodeID(m.ID), dc: m.DC, place: m, store: memstore.New(), random: w.plan.rng("node", index)}
	n.origin = Time(n.random.Int64N(int64(1000 * second)))
	if s := w.plan.skew; s > 0 {
		n.offset = Time(n.random.Int64N(int64(s))) - s/2
	}
	if r := w.plan.rate; r > 0 {
		n.rate = Time(n.random.IntN(2*r+1) - r)
	}
	n.detector.init(n)
	n.sickness, n.lateness = sickView{}, map[object.NodeID]lateness{}
	n.guard.n, n.multiReads.n = n, n
	n.spans.random = w.plan.rng("coordinator", index)
	return n
}

// time is the node's monotonic clock.
func (n *node) time() Time {
	passed := n.w.now - n.since
	return n.origin + passed + passed*n.rate/1e6
}

// virtual returns when the node's monotonic clock reads t, or a little later.
func (n *node) virtual(t Time) Time { return n.since + (t-n.origin)*1e6/(1e6+n.rate) + 1 }

func (n *node) wall() time.Time {
	t := n.w.now + n.w.notes(n.w.now*n.rate/1e6+n.offset) + n.wrongBy - n.stood() + n.w.ahead
	return time.UnixMilli(wallStart + int64(t/millisecond)).Add(time.Duration(t % millisecond))
}

// start begins a life: from the rows that the store still holds, a new incarnation and the durable ceiling.
func (n *node) start() {
	w := n.w
	n.up, n.dead = true, 0
	n.life++
	start := n.wall().UnixMilli()
	n.inc = max(n.inc+1, object.Incarnation(start)<<16|object.Incarnation(n.random.IntN(1<<16)))
	n.clock = hlc.New(hlc.Options{
		Now: n.wall, Monotonic: n.source,
		Ceiling: n.ceiling, Raise: n.raise, MaxDrift: time.Duration(w.plan.maxDrift),
		Uptime: n.uptime, Moving: n.kept, KeepMoving: n.keepMoving, Steering: w.clocks.steering(n),
	})
	n.poller = w.clocks.startPoller(n)
	w.begins(n)
	n.makeRoom()
	n.countHints()
	if n.life%3 == 2 {
		loseStock(n.store)
	}
	n.receipts = receipt.NewLog(n.clock.Read(), keepReceipts)
	n.Pace = dynamo.Pace{}
	n.parts, n.timers, n.durable, n.turns = n.parts[:0], nil, nil, turn.Queues{}
	w.trace.line(w.now, n.index, onStart, [3]uint64{uint64(n.inc), uint64(n.ceiling), 0}, nil)
	n.openOutbox()
	n.startPart()
	for _, other := range w.nodes {
		if n.life > 1 && other != n && other.alive(n) {
			w.chaser.greet(other) // it has not noticed the crash
		}
	}
	w.after(w.disk.around(400*millisecond), n, n.keepRoom)
}

// countHints counts what is left of the hints after a crash.
func (n *node) countHints() {
	n.hints = 0
	err := n.store.Scan([]byte{object.SpaceHint}, []byte{object.SpaceHint + 1}, func(key, row []byte) bool {
		n.hints += len(key) + len(row)
		return true
	})
	if err != nil {
		panic(err)
	}
}

// raise makes the ceiling durable: the simulated disk of node state is never slow, but see keepRoom.
func (n *node) raise(ceiling object.HLC) error {
	n.ceiling = ceiling
	return nil
}

// keepRoom is the background task that raises the ceiling in time, unless the disk is slow.
func (n *node) keepRoom() {
	if n.slowUntil <= n.w.now {
		n.mustMakeRoom(hlc.Low)
	}
	n.w.after(400*millisecond, n, n.keepRoom)
}

// makeRoom is what a driver does before a step, where it may wait; on a slow disk it goes on without.
func (n *node) makeRoom() {
	if n.slowUntil <= n.w.now && !n.clock.HasRoom(n.clock.Physical()) {
		n.mustMakeRoom(hlc.Margin)
	}
}

// meetsCeiling draws whether a slow disk has kept the ceiling too low just now. The real ceiling is seldom near, since Observe raises it.
func (n *node) meetsCeiling() bool { return n.slowUntil > n.w.now && n.w.disk.chance(0.05) }

func (n *node) mustMakeRoom(low time.Duration) {
	if err := n.clock.MakeRoom(low); err != nil {
		panic(err)
	}
}

// crash ends a life. A drawn prefix of the batches that were not synced survives.
func (n *node) crash(r rng, down Time) {
	keep := 0
	if r.chance(0.5) {
		keep = r.IntN(n.store.Unsynced() + 1)
	}
	if !n.up {
		return
	}
	n.die(keep, down)
}

// die ends a life. Of the batches that were not synced the first so many survive.
func (n *node) die(keep int, down Time) {
	w := n.w
	w.totals.Crashes++
	w.crashed = w.crashed || !n.stopped || len(n.tries) > 0 || n.storesAny()
	lost := n.store.Unsynced() - keep
	w.totals.BatchesLost += uint64(lost)
	n.outlive(lost)
	w.spy.inspectKept(n, n.batches[:max(len(n.batches)-lost, 0)])
	w.trace.line(w.now, n.index, onCrash, [3]uint64{uint64(lost), uint64(keep), uint64(down)}, nil)
	n.store = n.store.Crash(keep)
	w.disks.crashed(n)
	w.addStats(n)
	n.stopPart()
	n.up = false
	n.parts = n.parts[:0]
	n.disk.forget()
	n.multiReads.forget()
	n.backlog, n.pausedUntil = nil, 0
	n.tries = nil
	clear(n.spans.sent)
	for _, t := range n.killTasks() {
		t.ended(errBroken)
	}
	w.after(max(down, millisecond), nil, func() {
		if n.mayStart() {
			n.start()
		}
	})
}

// mayStart reports whether the node is down and can be started again.
func (n *node) mayStart() bool { return !n.up && n.present && !n.gone && !n.stopped }

// pause stops the node for a while; then everything that waited happens at once.
func (n *node) pause(lasts Time) {
	if !n.up || n.pausedUntil > n.w.now {
		return
	}
	n.pausedUntil = n.w.now + lasts
	life := n.life
	n.w.after(lasts, nil, func() {
		if n.life == life {
			n.resume()
		}
	})
}

// pausedSince reports whether the node has stood still at any time from t on.
func (n *node) pausedSince(t Time) bool { return n.pausedUntil != 0 || n.lastPause >= t }

func (n *node) resume() {
	n.pausedUntil, n.lastPause = 0, n.w.now
	for _, e := range n.backlog {
		e.at = n.w.now
		n.w.push(e)
	}
	n.backlog = nil
}

// step is one step of a partition's core and what it asks for.
func (n *node) step(p int, do func(*dynamo.Partition)) {
	part := n.parts[p]
	if n.w.plan.release {
		w := n.borrow()
		part.Borrow(w, nil)
		defer func() {
			part.Return(w, nil)
			n.workspaces = append(n.workspaces, w)
		}()
	}
	do(part)
	for steps := 0; n.ready(p); steps++ {
		if steps > maxSteps {
			panic(fmt.Sprintf("node %d: an input to partition %d takes steps without end", n.index, p))
		}
		part.More(n.time())
	}
	n.arm(p)
	n.watchTransfer(p)
	n.stepped()
}

// borrow returns the workspace that was used last, unless a step under way has it.
func (n *node) borrow() *dynamo.Workspace {
	last := len(n.workspaces) - 1
	if last < 0 {
		return new(dynamo.Workspace)
	}
	w := n.workspaces[last]
	n.workspaces = n.workspaces[:last]
	return w
}

var errFull = errors.New("sim: the disk is full")

// ready does what the core asks for. It reports whether there is more to the step.
func (n *node) ready(p int) (more bool) {
	w, part := n.w, n.parts[p]
	r := part.Ready()
	var newer *dynamo.Event
	if len(r.Writes) > 0 && (n.full() || w.disks.refuses(n, part)) {
		w.totals.Refused++
		w.trace.line(w.now, n.index, onRefuse, [3]uint64{uint64(len(r.Writes)), 0, 0}, nil)
		part.Refused(errFull)
		if r = part.Ready(); len(r.Writes) > 0 {
			w.fail("I8 refused", -1, "node %d: %d writes after the store refused them", n.index, len(r.Writes))
		}
	}
	if len(r.Writes) > 0 {
		n.storeBatch(p, r)
	}
	for _, e := range r.Messages {
		if _, asks := dynamo.PermissionOf(e.Message); asks && (w.areRivals(p, n.id, e.To) || !n.linked(w.nodeOf(e.To))) {
			part.Unasked(e.To)
			continue
		}
		loadCheck{n, p}.sends(e.Message)
		w.send(n, e)
	}
	for i := range r.Events {
		switch e := &r.Events[i]; e.Kind {
		case local.EventCorrupt:
			w.fail("I7 unique", -1, "node %d: corrupt %s from %016x: %v", n.index, e.Ref.Name, uint64(e.Peer), e.Err)
		case local.EventLostRow:
			w.audits.reported(n, e)
		case local.EventDrift:
			w.totals.Drifts++
		case local.EventNewer:
			newer = e
		case local.EventHome:
			t := &task{node: n, timeout: n.w.plan.deadline}
			t.serveHome(e.Batch)
		case local.EventDoubt:
			n.resolve(e.Entry)
		}
	}
	more = r.More
	if newer != nil {
		n.newer(newer.Peer, newer.Epoch)
	}
	for _, req := range r.Done {
		n.done(req)
	}
	return more
}

func (n *node) storeBatch(p int, r *dynamo.Ready) {
	n.apply(batch{part: p, number: r.Batch, sync: r.Sync}, r)
	n.outbox.Stored(r.Writes)
	n.w.journals.stored(n, p, r.Writes)
	for i := range r.Hints {
		n.hints += r.Hints[i].Bytes
	}
	n.meetDoom()
	for i := range r.Counts {
		if r.Counts[i].After.Stored {
			n.turns.Written(r.Counts[i].Key)
		}
	}
}

// meetDoom lets the node crash soon after this step.
func (n *node) meetDoom() {
	d := n.doom
	if d == nil {
		return
	}
	n.doom = nil
	if d.until >= n.w.now {
		n.w.after(d.after, n, func() {
			if n.w.phase == chaos {
				n.crash(d.r, d.down)
			}
		})
	}
}

// arm lets Tick be called when the core wants it, a little late.
func (n *node) arm(p int) {
	t, ok := n.parts[p].NextTimer()
	if !ok {
		return
	}
	due := max(n.virtual(t), n.w.now+20*microsecond)
	if n.timers[p] != 0 && n.timers[p] <= due {
		return
	}
	n.timers[p] = due
	n.w.after(due-n.w.now, n, func() {
		if n.timers[p] != due {
			return // an earlier one was armed since
		}
		n.timers[p] = 0
		n.tick(p)
	})
}

func (n *node) tick(p int) {
	n.w.trace.line(n.w.now, n.index, onTick, [3]uint64{uint64(p), 0, 0}, nil)
	n.step(p, func(part *dynamo.Partition) { part.Tick(n.time()) })
}

// hardware is the machine of a node, with what survives the death of its process.
type hardware struct {
	outages uint64 // it was started again as often
	kept    hlc.MovingCeiling
	reach   Time // how far ahead the clock may have been when that was kept, at most
}

// uptime goes by the quartz of the monotonic clock.
func (n *node) uptime() hlc.Uptime {
	return hlc.Uptime{Boot: n.outages + 1, Since: n.source()}
}

func (n *node) keepMoving(m hlc.MovingCeiling) error {
	n.kept = m
	least := n.w.leadSince(n.w.now) + keptSlack
	n.reach = max(least, min(n.reach, 2*least))
	return nil
}

// outlive decides whether a crash was the process's or the machine's: what the kernel had been handed is lost with the machine only. In
// some runs it always is.
func (n *node) outlive(lost int) {
	if lost > 0 || n.w.plan.rng("outages").chance(0.3) {
		n.outages++
		n.w.outage = true
	}
}

// clockErrors is how wrong the clocks of a run have been.
type clockErrors struct {
	fastest, slowest Time // of all readings of wall clocks: how far from the time, slow ones below 0
	outage           bool // a machine was started again: its clock may be ahead for a while
	leads            []lead
}

// lead is by how much the clock of a process may begin ahead of the time, at most. A node that hears of it keeps that it may be a little further
// ahead; if it is killed at once its next process begins there. So leads add up where processes die one soon after the other.
type lead struct{ at, by Time }

const (
	keptSlack = 30 * millisecond // what a node leaves itself above the clocks that it has heard of
	keptError = 10 * millisecond // of the time for which the machine is up
)

// leadSince returns how far ahead clocks may have been, from some moment within the last seconds on, because processes began ahead.
func (w *world) leadSince(t Time) (most Time) {
	w.leads = slices.DeleteFunc(w.leads, func(l lead) bool { return l.at+l.by+3*second < w.now })
	for _, l := range w.leads {
		if l.at < w.now {
			most = max(most, l.by-max(0, t-l.at))
		}
	}
	return most
}

// begins takes down the lead of a process that begins.
func (w *world) begins(n *node) {
	w.leads = append(w.leads, lead{w.now, max(n.reach, w.leadSince(w.now)) + keptError})
}

// notes takes down by how much a reading of a wall clock is wrong, and returns it.
func (e *clockErrors) notes(by Time) Time {
	e.fastest, e.slowest = max(e.fastest, by), min(e.slowest, by)
	return by
}

// lifeError is how far off a key's life may be when all clocks are right, and processes do not die one after the other.
const lifeError = 100 * millisecond

// checkLife is I22: a key lives as long as it was told to, by true time, within the difference of the clocks, even if processes
// are killed. A write with an unknown outcome may take effect at any time.
func (w *world) checkLife(rec *record, i int) {
	saw := &rec.results[i].saw
	if w.outage || w.clocks.mayUseWrongTime() || w.phase != chaos || saw.expireAt == 0 {
		return
	}
	x, ok := w.expiryOf(rec, i)
	if !ok {
		return
	}
	w.totals.Checks[checkLife]++
	asked := Time(x.command().n) * millisecond
	off := w.fastest - w.slowest + w.now*Time(w.plan.rate)/1e6
	passed := saw.expireAt < rec.results[i].stamp.HLC.UnixMilli()
	if early := x.rec.invoked + asked - rec.finished; passed && early > off+max(lifeError, rec.lead+keptSlack) {
		w.fail("I22 life", x.command().key, "it had ended %d ms early, by %v, for %v", early/millisecond, x.rec, rec)
	}
	if late := rec.invoked - x.rec.finished - asked; !passed && x.rec.outcome == succeeded && late > off+max(lifeError, x.rec.lead+keptSlack) {
		w.fail("I22 life", x.command().key, "it goes on %d ms late, by %v, for %v", late/millisecond, x.rec, rec)
	}
}

// expiryOf returns who wrote the expiry that a command saw.
func (w *world) expiryOf(rec *record, i int) (touch, bool) {
	saw := &rec.results[i].saw
	id, ok := w.owner[saw.expiry]
	if !ok {
		return touch{}, false
	}
	by := w.records[id]
	j := slices.IndexFunc(by.commands, func(c command) bool { return c.key == rec.commands[i].key })
	return touch{by, j}, j >= 0 && slices.Contains(by.ends[j], saw.expireAt)
}
