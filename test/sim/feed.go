package sim

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	product "github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
	"github.com/rondokv/rondo/server/feed"
	"github.com/rondokv/rondo/test/coretest"
)

// feedPlan has the settings of the change feed.
type feedPlan struct {
	relay    relayPlan
	settings feed.Settings
	first    int    // the key of stream 0; the other streams follow
	maxBytes int64  // of an outbox, until the faults end; 0: no limit
	setKey   int    // gets only plain SETs
	stride   uint32 // one in so many operations has the covered class, because long streams make a run slow
}

// drawFeed chooses the covered keys, and adds the streams. Nothing is trimmed, so the final read shows every entry.
func (p *plan) drawFeed(r rng) {
	if !p.has(featureFeed) {
		return
	}
	f := &p.feed
	f.setKey = p.addKey(keyPlan{class: classText, name: []byte("fed"), slot: object.Slot(r.IntN(object.SlotCount))})
	f.stride = 1 + uint32(p.ops/300)
	f.relay, f.first = p.drawRelay(r), len(p.keys)
	f.settings = feed.Settings{DB: 2, Streams: oneOf(r, 1, 1, 2, 3), KeepMillis: math.MaxInt64}
	if p.profile == ProfileChaos && p.featureSet&delicateRecipes == 0 && r.chance(0.15) {
		f.maxBytes = 2000
	}
	share := oneOf(r, 0, 0.3, 0.6)
	for i := 1; i < f.setKey; i++ {
		p.keys[i].silent = r.chance(share)
	}
	for i := range f.settings.Streams {
		name := feed.StreamName(i)
		p.keys = append(p.keys, keyPlan{class: classFeed, db: f.settings.DB, name: name, slot: product.Slot(name)})
	}
}

// classOf returns the class of an operation's events. The feed covers EventGeneric. The finale may write after it has read the feed.
func (f *feedPlan) classOf(rec *record) product.EventClass {
	first := &rec.commands[0]
	drawn := hashOf(nil, object.Stamp{}, uint64(rec.id))%uint64(f.stride) == 0
	if rec.client >= 0 && (drawn || first.key == f.setKey || first.form != "" || first.verb.sweeps()) {
		return product.EventGeneric
	}
	return product.EventString
}

// covers reports whether the feed's settings ask for the event of a write.
func (p *plan) covers(t touch) bool {
	return t.command().verb == verbFlush || !p.keys[t.command().key].silent && p.feed.classOf(t.rec) == product.EventGeneric
}

// startSetter starts a client that sends plain SETs to a slot of its own. The other keys are mostly too busy for the fast path.
func (w *world) startSetter() {
	if !w.plan.has(featureFeed) {
		return
	}
	v := &visitor{w: w, key: w.plan.feed.setKey, r: w.plan.rng("setter"), ops: 30}
	var next func(*record)
	next = func(*record) {
		if v.ops--; v.ops < 0 {
			return
		}
		w.after(v.r.around(50*millisecond), nil, func() {
			v.send(oneOf(v.r, w.replicasOf(v.key)...), command{verb: verbSet, key: v.key}, [2]quorum.Choice{atQuorum, atQuorum}, next)
		})
	}
	next(nil)
}

// openOutbox makes the outbox of a life.
func (n *node) openOutbox() {
	p := n.w.plan
	if !p.has(featureFeed) {
		n.outbox = coretest.NewOutbox(n.id, n.ceiling)
		return
	}
	filter := &outbox.Filter{DB: p.feed.settings.DB, Classes: outbox.ClassGeneric}
	for i := range p.keys {
		if k := &p.keys[i]; !k.silent {
			filter.Prefixes = append(filter.Prefixes, string(k.name))
		}
	}
	n.outbox = outbox.New(n.id, n.ceiling)
	n.outbox.SetFilter(filter)
	if n.w.phase == chaos {
		n.outbox.SetMaxBytes(p.feed.maxBytes)
	}
}

// startFeed is called once the node has its partitions.
func (n *node) startFeed() {
	p := n.w.plan
	if !p.has(featureFeed) {
		return
	}
	sink := func(t *task) outbox.Sink { return watchedSink{feed.Sink{Host: feedHost{t}, Layout: layout}, n.w.feed} }
	d := &relayDriver{node: n, plan: &p.feed.relay, r: p.rng("feed relay", n.index, int(n.life)), section: &n.outbox.Feed, sink: sink}
	d.start()
}

// Events implements product.Op. A command that changes its key has one event, whose name tells the evaluation.
func (a *action) Events() []product.Event {
	res := &a.op.results[a.index]
	if a.op.w.feed == nil || !res.applied {
		return nil
	}
	c := change{touch{a.op.rec, a.index}, idOf(res.stamp)}
	return []product.Event{{Class: a.op.w.plan.feed.classOf(a.op.rec), Name: c.name(), Key: a.speller.key.ref()}}
}

