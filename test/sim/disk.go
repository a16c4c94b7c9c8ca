package sim

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/datatype/object"
)

// disk is a node's log: batches become durable in their order, several with one sync.
type disk struct {
	batches   []batch // not durable yet
	syncing   int     // how many of them the sync under way covers; 0: none is
	syncTimes [2]Time // how long the last two syncs took, or the one under way takes
	durable   []uint64
	flushedAt Time // when a lazy disk was last synced
	waiting   []durableWait
	slowUntil Time
	fullUntil Time
	fullShare float64
	short     [2]Time // from when until when only the reserve is left
	damaged   []damagedRegister
	voting    bool // the running step has received a decisive Accept
}

type batch struct {
	part   int // -1: the batch is of a relay
	number uint64
	commit object.Commit
	sync   bool  // Ready.Sync
	waiter *task // is woken when the batch is durable; may be nil

	vote      bool           // its step has received a decisive Accept
	tentative []object.Write // rows that the spy has not seen yet
}

// durableWait is an answer that waits for some batches.
type durableWait struct {
	batches []batch
	then    func()
}

func (d *disk) forget() {
	d.batches, d.syncing, d.waiting = nil, 0, nil
}

// full reports whether the store refuses a batch now.
func (n *node) full() bool {
	return n.fullUntil > n.w.now && n.w.phase == chaos && n.w.disk.chance(n.fullShare)
}

func (n *node) apply(b batch, r *dynamo.Ready) {
	w, p, number, writes := n.w, b.part, b.number, r.Writes
	if w.plan.has(featureDeferred) {
		writes = asKeyRows(writes)
	}
	w.totals.Batches++
	var crcs uint64
	for i := range writes {
		crcs = crcs*31 + uint64(len(writes[i].Key))<<32 + uint64(len(writes[i].Row))
		if row := writes[i].Row; len(row) >= 4 {
			crcs += uint64(row[len(row)-1])<<24 | uint64(row[len(row)-2])<<16 | uint64(row[len(row)-3])<<8 | uint64(row[len(row)-4])
		}
	}
	w.trace.line(w.now, n.index, onApply, [3]uint64{uint64(p), number, crcs}, func() string { return n.describeWrites(writes) })
	w.spy.inspect(n, &b, writes)
	loads := loadCheck{n, p}
	wasLoading := loads.unfinished()
	if !wasLoading {
		w.delivered(n, loads.singly(writes))
		n.checkCounts(r)
	}
	all := n.stocks[p].take(r.Change())
	apply := func() {
		var err error
		if b.commit, err = n.store.Apply(all); err != nil {
			panic(err)
		}
	}
	if n.forgetting {
		n.applyForgetting(writes, apply)
	} else {
		apply()
	}
	n.checkStrings(writes)
	if !wasLoading {
		loads.checkBegin()
		n.checkIndexes(writes)
		n.stocks[p].check()
	} else if !loads.unfinished() {
		loads.check()
	}
	n.batches = append(n.batches, b)
	n.sync()
}

// sync starts one unless one is under way.
func (n *node) sync() {
	if n.syncing > 0 || len(n.batches) == 0 {
		return
	}
	w := n.w
	n.syncing = len(n.batches)
	in := 10*microsecond + w.disk.around(w.plan.syncMean)
	if n.slowUntil > w.now && w.phase == chaos {
		in += w.disk.around(min(n.slowUntil-w.now, second))
	}
	n.syncTimes = [2]Time{n.syncTimes[1], in}
	w.after(in, n, n.synced)
}

func (n *node) synced() {
	w := n.w
	done := n.batches[:n.syncing]
	n.batches = n.batches[n.syncing:]
	n.syncing = 0
	w.spy.inspectKept(n, done)
	for _, b := range slices.Backward(done) {
		if w.plan.has(featureLazy) && !b.sync && w.now < n.flushedAt+second {
			continue // the kernel has it, and a power cut may lose it
		}
		if err := b.commit.Wait(); err != nil {
			panic(err)
		}
		n.flushedAt = w.now
		break
	}
	w.trace.line(w.now, n.index, onSync, [3]uint64{uint64(len(done)), 0, 0}, nil)
	for p := range n.parts {
		latest := uint64(0)
		for i := range done {
			if done[i].part == p {
				latest = done[i].number
			}
		}
		if latest > 0 {
			n.durable[p] = latest
			taken := n.offer(p, func(f *dynamo.FastPath, part *dynamo.Partition) bool { return f.Durable(part, latest) })
			if !taken {
				n.step(p, func(part *dynamo.Partition) { part.Durable(n.time(), latest) })
			}
		}
	}
	for _, b := range done {
		if b.waiter != nil {
			b.waiter.wake(0)
		}
	}
	n.answerWaiting()
	n.sync()
}

// flushDisk syncs a lazy disk, as a real node does for a ring, a checkpoint and a repair.
func (n *node) flushDisk() {
	if !n.w.plan.has(featureLazy) {
		return
	}
	if err := n.store.Sync(); err != nil {
		panic(err)
	}
}

// whenDurable calls then as soon as some batches are durable.
func (d *disk) whenDurable(batches []batch, then func()) {
	if slices.ContainsFunc(batches, func(b batch) bool { return b.number > d.durable[b.part] }) {
		d.waiting = append(d.waiting, durableWait{batches, then})
		return
	}
	then()
}

// answerWaiting is called when more batches are durable.
func (d *disk) answerWaiting() {
	waiting := d.waiting
	d.waiting = nil
	for _, wait := range waiting {
		d.whenDurable(wait.batches, wait.then)
	}
}

func (n *node) describeWrites(writes []object.Write) (text string) {
	for i := range writes {
		text += n.describeWrite(&writes[i])
	}
	return text
}

func (n *node) describeWrite(wr *object.Write) string {
	key, hint := wr.Key, ""
	if object.IsSide(key) {
		return ""
	}
	if key[0] == object.SpaceOutbox && wr.End == nil {
		return " [" + n.w.describeRecord(key, wr.Row) + "]"
	}
	if key[0] == object.SpaceState {
		return " [mark " + describeRow(false, wr.Row) + "]"
	}
	if key[0] == object.SpaceHint {
		id, ok := object.ParseHintPrefix(key)
		if !ok {
			return " [?]"
		}
		hint, key = "hint for "+n.w.nodeName(id)+" ", key[object.HintPrefixLen:]
	}
	k, err := object.ParseRowKey(key)
	if err != nil {
		return " [" + err.Error() + "]"
	}
	return " [" + hint + string(k.Ref.Name) + subName(k.Sub) + " " + describeRow(len(k.Sub) > 0, wr.Row) + "]"
}
