package sim

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math/bits"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/replog"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// logChecks follows the entries of all logs, by the batches that the nodes store.
type logChecks struct {
	w      *world
	logs   map[int]*logHistory
	byLife map[writer][]*loggedEntry // the entries with stamps

	strayed bool // see mayStray
}

// writer is a life of a node.
type writer struct {
	node object.NodeID
	inc  object.Incarnation
}

// logHistory is what all replicas of a log have stored.
type logHistory struct {
	entries map[wire.Position]*loggedEntry
	trimmed uint64 // the highest base of any replica
	largest int    // of the entries
	ballot  uint64 // the highest counter

	damaged *node  // has lost its stored log, and has not durably replaced it; nil: none
	healing uint64 // the batch of healer that replaces it
	healer  *logDriver
}

// loggedEntry is an entry that some replica has stored.
type loggedEntry struct {
	wire.LogEntry
	at, after wire.Position
	content   *wire.Entry // nil for an entry without data
	holders   uint64      // bit by node: has had it on its disk
	majority  int
}

func (e *loggedEntry) atMajority() bool { return bits.OnesCount64(e.holders) >= e.majority }

func (c *logChecks) of(d *logDriver) *logHistory {
	if c.logs == nil {
		c.logs, c.byLife = map[int]*logHistory{}, map[writer][]*loggedEntry{}
	}
	h := c.logs[d.name()]
	if h == nil {
		h = &logHistory{entries: map[wire.Position]*loggedEntry{}}
		c.logs[d.name()] = h
	}
	return h
}

// The layout of a log's rows, as in package replog.
const (
	logMarker, completenessMarker = 0xff, 0xfe
	logHeadLen, checksumLen       = 5, 4
	logPrefixLen                  = 1 + 8
)

// stored is I90: a position names one entry, and one entry before it. So two logs that share a position share all earlier entries.
func (c *logChecks) stored(d *logDriver, r *replog.Ready) (entries []*loggedEntry) {
	w, h := c.w, c.of(d)
	replaces := r.Sync && !d.Status().Lost
	if replaces && h.damaged == d.node && h.healer != d {
		h.healer, h.healing = d, r.Batch
	}
	for _, wr := range r.Writes {
		if wr.Row == nil {
			continue
		}
		if len(wr.Key) == logHeadLen {
			c.checkTrim(d, wr.Row)
			continue
		}
		s, err := wire.DecodeSegment(bytes.Clone(wr.Row[logPrefixLen : len(wr.Row)-checksumLen]))
		if err != nil {
			w.fail("I90 position", -1, "node %d stores a cell of log %d that cannot be read: %v", d.node.index, d.name(), err)
			return nil
		}
		after := s.After
		for _, e := range s.Entries {
			at := wire.Position{Ballot: s.Ballot, Index: after.Index + 1}
			known := h.entries[at]
			if known == nil {
				known = c.add(d, &loggedEntry{LogEntry: e, at: at, after: after})
			}
			w.totals.Checks[checkPosition]++
			if known.after != after || known.Time != e.Time || !bytes.Equal(known.Data, e.Data) {
				w.fail("I90 position", -1, "node %d stores a second entry at %s of log %d", d.node.index, describePosition(at), d.name())
			}
			entries, after = append(entries, known), at
		}
	}
	return entries
}

func (c *logChecks) add(d *logDriver, e *loggedEntry) *loggedEntry {
	h := c.of(d)
	h.entries[e.at], h.largest = e, max(h.largest, len(e.Data))
	e.majority = quorum.Majority(len(d.group.Members))
	c.w.totals.effects[eagerEntries] += b2u(e.Eager)
	if e.Partition == wire.NoPartition {
		c.w.totals.effects[logBallots]++
	}
	if len(e.Data) == 0 {
		return e
	}
	var err error
	e.content, err = wire.DecodeEntry(e.Data)
	if err != nil {
		c.w.fail("I90 position", -1, "entry %s of log %d cannot be read: %v", describePosition(e.at), d.name(), err)
	} else if s := e.content.Stamp; s.Node != 0 {
		c.byLife[writer{s.Node, s.Inc}] = append(c.byLife[writer{s.Node, s.Inc}], e)
	}
	return e
}

func (c *logChecks) durable(d *logDriver, b *batch) {
	if h := c.of(d); h.healer == d && h.healing == b.number {
		h.damaged, h.healer = nil, nil
		c.w.totals.effects[refetched]++
	}
}

