package sim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/cluster/dynamo/register"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// feedLog compares the streams of the change feed with the clients' history. No record of an outbox decides which events are expected.
type feedLog struct {
	w       *world
	flushes map[outbox.ID]*record // by the stamp of each evaluation
	streams [][]resp.Value        // the entries that the final reads have shown
}

// change is one evaluation of one command that has changed its key.
type change struct {
	touch
	at outbox.ID
}

func idOf(s object.Stamp) outbox.ID { return outbox.ID{HLC: s.HLC, Node: s.Node} }

func (c change) name() string {
	return fmt.Sprintf("%x %x %x", c.command().token, uint64(c.at.HLC), uint64(c.at.Node))
}

// answered returns the change of which a client was told. REQUIRES: the operation has succeeded.
func (t touch) answered() change { return change{t, idOf(t.rec.results[t.i].stamp)} }

// writeKind is the way that a write has taken. The totals count the checks of I80 by kind.
type writeKind uint8

const (
	writePlain writeKind = iota
	writeFast
	writeTransaction
	writeBatched
	writeSpanning
	writeFlush
	writeSweep
	writeWeak
	writeKinds = iota
)

func (k writeKind) String() string {
	return [writeKinds]string{"plain", "fast path", "transactions", "batched", "several slots", "flushed keys", "expiry", "below QUORUM"}[k]
}

func (l *feedLog) kindOf(t touch) writeKind {
	switch rec, c := t.rec, t.command(); {
	case l.w.writeNeed(rec, c.key) < l.w.majority(c.key):
		return writeWeak
	case c.verb == verbFlush:
		return writeFlush
	case c.verb.sweeps():
		return writeSweep
	case rec.spans:
		return writeSpanning
	case rec.results[t.i].batched:
		return writeBatched
	case rec.results[t.i].fast:
		return writeFast
	case rec.atomic || rec.levels[1] == atLinear:
		return writeTransaction
	}
	return writePlain
}

// named returns the change that an event of a key stands for.
func (l *feedLog) named(name string, key object.KeyRef) []change {
	var token uint64
	var at outbox.ID
	_, err := fmt.Sscanf(name, "%x %x %x", &token, &at.HLC, &at.Node)
	if t, ok := l.w.byToken(token); ok && err == nil {
		if k := &l.w.plan.keys[t.command().key]; l.w.plan.covers(t) && k.db == key.DB && string(k.name) == string(key.Name) {
			return []change{{t, at}}
		}
	}
	l.w.fail("I81 phantom", -1, "no covered write has caused the event %q of %q in database %d", name, key.Name, key.DB)
	return nil
}

// flushed returns the changes of a flush in some slots.
func (l *feedLog) flushed(at outbox.ID, db uint8, first, last object.Slot) (changes []change) {
	w, rec := l.w, l.flushes[at]
	if rec == nil || db != 0 || w.partitionOf(first) != w.partitionOf(last) || w.partitionOf(first) != w.partitionOf(w.plan.keys[rec.commands[0].key].slot) {
		w.fail("I81 phantom", -1, "nobody has flushed the slots %d-%d of database %d at %v", first, last, db, at)
		return nil
	}
	for i, c := range rec.commands {
		if slot := w.plan.keys[c.key].slot; first <= slot && slot <= last {
			changes = append(changes, change{touch{rec, i}, at})
		}
	}
	return changes
}

// feedEntry has the fields of a stream's entry.
type feedEntry map[string]string

func (l *feedLog) changesOf(e feedEntry) []change {
	db, _ := strconv.ParseUint(e["db"], 10, 8)
	if e["event"] != "flush" {
		return l.named(e["event"], object.KeyRef{DB: uint8(db), Name: []byte(e["key"])})
	}
	var at outbox.ID
	var first, last object.Slot
	if _, err := fmt.Sscanf(e["slots"]+" "+e["stamp"], "%d-%d %16x%16x", &first, &last, &at.HLC, &at.Node); err != nil {
		l.w.fail("I81 phantom", -1, "the entry %v: %v", e, err)
		return nil
	}
	return l.flushed(at, uint8(db), first, last)
}

// check runs after the final reads.
func (l *feedLog) check() {
	if l == nil {
		return
	}
	w := l.w
	shown, latest := map[change]bool{}, make([]feedPosition, len(w.plan.keys))
	for stream, entries := range l.streams {
		prev := "0-0"
		for _, entry := range entries {
			e := feedEntry{}
			lines := strings.Split(string(entry.Elems[1].AppendTo(nil, 2)), "\r\n") // no field has a line break
			for field := range slices.Chunk(lines[1:len(lines)-1], 4) {
				e[field[1]] = field[3]
			}
			if e["prev"] != prev {
				w.fail("I85 chain", -1, "the entry %s of stream %d follows %s: %v", entry.Elems[0].Str, stream, prev, e)
			}
			prev = entry.Elems[0].Str
			for _, c := range l.changesOf(e) {
				l.checkCause(c)
				l.checkOrder(&latest[c.command().key], feedPosition{stream, c, e["stamp"]})
				w.totals.effects[repeatedEvents] += b2u(shown[c])
				shown[c] = true
			}
		}
	}
	for key := range w.keys {
		for _, t := range w.keys[key].touched {
			l.checkShown(t, shown)
		}
	}
}

