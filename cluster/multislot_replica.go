package cluster

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/operation/multislot"
	"github.com/rondokv/rondo/cluster/view"
	"github.com/rondokv/rondo/cluster/view/timekeeper"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// slotReplica answers the MultiReads and MultiSteps of this node and of its peers, one partition after the other. It implements
// multislot.Replica.
type slotReplica struct {
	multislot.Replicas
	partitions    partitionTable
	prefetcher    *prefetcher
	commitWaiters commitWaiters
	ceiling       *timekeeper.Raiser
	ticker        *view.Ticker
	// maxServing limits the peers' reads under way, and likewise their steps. Further requests are refused, and their senders go slot by slot.
	maxServing int32

	reading, stepping atomic.Int32 // the peers' requests under way
	idleReads         sync.Pool    // of *readScratch
	idleSteps         sync.Pool    // of *stepScratch
}

func newSlotReplica(ctx context.Context, n *Node, sizes Sizes) *slotReplica {
	r := &slotReplica{
		partitions: n.partitions, prefetcher: &n.prefetcher, commitWaiters: n.commitWaiters, ceiling: n.ceiling, ticker: n.ticker,
		maxServing: int32(sizes.PeerRequests),
	}
	r.Replicas = multislot.Replicas{View: n.view, Links: n.links, Local: r, Workers: multislot.NewPool(ctx, &n.done)}
	return r
}

type readScratch struct {
	reader   dynamo.SlotReader
	upcoming Upcoming
	states   []byte
	visits   []stored // by slot: its partition's latest batch, without its commit
}

// serveRead answers a peer on another goroutine, since the link must not wait for a partition in a long step.
func (r *slotReplica) serveRead(from object.NodeID, m *wire.MultiRead) {
	answer := func(status wire.Status, slots []wire.SlotReply) {
		h := r.View.Header(m.ID)
		h.Asker = m.Asker
		r.Links.Send(from, &wire.MultiReadReply{Header: h, Status: status, Slots: slots})
		r.reading.Add(-1)
	}
	if reading := r.reading.Add(1); reading > r.maxServing {
		answer(wire.StatusOverloaded, nil)
		return
	}
	r.Workers.Go(func() {
		slots, seen := r.Read(m)
		if durable := r.AwaitDurable(seen, r.Deadline(&m.Header)); durable {
			answer(wire.StatusOK, slots)
		} else {
			answer(wire.StatusExpired, nil)
		}
	})
}

// Read implements multislot.Replica.
func (r *slotReplica) Read(m *wire.MultiRead) (slots []wire.SlotReply, seen []multislot.Batch) {
	slots = make([]wire.SlotReply, len(m.Slots))
	r.loadRanges(r.prefetcher.warmer.WaitForMultiRead(m))
	at, clock := readClocks(r.View), r.View.Clock
	if clock.ObserveAt(m.HLC, at.present) != nil || !clock.HasRoom(at.present) && r.ceiling.Await(r.Deadline(&m.Header)) != nil {
		return slots, nil
	}
	s, ok := r.idleReads.Get().(*readScratch)
	if !ok {
		s = new(readScratch)
	}
	defer r.idleReads.Put(s)
	s.states, s.visits = s.states[:0], s.visits[:0]
	for i := range m.Slots {
		if i%UpcomingKeys == 0 {
			r.prefetchReads(s, m.Slots[i:min(i+UpcomingKeys, len(m.Slots))])
		}
		var last stored
		slots[i], last = r.readSlot(s, m, i, &at)
		s.visits = append(s.visits, last)
		if slots[i].Digest != 0 && last.batch > last.part.durable.Load() {
			seen = append(seen, multislot.Batch{Partition: last.part.number, Number: last.batch})
		}
	}
	states := bytes.Clone(s.states) // the client's reply points into it
	for i := range slots {
		n := len(slots[i].States)
		slots[i].States, states = states[:n:n], states[n:]
	}
	if m.Guarded {
		r.dropChanged(s, m, slots, &at)
	}
	return slots, seen
}

// dropChanged declines the slots that have changed since they were read. The other slots then have the rows of one instant, which
// multiread.Read.Recheck relies on.
func (r *slotReplica) dropChanged(s *readScratch, m *wire.MultiRead, slots []wire.SlotReply, at *instant) {
	for i, visit := range s.visits[:max(len(slots)-1, 0)] {
		if slots[i].Digest == 0 || visit.part.applied() == visit.batch {
			continue
		}
		s.states = s.states[:0]
		if again, _ := r.readSlot(s, m, i, at); again.Digest != slots[i].Digest {
			slots[i] = wire.SlotReply{}
		}
	}
}

