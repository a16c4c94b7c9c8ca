package sim

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/datatype/object"
)

// finale is the end of a run: heal, wait, read every key at ALL, wait, compare.
type finale struct {
	w     *world
	r     rng
	since Time
	key   int
	group int // the next to take a transaction
	tries int
	epoch ring.Epoch // when it began to read
	last  lastRounds
}

const (
	maxQuiet = 120 * second // until hints are delivered and nothing is under way
	maxTries = 200
)

// heal ends all faults.
func (w *world) heal() {
	w.disks.end()
	w.phase = healing
	sickNodes{w: w}.cure()
	w.trace.line(w.now, -1, onPhase, [3]uint64{uint64(healing), 0, 0}, nil)
	w.final = &finale{w: w, r: w.plan.rng("finale"), since: w.now}
	if w.clocks != nil {
		w.clocks.end()
	} else {
		w.catchUp()
	}
	for _, n := range w.nodes {
		clear(n.until)
		if n.outbox != nil {
			n.outbox.SetMaxBytes(0)
		}
		n.slowUntil, n.departs = 0, false // who has not begun to leave stays
		if !n.gone && w.doc.Member(ring.NodeID(n.id)) != nil {
			n.stopped = false // it was admitted again while it was leaving
		}
		switch {
		case n.mayStart() || !n.up && n.stopped && !n.gone:
			n.start()
		case !n.up:
		case n.pausedUntil > w.now:
			n.resume()
		}
	}
	w.keepCustody()
	w.after(50*millisecond, nil, w.final.wait)
}

// quiet returns what is still under way; "" for nothing.
func (w *world) quiet() string {
	if !w.clocks.corrected() {
		return "the time is wrong"
	}
	if n := w.flying(); n > 0 {
		return fmt.Sprintf("%d messages under way", n)
	}
	for _, n := range w.nodes {
		if n.stopped {
			continue
		}
		if len(n.tries) > 0 {
			return fmt.Sprintf("node %d has %v under way", n.index, n.tries[0].rec)
		}
		if len(n.tasks) > 0 {
			return fmt.Sprintf("node %d runs, resolves or recovers %d operations", n.index, len(n.tasks))
		}
		if len(n.batches) > 0 {
			return fmt.Sprintf("node %d has %d batches to sync", n.index, len(n.batches))
		}
		if why := n.openEntries(); why != "" {
			return why
		}
		for p, part := range n.parts {
			if s := part.Audit.Status(); part.Busy() || s.Passing || s.Unswept {
				return fmt.Sprintf("node %d, partition %d is busy", n.index, p)
			}
			if len(part.Hinted()) > 0 {
				return fmt.Sprintf("node %d, partition %d holds hints for %x", n.index, p, part.Hinted())
			}
		}
	}
	return ""
}

// wait continues once nothing is under way.
func (f *finale) wait() {
	w := f.w
	if why := w.undelivered(); why != "" {
		f.waitLonger("I84 drained", why)
		return
	}
	if why := w.quiet(); why != "" {
		f.waitLonger("I2 equal", why)
		return
	}
	if why := w.settledRing(); why != "" {
		f.waitLonger("I21 ends", why)
		return
	}
	if (w.phase == reading || w.phase == leveling) && f.epoch != w.doc.Epoch {
		w.phase = healing // it has changed once more
	}
	f.since = w.now
	switch w.phase {
	case healing:
		if f.transact() {
			return
		}
		f.allDelivered()
		f.epoch, f.last = w.doc.Epoch, lastRounds{}
		if w.plan.unread && !w.alone {
			f.enter(leveling)
			f.rounds()
			return
		}
		f.readAll()
	case leveling:
		f.checkLevel()
		f.readAll()
	case reading:
		f.compare()
		w.checkCleared()
		w.feed.check()
		w.checkGroups()
		for key := range w.plan.keys {
			if w.violation == nil && w.promisesOrder(key) {
				w.checkLinear(key)
			}
		}
		switch {
		case w.alone:
			w.phase = over
		case f.last.began:
			f.checkAllGone()
		default:
			f.enter(forgetting)
			f.rounds()
		}
	case forgetting:
		if !f.last.read {
			f.last.read, f.key = true, 0
			f.read()
			return
		}
		f.compare()
		w.checkGroups()
		f.checkAllGone()
	}
}

