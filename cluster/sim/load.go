package sim

import (
	"encoding/binary"
	"errors"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/bulkload"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
)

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

func (t *transfer) loadingOf(n *node, part int) *loading {
	if t.loading == nil {
		r := n.w.plan.rng("load", n.index, int(n.life), part)
		t.loading = &loading{Rows: n.store, n: n, part: part, r: r, sources: map[*node]*bulkload.Source{}}
	}
	return t.loading
}

func (l *loading) Step(fn func(*dynamo.Loading, dynamo.Time) error) (err error) {
	l.n.step(l.part, func(part *dynamo.Partition) { err = fn(&part.Load, l.n.time()) })
	return err
}

func (l *loading) NewTable() (object.Table, error) { return l.n.store.NewTable() }
func (l *loading) Counting() bool                  { return l.n.stocks[l.part].inventory.Counting() }
func (l *loading) Observe(at object.HLC) error     { return l.n.Observe(at) }
func (l *loading) Alive(id object.NodeID) bool     { return l.n.Alive(id) }
func (l *loading) Random() uint64                  { return l.r.Uint64() }
func (*loading) Yield()                            {}

func (l *loading) Offer(epoch ring.Epoch, rows, bytes int) (dynamo.LoadOffer, error) {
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
		l.rest = min(max(2*l.rest, firstLoadRest), longestLoadRest)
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
