package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/clock/hlc"
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/replog"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// logSet drives the logs of which this node is a replica. It is empty unless the ring has logs.
//
// Any goroutine that has given a log an input may carry out its Ready: a link's reader, the waiter for the log's disk, or the sender, which
// does so for the partitions. The partitions' inputs wait until the sender runs, so all that are ready share a frame or a confirmation.
type logSet struct {
	node  *Node
	disks local.Disks
	all   []*logDriver
	of    []*logDriver  // by partition; nil for a partition without a log here
	wake  chan struct{} // capacity 1: a log is due

	following []atomic.Bool // by partition: a separate goroutine waits for its mutex, to take the news of the log

	visitor visitor
	sender  logWorker

	passAt  timing.Time // of passOverAgain
	passing atomic.Bool
}

// logDriver carries out what one log asks for. It is the log's replog.Host.
type logDriver struct {
	set *logSet
	log *replog.Log

	mu    sync.Mutex // held from Ready until its writes are stored and its messages are sent
	due   atomic.Bool
	timer atomic.Int64 // replog.Ready.Timer

	waiter  logWorker
	awaited []logBatch    // the waiter's memory
	durable atomic.Uint64 // the latest durable batch

	diskMu   sync.Mutex
	unsynced []logBatch    // that the waiter has yet to take
	stored   chan struct{} // capacity 1: unsynced has grown
}

type logBatch struct {
	number uint64
	commit object.Commit
}

// open reads the stored logs.
func (s *logSet) open(n *Node, o *Options) {
	*s = logSet{node: n, disks: o.Disks, wake: make(chan struct{}, 1)}
	if !o.Ring.Logs() {
		return
	}
	s.visitor.node, s.visitor.reading = n, make(chan struct{}, o.Sizes.ReadAheads)
	s.sender.work = s.send
	s.of = make([]*logDriver, len(n.partitions))
	s.following = make([]atomic.Bool, len(n.partitions))
	for _, g := range replog.GroupsOf(o.Ring, n.id) {
		d := &logDriver{set: s, stored: make(chan struct{}, 1)}
		d.waiter.work = d.awaitDisk
		var damage error
		d.log, damage = replog.Open(replog.Options{
			Group: g, Self: n.id, Inc: n.view.Inc, Epoch: o.Ring.Epoch(), Host: d, AcceptDataLoss: o.AcceptDataLoss,
		}, n.store)
		if damage != nil {
			n.log.Error("a log is damaged, and is fetched from the other replicas", "log", g.Partitions[0], "error", damage,
				"next", "all other replicas must be up. If the log is damaged on one of them too, restart this node once with --accept-data-loss")
		}
		s.all = append(s.all, d)
		for _, p := range g.Partitions {
			s.of[p] = d
		}
	}
}

// port returns a partition's end of its log; nil if it has none here.
func (s *logSet) port(partition int) *replog.Port {
	if partition >= len(s.of) || s.of[partition] == nil {
		return nil
	}
	return s.of[partition].log.Port(ring.Partition(partition))
}

// leadsLog is view.Options.LeadsLog.
func (n *Node) leadsLog(partition int) bool {
	if port := n.logs.port(partition); port != nil {
		return port.IsPrimary()
	}
	return n.view.Primary(n.partitions.firstSlot(partition)) == n.id
}

// Logs returns the state of the logs of which this node is a replica.
func (n *Node) Logs() (all []replog.Status) {
	for _, d := range n.logs.all {
		all = append(all, d.log.Status())
	}
	return all
}

// start starts the sender, and the waiters for the disk. They end with ctx.
func (s *logSet) start(ctx context.Context) {
	if len(s.all) == 0 {
		return
	}
	s.node.done.Go(func() { s.visitor.serve(ctx, &s.sender) })
	for _, d := range s.all {
		s.node.done.Go(func() { s.visitor.serve(ctx, &d.waiter) })
	}
}

// send is the work of the sender.
func (s *logSet) send(ctx context.Context, t *tour) bool {
	select {
	case <-ctx.Done():
		return false
	case <-s.wake:
	}
	runtime.Gosched() // the other connections that are ready join the frame
	s.runDue(t)
	return true
}

func (s *logSet) runDue(t *tour) {
	for _, d := range s.all {
		if d.due.Load() {
			d.run(t)
		}
	}
}

// tick wakes the logs whose timers are due, and relieves the workers that are in a slow visit.
func (s *logSet) tick(ctx context.Context, now timing.Time) {
	s.passOverAgain(now)
	s.visitor.watch(ctx, &s.sender, now)
	for _, d := range s.all {
		s.visitor.watch(ctx, &d.waiter, now)
		if at := timing.Time(d.timer.Load()); at <= now {
			d.Wake()
		} else {
			s.node.ticker.Need(at)
		}
	}
}

// passOverEvery is how often the operations that wait for an overdue peer look for another leader.
const passOverEvery = 20 * timing.Millisecond