// checkCause is I81: an event is of no refused write, and of no evaluation that was aborted or discarded. The exceptions are those of I8 and I42.
func (l *feedLog) checkCause(c change) {
	w, rec, key := l.w, c.rec, c.command().key
	switch {
	case rec.outcome == refused && !rec.renewed:
		w.fail("I81 phantom", key, "the feed has an event of a refused write: %v", rec)
	case rec.renewed, !l.synced(c.command()):
	case rec.outcome == succeeded && (c != c.answered() || !rec.results[c.i].applied):
		w.fail("I81 phantom", key, "the feed has an event of the evaluation at %v, which was discarded: %v", c.at, rec)
	}
}

// synced reports whether an acknowledged write outlives a power cut. A sweep runs at QUORUM, whatever its key is.
func (l *feedLog) synced(c *command) bool {
	g := l.w.plan.groupOf(c.key)
	return !l.w.plan.has(featureLazy) || g != nil && g.linear() && !c.verb.sweeps()
}

// feedPosition describes the latest event of a key.
type feedPosition struct {
	stream int
	change
	stamp string // the entry's field
}

// checkOrder is I82: without faults, the events of a key are in one stream. Their writes and their stamps ascend strictly, so none is repeated.
// Hiccups change nothing about that on a strict key.
func (l *feedLog) checkOrder(last *feedPosition, next feedPosition) {
	if p := l.w.plan; p.profile != ProfileCalm && (!p.onlyHiccups || !p.isStrict(next.rec)) {
		return
	}
	l.w.totals.Checks[checkFeedOrder]++
	if last.rec != nil && (next.stream != last.stream || next.at.HLC <= last.at.HLC || next.stamp <= last.stamp) {
		l.w.fail("I82 sequence", next.command().key, "the event %v of %v follows the event %v of %v", next.stamp, next.rec, last.stamp, last.rec)
	}
	*last = next
}

// checkShown is I80: an acknowledged write is in the feed, unless as many outboxes were lost as its level has promised copies.
func (l *feedLog) checkShown(t touch, shown map[change]bool) {
	w, rec, c := l.w, t.rec, t.command()
	if c.verb.reads() || !w.plan.covers(t) {
		return
	}
	w.totals.Checks[checkPhantom] += b2u(rec.outcome == refused || len(rec.evaluations) > 1)
	if rec.outcome != succeeded || !rec.results[t.i].applied || !l.synced(c) {
		return
	}
	kind, copies := l.kindOf(t), quorum.Majority(rec.replicas)
	if kind == writeWeak {
		copies = 1
	}
	if kind == writeWeak && w.nodes[rec.node].dropped { // it may have taken the write before it heard of its removal
		return
	}
	if earlier, _ := slices.BinarySearch(w.lostOutboxes, rec.invoked); len(w.lostOutboxes)-earlier >= copies {
		w.totals.effects[excusedEvents] += b2u(kind != writeWeak && !shown[t.answered()])
		return
	}
	w.totals.Checks[checkFed]++
	w.totals.fed[kind]++
	if !shown[t.answered()] {
		w.fail("I80 fed", c.key, "the feed lacks an acknowledged write (%v): %v", kind, rec)
	}
}

// checkVisible is I83: without faults, a delivery begins only when every majority of a key's replicas knows of the write.
func (l *feedLog) checkVisible(records []outbox.Record) {
	if l.w.plan.profile != ProfileCalm {
		return
	}
	for _, r := range records {
		events, _ := outbox.ParseEvents(nil, r.Payload) // the sink reports the error
		for _, e := range events {
			if first, last, flush := e.Flushed(); flush {
				l.checkSpread(l.flushed(r.ID, e.Key.DB, first, last))
			} else {
				l.checkSpread(l.named(string(e.Name), e.Key))
			}
		}
	}
}

func (l *feedLog) checkSpread(changes []change) {
	w := l.w
	for _, c := range changes {
		key, holders := c.command().key, 0
		if c.command().verb.sweeps() { // its tombstone has the time of the expiry
			continue
		}
		for _, n := range w.replicasOf(key) {
			holders += int(b2u(n.hasReached(key, c.at.HLC) || n.hasEntry(key, c.at)))
		}
		w.totals.Checks[checkEarly]++
		if holders < w.majority(key) && !w.alone { // a standalone node keeps no tombstones
			w.fail("I83 early", key, "the event of %v is delivered while %d replicas have the write:\n%s", c.rec, holders, w.replicas(key))
		}
	}
}

// hasReached reports whether the node has stored or purged a write of a key that is at least so late.
func (n *node) hasReached(key int, at object.HLC) bool {
	k := n.keyState(key)
	return max(k.Latest().HLC, k.Database.HLC, k.Forgotten) >= at
}

// hasEntry reports whether a register of the node has the transaction of a write. A read that meets the entry waits for its rows.
func (n *node) hasEntry(key int, at outbox.ID) bool {
	first := n.w.partitionOf(n.w.plan.keys[key].slot) * n.w.ring.SlotsPerPartition()
	a, err := register.Load(n.store, object.Slot(first), 0)
	return err == nil && a != nil && slices.ContainsFunc(a.Entries(), func(e *wire.Entry) bool {
		return e.Stamp.Node == at.Node && at.HLC <= e.Last && slices.ContainsFunc(e.Keys, func(k object.KeyRef) bool { return n.w.keyNamed(k.Name) == key })
	})
}

func (w *world) newFeedLog() *feedLog {
	if !w.plan.has(featureFeed) {
		return nil
	}
	return &feedLog{w: w, flushes: map[outbox.ID]*record{}, streams: make([][]resp.Value, w.plan.feed.settings.Streams)}
}
