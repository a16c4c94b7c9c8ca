package sim

import (
	"fmt"
	"runtime/debug"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	product "github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
)

// phase is how far a run has come.
type phase uint8

const (
	chaos      phase = iota // clients work, faults strike
	healing                 // faults are over; until nothing is under way
	leveling                // in some runs the last round comes before that
	reading                 // each key is read at ALL
	forgetting              // there is a last round, and each key is read again
	over
)

// world is one run.
type world struct {
	disks  *diskFaults  // nil unless the plan has them
	tier   *tierFaults  // likewise
	clocks *clockFaults // likewise
	feed   *feedLog     // likewise

	plan   *plan
	ring   *ring.Ring // of the newest document
	secret object.Secret
	table  product.Table

	now    Time
	seq    uint64
	queue  events
	handed uint64 // events so far
	phase  phase
	storm  bool // see awaitStorm

	nodes   []*node
	links   []link // from*len(nodes)+to
	bursts  int    // of loss, at present
	ahead   Time   // by how much all wall clocks were moved on at the end
	network rng

	questions rng  // the delays and losses of questions for receipts
	offers    rng  // see node.offer
	cold      rng  // see deferred.go
	offering  bool // the fast path is running

	holdsUntil Time // a node is held down by others, see hold
	disk       rng
	encoder    wire.Encoder
	frame      []byte // a buffer for the encoder

	epochs
	operator

	clients []*client
	workers []*worker
	stream  streamLog
	edits   editLog
	filter  filterLog
	chaser  transactor
	truce   Time // no duel begins before: see ambush.strike
	guests  int  // clients of recipes so far
	opsLeft int
	crashed bool // a node that had something; to stop when all was handed over is no crash
	final   *finale

	backupPause Time // a backup may keep partitions paused until then

	clockErrors
	history
	eras     eraLog
	burial   burial
	audits   audits
	journals journals
	vote     *loneVote // nil outside such a round
	spy      spy
	trace    trace
	totals   Totals

	violation *Violation
}

const (
	maxEvents = 3_000_000 // a run has some tens of thousands
	maxSteps  = 10_000    // of one input
	wallStart = 1_700_000_000_000
)

// Run runs one seed.
func Run(seed uint64, c Config) (res Result) {
	w := newWorld(seed, c)
	defer func() {
		if p := recover(); p != nil {
			w.violation = &Violation{Invariant: "panic", Detail: fmt.Sprintf("%v\n%s", p, debug.Stack())}
		}
		if err := w.trace.close(); err != nil && w.violation == nil {
			w.violation = &Violation{Invariant: "trace", Detail: err.Error()}
		}
		for _, n := range w.nodes {
			n.killTasks()
		}
		w.collect()
		res = Result{Seed: seed, Violation: w.violation, Totals: w.totals, Trace: w.trace.hash, Plan: w.plan.String()}
	}()
	w.start()
	w.loop()
	return res
}

func newWorld(seed uint64, c Config) *world {
	p := drawPlanOf(seed, c)
	p.tagKeys()
	w := &world{plan: p, network: p.rng("network"), disk: p.rng("disk"), questions: p.rng("questions"), trace: newTrace(c.Trace), opsLeft: p.ops}
	w.offers = p.rng("offers")
	w.cold = p.rng("cold")
	w.table = corecmd.NewTable(product.DefaultLimits())
	w.orders, w.chaser = p.rng("orders"), transactor{w, p.rng("chaser")}
	if p.has(featureDisks) {
		w.disks = &diskFaults{w: w, r: p.rng("disks")}
	}
	if p.has(featureTier) {
		w.tier = &tierFaults{w: w, r: p.rng("tier")}
	}
	w.feed = w.newFeedLog()
	for f := range featureCount {
		w.totals.features[f] = b2u(p.has(f))
	}
	w.totals.Runs = 1
	w.totals.Profiles[w.plan.profile]++
	return w
}

