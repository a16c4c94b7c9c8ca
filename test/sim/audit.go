package sim

import (
	"bytes"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/repair"
	"github.com/rondokv/rondo/cluster/rows/inventory"
	"github.com/rondokv/rondo/datatype/object"
)

// audits drives the auditors of all nodes. In some runs it also begins audits and drops journals at any time.
type audits struct {
	w     *world
	r     rng
	loser *node // has lost a row at the end of the run
}

func (a *audits) start(w *world) {
	a.w, a.r = w, w.plan.rng("audits")
	p := w.plan
	p.limits.AuditRows, p.limits.AuditBytes = oneOf(a.r, 2, 8, 0), oneOf(a.r, 1, 500, 0)
	if p.has(featureFeed) { // its streams have hundreds of rows
		p.limits.AuditRows, p.limits.AuditBytes = 8*p.limits.AuditRows, 0
	}
}

func (a *audits) schedule() {
	if a.w.plan.has(featureAudits) {
		a.w.repeat(a.r, 300*millisecond, a.strike)
	}
}

// strike begins an audit of a partition, or drops some of its journals.
func (a *audits) strike() {
	w := a.w
	p, drops := w.partitionOf(oneOf(a.r, w.plan.keys...).slot), oneOf(a.r, 0, 0, 0.3, 1)
	for _, n := range w.nodes {
		switch {
		case !n.up || n.pausedUntil > w.now || len(n.parts) <= p:
		case drops == 0:
			w.totals.effects[auditsBegun]++
			n.step(p, func(part *dynamo.Partition) { part.Audit.Begin(n.time(), a.r.chance(0.5)) })
		case a.r.chance(drops):
			n.step(p, func(part *dynamo.Partition) { part.Audit.DropJournal() })
		}
	}
}

// beforeLastRounds drops all journals in some runs. Then only an audit can find the differences and the tombstones that the faults have left.
func (a *audits) beforeLastRounds() {
	if !a.r.chance(0.15) {
		return
	}
	for key := range a.w.plan.keys {
		for _, n := range a.w.replicasOf(key) {
			n.step(a.w.partitionOf(a.w.plan.keys[key].slot), func(part *dynamo.Partition) { part.Audit.DropJournal() })
		}
	}
}

func auditHasStep(s repair.AuditStatus) bool {
	return s.Unsaved || s.Unswept || s.Passing && !s.Comparing || s.Needed && s.Possible && !s.Passing
}

// watch schedules the next step of a partition's auditor.
func (a *audits) watch(n *node, p int) {
	if t := &n.transfers[p]; !t.audits && auditHasStep(n.parts[p].Audit.Status()) {
		t.audits = true
		a.w.after(millisecond+a.r.around(10*millisecond), n, func() { a.step(n, p) })
	}
}

func (a *audits) step(n *node, p int) {
	n.transfers[p].audits = false
	s := n.parts[p].Audit.Status()
	if !auditHasStep(s) {
		return
	}
	n.forgetting = s.Unswept
	n.step(p, func(part *dynamo.Partition) {
		switch {
		case s.Unswept:
			part.Audit.Sweep()
		case s.Unsaved:
			part.Audit.Save()
		case s.Passing:
			part.Audit.Continue(n.time())
		default:
			part.Audit.Begin(n.time(), false)
		}
	})
	n.forgetting = false
}

// reported is I52: an audit reports a lost key only where the run has removed one.
func (a *audits) reported(n *node, e *dynamo.Event) {
	if key := a.w.keyNamed(e.Ref.Name); n != a.loser {
		a.w.fail("I52 no loss", key, "the audit of node %d finds a row that the rounds have missed:\n%s", n.index, a.w.replicas(key))
	}
}

// loseRow ends the run with I51: an audit brings back a row that was removed from a store without the node's knowledge.
func (a *audits) loseRow() {
	w, key := a.w, a.r.IntN(a.w.plan.common)
	k, replicas := &w.plan.keys[key], w.replicasOf(key)
	n, primary, p := oneOf(a.r, replicas...), replicas[0], w.partitionOf(k.slot)
	state := n.keyState(key)
	hasElementRows := state.Row.HasElements && state.Row.Packed == nil // these rows would outlive their key row: see docs/operations.md#audits
	if len(replicas) < 2 || !state.Stored() || hasElementRows || state.Row.Expiry.At != 0 || !primary.parts[p].Audit.Status().Possible {
		w.phase = over
		return
	}
	want, _ := n.canonical(key)
	row := object.AppendRowKey(nil, w.secret, k.slot, k.ref(), nil)
	removal := inventory.Change{
		Writes:  []object.Write{{Key: row}, {Key: object.AppendStringSub(bytes.Clone(row))}},
		Recount: inventory.Range{First: k.slot, End: k.slot + 1, DBs: inventory.AllDBs}, // as the check of the counts would
	}
	if _, err := n.store.Apply(n.stocks[w.partitionOf(k.slot)].take(removal)); err != nil {
		panic(err)
	}
	a.loser = n
	primary.step(p, func(part *dynamo.Partition) { part.Audit.Begin(primary.time(), true) })
	a.awaitPass(primary.parts[p], w.now+maxQuiet, func() {
		if got, _ := n.canonical(key); !bytes.Equal(got, want) && w.doc.Epoch == w.final.epoch {
			w.fail("I51 audit", key, "node %d still lacks a row after an audit:\n%s", n.index, w.replicas(key))
		}
		w.phase = over
	})
}

func (a *audits) awaitPass(part *dynamo.Partition, until Time, then func()) {
	if !part.Audit.Status().Passing || a.w.now > until {
		then()
		return
	}
	a.w.after(20*millisecond, nil, func() { a.awaitPass(part, until, then) })
}
