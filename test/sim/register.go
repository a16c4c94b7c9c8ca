package sim

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/register"
	"github.com/rondokv/rondo/cluster/operation/home"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
)

// Most MULTIs, scripts and writes of several keys are transactions in the register. Runs also have groups:
// keys of one slot whose writes all use the register, at one level.

// registerPlan is how a run uses the register.
type registerPlan struct {
	groups []group // the first is at LINEAR
	share  float64 // of the clients' operations that are on a group
	duels  Time    // how often the leader of a group is disturbed; 0: never
	cuts   Time    // how often all nodes lose power; 0: never
}

// group is a set of keys that is checked as one.
type group struct {
	level  quorum.Choice // of its writes
	keys   []int
	ledger bool // of a power run
}

func (g *group) linear() bool { return g.level == atLinear }

func (g *registerPlan) String() string {
	return fmt.Sprintf("; %g on groups, duels %d ms", g.share, g.duels/millisecond)
}

// drawRegister adds the groups. With lazy disks ("durability everysec") a batch counts as durable once the kernel has it. A crash may then
// lose a write at QUORUM, so there is no group at that level.
func (p *plan) drawRegister(r rng) {
	g := &p.register
	p.ops = p.ops * 2 / 3 // a transaction takes more messages
	if p.multi == 0 && p.emphasis != onHints && p.emphasis != onUsurp {
		p.multi = 0.3
	}
	g.share = oneOf(r, 0.1, 0.1, 0.3, 0.6)
	if duels := oneOf(r, 200*millisecond, 600*millisecond); p.has(featureDuels) {
		g.duels = duels
	}
	p.addGroup(r, atLinear)
	if p.has(featureLazy) {
		g.share = 0.9
	} else if r.chance(0.6) || p.has(featureSpans) {
		p.addGroup(r, atQuorum)
	}
	if p.has(featureSpans) {
		p.scatter(p.rng("spans"))
	}
}

func (p *plan) addGroup(r rng, level quorum.Choice) {
	g, slot := group{level: level}, p.keys[r.IntN(p.common)].slot
	least := 1
	if p.has(featureSpans) {
		least = maxGroup - 1
	}
	for range r.between(least, maxGroup) {
		k := keyPlan{class: oneOf(r, classText, classText, classCounter, classHash, classQueue), slot: slot, group: len(p.register.groups) + 1}
		if p.has(featureStreaks) && !g.linear() { // no multi-step locks a whole collection
			k.class = oneOf(r, classText, classCounter)
		}
		k.name = []byte(level.String() + k.class.String() + strconv.Itoa(len(p.keys)))
		// A sweep uses the register only for the sake of LINEAR keys.
		k.resets, k.expire = r.chance(0.5), r.chance(0.5) && g.linear() && k.class != classQueue
		g.keys = append(g.keys, p.addKey(k))
	}
	p.register.groups = append(p.register.groups, g)
}

// groupOf returns the group of a key; nil if it has none.
func (p *plan) groupOf(key int) *group {
	if i := p.keys[key].group; i > 0 {
		return &p.register.groups[i-1]
	}
	return nil
}

// useRegister adds to the options of a node's partitions what transactions need.
func (n *node) useRegister(opts *local.Options) {
	opts.SyncTransactions = func() bool { return true }
	n.spans.directory = home.Directory{}
	opts.Receipts = n.receipts
	opts.Batch = n.batchOf
}

