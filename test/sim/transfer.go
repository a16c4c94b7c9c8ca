package sim

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/transfer"
	"github.com/rondokv/rondo/cluster/maintain/bulkload"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/epoch"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/rows/journal"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/cluster/wire/audit"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/backoff"
)

// transferState is what the driver knows of one partition's copy or clearing.
type transferState struct {
	role   transfer.Role
	done   bool
	armed  bool
	syncs  bool
	audits bool // a step of the auditor is scheduled
	purges bool // a BeginPurge is scheduled
	moved  bool // the transfer had moved rows at the previous look

	loading *loading // nil until the node loads or sends the partition
}

// watchTransfer looks after a step what there is to be moved, and lets Move be called at the run's pace.
func (n *node) watchTransfer(p int) {
	if p >= len(n.transfers) || p >= len(n.parts) {
		return
	}
	w, t, s := n.w, &n.transfers[p], n.parts[p].Transfer()
	if t.role != s.Role || t.done != s.Done {
		was := *t
		t.role, t.done = s.Role, s.Done
		w.trace.line(w.now, n.index, onRole, [3]uint64{uint64(p), uint64(s.Role), b2u(s.Done)}, func() string { return s.Role.String() })
		switch {
		case s.Role == transfer.Copy && s.Done:
			w.totals.Copies++
			w.copiedPart(n, p)
		case s.Role == transfer.Copy && (was.role != s.Role || was.done):
			w.beginsToCopy(n, p)
		case s.Role == transfer.Clear && w.phase == chaos && w.plan.dwellsOnMoves() && w.orders.chance(0.7):
			w.mumble(n, second) // not all that it hands over arrives
		case was.role == transfer.Clear && s.Role == transfer.None && was.moved:
			w.totals.Clears++
		}
		n.noteProgress()
	}
	t.moved = s.Rows > 0
	n.schedulePurge(p)
	if s.Loads {
		t.loadingOf(n, p).schedule()
	}
	w.audits.watch(n, p)
	if s.Unsynced && !t.syncs {
		t.syncs = true
		w.after(10*microsecond+w.disk.around(w.plan.syncMean), n, func() {
			n.transfers[p].syncs = false
			n.flushDisk()
			n.step(p, func(part *dynamo.Partition) { part.Synced(n.time()) })
		})
	}
	if !canMove(s) || t.armed {
		return
	}
	t.armed = true
	in := 10*microsecond + w.disk.around(w.plan.rings.pace)
	if w.phase == chaos {
		in = max(in, n.dawdles-w.now)
	}
	w.after(in, n, func() {
		n.transfers[p].armed = false
		s := n.parts[p].Transfer()
		if !canMove(s) {
			return
		}
		w.trace.line(w.now, n.index, onMove, [3]uint64{uint64(p), uint64(s.Role), s.Rows}, nil)
		w.totals.Moves++
		w.checkHandedOver(n, s)
		n.forgetting = s.Role == transfer.Purge
		leftover := n.parts[p].DatabaseRow(0).Leftover
		n.step(p, func(part *dynamo.Partition) { part.Move(n.time()) })
		if n.forgetting && leftover {
			n.checkPurged(p)
		}
		n.forgetting = false
		n.moving(p)
	})
}

// canMove reports whether Move has something to do.
func canMove(s transfer.Status) bool {
	return s.Role != transfer.None && !s.Done && !s.Busy
}

// moving lets those crash that were aimed at.
func (n *node) moving(p int) {
	switch n.transfers[p].role {
	case transfer.Copy:
		n.w.moment(momentCopy, n)
	case transfer.Clear:
		n.w.moment(momentClear, n)
	}
}

// noteProgress tells the machine how far this node is, as far as all its partitions work by one document.
func (n *node) noteProgress() {
	d := n.target
	if n.machine == nil || d == nil || n.switching {
		return
	}
	pr := epoch.Progress{Epoch: d.Epoch, Copied: n.progress.Copied, Empty: n.progress.Empty}
	owned, copied, empty := false, d.Stage == ring.Copying, n.outbox.Empty()
	r := n.w.ringOf(d)
	for p, part := range n.parts {
		s := part.Transfer()
		owned = owned || r.Owns(ring.Partition(p), ring.NodeID(n.id))
		copied = copied && (s.Role != transfer.Copy || s.Done)
		if s.Role == transfer.Copy {
			if s.Done {
				pr.PartitionsDone++
			} else {
				pr.PartitionsLeft++
			}
		}
		empty = empty && s.Role != transfer.Clear && len(part.Hinted()) == 0 && !part.Busy()
	}
	if copied && d.Loading && pr.PartitionsDone > 0 && pr.Copied != d.Epoch {
		_ = n.store.Sync() // the store is open
	}
	if copied {
		pr.Copied = d.Epoch
		n.w.copied(n, d)
	}
	if empty && !owned && d.Stage == ring.Stable {
		pr.Empty = d.Epoch
	}
	if pr == n.progress || n.quietUntil > n.w.now && n.w.phase == chaos {
		return
	}
	news := pr.Copied != n.progress.Copied && pr.PartitionsDone > 0
	n.progress = pr
	n.conduct(func(m *epoch.Machine) { m.Progress(n.now(), pr) })
	if news {
		n.w.moment(momentCopied, n)
	}
}

