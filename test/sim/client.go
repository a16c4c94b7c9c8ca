package sim

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/route"
	"github.com/rondokv/rondo/datatype/object"
)

// client works in a closed loop: an operation, its answer or a timeout, a pause.
type client struct {
	w       *world
	index   int
	r       rng
	scripts rng // when to send one
	groups  transactor
	replica int
	roams   bool
	busy    bool
	guest   bool   // of a recipe: one operation
	then    func() // when it has succeeded
	told    func(*record)
	ambush  *ambush   // for its operation
	again   []command // to be tried again, after a refusal

	contexts []context // by key: of the last read of its siblings
}

type context struct {
	dots   []object.Dot
	tokens []uint64
	read   bool
}

func newClient(w *world, index int) *client {
	c := &client{w: w, index: index, r: w.plan.rng("client", index), scripts: w.plan.rng("scripts", index)}
	c.groups = transactor{w, w.plan.rng("transactor", index)}
	c.replica, c.roams = c.r.IntN(len(w.nodes)), c.r.chance(0.5)
	c.contexts = make([]context, len(w.plan.keys))
	return c
}

// think returns until when the client does nothing, on the grid of the plan.
func (c *client) think() Time {
	at := c.w.now + c.r.around(c.w.plan.think)
	if g := c.w.plan.grid; g > 1 {
		at = (at/g + 1) * g
	}
	return at - c.w.now
}

func (c *client) next() {
	w := c.w
	if w.phase != chaos {
		return
	}
	if w.opsLeft == 0 || w.now > maxChaos {
		w.clientDone()
		return
	}
	n := w.nodes[c.replica]
	if c.roams || !n.up && c.r.chance(0.3) {
		n = w.nodes[c.r.IntN(len(w.nodes))]
	}
	n = w.serving(n, c.r)
	if !n.up || len(n.parts) == 0 || !n.poller.takesClients() {
		w.after(c.think()+10*millisecond, nil, c.next) // connection refused: nothing was sent
		return
	}
	w.opsLeft--
	if c.again == nil && (c.sendPipeline(n) || c.groups.next(c, n)) {
		return
	}
	commands := c.again
	c.again = nil
	if commands == nil {
		commands = c.drawCommands()
	}
	timeout := w.plan.deadline
	if c.r.chance(w.plan.hurried) || w.plan.profile == ProfileChaos && n.slowUntil > w.now && c.r.chance(0.3) {
		timeout = Time(c.r.Int64N(int64(20*millisecond))) + 1
	}
	levels, multi := c.drawLevels(), len(commands) > 1 && c.r.chance(0.7)
	if commands[0].verb == verbFlush {
		// As the node does it: above what a majority has seen.
		levels[0], multi = quorum.Choice{Level: quorum.Quorum}, false
	}
	commands, script := c.drawScript(commands)
	rec := w.invoke(c.index, n, commands, w.plan.levelsFor(commands, levels), multi || script, timeout)
	rec.script = script
	c.busy = true
	w.begin(n, rec, c)
}

func (c *client) drawLevels() (levels [2]quorum.Choice) {
	p := c.w.plan
	levels[0] = p.levels[c.r.pick(p.weights)]
	levels[1] = p.levels[c.r.pick(p.weights)]
	if p.sameLevels {
		levels[1] = levels[0]
	}
	return levels
}

// verbWeights is how often a command is drawn, by class of its key.
func verbWeights(k *keyPlan) (w [verbs]int) {
	switch k.class {
	case classText:
		w = [verbs]int{verbGet: 30, verbSet: 20, verbSetKeepTTL: 3, verbGetSet: 5, verbSetNX: 5, verbAppend: 15, verbDel: 8}
		if k.expire {
			w[verbSetEx], w[verbExpire], w[verbPersist] = 6, 6, 4
			if k.brief {
				w[verbSetEx], w[verbExpire], w[verbPersist], w[verbSet] = 20, 20, 10, 5
			}
		}
	case classCounter:
		w = [verbs]int{verbGet: 25, verbIncr: 50}
		if k.resets {
			w[verbSet], w[verbDel], w[verbGetSet] = 4, 6, 3
		}
		if k.expire && k.brief {
			w[verbExpire], w[verbPersist] = 20, 8
		}
	case classHash:
		w = [verbs]int{verbGet: 20, verbHGet: 10, verbHSet: 30, verbHDel: 10, verbDel: 5}
		if k.resets {
			w[verbSet] = 3
		} else {
			w[verbHSetBlind] = 10
		}
		if k.expire {
			w[verbExpire], w[verbPersist] = 3, 2
			if k.brief {
				w[verbExpire], w[verbPersist] = 20, 10
			}
		}
	case classTally:
		return tallyWeights(k)
	case classSiblings:
		w = [verbs]int{verbGet: 30, verbPut: 30, verbPutBlind: 15, verbDrop: 8}
		if k.expire {
			w[verbExpire], w[verbPersist] = 3, 2
		}
	}
	return w
}