// applied returns the number of the partition's latest batch.
func (p *partition) applied() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.core.Applied()
}

func (r *slotReplica) prefetchReads(s *readScratch, slots []wire.SlotRead) {
	for i := range slots {
		s.upcoming.Add(slots[i].Keys[0], slots[i].Slot, NeedOf(!slots[i].States, false))
	}
	r.prefetcher.rows(&s.upcoming)
	for i := range slots {
		if p := r.partitions.of(slots[i].Slot); p.open.Load() {
			s.reader.Prefetch(p.core)
		}
	}
}

// readSlot answers slot i. It also returns its partition's latest batch, without its commit.
func (r *slotReplica) readSlot(s *readScratch, m *wire.MultiRead, i int, at *instant) (reply wire.SlotReply, last stored) {
	p, start := r.partitions.of(m.Slots[i].Slot), len(s.states)
	if !p.open.Load() {
		return reply, last
	}
	if waited := p.lock(); waited {
		*at = readClocks(r.View)
	}
	defer p.mu.Unlock()
	p.present = at.present
	p.meter.on = !p.alone // counting the elements of a key may take long
	defer p.leaveLocked()
	reply.Digest, s.states = s.reader.Read(p.core, s.states, m, i)
	reply.States, last = s.states[start:], stored{part: p, batch: p.core.Applied()}
	return reply, last
}

type stepScratch struct {
	upcoming Upcoming
	batches  []stored
}

// servedSteps is a peer's MultiStep, until its reply is sent. It is a syncedReply.
type servedSteps struct {
	replica  *slotReplica
	from     object.NodeID
	m        *wire.MultiStep
	deadline timing.Time
	seen     []multislot.Batch
	reply    wire.MultiStepReply
}

// serveSteps is serveRead for the steps of a transaction.
func (r *slotReplica) serveSteps(from object.NodeID, m *wire.MultiStep) {
	s := &servedSteps{replica: r, from: from, m: m, deadline: r.Deadline(&m.Header)}
	if stepping := r.stepping.Add(1); stepping > r.maxServing {
		s.answer(wire.StatusOverloaded)
		return
	}
	r.Workers.Go(s.run)
}

func (s *servedSteps) run() {
	r := s.replica
	s.reply.Results, s.seen = r.Step(s.m, s.deadline, nil)
	r.Drop(s.m.Drops)
	if slices.ContainsFunc(s.seen, func(b multislot.Batch) bool { return b.Syncs }) {
		r.commitWaiters.replies.add(s)
		return
	}
	s.awaitAndAnswer()
}

func (s *servedSteps) due() bool { return s.durable() || s.replica.View.Time() > s.deadline }

func (s *servedSteps) durable() bool {
	return !slices.ContainsFunc(s.seen, func(b multislot.Batch) bool { return s.replica.partitions[b.Partition].durable.Load() < b.Number })
}

func (s *servedSteps) send() {
	if s.durable() {
		s.answer(wire.StatusOK)
		return
	}
	s.replica.Workers.Go(s.awaitAndAnswer) // the deadline has passed, or another goroutine has yet to settle a batch
}

func (s *servedSteps) awaitAndAnswer() {
	if durable := s.replica.AwaitDurable(s.seen, s.deadline); durable {
		s.answer(wire.StatusOK)
		return
	}
	s.reply.Results = nil
	s.answer(wire.StatusExpired)
}

func (s *servedSteps) answer(status wire.Status) {
	r := s.replica
	if len(s.m.Steps) > 0 {
		s.reply.Header, s.reply.Status = r.View.Header(s.m.ID), status
		s.reply.Asker = s.m.Asker
		r.Links.Send(s.from, &s.reply)
	}
	r.stepping.Add(-1)
}

