package sim

import (
	"bytes"
	"encoding/binary"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/repair"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/rows/inventory"
	"github.com/rondokv/rondo/cluster/rows/journal"
	"github.com/rondokv/rondo/datatype/object"
)

// journalChecks is after how many batches a journal is checked. It is also checked after each batch that deletes rows or entries.
const journalChecks = 64

// journals checks the journals of all nodes against their rows.
type journals struct {
	batches int
	latest  object.HLC              // of the clocks of all nodes
	stamps  map[uint64]object.Stamp // the latest stamp of each version that a check has seen, by its hash
	purged  map[int]object.HLC      // by partition: up to where any node may have purged
}

// replicaRows are the rows and the journal of one partition on one node.
type replicaRows struct {
	keys      []string // of the rows, in order
	rows      map[string]rowVersion
	databases map[uint8]object.Stamp
	entries   []journal.Node
}

type rowVersion struct {
	latest, tombstone object.Stamp
	dead              bool
}

// elementVersion describes an element under the clear of its key. A removed counter keeps the totals that it has reset. It is a plain
// tombstone once the clear covers these totals, even if a replica has not rewritten the row.
func elementVersion(e *object.ElementRow, clear object.Stamp) rowVersion {
	expires := e.Key != nil && e.Key.Expiry.At != 0
	return rowVersion{latest: e.Stamp, dead: e.Tombstone || e.Under(clear).Tombstone || expires}
}

// has reports whether the rows include a write with this stamp, a later write, or a clear that covers it.
func (r *replicaRows) has(key string, stamp object.Stamp) bool {
	return !object.MaxOf(r.rows[key].latest, r.clear(key)).Before(stamp)
}

// clear returns the latest tombstone of a row's key or database.
func (r *replicaRows) clear(key string) object.Stamp {
	at, _ := object.ParseRowKey([]byte(key))
	return object.MaxOf(r.databases[at.Ref.DB], r.rows[key[:object.KeyRowLen([]byte(key))]].tombstone)
}

func (j *journals) read(n *node, p int) *replicaRows {
	slots := n.w.ring.SlotsPerPartition()
	r, hasher := &replicaRows{rows: map[string]rowVersion{}, databases: map[uint8]object.Stamp{}}, journal.NewHasher(journal.Secret(n.w.secret))
	var canonical []byte
	err := rows.Scan(n.store, object.AppendSlotKey(nil, uint16(p*slots)), object.AppendSlotKey(nil, uint16((p+1)*slots)), func(key, row []byte) bool {
		at, _ := object.ParseRowKey(key)
		name := string(key)
		var k object.KeyRow
		var e object.ElementRow
		var v rowVersion
		canonical = canonical[:0]
		if len(at.Sub) > 0 && e.DecodeRow(row) == nil {
			v, canonical = elementVersion(&e, r.clear(name)), e.AppendCanonical(canonical)
		} else if k.DecodeRow(row) == nil {
			k.StripLocal()
			v, canonical = rowVersion{k.Version(), k.Tombstone, !k.Stored(r.databases[at.Ref.DB]) || k.Expiry.At != 0}, k.AppendCanonical(canonical)
		}
		if at.Database {
			r.databases[at.Ref.DB], v.dead = k.Tombstone, false
		}
		r.keys, r.rows[name] = append(r.keys, name), v
		j.stamps[hasher.RowHash(key, canonical)] = v.latest
		return true
	})
	if section := journal.Of(object.Slot(p * slots)).Span(journal.Changes); err == nil {
		err = n.store.Scan(section.Lo, section.Hi, func(key, hash []byte) bool {
			r.entries = append(r.entries, journal.Node{Last: bytes.Clone(key), Sum: binary.BigEndian.Uint64(hash)})
			return true
		})
	}
	if err != nil {
		panic(err)
	}
	return r
}

// stored is called after each batch of a core.
func (j *journals) stored(n *node, p int, writes []object.Write) {
	if j.stamps == nil {
		j.stamps, j.purged = map[uint64]object.Stamp{}, map[int]object.HLC{}
	}
	j.purged[p] = max(j.purged[p], n.parts[p].Purged())
	if n.w.plan.cacheKeys > 0 {
		j.latest = max(j.latest, n.Now())
	}
	if n.target == nil || len(n.target.Members) == 1 {
		j.purged[p] = max(j.purged[p], n.Now())
		return
	}
	j.batches++
	deletes := writes[0].Row == nil && (writes[0].Key[0] == object.SpaceData || object.IsSide(writes[0].Key))
	if j.batches%journalChecks != 0 && !deletes || n.w.audits.loser != nil {
		return
	}
	mine := j.read(n, p)
	j.checkProofs(n, p, mine)
	if n.w.doc.Stage != ring.Stable || n.w.plan.faults[faultRollBack].every > 0 || !trustsJournal(p, n) {
		return
	}
	for _, other := range n.w.nodes {
		if other != n && trustsJournal(p, other) {
			j.checkOffers(n, other, p, mine)
		}
	}
}

func isCacheRow(key []byte) bool {
	k, _ := object.ParseRowKey(key)
	return cacheLifetime(k.Ref.Name) != 0
}

// watermark returns up to where any node may have purged a row. Cache keys are purged by the clock.
func (j *journals) watermark(w *world, p int, key []byte) object.HLC {
	if !isCacheRow(key) {
		return j.purged[p]
	}
	return max(j.purged[p], j.latest.Add(-int64(w.plan.limits.CacheGrace/millisecond)))
}

// trustsJournal reports whether a node is an audited owner in the latest ring.
func trustsJournal(p int, n *node) bool {
	w := n.w
	if !n.up || n.switching || n.target == nil || n.target.Epoch != w.doc.Epoch || len(n.parts) <= p {
		return false
	}
	s := n.parts[p].Audit.Status()
	return !s.Unaudited && !s.Moving && w.ringOf(n.target).Owns(ring.Partition(p), ring.NodeID(n.id))
}

// checkProofs is I55: an entry proves that its node has merged that version.
func (j *journals) checkProofs(n *node, p int, mine *replicaRows) {
	for _, e := range mine.entries {
		key, stamp := journal.RowKey(e.Last), j.stamps[e.Sum]
		if stamp.HLC > j.watermark(n.w, p, key) && !mine.has(string(key), stamp) {
			n.w.fail("I55 proof", -1, "node %d has an entry for row %q at %v, but lacks that version", n.index, key, stamp)
		}
	}
}

// checkOffers is I56: an audited owner has an entry for each of its versions that another owner lacks. The other owner lacks that entry.
func (j *journals) checkOffers(n, other *node, p int, mine *replicaRows) {
	theirs := j.read(other, p)
	known, offered := map[uint64]bool{}, map[string]bool{}
	for _, e := range theirs.entries {
		known[e.Sum] = true
	}
	for _, e := range mine.entries {
		if !known[e.Sum] {
			offered[string(journal.RowKey(e.Last))] = true
		}
	}
	for _, key := range mine.keys {
		v := mine.rows[key]
		covered := v.latest.Before(mine.clear(key))
		purged := (v.dead || isCacheRow([]byte(key))) && v.latest.HLC <= j.watermark(n.w, p, []byte(key)) && theirs.rows[key].latest.IsZero()
		if !covered && !purged && !offered[key] && !theirs.has(key, v.latest) {
			n.w.fail("I56 offer", -1, "node %d lacks row %q at %v, and node %d has no entry for it", other.index, key, v.latest, n.index)
		}
	}
}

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
		Recount: inventory.Range{First: k.slot, End: k.slot + 1, DBs: object.AllDBs()}, // as the check of the counts would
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