func (w *world) start() {
	p := w.plan
	w.found()
	draw := p.rng("secret")
	w.secret = object.Secret{K0: draw.Uint64(), K1: draw.Uint64()}
	w.history.start(w)
	w.spy.start()
	everybody := append(p.members[:len(p.members):len(p.members)], p.spares...)
	w.links = make([]link, len(everybody)*len(everybody))
	w.audits.start(w)
	for i := range everybody {
		w.nodes = append(w.nodes, newNode(w, i, everybody[i]))
	}
	w.clocks = newClockFaults(w)
	for _, n := range w.nodes[:len(p.members)] {
		n.saved.doc = w.doc
		n.appear()
	}
	w.scheduleFaults(p.early)
	w.scheduleSweeps()
	for i := range p.clients {
		c := newClient(w, i)
		w.clients = append(w.clients, c)
		w.after(c.think(), nil, c.next)
	}
	w.startWorkers()
	w.startSetter()
	w.stream.start(w)
	for key := range w.plan.keys {
		w.plan.keys[key].class.startVisitors(w, key)
	}
	w.scheduleGroups()
	w.awaitStorm()
	w.trace.line(w.now, -1, onPhase, [3]uint64{p.seed, uint64(p.profile), 0}, p.String)
}

// after lets do happen in a while; with a node, in its present life and not while it is paused.
func (w *world) after(in Time, n *node, do func()) {
	e := event{at: w.now + in, node: n, do: do}
	if n != nil {
		e.life = n.life
	}
	w.push(e)
}

func (w *world) push(e event) {
	w.seq++
	e.seq = w.seq
	w.queue.push(e)
}

func (w *world) loop() {
	for len(w.queue) > 0 && w.violation == nil && w.phase != over {
		e := w.queue.pop()
		w.now = e.at
		if w.handed++; w.handed > maxEvents {
			w.fail("I12 answers", -1, "the run does not end: %d events, virtual time %d ms", w.handed, w.now/millisecond)
			return
		}
		if n := e.node; n != nil {
			if !n.up || e.life != 0 && e.life != n.life {
				continue
			}
			if n.pausedUntil > w.now {
				n.backlog = append(n.backlog, e)
				continue
			}
		}
		e.do()
	}
}

// fail notes the first violation, which ends the run.
func (w *world) fail(invariant string, key int, format string, args ...any) {
	if w.violation != nil {
		return
	}
	w.violation = &Violation{Invariant: invariant, Detail: fmt.Sprintf(format, args...)}
	if key >= 0 {
		w.violation.Detail = fmt.Sprintf("key %s: %s", w.plan.keys[key].name, w.violation.Detail)
		w.violation.History = w.history.of(key)
	}
}

func (w *world) partitionOf(s object.Slot) int { return int(w.ring.PartitionOf(ring.Slot(s))) }

// replicasOf returns the replicas of a key, in the order of the list.
func (w *world) replicasOf(key int) (replicas []*node) {
	for _, id := range w.ring.Lookup(ring.Slot(w.plan.keys[key].slot)) {
		replicas = append(replicas, w.nodeOf(object.NodeID(id)))
	}
	return replicas
}

// owns reports whether a node is a replica of a slot.
func (w *world) owns(n *node, s object.Slot) bool {
	return w.ring.Owns(w.ring.PartitionOf(ring.Slot(s)), ring.NodeID(n.id))
}

func (w *world) nodeOf(id object.NodeID) *node {
	for _, n := range w.nodes {
		if n.id == id {
			return n
		}
	}
	return nil
}

// event is something that happens at an instant. An event of a node waits while that node is paused, and is dropped if it was
// meant for an earlier life of the node.
type event struct {
	at   Time
	seq  uint64
	node *node  // nil: the world
	life uint32 // 0: whichever life it meets
	do   func()
}

func (e *event) before(f *event) bool { return e.at < f.at || e.at == f.at && e.seq < f.seq }

// events is a heap, the next event first.
type events []event

func (h *events) push(e event) {
	*h = append(*h, e)
	s := *h
	i := len(s) - 1
	for i > 0 {
		up := (i - 1) / 2
		if !s[i].before(&s[up]) {
			break
		}
		s[i], s[up] = s[up], s[i]
		i = up
	}
}

func (h *events) pop() event {
	s := *h
	top, last := s[0], len(s)-1
	moved, i := s[last], 0
	for child := 1; child < last; child = 2*i + 1 {
		if child+1 < last && s[child+1].before(&s[child]) {
			child++
		}
		if !s[child].before(&moved) {
			break
		}
		s[i], i = s[child], child
	}
	s[i] = moved
	s[last] = event{}
	*h = s[:last]
	return top
}