// Step implements multislot.Replica.
func (r *slotReplica) Step(m *wire.MultiStep, deadline timing.Time, seen []multislot.Batch) (results []wire.SlotResult, _ []multislot.Batch) {
	results = make([]wire.SlotResult, len(m.Steps))
	r.loadRanges(r.prefetcher.warmer.WaitForMultiStep(m))
	at, clock := readClocks(r.View), r.View.Clock
	if clock.ObserveAt(m.HLC, at.present) != nil || !clock.HasRoom(at.present) && r.ceiling.Await(deadline) != nil {
		return results, nil
	}
	r.ticker.Standstill.Check(at.now)
	s, ok := r.idleSteps.Get().(*stepScratch)
	if !ok {
		s = new(stepScratch)
	}
	defer r.idleSteps.Put(s)
	batches := s.batches[:0]
	for i := range m.Steps {
		if i%UpcomingKeys == 0 {
			r.prefetchSteps(&s.upcoming, m, m.Steps[i:min(i+UpcomingKeys, len(m.Steps))])
		}
		p := r.partitions.of(m.Steps[i].Slot)
		if !p.open.Load() {
			continue
		}
		if !p.mu.TryLock() {
			r.commitWaiters.hand(batches) // this partition may be in a long step
			p.mu.Lock()
			at, batches = readClocks(r.View), batches[:0]
			r.ticker.Standstill.Check(at.now)
		}
		last := multislot.Batch{Partition: p.number}
		// The coordinator has stopped waiting, so nobody might release a lock.
		if late := m.Steps[i].Kind.Locks() && at.now > deadline; !late {
			last.Number, batches = p.stepSlotLocked(at, m, i, &results[i], batches)
		}
		durable := p.durable.Load()
		last.Syncs = p.syncsUpTo > durable
		p.mu.Unlock()
		if results[i].Done && last.Number > durable && m.Steps[i].AwaitsRows() {
			seen = append(slices.Grow(seen, len(m.Steps)-i), last)
		}
	}
	r.commitWaiters.hand(batches)
	clear(batches)
	s.batches = batches
	return results, seen
}

// stepSlotLocked does step i of a request, and appends the batches that it stored. It also returns the batch that the result waits for.
func (p *partition) stepSlotLocked(at instant, m *wire.MultiStep, i int, result *wire.SlotResult, batches []stored) (last uint64, _ []stored) {
	p.present = at.present
	defer p.returnLocked(p.borrowLocked(), nil)
	p.core.StepSlot(at.now, m, i, result)
	last = p.core.Applied()
	return last, p.readyLocked(at.now, batches)
}

// Drop implements multislot.Replica.
func (r *slotReplica) Drop(drops []wire.SlotDrop) {
	var room [UpcomingKeys]*partition
	for some := range slices.Chunk(drops, UpcomingKeys) {
		parts := room[:len(some)]
		for i, d := range some {
			parts[i] = r.partitions.of(d.Slot)
		}
		prefetchRegisters(parts)
		for i, d := range some {
			if p := parts[i]; p.open.Load() {
				p.step(func(now timing.Time) { p.core.DropSlot(now, d) })
			}
		}
	}
}

func (r *slotReplica) prefetchSteps(u *Upcoming, m *wire.MultiStep, steps []wire.SlotStep) {
	var room [UpcomingKeys]*partition
	parts := room[:len(steps)]
	for i := range steps {
		parts[i] = r.partitions.of(steps[i].Slot)
	}
	prefetchRegisters(parts)
	for i := range steps {
		switch step := &steps[i]; {
		case len(step.Keys) > 0:
			u.Add(step.Keys[0].Ref, step.Slot, NeedOf(step.Kind == wire.SlotOverwrite, m.Unread))
		case step.Kind != wire.SlotApply:
		case step.Entry != nil:
			u.Add(step.Entry.Keys[0], step.Slot, NeedOf(true, wire.OnlyOverwrites(step.Entry.Rows)))
		case parts[i].mu.TryLock():
			if e := parts[i].core.SpanEntry(m.Attempt, step.Slot); e != nil && len(e.Keys) > 0 {
				u.Add(e.Keys[0], step.Slot, NeedOf(true, wire.OnlyOverwrites(e.Rows)))
			}
			parts[i].mu.Unlock()
		}
	}
	r.prefetcher.rows(u)
}

// AwaitDurable implements multislot.Replica. The last batch usually takes longest, so one wait is enough.
func (r *slotReplica) AwaitDurable(batches []multislot.Batch, deadline timing.Time) bool {
	for _, b := range slices.Backward(batches) {
		if err := r.partitions[b.Partition].await(b.Number, deadline); err != nil {
			return false
		}
	}
	return true
}