func groupWeights(k *keyPlan) (w [verbs]int) {
	switch k.class {
	case classText:
		w = [verbs]int{verbGet: 30, verbSet: 8, verbGetSet: 5, verbSetNX: 20, verbAppend: 10, verbDel: 15}
		if k.expire {
			w[verbSetEx] = 8
		}
	case classCounter:
		w = [verbs]int{verbGet: 30, verbIncr: 50}
		if k.resets {
			w[verbSet], w[verbDel] = 4, 6
		}
	case classHash:
		w = [verbs]int{verbGet: 20, verbHGet: 10, verbHSet: 30, verbHSetBlind: 10, verbHDel: 10, verbDel: 5}
		if k.counts {
			w = [verbs]int{verbGet: 20, verbHGet: 10, verbHIncr: 50}
		}
		if k.counts && k.resets {
			w[verbHDel], w[verbDel] = 5, 5
		}
	case classQueue:
		w = [verbs]int{verbGet: 20, verbPush: 30, verbPop: 35}
	}
	if k.expire {
		w[verbExpire], w[verbPersist] = 20, 6
	}
	return w
}

// transactor sends the operations on groups that one client has drawn.
type transactor struct {
	w *world
	r rng
}

// draw draws a command on a key of a group. Leases are about as long as a transaction takes, so that they end while one is under way.
func (t transactor) draw(key int, reads bool) command {
	p := t.w.plan
	weights := groupWeights(&p.keys[key])
	cmd := command{key: key, verb: verb(t.r.pick(weights[:]))}
	if reads {
		cmd.verb = verbGet
	}
	lease := 1 + int64(t.r.around(8*(p.netMin+p.netMean+p.syncMean))/millisecond)
	switch cmd.verb {
	case verbSetNX:
		if p.keys[key].expire && t.r.chance(0.7) {
			cmd.n = lease
		}
	case verbSetEx, verbExpire:
		cmd.n = lease
	case verbIncr:
		cmd.n = 1
		if !p.groupOf(key).ledger {
			cmd.n = int64(t.r.between(1, 99))
		}
	case verbHIncr:
		cmd.field, cmd.n = fieldName(t.r.IntN(2)), int64(t.r.between(1, 99)) // the other fields may be members of a set
	case verbPush, verbPop:
		cmd.n = oneOf(t.r, int64(-1), 1)
	case verbHGet, verbHSet, verbHSetBlind, verbHDel:
		cmd.field = fieldName(t.r.IntN(fields))
	}
	return cmd
}

// commands draws an operation on some keys of a group, of which first is one.
func (t transactor) commands(first int, reads bool) []command {
	commands := []command{t.draw(first, reads)}
	several := t.r.chance(0.4)
	for _, key := range t.w.plan.groupOf(first).keys {
		if several && t.joins(first, key) && t.r.chance(0.7) {
			commands = append(commands, t.draw(key, reads))
		}
	}
	return commands
}

// overwriteOrDraw is commands, except that it often draws an MSET or an MGET if a group has several slots.
func (t transactor) overwriteOrDraw(first int) (commands []command) {
	p := t.w.plan
	if !p.has(featureSpans) || p.groupOf(first).ledger || t.r.chance(0.7) {
		return t.commands(first, t.r.chance(0.15))
	}
	v := oneOf(t.r, verbSet, verbGet)
	for _, key := range p.groupOf(first).keys {
		if (key == first || t.joins(first, key)) && groupWeights(&p.keys[key])[v] > 0 {
			commands = append(commands, command{key: key, verb: v})
		}
	}
	if len(commands) == 0 || len(t.w.doc.Members) == 1 {
		return t.commands(first, false)
	}
	return commands
}

// onAll draws an operation on all keys that can join the first.
func (t transactor) onAll(first int) []command {
	commands := []command{t.draw(first, false)}
	for _, key := range t.w.plan.groupOf(first).keys {
		if t.joins(first, key) {
			commands = append(commands, t.draw(key, false))
		}
	}
	return commands
}

// joins reports whether an operation may have a second key. A standalone node does not use package span.
func (t transactor) joins(first, key int) bool {
	keys := t.w.plan.keys
	return key != first && (keys[key].slot == keys[first].slot || len(t.w.doc.Members) > 1)
}

