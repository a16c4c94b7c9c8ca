package readahead

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

const (
	// maxPoolBytes limits the waiting messages. Each counts as at least minMessageBytes, which limits their number too.
	maxPoolBytes    = 64 << 20
	minMessageBytes = 4 << 10
	// hungAfter is how long no read may end before the disk counts as hung.
	hungAfter = time.Second
	// tierHungAfter outlasts a read from a hanging tier, which fails by itself. All nodes may share the tier, and must not all look dead.
	tierHungAfter = 15 * time.Second
)

// Pool holds the messages of peers whose rows are on the disk, and the later messages of their keys.
type Pool struct {
	warmer  *Warmer
	running *sync.WaitGroup
	deliver func(from object.NodeID, m wire.Message)
	// maxWorkers limits the threads that wait for the disk. The reads of all waiting messages have begun in any case.
	maxWorkers int

	bytes atomic.Int64 // of all jobs; changed under mu

	mu       sync.Mutex
	progress sync.Cond         // a read or a job has ended
	last     map[orderKey]*job // the latest job of each order key
	queue    []*job            // jobs that wait for no other job
	workers  int
	reading  int       // workers that wait for the disk
	readAt   time.Time // when a read last ended, or the first read began
}

// job is a message that waits.
type job struct {
	from      object.NodeID
	message   wire.Message
	rows      *Rows
	bytes     int64
	waits     int // for so many earlier jobs
	followers []*job
}

// NewPool returns a pool whose goroutines are counted in running, and end when it is empty. They call deliver, which may block.
func NewPool(w *Warmer, maxWorkers int, running *sync.WaitGroup, deliver func(from object.NodeID, m wire.Message)) *Pool {
	p := &Pool{warmer: w, maxWorkers: maxWorkers, running: running, deliver: deliver, last: map[orderKey]*job{}}
	p.progress.L = &p.mu
	return p
}

// Active reports whether messages must be offered to Take.
func (p *Pool) Active() bool { return p.bytes.Load() > 0 || p.warmer.Cold() }

// Take takes a message that must wait, and reports whether it did. Otherwise the caller delivers it. While storeBusy, Take does not ask the store.
//
// Take waits while the pool is full, so that further messages stay with their senders. It also waits while the disk hangs: the link then
// answers no pings, and the peers stop using this node.
func (p *Pool) Take(from object.NodeID, m wire.Message, parser request.Parser, storeBusy bool) bool {
	r := p.warmer.Rows()
	r.addMessage(m, parser)
	// Only a worker can rehearse, or ask a busy store. That detour is worth its cost only with a tier.
	detour := p.warmer.Tiered() && (storeBusy || r.rehearses) && p.hasSpareWorkers()
	r.rehearses = r.rehearses && detour
	if p.warmer.Tiered() && (detour || !storeBusy) {
		r.addTransfer(m)
	}
	switch {
	case !storeBusy:
		p.warmer.Fetch(r)
	case !detour:
		r.keys, r.heads = r.keys[:0], r.heads[:0]
	}
	p.warmer.left.Add(-1)
	taken := (r.pending() || p.bytes.Load() > 0) && p.add(from, m, r)
	if !taken {
		p.warmer.release(r)
	}
	return taken
}

func (p *Pool) add(from object.NodeID, m wire.Message, r *Rows) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !r.pending() && !p.followsLocked(r) {
		return false
	}
	for p.bytes.Load() >= maxPoolBytes || p.hungLocked() {
		p.progress.Wait()
	}
	size, _ := wire.Size(m) // there is no error: the message came in a frame
	j := &job{from: from, message: m, rows: r, bytes: int64(max(size, minMessageBytes))}
	p.bytes.Add(j.bytes)
	for _, o := range r.orders {
		if earlier := p.last[o]; earlier != nil && earlier != j {
			earlier.followers = append(earlier.followers, j)
			j.waits++
		}
		p.last[o] = j
	}
	if j.waits == 0 {
		p.queueLocked(j)
	}
	return true
}

// hasSpareWorkers reports whether a message that may be hot would neither queue behind cold messages, nor take their workers.
func (p *Pool) hasSpareWorkers() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.workers < p.maxWorkers/2
}

func (p *Pool) hungLocked() bool {
	limit := hungAfter
	if p.warmer.Tiered() {
		limit = tierHungAfter
	}
	return p.reading > 0 && time.Since(p.readAt) > limit
}

func (p *Pool) followsLocked(r *Rows) bool {
	for _, o := range r.orders {
		if p.last[o] != nil {
			return true
		}
	}
	return false
}

func (p *Pool) queueLocked(j *job) {
	p.queue = append(p.queue, j)
	if p.workers < p.maxWorkers {
		p.workers++
		p.running.Go(p.work)
	}
}

func (p *Pool) work() {
	for j := p.next(); j != nil; j = p.next() {
		if p.warmer.Tiered() && (len(j.rows.keys) > 1 || len(j.rows.heads) > 0) {
			p.warmer.Fetch(j.rows) // Take has begun no reads if the store was busy
		}
		p.warmer.warm(j.rows)
		p.endRead()
		if j.rows.rehearses { // it may make any number of reads, so its time says nothing about the disk
			p.warmer.rehearse(j.message, j.rows.op)
		}
		p.deliver(j.from, j.message)
		p.finish(j)
	}
}

// next returns the job whose rows a worker reads next. After nil the worker must end.
func (p *Pool) next() *job {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.queue) == 0 {
		p.workers--
		return nil
	}
	j := p.queue[0]
	p.queue[0], p.queue = nil, p.queue[1:]
	if p.reading == 0 {
		p.readAt = time.Now()
	}
	p.reading++
	return j
}

func (p *Pool) endRead() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reading--
	p.readAt = time.Now()
	p.progress.Broadcast()
}

func (p *Pool) finish(j *job) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, o := range j.rows.orders {
		if p.last[o] == j {
			delete(p.last, o)
		}
	}
	for _, f := range j.followers {
		f.waits--
		if f.waits == 0 {
			p.queueLocked(f)
		}
	}
	p.bytes.Add(-j.bytes)
	p.warmer.release(j.rows)
	p.progress.Broadcast()
}