// waitLonger looks again soon, or reports that an invariant is broken.
func (f *finale) waitLonger(invariant, why string) {
	if f.w.now-f.since > maxQuiet {
		f.w.fail(invariant, -1, "after %d s without faults %s", maxQuiet/second, why)
		return
	}
	f.w.after(50*millisecond, nil, f.wait)
}

func (w *world) checkGroups() {
	for _, n := range w.nodes {
		if n.up && !n.stopped {
			n.checkRegisters()
		}
	}
	for i := range w.plan.register.groups {
		if g := &w.plan.register.groups[i]; g.ledger {
			g.checkLedger(w)
			continue
		}
		w.checkGroupOrder(&w.plan.register.groups[i])
		w.checkCounterTotals(&w.plan.register.groups[i])
	}
}

func (f *finale) enter(p phase) {
	f.w.phase = p
	f.w.trace.line(f.w.now, -1, onPhase, [3]uint64{uint64(p), 0, 0}, nil)
}

func (f *finale) readAll() {
	f.key = 0
	f.enter(reading)
	f.read()
}

// allDelivered is I17: before any read repairs them, all replicas hold what was written, perhaps by hints. It holds in runs in
// which no node crashed (operations under way then leave no hints), refused rows for lack of room, was refused for its clock, or
// dropped hints at a bound.
func (f *finale) allDelivered() {
	w := f.w
	if w.crashed || w.totals.Refused+w.totals.Drifts > 0 {
		return
	}
	for _, n := range w.nodes {
		for _, part := range n.parts {
			if len(part.OutOfSync()) > 0 {
				return
			}
		}
	}
	for key := range w.plan.keys {
		if w.keys[key].relocated {
			continue // what one old owner alone had, one new owner has
		}
		w.totals.Checks[checkHome]++
		var first []byte
		for i, n := range w.replicasOf(key) {
			if rows, _ := n.canonical(key); i == 0 {
				first = rows
			} else if !bytes.Equal(rows, first) {
				w.fail("I17 home", key, "hints are delivered, and replicas differ:\n%s", w.replicas(key))
				return
			}
		}
	}
}

// read reads the next key at ALL, at one of its replicas.
func (f *finale) read() {
	w := f.w
	if f.key == len(w.plan.keys) {
		w.after(50*millisecond, nil, f.wait)
		return
	}
	replicas := w.replicasOf(f.key)
	n := replicas[f.r.IntN(len(replicas))]
	all := quorum.Choice{Level: quorum.All}
	rec := w.invoke(-1, n, []command{{verb: w.stream.finalVerb(f), key: f.key}}, [2]quorum.Choice{all, all}, false, second)
	w.begin(n, rec, nil)
}

func (f *finale) answered(rec *record) {
	w := f.w
	if rec.outcome == succeeded {
		if f.tries = 0; rec.commands[0].verb == verbGet {
			f.key++
		}
	} else if f.tries++; f.tries > maxTries {
		w.fail("I12 answers", f.key, "no faults any more, and yet %v", rec)
		return
	}
	w.after(50*millisecond, nil, f.read)
}