// next sends a client's next operation, if that is to be on a group. Others may join it at once, so that they wait for the same keys.
func (t transactor) next(c *client, n *node) bool {
	g := &t.w.plan.register
	if !t.r.chance(g.share) {
		return false
	}
	key := oneOf(t.r, oneOf(t.r, g.groups...).keys...)
	c.busy = true
	t.send(n, c, t.overwriteOrDraw(key))
	if t.r.chance(0.15) {
		for range t.r.between(2, 4) {
			t.guest(t.anyNode(), []command{t.draw(key, false)}, nil)
		}
	}
	return true
}

func (t transactor) anyNode() *node { return t.w.serving(oneOf(t.r, t.w.nodes...), t.r) }

// guest sends one operation beside those of the clients. If that succeeds, then is called; it may be nil.
func (t transactor) guest(n *node, commands []command, then func()) {
	if c := t.admit(n); c != nil {
		c.then = then
		t.send(n, c, commands)
	}
}

// admit returns a client for one operation at a node; nil if none can be sent.
func (t transactor) admit(n *node) *client {
	w := t.w
	if w.phase != chaos || w.opsLeft == 0 || !n.up || len(n.parts) == 0 {
		return nil
	}
	w.opsLeft--
	w.guests++
	return &client{w: w, index: w.plan.clients + w.guests, guest: true}
}

func (t transactor) send(n *node, c *client, commands []command) {
	w, g := t.w, t.w.plan.groupOf(commands[0].key)
	timeout := w.plan.deadline
	if t.r.chance(w.plan.hurried) {
		timeout = Time(t.r.Int64N(int64(20*millisecond))) + 1
	}
	script := len(commands) > 1 && !commands[0].verb.blind() && t.r.chance(0.3)
	if g.ledger && !script { // a script may skip commands
		makeTransfer(t.r, commands)
	}
	levels := [2]quorum.Choice{oneOf(t.r, atLinear, atQuorum), g.level}
	if slices.ContainsFunc(commands, func(c command) bool { return w.plan.keys[c.key].expire }) {
		levels[0] = atLinear // a read at QUORUM may see a lease end whose renewal is on its way
	}
	rec := w.invoke(c.index, n, commands, levels, script || len(commands) > 1 && t.r.chance(0.7), timeout)
	rec.script = script
	w.begin(n, rec, c)
}

// chase reads a group somewhere else as soon as an operation on it has succeeded: the rows of a transaction are still on their way then.
func (t transactor) chase(rec *record) {
	if g := t.w.plan.groupOf(rec.commands[0].key); g != nil && t.r.chance(0.3) {
		t.guest(t.anyNode(), t.commands(oneOf(t.r, g.keys...), true), nil)
	}
}

// scheduleGroups starts what happens to groups beside the clients' operations.
func (w *world) scheduleGroups() {
	sweeps := transactor{w, w.plan.rng("sweeps")}
	w.repeat(sweeps.r, 50*millisecond, sweeps.sweep)
	if w.plan.failovers {
		(&failover{transactor: transactor{w, w.plan.rng("failover")}}).start()
	}
	if w.plan.has(featureBackups) {
		w.scheduleBackup(w.plan.rng("backups"))
	}
}

// scheduleDuels starts the faults that aim at transactions.
func (w *world) scheduleDuels() {
	g, duels, cuts := &w.plan.register, transactor{w, w.plan.rng("duels")}, transactor{w, w.plan.rng("power cuts")}
	if g.duels > 0 {
		w.repeat(duels.r, g.duels, duels.duel)
	}
	if w.plan.has(featureStreaks) {
		transactor{w, w.plan.rng("streak")}.scheduleStreaks()
	}
	if g.cuts > 0 {
		w.repeat(cuts.r, g.cuts, cuts.cutAllPower)
	}
}

// repeat calls do again and again while clients work.
func (w *world) repeat(r rng, every Time, do func()) {
	w.after(r.around(every), nil, func() {
		if w.phase == chaos {
			do()
			w.repeat(r, every, do)
		}
	})
}

