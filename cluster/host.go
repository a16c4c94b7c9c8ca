package cluster

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/datatype/object"
)

// A partition is the local.Host of its core. The core calls it within a step, with the mutex held. A step reads the wall clock
// once, at its beginning.
var _ local.Host = (*partition)(nil)

// Get implements local.Host.
func (p *partition) Get(dst, key []byte) ([]byte, error) {
	row, err := p.rows().Get(dst, key)
	p.workedLocked(timing.Work{Rows: 1, Bytes: len(row)})
	if object.PeekDetached(row) != 0 {
		p.node.warmer.ExpectStrings()
	}
	if p.dark && err != nil && isDatabase(key) {
		return nil, nil
	}
	return row, err
}

// Scan implements local.Host.
func (p *partition) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	return p.node.warmer.Watch(p.rows()).Scan(lo, hi, p.meteredLocked(fn))
}

// ScanBack implements local.Host.
func (p *partition) ScanBack(lo, hi []byte, fn func(key, row []byte) bool) error {
	return p.node.warmer.Watch(p.rows()).ScanBack(lo, hi, p.meteredLocked(fn))
}

// rows returns where the step under way reads.
func (p *partition) rows() object.Rows {
	if p.left {
		return p.node.left
	}
	if p.tier != nil && p.tier.refuses() {
		return &p.tier.reader
	}
	return p.node.store
}

// Now implements local.Host.
func (p *partition) Now() object.HLC { return max(p.present, p.node.clock.Latest()) }

// Tick implements local.Host. The clock is ahead of all stamps that this node has issued or observed. If above is ahead of the
// clock, the clock's state was lost; then the clock follows above as far as it would follow a peer's clock.
func (p *partition) Tick(above object.HLC, n int) (object.HLC, bool) {
	clock := p.node.clock
	if above > clock.Latest() {
		if err := clock.Observe(above); err != nil {
			return 0, false
		}
	}
	return clock.Tick(p.present, n)
}

// Observe implements local.Host. It refuses a reading for which the ceiling leaves no room, because raising the ceiling waits
// for the disk, which must not happen under the mutex. A reading that is too far ahead never has room, and is refused for its
// drift.
func (p *partition) Observe(peer object.HLC) error {
	clock := p.node.clock
	if peer <= clock.Latest() {
		return nil
	}
	if err := clock.Check(peer); err != nil {
		return err
	}
	if !clock.HasRoom(peer) {
		return errNoRoom
	}
	if err := clock.Observe(peer); err != nil {
		return err
	}
	if !clock.HasRoom(peer) { // it is above the moving ceiling
		return errNoRoom
	}
	return nil
}

var errNoRoom = fmt.Errorf("observe a peer's clock: %w", request.ErrClockCeiling)

// Peer implements local.Host.
func (p *partition) Peer(id object.NodeID) local.Peer { return p.node.view.Peer(id) }

// HintRoom implements local.Host.
func (p *partition) HintRoom() bool { return p.node.hints.room() }

const (
	// readsAtOnce is how many reads a partition counts by itself before it adds them to the node's hedger, which takes a mutex.
	readsAtOnce = 16
	// timedAnswers: the time of one answer in so many is recorded.
	timedAnswers = 8
)

// ReadBegins implements local.Host.
func (p *partition) ReadBegins() timing.Time {
	h := &p.node.hedger
	if p.reads++; p.reads%readsAtOnce == 0 {
		h.mu.Lock()
		h.slow.Store(int64(h.pace.ReadsBegin(readsAtOnce)))
		h.mu.Unlock()
	}
	return timing.Time(h.slow.Load())
}

// ReadTook implements local.Host.
func (p *partition) ReadTook(t timing.Time) {
	if p.answers++; p.answers%timedAnswers != 0 {
		return
	}
	h := &p.node.hedger
	h.mu.Lock()
	defer h.mu.Unlock()
	h.pace.ReadTook(t)
}

// Hedge implements local.Host.
func (p *partition) Hedge(questions int) bool { return p.node.hedger.Hedge(questions) }

// hedger decides when a slow read asks more replicas. It is one dynamo.Pace for all reads of the node.
type hedger struct {
	slow atomic.Int64 // a timing.Time: after how long a read counts as slow

	mu   sync.Mutex
	pace dynamo.Pace
}

// CountRead implements multislot.Hedger.
func (h *hedger) CountRead() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.pace.ReadBegins()
}

// Hedge implements multislot.Hedger.
func (h *hedger) Hedge(questions int) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.pace.Hedge(questions)
}

// Random implements local.Host.
func (p *partition) Random() uint64 { return rand.Uint64() }

// Parse implements local.Host.
func (p *partition) Parse(slot object.Slot, body []byte) (request.ForwardedOp, error) {
	if string(body) == barrierBody {
		return barrierOp{}, nil
	}
	if op, ok, err := parseFlush(body); ok {
		return op, err
	}
	return p.node.parse(slot, body)
}
