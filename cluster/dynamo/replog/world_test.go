package replog

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/memstore"
)

const (
	ms     = timing.Millisecond
	second = 1000 * ms

	partitions = 2
)

// world is the replicas of one log, with their disks, their partitions and the network, in virtual time. The model checks every step.
type world struct {
	t        *testing.T
	rand     *rand.Rand
	limits   Limits
	now      timing.Time
	clock    object.HLC
	replicas []*replica
	model    model

	flying []packet
	sent   int
	// loses reports whether the network loses a packet, and holds whether it delays the packet.
	loses, holds func(packet) bool
	traced       bool
}

type packet struct {
	from, to *replica
	wire.Message
}

// replica is one node. It is the Host of its log.
type replica struct {
	*Log       // nil while the node is down
	w          *world
	id         object.NodeID
	life       object.Incarnation
	verdicts   map[object.NodeID]local.Peer // in place of the truth
	partitions [partitions]partition

	due   bool
	timer timing.Time

	store   *memstore.Store
	history []event // all that the store has taken, in its order
	// The history is synced up to synced, and was reported as durable up to flushed. Only a power cut takes the events between them.
	synced, flushed int
	damaged         bool // at any time so far
	acceptsLoss     bool

	frozen, stalled, refuses, stuck bool // the process, the syncs, the log's batches, and the merges
	waiting                         []packet
}

// event is a batch of the log, the merge of an entry, or the repair of a partition.
type event struct {
	batch  uint64
	commit object.Commit
	sync   bool

	partition int
	merged    *record
	repaired  []*record // replaces the data, if since is set
	since     object.HLC
}

type partition struct {
	port    *Port
	visited bool
	view    View
	data    map[*record]bool
	since   object.HLC
	pending []*record // handed over, and not merged yet
	reads   []*read
}

// read is a confirmation.
type read struct {
	round uint64
	firm  *record // model.firm when it began

	ended, current, doubted bool
}

func newWorld(t *testing.T, replicas int, limits Limits, seed uint64) *world {
	w := &world{t: t, rand: rand.New(rand.NewPCG(seed, 0)), limits: limits, now: second, model: newModel(), loses: never, holds: never}
	for i := range replicas {
		w.replicas = append(w.replicas, &replica{w: w, id: object.NodeID(i + 1), store: memstore.New(), verdicts: map[object.NodeID]local.Peer{}})
	}
	for _, r := range w.replicas {
		r.start()
	}
	return w
}

func never(packet) bool { return false }

func (w *world) tracef(format string, args ...any) {
	w.t.Logf("%6d ms: %s", w.now/ms, fmt.Sprintf(format, args...))
}

func (r *replica) String() string { return string(rune('A' + r.id - 1)) }

func (r *replica) Now() object.HLC {
	r.w.clock++
	return r.w.clock
}

func (r *replica) Peer(id object.NodeID) local.Peer {
	if verdict, given := r.verdicts[id]; given {
		return verdict
	}
	return local.Peer{Alive: id == r.id || r.w.replicas[id-1].Log != nil}
}

func (*replica) Full(object.NodeID) bool { return false }
func (r *replica) Random() uint64        { return r.w.rand.Uint64() }
func (r *replica) Wake()                 { r.due = true }

func (r *replica) runs() bool { return r.Log != nil && !r.frozen }

// start opens the log and the partitions.
func (r *replica) start() {
	r.life++
	o := Options{Self: r.id, Inc: r.life, Host: r, Limits: r.w.limits, AcceptDataLoss: r.acceptsLoss}
	for _, member := range r.w.replicas {
		o.Members = append(o.Members, member.id)
	}
	for p := range ring.Partition(partitions) {
		o.Partitions = append(o.Partitions, p)
	}
	var damage error
	r.Log, damage = Open(o, r.store)
	if damage != nil && !r.damaged {
		r.w.fatalf("%v cannot read its own log: %v", r, damage)
	}
	for i := range r.partitions {
		r.partitions[i] = partition{port: r.Port(ring.Partition(i)), data: map[*record]bool{}}
	}
	for i := range r.history {
		r.replay(&r.history[i])
	}
	for i := range r.partitions {
		p := &r.partitions[i]
		p.port.SetComplete(false, p.since)
		r.visit(i)
	}
	r.due = true
}

