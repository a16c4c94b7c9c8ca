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
}

// logDriver carries out what one log asks for. It is the log's replog.Host.
type logDriver struct {
	set *logSet
	log *replog.Log

	mu    sync.Mutex // held from Ready until its writes are stored and its messages are sent
	due   atomic.Bool
	timer atomic.Int64 // replog.Ready.Timer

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
	s.of = make([]*logDriver, len(n.partitions))
	for _, g := range replog.GroupsOf(o.Ring, n.id) {
		d := &logDriver{set: s, stored: make(chan struct{}, 1)}
		var damage error
		d.log, damage = replog.Open(replog.Options{
			Group: g, Self: n.id, Inc: n.view.Inc, Epoch: o.Ring.Epoch(), Host: d, AcceptDataLoss: o.AcceptDataLoss,
		}, n.store)
		if damage != nil {
			n.log.Error("a log is damaged, and is fetched from the other replicas", "log", g.Partitions[0], "error", damage)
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
	s.node.done.Go(func() { s.send(ctx) })
	for _, d := range s.all {
		s.node.done.Go(func() { d.awaitDisk(ctx) })
	}
}

func (s *logSet) send(ctx context.Context) {
	var scratch visitScratch
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.wake:
		}
		runtime.Gosched() // the other connections that are ready join the frame
		s.runDue(&scratch)
	}
}

func (s *logSet) runDue(scratch *visitScratch) {
	for _, d := range s.all {
		if d.due.Load() {
			d.run(scratch)
		}
	}
}

// tick wakes the logs whose timers are due.
func (s *logSet) tick(now timing.Time) {
	for _, d := range s.all {
		if at := timing.Time(d.timer.Load()); at <= now {
			d.Wake()
		} else {
			s.node.ticker.Need(at)
		}
	}
}

// receive hands the logs their messages, and returns the other messages, in place.
func (s *logSet) receive(from object.NodeID, ms []wire.Message) []wire.Message {
	if len(s.all) == 0 {
		return ms
	}
	var at instant
	others := ms[:0]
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
	if at.present != 0 {
		s.runDue(new(visitScratch))
	}
	return others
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

// visitScratch is the memory of one goroutine's runs.
type visitScratch struct {
	partitions []ring.Partition
	batches    []stored
}

// run carries out all that the log asks for. It never waits for a sync.
func (d *logDriver) run(scratch *visitScratch) {
	n := d.set.node
	d.mu.Lock()
	d.due.Store(false)
	now := n.Time()
	visits := scratch.partitions[:0]
	for more := true; more; {
		r := d.log.Ready(now)
		if more = len(r.Writes) > 0; more {
			d.store(now, r)
		}
		for _, e := range r.Messages {
			n.links.Send(e.To, e.Message)
		}
		visits = append(visits, r.Visit...)
		d.timer.Store(int64(r.Timer))
	}
	d.mu.Unlock()
	n.ticker.Need(timing.Time(d.timer.Load()))
	scratch.partitions = visits
	d.visit(now, scratch)
}

func (d *logDriver) store(now timing.Time, r *replog.Ready) {
	n := d.set.node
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

// awaitDisk tells the log which of its batches are durable.
func (d *logDriver) awaitDisk(ctx context.Context) {
	var scratch visitScratch
	var batches []logBatch
	for {
		select {
		case <-ctx.Done():
			return
		case <-d.stored:
		}
		runtime.Gosched() // the batches of the other logs join the write
		d.diskMu.Lock()
		batches, d.unsynced = d.unsynced, batches[:0]
		d.diskMu.Unlock()
		for _, b := range batches {
			if err := b.commit.Wait(); err != nil { // the node stops
				d.set.node.log.Error("what was written is not durable", "error", fmt.Errorf("log: %w", err))
				return
			}
			d.log.Durable(b.number)
		}
		clear(batches)
		d.run(&scratch)
	}
}

// visit lets the partitions take their news. A partition that is locked, or that may run a script, gets a goroutine of its own.
func (d *logDriver) visit(now timing.Time, scratch *visitScratch) {
	n, batches := d.set.node, scratch.batches[:0]
	for _, number := range scratch.partitions {
		p := &n.partitions[number]
		if p.mu.TryLock() {
			quick := !p.core.FollowRunsScript()
			if quick {
				batches = p.stepLocked(now, batches, p.core.Follow)
			}
			p.mu.Unlock()
			if quick {
				continue
			}
		}
		p.whenFree(&p.following, func() []stored { return p.stepLocked(n.Time(), nil, p.core.Follow) })
	}
	n.commitWaiters.hand(batches)
	clear(batches)
	scratch.batches = batches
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