// entryWith returns the entry that has brought a stamp; nil if none has.
func (c *logChecks) entryWith(s object.Stamp) *loggedEntry {
	for _, e := range slices.Backward(c.byLife[writer{s.Node, s.Inc}]) {
		if e.content.Stamp.HLC <= s.HLC && s.HLC <= max(e.content.Last, e.content.Stamp.HLC) {
			return e
		}
	}
	return nil
}

// checkCommitted is I91. It is called when a row of an evaluation first reaches any store. A write at a majority level has an entry, and a
// majority has durably stored every entry that is not eager. A power cut may take these copies again.
func (c *logChecks) checkCommitted(rec *record, stamp object.Stamp) {
	w, key := c.w, rec.commands[0].key
	if !w.ring.Logs() || w.keys[key].replicas < 2 {
		return
	}
	w.totals.Checks[checkFollows]++
	switch e := c.entryWith(stamp); {
	case e == nil && rec.byDefault():
		w.fail("I91 commit", key, "a row is stored, and no entry has it: %v", rec)
	case e == nil:
	case e.Eager && rec.byDefault():
		w.fail("I91 commit", key, "entry %s is eager: %v", describePosition(e.at), rec)
	case !e.Eager && !e.atMajority():
		w.fail("I91 commit", key, "a row is stored while only the nodes %b have entry %s: %v", e.holders, describePosition(e.at), rec)
	}
}

// checkTrim is I92: when an entry first leaves a tail, a majority has its rows. It looks at some rows of the latest such entries.
func (c *logChecks) checkTrim(d *logDriver, head []byte) {
	const positionLen, mostRows = 32, 4
	w, h := c.w, c.of(d)
	r := codec.NewReader(head[len(head)-checksumLen-positionLen:], object.ErrCorrupt)
	base, from := wire.ReadPosition(&r), h.trimmed
	h.trimmed = max(from, base.Index)
	mayHaveLost := func(id object.NodeID) bool { return !w.nodeOf(id).up || w.nodeOf(id).life > 1 }
	if w.plan.has(featureLazy) && slices.ContainsFunc(d.group.Members, mayHaveLost) {
		return
	}
	left := mostRows
	for e := h.entries[base]; e != nil && e.at.Index > from && left > 0; e = h.entries[e.after] {
		if e.content == nil || len(e.content.Rows) == 0 {
			continue
		}
		left--
		row := &e.content.Rows[int(e.at.Index)%len(e.content.Rows)]
		key, holders := w.keyNamed(row.Ref.Name), 0
		if key < 0 { // the row of a database
			continue
		}
		for _, id := range d.group.Members {
			holders += int(b2u(w.nodeOf(id).holds(key, &object.RowKey{Sub: row.Sub}, row.Bytes)))
		}
		w.totals.Checks[checkTrimmed]++
		if holders < e.majority {
			w.fail("I92 trim", key, "node %d drops entry %s, and %d replicas have%s:\n%s",
				d.node.index, describePosition(e.at), holders, describeRows([]wire.Row{*row}), w.replicas(key))
		}
	}
}

// ran checks a replica after each run of its driver.
func (c *logChecks) ran(d *logDriver) {
	w, h := c.w, c.of(d)
	s := d.Status()
	h.ballot = max(h.ballot, s.Ballot.Counter)
	c.checkSize(d, &s)
	w.totals.Checks[checkComplete] += b2u(w.staysComplete())
	if s.Incomplete > 0 && w.staysComplete() {
		w.fail("I94 complete", -1, "node %d has an incomplete partition in log %d, and nothing has failed", d.node.index, d.name())
	}
}

// checkSize is I93. The leader appends nothing to a full tail, except the first entry of a ballot. A follower hears of the base with each frame.
func (c *logChecks) checkSize(d *logDriver, s *replog.Status) {
	const fullTails, overhead = 4, 96
	h := c.of(d)
	limit := fullTails*cmp.Or(c.w.plan.logs.limits.KeepBytes, 16<<20) + h.largest + overhead*int(1+h.ballot)
	c.w.totals.Checks[checkTail]++
	if s.TailBytes > limit {
		c.w.fail("I93 tail", -1, "the tail of log %d takes %d bytes at node %d, and the limit is %d", d.name(), s.TailBytes, d.node.index, limit)
	}
}