// passOverAgain repeats Node.passOver. An operation may go to a stand-in although it is overdue, and another node may depose it later.
func (s *logSet) passOverAgain(now timing.Time) {
	n := s.node
	if now < s.passAt || len(s.all) == 0 || !n.lateness.AnyLate() {
		return
	}
	s.passAt = now + passOverEvery
	if !s.passing.CompareAndSwap(false, true) {
		return
	}
	n.done.Go(func() {
		defer s.passing.Store(false)
		for _, id := range n.view.Others() {
			if n.lateness.Overdue(id) {
				n.passOver(id)
			}
		}
	})
}

// peerDown lets the logs see at once that a peer is down.
func (s *logSet) peerDown() {
	for _, d := range s.all {
		d.log.PeersChanged()
	}
}

// receive hands the logs their messages, and returns the other messages, in place. If due is set, the caller must call runDue.
func (s *logSet) receive(from object.NodeID, ms []wire.Message) (others []wire.Message, due bool) {
	if len(s.all) == 0 {
		return ms, false
	}
	var at instant
	others = ms[:0]
	for _, m := range ms {
		number := int(m.Head().Partition)
		if !wire.IsOfLog(m) {
			others = append(others, m)
			continue
		}
		if at.present == 0 {
			at = readClocks(s.node.view)
		}
		if number < len(s.of) && s.of[number] != nil && s.observe(from, m, at) {
			s.of[number].log.Receive(at.now, from, m)
			s.of[number].due.Store(true)
		}
	}
	if at.present != 0 && s.node.busy.Self() { // the store may keep a batch waiting, and the link must go on
		poke(s.wake)
		return others, false
	}
	return others, at.present != 0
}

// observe takes in the clock of a message, and reports whether the message counts. A durable ceiling is then above its stamps.
func (s *logSet) observe(from object.NodeID, m wire.Message, at instant) bool {
	n, reading := s.node, m.Head().HLC
	err := n.clock.ObserveAt(reading, at.present)
	if err == nil && !n.clock.HasRoom(max(at.present, reading)) {
		err = n.clock.MakeRoom(hlc.Margin)
	}
	if _, drifts := errors.AsType[*hlc.DriftError](err); drifts {
		n.event(nil, &dynamo.Event{Kind: local.EventDrift, Peer: from, Err: err})
	}
	return err == nil
}

// run carries out all that the log asks for, and leaves the visits to a tour. It never waits for a sync.
func (d *logDriver) run(t *tour) {
	n := d.set.node
	d.mu.Lock()
	d.due.Store(false)
	now := n.Time()
	for more := true; more; {
		r := d.log.Ready(now)
		if more = len(r.Writes) > 0; more {
			d.store(now, r)
		}
		for _, e := range r.Messages {
			n.links.Send(e.To, e.Message)
		}
		t.partitions = append(t.partitions, r.Visit...)
		d.timer.Store(int64(r.Timer))
	}
	d.mu.Unlock()
	n.ticker.Need(timing.Time(d.timer.Load()))
}

func (d *logDriver) store(now timing.Time, r *replog.Ready) {
	n := d.set.node
	if took := workOfWrites(r.Writes).Time(); took > 0 { // all operations of the log wait for it
		large := n.busy.Grow(nil, &d.durable, took)
		large.Commit = took
		defer n.busy.End(large, r.Batch)
	}
	commit, err := n.store.Apply(r.Writes)
	if err != nil {
		commit, err = n.store.ApplyFreeing(r.Writes)
	}
	if err != nil {
		n.log.Debug("the store has refused a batch of a log", "error", err)
		d.log.Refused(now)
		return
	}
	if r.Sync {
		commit = commit.HardenApart()
	}
	d.diskMu.Lock()
	d.unsynced = append(d.unsynced, logBatch{number: r.Batch, commit: commit})
	d.diskMu.Unlock()
	poke(d.stored)
}

// awaitDisk is the work of the waiter. It tells the log which of its batches are durable.
func (d *logDriver) awaitDisk(ctx context.Context, t *tour) bool {
	select {
	case <-ctx.Done():
		return false
	case <-d.stored:
	}
	runtime.Gosched() // the batches of the other logs join the write
	d.diskMu.Lock()
	d.awaited, d.unsynced = d.unsynced, d.awaited[:0]
	d.diskMu.Unlock()
	for _, b := range d.awaited {
		if err := b.commit.Wait(); err != nil { // the node stops
			d.set.node.log.Error("what was written is not durable", "error", fmt.Errorf("log: %w", err))
			return false
		}
		d.log.Durable(b.number)
		d.durable.Store(b.number)
	}
	clear(d.awaited)
	d.run(t)
	return true
}

// Now implements replog.Host.
func (d *logDriver) Now() object.HLC { return d.set.node.clock.Read() }

// Peer implements replog.Host.
func (d *logDriver) Peer(id object.NodeID) local.Peer { return d.set.node.view.Peer(id) }

// Full implements replog.Host.
func (d *logDriver) Full(id object.NodeID) bool { return d.set.disks.Full(id) }

// Random implements replog.Host.
func (*logDriver) Random() uint64 { return rand.Uint64() }

// Wake implements replog.Host.
func (d *logDriver) Wake() {
	d.due.Store(true)
	poke(d.set.wake)
}