func (r *replica) replay(e *event) {
	p := &r.partitions[e.partition]
	switch {
	case e.merged != nil:
		p.data[e.merged] = true
	case e.since != 0:
		clear(p.data)
		for _, rec := range e.repaired {
			p.data[rec] = true
		}
		p.since = e.since
	}
}

// stop ends the process, and keeps so many events.
func (r *replica) stop(keep int) {
	if r.w.traced {
		r.w.tracef("%v stops, and keeps %d of %d events", r, keep, len(r.history))
	}
	batches := 0
	for _, e := range r.history[r.synced:keep] {
		if e.commit != nil {
			batches++
		}
	}
	r.w.model.noteMerges(r, r.history[r.synced:keep], true) // a start syncs all that it finds
	r.store, r.history = r.store.Crash(batches), r.history[:keep]
	r.synced, r.flushed = keep, keep
	r.Log, r.waiting = nil, nil
}

// crash loses the batches that were not reported as durable.
func (r *replica) crash() { r.stop(r.kept()) }

func (r *replica) kept() int { return max(r.flushed, r.synced) }

// losePower loses the batches that were not synced.
func (r *replica) losePower() {
	r.w.model.powerCuts = true
	r.stop(r.synced)
}

// damage spoils a stored row of a node that is down, and reports whether it had a row.
func (r *replica) damage() bool {
	rows := r.rows()
	if len(rows) == 0 {
		return false
	}
	row := rows[r.w.rand.IntN(len(rows))]
	row.Row[r.w.rand.IntN(len(row.Row))] ^= 1
	r.overwrite(row)
	r.damaged = true
	return true
}

func (r *replica) overwrite(rows ...object.Write) {
	_, err := r.store.Apply(rows)
	r.w.must(cmp.Or(err, r.store.Sync()))
	r.w.model.noteMerges(r, r.history[r.synced:], true)
	r.synced = len(r.history)
}

func (r *replica) rows() (rows []object.Write) {
	r.w.must(r.store.Scan([]byte{0}, []byte{0xff}, func(key, row []byte) bool {
		rows = append(rows, object.Write{Key: slices.Clone(key), Row: slices.Clone(row)})
		return true
	}))
	return rows
}

func (w *world) must(err error) {
	if err != nil {
		w.t.Helper()
		w.t.Fatal(err)
	}
}

// run carries out Ready, as the node's driver does.
func (r *replica) run() {
	w := r.w
	r.due = false
	for more := true; more; {
		ready := r.Ready(w.now)
		more = len(ready.Writes) > 0
		switch {
		case more && r.refuses:
			r.Refused(w.now)
		case more:
			commit, err := r.store.Apply(ready.Writes)
			w.must(err)
			r.history = append(r.history, event{batch: ready.Batch, commit: commit, sync: ready.Sync})
		}
		for _, e := range ready.Messages {
			w.post(packet{from: r, to: w.replicas[e.To-1], Message: e.Message})
		}
		for _, p := range ready.Visit {
			r.partitions[p].visited = true
		}
		r.timer = ready.Timer
	}
	w.model.observe(r)
}

func (w *world) post(p packet) {
	w.sent++
	if !w.loses(p) {
		w.flying = append(w.flying, p)
	}
}

func (w *world) deliver(p packet) {
	switch {
	case p.to.Log == nil:
	case p.to.frozen:
		p.to.waiting = append(p.to.waiting, p)
	default:
		if w.traced {
			w.tracef("%v -> %v: %+v", p.from, p.to, p.Message)
		}
		w.model.observe(p.to)
		p.to.Receive(w.now, p.from.id, p.Message)
		p.to.due = true
		w.model.observe(p.to)
	}
}

func (r *replica) thaw() {
	r.w.flying = append(r.waiting, r.w.flying...)
	r.frozen, r.waiting = false, nil
}