// staysComplete reports whether I94 holds now: without faults, no partition becomes incomplete. Only a dropped journal makes it so.
func (w *world) staysComplete() bool {
	faultless := w.plan.profile == ProfileCalm && !w.plan.has(featureAudits)
	return faultless && w.phase <= healing && !w.logs.strayed
}

// checkServed is a part of I12: with logs and without faults, no operation times out.
func (w *world) checkServed(rec *record) {
	if _, late := errors.AsType[*request.TimeoutError](rec.err); late && w.ring.Logs() && w.plan.profile == ProfileCalm {
		w.fail("I12 answers", rec.commands[0].key, "nothing is wrong, yet %v", rec)
	}
}

// mayStray reports whether an operation may store rows outside the log although nothing fails. That is a write at a local level in several
// datacenters, and a weak read of several replicas, which repairs them.
func (w *world) mayStray(rec *record) bool {
	level := rec.levels[b2u(rec.write)]
	if rec.write || level.Level.Local() {
		return level.Level.Local() && !w.ring.OneDatacenter()
	}
	need := w.replicasAsked(quorum.Choice{Level: level.Level}, false, rec.commands[0].key)
	return need > 1 && (level.Sloppy || need < w.majority(rec.commands[0].key))
}

// busyLog returns which log of the node still has work; "" if none has.
func (n *node) busyLog() string {
	for _, d := range n.logs {
		if s := d.Status(); s.Busy || s.Lost {
			return fmt.Sprintf("node %d, log %d is busy: %+v", n.index, d.name(), s)
		}
	}
	return ""
}

// settleLogs is I95: once the faults are over, rounds make every partition complete, every tail gets empty, and the usual primaries lead.
// As on a real node, only the partitions that ask for a round get one.
func (f *finale) settleLogs(since Time, then func()) {
	w, why := f.w, ""
	for _, n := range w.nodes {
		why = cmp.Or(why, n.busyLog())
		for _, d := range n.logs {
			s := d.Status()
			if primary := d.group.Members[0]; s.Incomplete > 0 || s.Leader != primary || s.Leads != (n.id == primary) {
				why = fmt.Sprintf("node %d, log %d of %s: %+v", n.index, d.name(), w.nodeName(primary), s)
			}
			for _, p := range d.group.Partitions {
				if slices.Contains(n.parts[p].OutOfSync(), n.id) {
					f.beginRound(p)
				}
			}
		}
	}
	switch {
	case why == "":
		w.totals.Checks[checkSettled] += b2u(w.ring.Logs())
		then()
	case w.now-since > maxQuiet:
		w.fail("I95 settled", -1, "after %d s without faults %s", maxQuiet/second, why)
	default:
		w.after(200*millisecond, nil, func() { f.settleLogs(since, then) })
	}
}

func (f *finale) beginRound(p ring.Partition) {
	for _, id := range f.w.ring.PreferenceList(p) {
		n := f.w.nodeWith(id)
		n.step(int(p), func(part *dynamo.Partition) { part.BeginRound(n.time()) })
	}
}

// damageLogs spoils a row of some logs of a node that has crashed, and some records of completeness. A log outlives one damaged replica at a time.
func (d *diskFaults) damageLogs(n *node) {
	var writes []object.Write
	for _, l := range n.logs {
		h := d.w.logs.of(l)
		if h.damaged != nil && h.damaged != n || d.r.chance(0.3) {
			continue
		}
		head := []byte{object.SpaceState, object.StateRegister, logMarker, byte(l.name() >> 8), byte(l.name())}
		if keys := n.keysUnder(head); len(keys) > 0 {
			h.damaged, h.healer = n, nil
			writes = append(writes, object.Write{Key: oneOf(d.r, keys...), Row: []byte(garbage)})
		}
	}
	for _, key := range n.keysUnder([]byte{object.SpaceState, object.StateRegister, completenessMarker}) {
		if d.r.chance(0.3) {
			writes = append(writes, object.Write{Key: key, Row: []byte(garbage)})
		}
	}
	d.store(n, writes)
}

// keysUnder returns the stored keys that begin with a prefix.
func (n *node) keysUnder(prefix []byte) (keys [][]byte) {
	err := n.store.Scan(prefix, append(slices.Clip(prefix), 0xff), func(key, _ []byte) bool {
		keys = append(keys, bytes.Clone(key))
		return true
	})
	if err != nil {
		panic(err)
	}
	return keys
}