// compare checks I2: after a read at ALL, which repairs, and with nothing under way, the replicas of a key hold the same bytes,
// and no store holds a hint. Permitted differences are left out: local fields, and elements that a clear covers, which are
// removed at different times. Before the last round, so are elements that a passed expiry hides.
func (f *finale) compare() {
	w := f.w
	for _, n := range w.nodes {
		if !n.up || n.stopped {
			continue // and never will be again
		}
		err := n.store.Scan([]byte{object.SpaceHint}, []byte{object.SpaceHint + 1}, func(key, row []byte) bool {
			w.fail("I2 equal", -1, "node %d still holds a hint:%s", n.index, n.describeWrite(&object.Write{Key: key, Row: row}))
			return false
		})
		if err != nil {
			panic(err)
		}
	}
	for key := range w.plan.keys {
		for _, n := range w.nodes {
			if n.up && !n.stopped {
				n.checkSummaries(key)
				n.checkIndex(key)
			}
		}
		w.totals.Checks[checkEqual] += uint64(len(w.replicasOf(key)))
		if !w.compareDigests(key) && !w.equalAfterCacheGrace(key) && (f.last.began || !w.equalAboveExpiry(key)) {
			w.fail("I2 equal", key, "replicas differ at the end:\n%s", w.replicas(key))
		}
		for _, n := range w.nodes {
			if !n.up || n.stopped {
				continue
			}
			if rows, _ := n.canonical(key); len(rows) > 0 && !w.isReplica(key, n) {
				w.fail("I2 equal", key, "node %d is no replica and holds %x", n.index, rows)
			}
		}
	}
}

// equalAfterCacheGrace reports whether the replicas of a cache key differ only in a deletion that is older than the cache's grace.
// Digests leave such a deletion out, even before any replica has purged it.
func (w *world) equalAfterCacheGrace(key int) bool {
	if cacheLifetime(w.plan.keys[key].name) == 0 {
		return false
	}
	f := &w.keys[key].forgotten
	for _, n := range w.replicasOf(key) {
		if k := n.keyState(key); k.Row.Tombstone.HLC <= n.clock.Read().Add(-int64(w.plan.limits.CacheGrace/millisecond)) {
			f.cleared, f.expiry = object.MaxOf(f.cleared, k.Row.Tombstone), object.MaxOf(f.expiry, k.Row.Tombstone)
		}
	}
	return w.compareDigests(key)
}

// equalAboveExpiry reports whether the replicas of a key differ only in elements that a passed expiry hides. A read of all elements
// compares the summaries above that expiry, so only a round repairs such elements.
func (w *world) equalAboveExpiry(key int) bool {
	var first []byte
	for i, n := range w.replicasOf(key) {
		k := n.keyState(key)
		shown := k
		shown.Look(n.clock.Read())
		k.Elements = slices.DeleteFunc(k.Elements, func(e object.ElementState) bool { return !shown.Clear.Before(e.Row.Stamp) })
		rows, _ := n.canonicalOf(key, k)
		if i == 0 {
			first = rows
		} else if !bytes.Equal(rows, first) {
			return false
		}
	}
	return true
}

// compareDigests reports whether all replicas of a key hold the same. Their digests must say so too.
func (w *world) compareDigests(key int) (equal bool) {
	var first []byte
	var firstDigest uint64
	var firstElements elementDigests
	equal = true
	for i, n := range w.replicasOf(key) {
		w.totals.Checks[checkDigest]++
		state := n.keyState(key)
		rows, digest := n.canonicalOf(key, state)
		elements := n.elementDigests(key, state)
		if i == 0 {
			first, firstDigest, firstElements = rows, digest, elements
			continue
		}
		if why := elements.belie(&firstElements); why != "" {
			w.fail("I23 counts", key, "%s:\n%s", why, w.replicas(key))
		}
		same := bytes.Equal(rows, first)
		if k := &w.keys[key]; same != (digest == firstDigest) && k.forgotten == (floor{}) && len(k.removals) == 0 {
			w.fail("I2 equal", key, "equal rows %t, digests %x and %x:\n%s", same, digest, firstDigest, w.replicas(key))
		}
		equal = equal && same
	}
	return equal
}

func (w *world) isReplica(key int, n *node) bool {
	for _, replica := range w.replicasOf(key) {
		if replica == n {
			return true
		}
	}
	return false
}