// sweep lets a node remove the LINEAR keys that have expired in its own rows.
func (t transactor) sweep() {
	n := t.anyNode()
	if !n.up || n.pausedUntil > t.w.now || len(n.parts) == 0 {
		return
	}
	for _, key := range t.w.plan.register.groups[0].keys {
		if !t.w.plan.keys[key].expire {
			continue
		}
		k := n.keyState(key)
		if k.Look(n.clock.Read()); k.ExpiryPassed() {
			t.w.callWith(n, t.r, [2]quorum.Choice{atQuorum, atQuorum}, nil, func(*client) command { return command{verb: verbSweep, key: key} })
		}
	}
}

// openEntries returns which register still has an entry; "" if none has.
func (n *node) openEntries() (why string) {
	for p, part := range n.parts {
		if !part.RegisterEmpty() {
			return fmt.Sprintf("node %d, partition %d has an entry in its register", n.index, p)
		}
	}
	return ""
}

// checkRegisters is a part of I38: at the end a store has no entry, and a register only where the node is an owner.
func (n *node) checkRegisters() {
	n.w.totals.Checks[checkEmpty]++
	span := register.Span()
	err := n.store.Scan(span.Lo, span.Hi, func(key, _ []byte) bool {
		first := object.Slot(key[len(span.Lo)])<<8 | object.Slot(key[len(span.Lo)+1])
		if len(key) > len(span.Lo)+2 || !n.w.owns(n, first) {
			n.w.fail("I38 empty", -1, "node %d still stores the row %x of a register", n.index, key)
		}
		return true
	})
	if err != nil {
		panic(err)
	}
}

// transact is the other part of I38: once the faults are over, each group takes a transaction. It reports whether one is still to be sent.
func (f *finale) transact() bool {
	w := f.w
	if f.group == len(w.plan.register.groups) {
		return false
	}
	t := transactor{w, f.r}
	told := func(rec *record) {
		if rec.outcome == succeeded {
			f.group, f.tries = f.group+1, 0
		} else if f.tries++; f.tries > maxTransactTries {
			w.fail("I38 empty", rec.commands[0].key, "no faults any more, and yet %v", rec)
		}
		w.after(200*millisecond, nil, f.wait)
	}
	key := oneOf(f.r, w.plan.register.groups[f.group].keys...)
	n, g := oneOf(f.r, w.replicasOf(key)...), w.plan.groupOf(key)
	commands := t.commands(key, false)
	if w.plan.has(featureSpans) {
		commands = t.onAll(key)
	}
	rec := w.invoke(w.plan.clients, n, commands, [2]quorum.Choice{atLinear, g.level}, true, 5*second)
	w.begin(n, rec, &client{w: w, guest: true, told: told})
	return true
}

// maxTransactTries leaves time for failure detectors, which may still take a node for dead.
const maxTransactTries = 25

// A follower stores the rows of an entry in one batch with its decisive vote. If a crash loses that batch, the transaction may be aborted and
// run again. So the spy sees these rows, and later rows that may build on them, only when they are durable or have survived a crash.
// Rows that leave the follower earlier are seen at their receiver.

// inspect checks the rows of a new batch, or keeps them in the batch while they depend on a vote.
func (s *spy) inspect(n *node, b *batch, writes []object.Write) {
	b.vote = n.voting
	if !b.vote && !slices.ContainsFunc(n.batches, func(o batch) bool { return o.vote && o.part == b.part }) {
		s.look(n.w, n, writes)
		return
	}
	for _, wr := range writes {
		b.tentative = append(b.tentative, object.Write{Key: bytes.Clone(wr.Key), Row: bytes.Clone(wr.Row)})
	}
}

// inspectKept checks the tentative rows of batches that have reached the disk.
func (s *spy) inspectKept(n *node, batches []batch) {
	for _, b := range batches {
		s.look(n.w, n, b.tentative)
	}
}