// flush reports the next batch of the log as durable, if there is one. As under everysec, it syncs only if the log has asked for that.
func (r *replica) flush() bool {
	for at := r.flushed; at < len(r.history) && !r.stalled; at++ {
		e := &r.history[at]
		if e.commit == nil {
			continue
		}
		r.w.model.noteMerges(r, r.history[r.flushed:at], false)
		r.flushed, r.due = at+1, true
		if e.sync && r.synced <= at {
			r.w.must(e.commit.Wait())
			r.w.model.noteMerges(r, r.history[r.synced:at], true)
			r.synced = at + 1
		}
		r.Durable(e.batch)
		return true
	}
	return false
}

// visit lets a partition take its news.
func (r *replica) visit(number int) {
	p, m := &r.partitions[number], &r.w.model
	news, view := p.port.Take(nil)
	if view.Breaks != p.view.Breaks {
		p.pending = nil
	}
	p.view, p.visited = view, false
	for _, n := range news {
		if n.Round == 0 {
			p.pending = append(p.pending, m.handed(r, &n))
			continue
		}
		p.reads = slices.DeleteFunc(p.reads, func(rd *read) bool {
			if rd.round <= n.Round {
				rd.ended = true
				rd.current, rd.doubted = n.Current, n.Doubted
				m.checkRead(r, number, rd)
			}
			return rd.ended
		})
	}
	m.checkPartition(r, number)
}

// merge stores the rows of one of the entries that a partition has been handed.
func (r *replica) merge(number, place int) {
	p := &r.partitions[number]
	rec := p.pending[place]
	p.pending = slices.Delete(p.pending, place, place+1)
	r.record(event{partition: number, merged: rec})
	p.port.Merged(rec.Position)
}

func (r *replica) record(e event) {
	r.history = append(r.history, e)
	r.replay(&e)
}

// repair stands for the rounds that make a partition complete: its data becomes that of its log.
func (r *replica) repair(number int) {
	r.visit(number)
	p := &r.partitions[number]
	if p.view.Complete || p.view.Lost {
		return
	}
	e := event{partition: number, since: p.view.Breaks}
	for rec := r.w.model.end(r); rec != nil; rec = rec.parent {
		if rec.isOf(number) && (rec.Index <= r.tail.base.Index || p.data[rec]) {
			e.repaired = append(e.repaired, rec)
		}
	}
	r.record(e)
	p.port.SetComplete(false, p.since)
}

// append adds an entry under the ballot that the partition has last seen.
func (r *replica) append(number int, e wire.LogEntry) (*record, error) {
	p := &r.partitions[number]
	e.Time = r.Now()
	e.Data = fmt.Append(e.Data, e.Time)
	index, err := p.port.Append(p.view.Ballot, e)
	if err != nil {
		return nil, err
	}
	r.w.model.observe(r)
	return r.w.model.records[wire.Position{Ballot: p.view.Ballot, Index: index}], nil
}

// beginRead asks for a confirmation.
func (r *replica) beginRead(number int) *read {
	p := &r.partitions[number]
	rd := &read{round: p.port.Confirm(), firm: r.w.model.firm}
	p.reads = append(p.reads, rd)
	return rd
}

// work does all that a node can do at once, and reports whether there was anything.
func (r *replica) work() (worked bool) {
	for r.runs() && r.flush() {
	}
	if r.runs() && (r.due || r.timer <= r.w.now) {
		r.run()
		worked = true
	}
	for i := 0; i < partitions && r.runs(); i++ {
		p := &r.partitions[i]
		if p.visited {
			r.visit(i)
		}
		for len(p.pending) > 0 && !r.stuck {
			r.merge(i, 0)
			worked = true
		}
	}
	return worked
}

// settle lets all happen that takes no time.
func (w *world) settle() {
	for rounds, busy := 0, true; busy; rounds++ {
		if rounds > 10_000 {
			w.t.Fatal("the replicas never rest")
		}
		busy = false
		for _, r := range w.replicas {
			busy = r.work() || busy
		}
		packets := w.flying
		w.flying = nil
		for _, p := range packets {
			if w.holds(p) {
				w.flying = append(w.flying, p)
			} else {
				w.deliver(p)
				busy = true
			}
		}
	}
}

