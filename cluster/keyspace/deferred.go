package keyspace

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

// ErrSettling says that the counts still lack writes that were acknowledged. Its text is the reply to the client, as that of ErrCounting.
var ErrSettling = errors.New("OVERLOADED Rondo is counting recent writes. Try again")

const (
	// settlePatience is how long DBSIZE waits for deferred writes.
	settlePatience = 2 * time.Second
	// askedWithin is longer than the pause between two questions of a waiting client, also from another datacenter.
	askedWithin = 500 * time.Millisecond
)

// Deferred describes the overwrites that a node has stored but not counted yet: see docs/design/overwrites.md. A round settles all that were
// stored before it began. Deferred is safe for concurrent use, and its zero value has no writes.
type Deferred struct {
	rows  atomic.Int64
	slots slotSet // that may have such writes

	mu           sync.Mutex
	begun, ended ticket        // of the latest round, and of the latest complete round
	wanted       chan struct{} // capacity 1; made at its first use
	asked        time.Time     // when a client has last found its round unfinished
}

// ticket is the number of a round.
type ticket uint64

// Rows returns about how many writes are deferred. It is 0 only if the counts have all writes.
func (d *Deferred) Rows() int64 { return d.rows.Load() }

// Add changes the result of Rows.
func (d *Deferred) Add(rows int64) { d.rows.Add(rows) }

// InSlot reports whether a slot may have deferred writes.
func (d *Deferred) InSlot(slot object.Slot) bool { return d.slots.has(slot) }

// Mark sets the result of InSlot for the slots from first up to end, which is excluded.
func (d *Deferred) Mark(first, end object.Slot, some bool) { d.slots.mark(first, end, some) }

// Round runs a round. settle reports whether it has settled all writes. Rounds must not overlap.
func (d *Deferred) Round(settle func() (complete bool)) {
	d.mu.Lock()
	d.begun++
	d.mu.Unlock()
	if settle() {
		d.mu.Lock()
		d.ended = d.begun
		d.mu.Unlock()
	}
}

// Awaited reports whether a client waits for a round at present.
func (d *Deferred) Awaited() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return time.Since(d.asked) < askedWithin
}

// Wanted returns the channel that receives after a client has asked for a round.
func (d *Deferred) Wanted() chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.wanted == nil {
		d.wanted = make(chan struct{}, 1)
	}
	return d.wanted
}

// counted reports whether the counts have all writes from before the first call of a reader. That call passes 0, and each later call
// passes the ticket that the call before it has returned.
func (d *Deferred) counted(t ticket) (_ ticket, done bool) {
	if d.Rows() == 0 {
		return t, true
	}
	wanted := d.Wanted()
	d.mu.Lock()
	defer d.mu.Unlock()
	if t == 0 || t > d.begun+1 { // a higher ticket is from before a restart
		t = d.begun + 1
	}
	if t > d.ended {
		d.asked = time.Now()
		select {
		case wanted <- struct{}{}:
		default:
		}
	}
	return t, t <= d.ended
}

// await waits until the counts have all earlier writes. It returns ErrSettling after settlePatience.
func (d *Deferred) await() error {
	t, done := d.counted(0)
	for pause, began := firstPause, time.Now(); !done; pause = min(2*pause, retryPause) {
		if time.Since(began) >= settlePatience {
			return ErrSettling
		}
		time.Sleep(pause)
		t, done = d.counted(t)
	}
	return nil
}