// emptied reports whether the node has said that it has nothing left, by the document that it works by.
func (n *node) emptied() bool {
	return n.target != nil && n.progress.Empty != 0 && n.progress.Empty == n.target.Epoch
}

// loading drives one partition's loads during one life of a node. It implements bulkload.Target and bulkload.Origin.
type loading struct {
	object.Rows
	n    *node
	part int
	r    rng

	loader     *bulkload.Loader
	epoch      ring.Epoch // of the loader
	turn       int        // counts the questions and their ends
	busy       bool
	rest       Time // before the next question, after pages that could not be taken
	sources    map[*node]*bulkload.Source
	emptyBelow object.Slot // during an answer: the slots from the last snapshot up to this slot have no rows
}

func (t *transferState) loadingOf(n *node, part int) *loading {
	if t.loading == nil {
		r := n.w.plan.rng("load", n.index, int(n.life), part)
		t.loading = &loading{Rows: n.store, n: n, part: part, r: r, sources: map[*node]*bulkload.Source{}}
	}
	return t.loading
}

func (l *loading) Step(fn func(*dynamo.Loading, timing.Time) error) (err error) {
	l.n.step(l.part, func(part *dynamo.Partition) { err = fn(&part.Load, l.n.time()) })
	return err
}

func (l *loading) NewTable() (object.Table, error) { return l.n.store.NewTable() }
func (l *loading) Counting() bool                  { return l.n.stocks[l.part].inventory.Counting() }
func (l *loading) Observe(at object.HLC) error     { return l.n.Observe(at) }
func (l *loading) Alive(id object.NodeID) bool     { return l.n.Alive(id) }
func (l *loading) Random() uint64                  { return l.r.Uint64() }
func (*loading) Yield()                            {}

func (l *loading) Offer(epoch ring.Epoch, rows, bytes int) (transfer.LoadOffer, error) {
	return l.n.parts[l.part].Load.Offer(epoch, rows, bytes)
}

// Snapshot is called for every slot of the partition in turn, and nearly all are empty.
func (l *loading) Snapshot(slot object.Slot) object.Snapshot {
	if slot >= l.emptyBelow {
		l.emptyBelow = object.SlotCount
		_ = l.n.store.Scan(object.AppendSlotKey(nil, uint16(slot)), object.AppendSlotKey(nil, object.SlotCount), func(key, _ []byte) bool { // the store is open
			l.emptyBelow = object.Slot(binary.BigEndian.Uint16(key[1:]))
			return false
		})
	}
	if slot < l.emptyBelow {
		return emptySnapshot{}
	}
	return l.n.store.SnapshotSlot(slot)
}

type emptySnapshot struct{}

func (emptySnapshot) Scan(_, _ []byte, _ func(key, row []byte) bool) error { return nil }
func (emptySnapshot) Close() error                                         { return nil }

// A real node rests so long after failures. Each attempt stores a batch, so without a rest a lasting failure would keep virtual time
// nearly still.
const firstLoadRest, longestLoadRest = 20 * millisecond, 2560 * millisecond

// schedule lets the next question be asked at the run's pace.
func (l *loading) schedule() {
	if !l.busy {
		l.busy = true
		l.n.w.after(l.rest+10*microsecond+l.r.around(l.n.w.plan.rings.pace), l.n, l.ask)
	}
}

func (l *loading) ask() {
	n, w := l.n, l.n.w
	if l.loader == nil || l.epoch != n.works[l.part] {
		limits := bulkload.Limits{MinTable: oneOf(l.r, 1, 300, 1<<20), MaxTable: oneOf(l.r, 1, 1, 1000), Batch: oneOf(l.r, 1, 1<<20)}
		loader, err := bulkload.Begin(l, n.id, limits)
		l.loader, l.epoch = loader, n.works[l.part]
		if err != nil {
			l.end(err)
			return
		}
	}
	id, q := l.loader.Question(oneOf(l.r, 1, 1, 200, 2000))
	source, turn, life := w.nodeOf(id), l.turn, n.life
	var had loadState
	reply := func(page []byte) {
		if n.life == life && l.turn == turn {
			l.take(page, had)
		}
	}
	w.after(100*millisecond+20*(w.plan.netMean+w.plan.syncMean), n, func() { reply(nil) })
	l.carry(source, func() {
		if l.part < len(source.parts) {
			had = loadCheck{source, l.part}.state()
			source.transfers[l.part].loadingOf(source, l.part).answer(n, &q, reply)
		}
	})
}

