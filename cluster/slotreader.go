package cluster

import (
	"bytes"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/timekeeper"
	"github.com/rondokv/rondo/cluster/internal/view"
	"github.com/rondokv/rondo/cluster/internal/worker"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// slotReader answers the MultiReads of this node and of its peers, one partition after the other.
type slotReader struct {
	view          *view.View
	links         Links
	partitions    partitionTable
	prefetcher    *prefetcher
	commitWaiters commitWaiters
	ceiling       *timekeeper.Raiser
	workers       *worker.Pool
	// maxServing limits the peers' requests under way. Further requests are refused, and their senders read slot by slot.
	maxServing int32

	serving atomic.Int32
	idle    sync.Pool // of *slotScratch
}

type slotScratch struct {
	reader   dynamo.SlotReader
	upcoming Upcoming
	states   []byte
}

// serve answers a peer on another goroutine, since the link must not wait for a partition in a long step.
func (r *slotReader) serve(from object.NodeID, m *wire.MultiRead) {
	answer := func(status wire.Status, slots []wire.SlotReply) {
		h := r.view.Header(m.ID)
		h.Asker = m.Asker
		r.links.Send(from, &wire.MultiReadReply{Header: h, Status: status, Slots: slots})
		r.serving.Add(-1)
	}
	if serving := r.serving.Add(1); serving > r.maxServing {
		answer(wire.StatusOverloaded, nil)
		return
	}
	r.workers.Go(func() {
		slots, seen := r.read(m)
		if durable := awaitAll(seen, r.deadline(m)); durable {
			answer(wire.StatusOK, slots)
		} else {
			answer(wire.StatusExpired, nil)
		}
	})
}

// read returns the answers to a request, and the batches that must be durable before they count.
func (r *slotReader) read(m *wire.MultiRead) (slots []wire.SlotReply, seen []stored) {
	slots = make([]wire.SlotReply, len(m.Slots))
	r.loadRanges(r.prefetcher.warmer.WaitForMultiRead(m))
	at, clock := readClocks(r.view), r.view.Clock
	if clock.ObserveAt(m.HLC, at.present) != nil || !clock.HasRoom(at.present) && r.ceiling.Await(r.deadline(m)) != nil {
		return slots, nil
	}
	s, ok := r.idle.Get().(*slotScratch)
	if !ok {
		s = new(slotScratch)
	}
	defer r.idle.Put(s)
	s.states = s.states[:0]
	for i := range m.Slots {
		if i%UpcomingKeys == 0 {
			r.prefetch(s, m.Slots[i:min(i+UpcomingKeys, len(m.Slots))])
		}
		var last stored
		slots[i], last = r.readSlot(s, m, i, &at)
		if slots[i].Digest != 0 && last.batch > last.part.durable.Load() {
			seen = append(seen, last)
		}
	}
	states := bytes.Clone(s.states) // the client's reply points into it
	for i := range slots {
		n := len(slots[i].States)
		slots[i].States, states = states[:n:n], states[n:]
	}
	return slots, seen
}

func (r *slotReader) prefetch(s *slotScratch, slots []wire.SlotRead) {
	for i := range slots {
		s.upcoming.AddKeyRow(slots[i].Keys[0], slots[i].Slot, !slots[i].States)
	}
	r.prefetcher.rows(&s.upcoming)
	for i := range slots {
		if p := r.partitions.of(slots[i].Slot); p.open.Load() {
			s.reader.Prefetch(p.core)
		}
	}
}

// readSlot answers slot i. It also returns its partition's latest batch, without its commit.
func (r *slotReader) readSlot(s *slotScratch, m *wire.MultiRead, i int, at *instant) (reply wire.SlotReply, last stored) {
	p, start := r.partitions.of(m.Slots[i].Slot), len(s.states)
	if !p.open.Load() {
		return reply, last
	}
	if waited := p.lock(); waited {
		*at = readClocks(r.view)
	}
	defer p.mu.Unlock()
	p.present = at.present
	p.meter.on = !p.alone // counting the elements of a key may take long
	defer p.leaveLocked()
	reply.Digest, s.states = s.reader.Read(p.core, s.states, m, i)
	reply.States, last = s.states[start:], stored{part: p, batch: p.core.Applied()}
	return reply, last
}

func (r *slotReader) deadline(m *wire.MultiRead) dynamo.Time {
	return r.view.Time() + dynamo.Time(m.Budget)*dynamo.Millisecond
}