func (c *client) drawCommands() []command {
	p := c.w.plan
	first := c.r.IntN(p.common)
	if p.slides {
		// So that the last write of most keys is long before the end of the faults.
		done := p.ops - min(p.ops, c.w.opsLeft+1)
		first = min(done*p.common/p.ops+c.r.IntN(3), p.common-1)
	}
	if c.r.chance(p.flush) {
		return c.flush(first)
	}
	commands := []command{c.drawCommand(first)}
	if c.r.chance(p.multi) {
		for k := range p.common {
			if k != first && c.mayJoin(first, k) && len(commands) < 3 && c.r.chance(0.5) {
				commands = append(commands, c.drawCommand(k))
			}
		}
	}
	return commands
}

// flush clears the database in the partition of a key, and so all its keys.
func (c *client) flush(first int) (commands []command) {
	p := c.w.plan
	commands = append(commands, command{verb: verbFlush, key: first})
	for k := range p.keys {
		if k != first && p.keys[k].db == 0 && c.w.partitionOf(p.keys[k].slot) == c.w.partitionOf(p.keys[first].slot) {
			commands = append(commands, command{verb: verbFlush, key: k})
		}
	}
	return commands
}

func (c *client) drawCommand(key int) command {
	k := &c.w.plan.keys[key]
	weights := verbWeights(k)
	if c.w.plan.blind && k.class != classCounter {
		// Whoever looks hears of others' clocks first.
		weights[verbSet] *= 8
		weights[verbHSetBlind] *= 8
		weights[verbGet] /= 3
	}
	return c.draw(key, verb(c.r.pick(weights[:])))
}

// draw draws what else there is to a command.
func (c *client) draw(key int, v verb) command {
	k := &c.w.plan.keys[key]
	cmd := command{verb: v, key: key}
	switch cmd.verb {
	case verbHExpire:
		cmd.field, cmd.n = fieldName(c.r.IntN(fields)), tallyFieldTTL(k, c.r)
	case verbHIncr:
		cmd.field, cmd.n = fieldName(c.r.IntN(fields)), int64(c.r.between(1, 99))
	case verbIncr:
		cmd.n = int64(c.r.between(1, 99))
		if k.down && c.r.chance(0.4) {
			cmd.n = -cmd.n
		}
	case verbSetEx, verbExpire:
		most := 4 * second
		if k.brief {
			most = 100 * millisecond
		}
		cmd.n = int64(c.r.log(5*millisecond, most) / millisecond)
	case verbHGet, verbHSet, verbHSetBlind, verbHDel, verbHPersist:
		cmd.field = fieldName(c.r.IntN(fields))
	case verbPut, verbPutBlind, verbDrop:
		if ctx := &c.contexts[key]; ctx.read && c.r.chance(0.7) {
			cmd.hasContext, cmd.context, cmd.covers = true, ctx.dots, ctx.tokens
		}
		if k.expire && v.puts() && c.r.chance(0.15) {
			cmd.n = int64(c.r.log(5*millisecond, 4*second) / millisecond)
		}
	}
	return cmd
}

// answered handles the answer of an operation, or a timeout.
func (c *client) answered(rec *record) {
	if c.told != nil {
		c.told(rec)
		return
	}
	if c.guest {
		if c.then != nil && rec.outcome == succeeded {
			c.then()
		}
		return
	}
	c.busy = false
	if rec.outcome == succeeded {
		for i := range rec.commands {
			if res := &rec.results[i]; rec.commands[i].verb == verbGet && res.looked {
				c.contexts[rec.commands[i].key] = context{dots: res.saw.context, tokens: res.saw.siblings, read: true}
			}
		}
	}
	pause := Time(0)
	if rec.outcome == refused {
		// A run is about what happened: refusals hardly count, but clients back off.
		pause = Time(c.r.IntN(20)) * millisecond
		if _, timedOut := errors.AsType[*request.TimeoutError](rec.err); c.r.chance(0.8) && !timedOut {
			c.w.opsLeft++
		}
		if c.r.chance(c.w.plan.retry) && c.w.plan.groupOf(rec.commands[0].key) == nil {
			for _, cmd := range rec.commands {
				cmd.token = 0
				c.again = append(c.again, cmd)
			}
		}
	}
	c.w.after(pause+c.think(), nil, c.next)
}

// maxChaos ends the clients' work in runs where everything waits for deadlines.
const maxChaos = 60 * second

// clientDone ends the chaos once every client is done.
func (w *world) clientDone() {
	for _, c := range w.clients {
		if c.busy {
			return
		}
	}
	w.heal()
}