// carry runs arrive on another node, unless the message is lost.
func (l *loading) carry(to *node, arrive func()) {
	w := l.n.w
	lost := w.phase == chaos && (w.link(l.n, to).cuts > 0 || l.r.chance(w.loss()))
	if to.up && !to.guard.oldDisk && !lost {
		w.after(w.plan.netMin+l.r.around(w.plan.netMean), to, arrive)
	}
}

// answer replies with a page once it is durable, or with nil.
func (l *loading) answer(asker *node, q *bulkload.Question, reply func([]byte)) {
	n := l.n
	if l.sources[asker] == nil {
		l.sources[asker] = new(bulkload.Source)
	}
	l.emptyBelow = 0
	page, err := l.sources[asker].Answer(l, q)
	l.check(err)
	batch := n.parts[l.part].Applied()
	var send func()
	send = func() {
		if n.durable[l.part] < batch {
			n.w.after(100*microsecond+n.w.plan.syncMean, n, send)
		} else {
			l.carry(asker, func() { reply(page) })
		}
	}
	n.w.after(Time(b2u(err != nil))*5*millisecond, n, send)
}

func (l *loading) check(err error) {
	if errors.Is(err, bulkload.ErrMalformed) || errors.Is(err, object.ErrCorrupt) {
		l.n.w.fail("I12 answers", -1, "node %d, in a load: %v", l.n.index, err)
	}
}

var errLoadInterrupted = errors.New("sim: the load is interrupted")

func (l *loading) take(page []byte, source loadState) {
	if page == nil {
		l.end(l.loader.Unanswered())
		return
	}
	err := l.loader.Take(page)
	l.check(err)
	if err == nil {
		loadCheck{l.n, l.part}.checkAdopted(source)
		l.rest = 0
	} else {
		l.rest = backoff.Doubling[timing.Time]{First: firstLoadRest, Longest: longestLoadRest}.Next(l.rest)
	}
	if l.n.w.phase == chaos && l.r.chance(0.1) {
		err = errLoadInterrupted
	}
	l.end(err)
	l.n.moving(l.part)
}

// end ends a question, and after an error the attempt.
func (l *loading) end(err error) {
	if l.loader != nil && (err != nil || l.loader.Done()) {
		l.loader.Close()
		l.loader = nil
	}
	l.turn++
	l.busy = false
	l.n.watchTransfer(l.part)
}

// loadCheck checks a partition that a node has loaded. Until the load ends, its rows need not fit each other or their counts.
type loadCheck struct {
	n    *node
	part int
}

func (c loadCheck) slot(part int) uint16 { return uint16(part * c.n.w.ring.SlotsPerPartition()) }

// unfinished reports whether the store has the position of an incomplete load.
func (c loadCheck) unfinished() bool { return len(c.position()) > 8 }

func (c loadCheck) position() []byte {
	row, _ := c.n.store.Get(nil, binary.BigEndian.AppendUint16([]byte{object.SpaceState, 'l'}, c.slot(c.part)))
	return row
}

// checkBegin is part of I58: a load begins only in an empty partition.
func (c loadCheck) checkBegin() {
	if !c.unfinished() {
		return
	}
	_ = c.n.store.Scan(object.AppendSlotKey(nil, c.slot(c.part)), object.AppendSlotKey(nil, c.slot(c.part+1)), func(key, _ []byte) bool { // the store is open
		c.n.w.fail("I58 loading", -1, "node %d begins to load over its row %q", c.n.index, key)
		return false
	})
}

// sends is part of I58. It says when a node may compare its rows or its journal.
func (c loadCheck) sends(m wire.Message) {
	q, compares := m.(*wire.Compare)
	if !compares {
		return
	}
	n, r, p, id := c.n, c.n.w.rings[q.Epoch], ring.Partition(c.part), ring.NodeID(c.n.id)
	isNew := slices.Contains(r.Copiers(p), id) && !slices.Contains(r.PreferenceList(p), id)
	switch {
	case c.unfinished():
		n.w.fail("I58 loading", -1, "node %d compares the rows of an unfinished load", n.index)
	case len(r.Loaders(p)) > 0 && r.Owns(p, id) && !ofOneKey(q.Body):
		n.w.fail("I58 loading", -1, "node %d repairs a partition that is being loaded", n.index)
	case isNew && journal.IsQuestion(q.Body) && !bytes.Equal(c.position(), binary.BigEndian.AppendUint64(nil, q.Epoch-1)):
		n.w.fail("I58 loading", -1, "node %d copies only changes, but has not loaded the partition", n.index)
	}
}