// await lets time pass until a condition holds, and reports whether it has come to hold within the limit.
func (w *world) await(limit timing.Time, condition func() bool) bool {
	end := w.now + limit
	for w.settle(); !condition(); w.settle() {
		if w.now >= end {
			return false
		}
		next := end
		for _, r := range w.replicas {
			if r.runs() {
				next = min(next, r.timer)
			}
		}
		w.now = next
	}
	return true
}

func (w *world) pass(d timing.Time) { w.await(d, func() bool { return false }) }

// heal ends all faults.
func (w *world) heal() {
	w.loses, w.holds = never, never
	for _, r := range w.replicas {
		r.restore()
	}
}

// restore ends the faults of a node.
func (r *replica) restore() {
	r.thaw()
	clear(r.verdicts)
	r.stalled, r.refuses = false, false
	r.stuck = false
	if r.Log == nil {
		r.start()
	}
}

// rests reports whether the usual primary leads, and all replicas have merged and dropped all its entries.
func (w *world) rests() bool {
	primary := w.replicas[0]
	return primary.leads() && !slices.ContainsFunc(w.replicas, func(r *replica) bool {
		s := r.Status()
		return s.Busy || s.Lost || r.tail.base != primary.tail.base
	})
}

// mustRecover heals all faults, and requires that the log comes to rest, stays silent, and still works.
func (w *world) mustRecover() {
	w.t.Helper()
	w.heal()
	for range 2 { // a message of the bad times may cause a last takeover
		if !w.await(w.limits.KeepFor+100*second, w.rests) {
			w.fatalf("the log does not come to rest")
		}
		w.pass(second)
	}
	sent := w.sent
	var events []int
	for _, r := range w.replicas {
		events = append(events, len(r.history))
	}
	w.pass(second)
	if w.sent != sent {
		w.fatalf("an idle log sends %d messages", w.sent-sent)
	}
	for i, r := range w.replicas {
		if rows := len(r.rows()); rows != 1 || len(r.history) != events[i] {
			w.fatalf("the idle replica %v has %d rows, and stores %d batches", r, rows, len(r.history)-events[i])
		}
		for number := range r.partitions {
			if len(r.partitions[number].reads) > 0 {
				w.fatalf("a confirmation of %v has never ended", r)
			}
			w.model.checkPartition(r, number)
		}
	}
	w.mustSpread(w.replicas[0].write(), w.replicas...)
	for _, r := range w.replicas {
		if rd := r.read(); !rd.current {
			w.fatalf("%v cannot confirm a read", r)
		}
	}
}

func (w *world) fatalf(format string, args ...any) {
	w.t.Helper()
	for _, r := range w.replicas {
		if r.Log != nil {
			w.t.Logf("%v: %+v, promised %v, merges %+v", r, r.Status(), r.promised, r.merges)
		}
	}
	w.t.Fatalf("at %d ms: %s", w.now/ms, fmt.Sprintf(format, args...))
}

// put appends an entry of the first partition, and lets all happen that takes no time.
func (r *replica) put(e wire.LogEntry) *record {
	r.w.t.Helper()
	rec, err := r.append(0, e)
	if err != nil {
		r.w.fatalf("%v cannot append: %v", r, err)
	}
	r.w.settle()
	return rec
}

func (r *replica) write() *record {
	r.w.t.Helper()
	return r.put(wire.LogEntry{})
}

// read begins a confirmation in the first partition, and lets all happen that takes no time.
func (r *replica) read() *read {
	rd := r.beginRead(0)
	r.w.settle()
	return rd
}

func (r *replica) has(rec *record) bool { return r.partitions[rec.entry.Partition].data[rec] }

func (w *world) mustSpread(rec *record, to ...*replica) {
	w.t.Helper()
	for _, r := range to {
		if !w.await(2*second, func() bool { return r.has(rec) }) {
			w.fatalf("%v has not merged %v", r, rec.Position)
		}
	}
}