// clientCall is a client's operation in one slot.
//
// I12: unless the node is paused, the operation has its result by its deadline, however slow the disk is. Only a recovery may take longer.
type clientCall struct {
	*call
	op         *op
	client     *client // nil: the final reads
	timesOut   Time    // by the node's clock, without the time that the core grants
	recovering bool
	gone       bool // the client does not wait any more
}

// patience is how much longer than the deadline a client waits.
const patience = 300 * millisecond

// begin hands an operation to a node.
func (w *world) begin(n *node, rec *record, cl *client) {
	for _, c := range rec.commands {
		w.keys[c.key].lax = w.keys[c.key].lax || rec.write && !rec.byDefault()
	}
	chosen := rec.route(w)
	if chosen.Path == route.TwoPhase && rec.takesSnapshot() {
		cl.readSnapshot(n, rec)
		return
	}
	if chosen.Path == route.TwoPhase {
		cl.coordinate(n, rec)
		return
	}
	rec.atomic = chosen.Atomic
	t := &task{node: n, rec: rec, timeout: rec.timeout}
	c := &clientCall{op: w.newOp(rec), client: cl, timesOut: n.time() + rec.timeout}
	c.call = t.newCall(rec, request.Request{
		Op: c.op, Slot: w.plan.keys[rec.commands[0].key].slot, Write: rec.write, ReadLevel: rec.levels[0], WriteLevel: rec.levels[1],
		Route: chosen, Atomic: chosen.Atomic, Aside: rec.commands[0].verb.sweeps(),
	})
	t.start(c.serve, c.answer)
	c.watch()
}

// route asks the product how an operation runs. The simulated node has no joint operations, so it routes as a member of a cluster even
// while it is alone. The keys of a group are like those of a one-slot database, and a flush is one command on one partition.
func (r *record) route(w *world) route.Route {
	first := &r.commands[0]
	compound := r.script || len(r.commands) > 1 && first.verb != verbFlush
	op := route.Operation{
		Write: r.write, Level: r.levels[b2u(r.write)], Compound: compound, SeveralSlots: compound && w.plan.spans(r.commands),
		OneSlotDB: w.plan.groupOf(first.key) != nil && !first.verb.sweeps(), Flush: first.verb == verbFlush,
		Dependent: slices.ContainsFunc(r.commands, func(c command) bool { return c.verb.dependent() }),
	}
	return route.Choose(op, route.Cluster{Replicas: w.ring.Replicas()})
}

// serve is the goroutine of the client's connection.
func (c *clientCall) serve() error {
	n, w := c.node, c.node.w
	agreed := n.multiReads.run(c.call)
	recoverable := !agreed && c.run()
	if late := c.lateBy(); late > slack && !n.pausedSince(c.rec.invoked) {
		w.fail("I12 answers", c.rec.commands[0].key, "answered %d ms late: %v", late/millisecond, c.rec)
	}
	if recoverable && !c.gone && c.wantsRecovery() {
		c.recovering, c.view.Timeout = true, w.plan.deadline // only the first try is hurried
		c.runRecovery(c.op)
	}
	return c.Err
}

func (c *clientCall) lateBy() Time { return c.node.time() - c.timesOut - c.granted }

// wantsRecovery reports whether a recoverable call is recovered. The strict keys, recovery runs and runs with only hiccups recover all that
// a real node does. Other runs recover only transactions, and leave a quarter of them open for the checks of unknown outcomes.
func (c *clientCall) wantsRecovery() bool {
	if p := c.node.w.plan; p.has(featureRecovery) || p.onlyHiccups || p.isStrict(c.rec) {
		return true
	}
	timeout, ok := errors.AsType[*request.TimeoutError](c.Err)
	return ok && timeout.Attempt.Transaction && c.rec.id%4 != 0
}

// watch ends the client's wait when its patience is over.
func (c *clientCall) watch() {
	switch n, left := c.node, patience-c.lateBy(); {
	case c.gone, c.recovering:
	case left > 0:
		n.w.after(left+microsecond, nil, c.watch)
	case n.pausedSince(c.rec.invoked):
		c.answer(errBroken)
	default:
		n.w.fail("I12 answers", c.rec.commands[0].key, "never answered: %v", c.rec)
	}
}

// answer gives the client its result, unless the client has gone.
func (c *clientCall) answer(err error) {
	if c.gone {
		return
	}
	c.gone = true
	w := c.node.w
	if err == nil && w.plan.isStrict(c.rec) {
		c.rec.reply = wordsOf(&c.op.reply)
	}
	w.conclude(c.rec, err, c.op.results)
	if c.rec.outcome == succeeded {
		w.chaser.chase(c.rec)
	}
	if c.client != nil {
		c.client.answered(c.rec)
		return
	}
	w.final.answered(c.rec)
}