// ofOneKey reports whether a question is about the elements of one key. That is the sync of a key for an operation, which purges nothing and
// leaves the journal complete. An audit begins with a question about more.
func ofOneKey(body []byte) bool {
	q, err := audit.ParseQuestion(body)
	n := object.KeyRowLen(q.From)
	return err == nil && n > 0 && bytes.HasPrefix(q.End(), q.From[:n])
}

// loadState is what a new owner must take over from each source.
type loadState struct {
	database  object.Stamp
	unaudited bool
}

func (c loadCheck) state() loadState {
	part := c.n.parts[c.part]
	return loadState{part.DatabaseTombstone(0), part.Audit.Status().Unaudited}
}

func (c loadCheck) audited() bool {
	row, _ := c.n.store.Get(nil, object.AppendSideKey(nil, object.SpaceJournal, object.Slot(c.slot(c.part))))
	record, _ := audit.ParseRecord(row) // a missing record is unaudited
	return record.Audited
}

// checkAdopted is part of I57.
func (c loadCheck) checkAdopted(source loadState) {
	if own := c.state().database; own.Before(source.database) || source.unaudited && c.audited() {
		c.n.w.fail("I57 loaded", -1, "node %d is flushed at %v, audited %t, and its source has %+v", c.n.index, own, c.audited(), source)
	}
}

// singly adds a deletion of each row to a batch that deletes the whole partition.
func (c loadCheck) singly(writes []object.Write) []object.Write {
	all := writes[:len(writes):len(writes)]
	for _, w := range writes {
		if w.End != nil && bytes.Equal(w.Key, object.AppendSlotKey(nil, c.slot(c.part))) {
			_ = c.n.store.Scan(w.Key, w.End, func(key, _ []byte) bool { // the store is open
				all = append(all, object.Write{Key: bytes.Clone(key)})
				return true
			})
		}
	}
	return all
}

// check runs when a load has ended.
func (c loadCheck) check() {
	n, w := c.n, c.n.w
	for key := range w.plan.keys {
		if w.partitionOf(w.plan.keys[key].slot) == c.part {
			n.checkIndex(key)
			c.checkElements(key)
		}
	}
	n.stocks[c.part].batches = stockChecks - 1
	n.stocks[c.part].check()
	c.checkRows()
}

// checkElements is part of I57: no loaded element is later than the summary in its key row.
func (c loadCheck) checkElements(key int) {
	k := c.n.keyState(key)
	for _, e := range k.Elements {
		if !k.Uncounted() && object.MaxOf(object.MaxOf(k.Database, k.Row.Tombstone), k.Row.LatestElement()).Before(e.Row.Stamp) && !e.Row.Tombstone && e.Row.Key == nil {
			c.n.w.fail("I57 loaded", key, "node %d has loaded element %q, which its key row does not count", c.n.index, e.Sub)
		}
	}
}

// checkRows is part of I57: no loaded row has Own, recent rows have journal entries, and each journal entry names the stored version of a row.
func (c loadCheck) checkRows() {
	n, w := c.n, c.n.w
	entries := journal.Writer{Keys: journal.Of(object.Slot(c.slot(c.part))), Hasher: journal.NewHasher(journal.Secret(w.secret))}
	entries.Window = cmp.Or(w.plan.limits.DeadWindow, 17)
	stored := map[uint64]bool{}
	err := rows.Scan(n.store, object.AppendSlotKey(nil, c.slot(c.part)), object.AppendSlotKey(nil, c.slot(c.part+1)), func(key, row []byte) bool {
		v, err := entries.StoredVersion(key, row, object.Stamp{})
		stored[v.Hash] = true
		if v.Latest > w.journals.purged[c.part] && len(key) > object.ScanKeyLen && c.audited() {
			if entry, _ := n.store.Get(nil, entries.Change(nil, key, v.Hash, v.Latest).Key); entry == nil {
				w.fail("I57 loaded", -1, "node %d has loaded the recent row %q without a journal entry", n.index, key)
			}
		}
		var r object.KeyRow
		if err != nil || len(key) > object.ScanKeyLen && r.DecodeRow(row) == nil && !r.Own.IsZero() {
			w.fail("I57 loaded", -1, "node %d has loaded row %q with Own %v: %v", n.index, key, r.Own, err)
		}
		return true
	})
	section := entries.Span(journal.Changes)
	err = errors.Join(err, n.store.Scan(section.Lo, section.Hi, func(key, hash []byte) bool {
		if row := journal.RowKey(key); len(row) > object.ScanKeyLen && !stored[binary.BigEndian.Uint64(hash)] {
			w.fail("I57 loaded", -1, "node %d has a journal entry for a version of %q that it has not loaded", n.index, row)
		}
		return true
	}))
	if err != nil {
		panic(err)
	}
}