// keyState reads a key's rows from a store.
func (n *node) keyState(key int) (k object.KeyState) {
	plan := &n.w.plan.keys[key]
	if k.Window = n.w.plan.limits.DeadWindow; n.up && len(n.parts) > 0 {
		k.Forgotten = n.forgotten(key)
	}
	first := n.w.partitionOf(plan.slot) * n.w.ring.SlotsPerPartition()
	if row, err := n.store.Get(nil, object.AppendDatabaseKey(nil, object.Slot(first), plan.db)); err != nil {
		panic(err)
	} else if row != nil {
		var d object.DatabaseRow
		if err := d.DecodeRow(row); err != nil {
			n.w.fail("I2 equal", key, "node %d holds %x: %v", n.index, row, err)
		}
		k.Database = d.Tombstone
	}
	span := n.w.keys[key].span
	err := rows.Scan(n.store, span.Lo, span.Hi, func(at, row []byte) bool {
		rk, err := object.ParseRowKey(at)
		switch {
		case err != nil:
		case len(rk.Sub) == 0:
			if err = k.Row.DecodeRow(row); err == nil {
				err = rows.AttachString(n.store, at, &k.Row)
			}
		default:
			e := object.ElementState{Sub: bytes.Clone(rk.Sub)}
			err = e.Row.DecodeRow(bytes.Clone(row))
			k.Elements = append(k.Elements, e)
		}
		if err != nil {
			n.w.fail("I2 equal", key, "node %d holds %x: %v", n.index, row, err)
		}
		return err == nil
	})
	if err != nil {
		panic(err)
	}
	return k
}

// canonical returns what replicas must agree on of a key, and the digest by which they compare it themselves.
func (n *node) canonical(key int) (rows []byte, digest uint64) {
	return n.canonicalOf(key, n.keyState(key))
}

// canonicalOf is canonical for the result of keyState, whose slices it does not change.
func (n *node) canonicalOf(key int, k object.KeyState) (rows []byte, digest uint64) {
	k.Forgotten = 0 // each replica has its own
	digest = k.Digest(n.w.secret)
	r := &k.Row
	r.StripLocal()
	clear := object.MaxOf(k.Database, r.Tombstone) // it covers this replica's rows, even if another replica has purged it
	if s := r.Siblings; s != nil {
		live := slices.DeleteFunc(slices.Clone(s.Values), func(v object.Sibling) bool { return !clear.Before(v.Stamp) })
		r.Siblings = &object.SiblingSet{Context: s.Context, Values: live, Updated: s.Updated}
	}
	n.w.keys[key].without(r)
	if !k.Database.Before(r.Tombstone) {
		r.Tombstone = object.Stamp{}
	}
	if !k.Database.Before(r.Expiry.Stamp) {
		r.Expiry = object.Expiry{}
	}
	if !clear.Before(r.Value.Stamp) {
		r.Value = object.Value{}
	}
	r.Totals = slices.DeleteFunc(slices.Clone(r.Totals), func(t object.Total) bool { return !clear.Before(t.Stamp) })
	if !k.Database.IsZero() {
		rows = fmt.Append(rows, "flushed ", k.Database)
	}
	if !r.IsZero() {
		rows = r.AppendRow(rows)
	}
	for i := range k.Elements {
		if left := k.Elements[i].Row.Under(clear); !left.IsZero() && !n.w.keys[key].removed(k.Elements[i].Sub, &left) {
			rows = left.AppendWireRow(append(rows, k.Elements[i].Sub...))
		}
	}
	return rows, digest
}

// replicas tells what each replica holds of a key.
func (w *world) replicas(key int) (text string) {
	for _, n := range w.replicasOf(key) {
		k := n.keyState(key)
		text += fmt.Sprintf("  node %d:", n.index)
		if !k.Row.IsZero() {
			text += " " + describeRow(false, k.Row.AppendRow(nil))
		}
		for i := range k.Elements {
			text += fmt.Sprintf(" %s %s", subName(k.Elements[i].Sub), describeRow(true, k.Elements[i].Row.AppendRow(nil)))
		}
		text += "\n"
	}
	return text
}