// Events implements product.Op.
func (s severalKeys) Events() (all []product.Event) {
	for _, part := range s.parts {
		all = append(all, part.Events()...)
	}
	return all
}

// AddEvents implements request.Needs.Events.
func (o *op) AddEvents(to *outbox.Events) { product.AddEvents(to, o.real) }

// watchedSink shows each delivery to the checks.
type watchedSink struct {
	feed.Sink
	log *feedLog
}

// Deliver implements outbox.Sink.
func (s watchedSink) Deliver(records []outbox.Record) error {
	s.log.checkVisible(records)
	return s.Sink.Deliver(records)
}

// feedHost implements feed.Host.
type feedHost struct{ task *task }

func (h feedHost) Settings() *feed.Settings { return &h.task.node.w.plan.feed.settings }
func (h feedHost) Pause(error) bool         { return h.task.Sleep(retryPause) }
func (h feedHost) Now() object.HLC          { return h.task.Now() }

// Run starts no more requests at once than a partition admits. A real node admits many windows of the sink's reads, but a plan may admit
// fewer operations than one record has keys. That record would never be confirmed.
func (h feedHost) Run(requests []*request.Request) {
	window := cmp.Or(h.task.node.w.plan.limits.InFlight, math.MaxInt)
	for some := range slices.Chunk(requests, window) {
		h.runAtOnce(some)
	}
}

func (h feedHost) runAtOnce(requests []*request.Request) {
	t, w := h.task, h.task.node.w
	calls := make([]*call, len(requests))
	for i, r := range requests {
		key := slices.IndexFunc(w.plan.keys, func(k keyPlan) bool { return w.partitionOf(k.slot) == w.partitionOf(r.Slot) })
		calls[i] = t.newCall(t.stepRecord(key), request.Request{
			Op: &sinkOp{ForwardedOp: r.Op.Needs().Forward}, Slot: r.Slot, Write: r.Write, Atomic: r.Atomic, ReadLevel: r.ReadLevel, WriteLevel: r.WriteLevel,
		})
		calls[i].machine.Start(t.Time())
	}
	for i, c := range calls {
		if recoverable := c.machine.Finish(); recoverable && c.Write {
			c.runRecovery(c.Op.(*sinkOp))
		}
		requests[i].Err = c.Err
		w.trace.line(w.now, t.node.index, onRelay, [3]uint64{uint64(c.Slot), b2u(c.Write), b2u(c.Err == nil)}, nil)
	}
}

// sinkID stands in a body for the id of a record: the operations of a sink are not in the history.
const sinkID = math.MaxUint32

// sinkOp adds the simulator's header to the body of a sink's operation.
type sinkOp struct {
	request.ForwardedOp
	request.NoRenewal // an append is a transaction
}

func (o *sinkOp) Needs() request.Needs {
	return request.Needs{Forward: o, Compound: o.ForwardedOp.Needs().Compound, Recovery: o}
}
func (*sinkOp) Outcome() request.Outcome { return request.Outcome{} }

func (*sinkOp) Abandoned() bool { return false }

func (o *sinkOp) AppendBody(dst []byte) []byte {
	return o.ForwardedOp.AppendBody(binary.AppendUvarint(dst, sinkID))
}

func (w *world) parseSinkOp(slot object.Slot, body []byte) (request.ForwardedOp, error) {
	parsed, err := corecmd.NewDecoder(w.table).ParseBody(layout, slot, body)
	if err != nil {
		w.fail("I66 forward", -1, "an operation of the feed: %v", err)
		return nil, err
	}
	return &sinkOp{ForwardedOp: &parsedOp{Op: parsed, body: body}}, nil
}

// parsedOp is a sink's operation at the node to which it was forwarded.
type parsedOp struct {
	product.Op
	body, reply []byte
}

func (o *parsedOp) Needs() request.Needs          { return request.Needs{Forward: o, Compound: o} }
func (*parsedOp) Outcome() request.Outcome        { return request.Outcome{} }
func (o *parsedOp) IsCompound() bool              { return product.Compound(o.Op) }
func (o *parsedOp) AppendBody(dst []byte) []byte  { return append(dst, o.body...) }
func (o *parsedOp) AppendReply(dst []byte) []byte { return append(dst, o.reply...) }
func (o *parsedOp) TakeReply(reply []byte)        { o.reply = slices.Clone(reply) }

func (o *parsedOp) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	o.reply = resp.AppendCompact(nil, new(o.Op.Eval(in, v, m)))
}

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
	if !n.w.plan.has(featureFeed) {
		return
	}
	n.w.totals.Checks[checkDrained]++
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
