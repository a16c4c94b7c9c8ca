package peer

import (
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// link is the pair of connections to one peer: out, which this node dialed and alone writes to, and in, which the peer dialed.
// They are made and replaced independently.
//
// The link is up when a ping sent over the present out was answered by a pong over the present in.
type link struct {
	links *Links
	id    object.NodeID
	wake  chan struct{} // for the writer: there are messages, or its connection is lost
	kick  chan struct{} // for the dialer: do not wait any longer

	crowded  atomic.Bool // see Links.Crowded
	survivor atomic.Bool // Peer.Former
	waiting  atomic.Bool // Peer.Waiting
	mismatch mismatchWatch

	mu      sync.Mutex
	to      route
	removed bool
	queue   queue
	awake   bool // the writer is awake
	writing bool // the writer is busy
	traffic bool // messages were sent since the last ping

	out        *half
	in         *half
	life       object.Incarnation // of the peer, as it was last met
	generation uint64             // the latest that this life has sent
	ends       []uint64           // the last generations of earlier lives
	ping       ping
	owed       uint64 // ping to answer as soon as there is a connection out
	owes       bool

	up     bool
	broken time.Duration // while the link is up: since when a connection is missing; 0: none is
	fell   bool          // went down since the last report to the handler
	why    string        // why it went down
	told   bool          // what the handler was told last: up
	former bool          // send the hello with the cluster id before the recovery

	gaps     peak          // of the waits for a sign of the peer while a ping was open
	reported time.Duration // when the last progress report came
	busyAt   time.Duration // see Links.Busy

	latency, leastLatency time.Duration // of pings: see LinkStats
	longRate              writeRate
	counts                counts

	// Written without the lock, by the reader and by the writer of long messages. The padding keeps them out of the cache line
	// that senders use.
	_        [64]byte
	moved    atomic.Int64 // of the last sign of the peer, or when a part of a backlog or a long message was last written or read
	heard    atomic.Bool  // the connection in has received something
	received atomic.Uint64
	badRows  atomic.Uint64
	// release is one value, because an old level without the old hold would finish the upgrade. nil: no handshake has succeeded.
	release  atomic.Pointer[Release]
	required atomic.Uint32 // the highest level that the peer has required
	held     atomic.Int64  // bytes of long messages that are arriving or with the handler
	unheld   atomic.Uint64 // long messages for which there was no room
	handled  atomic.Int64  // since when the handler has its present long message; 0: it has none
}

// half is one connection of a link.
type half struct {
	conn   net.Conn // for reads and writes
	raw    net.Conn // to close: closing TLS would send a message and wait
	inc    object.Incarnation
	levels               // as the peer has sent them
	claim                // likewise
	heard  time.Duration // when it last received something, as the watch saw it
	worked bool          // the ping that proved the link went over it

	// Of a connection in:
	intake

	// Of a connection out:
	pongAt         time.Duration // when a pong was queued that is not written yet; 0: there is none
	toldGeneration uint64
	toldRequired   wire.FeatureLevel
}

// ping is the last ping that was sent.
type ping struct {
	n    uint64 // its number
	at   time.Duration
	open bool // unanswered
}

// counts are a link's figures that its mutex guards.
type counts struct {
	sent, bytesOut, writes    uint64
	noLink, full, tooLarge    uint64
	expired, lost             uint64
	dials, failures, silences uint64
}

func newLink(l *Links, p Peer) *link {
	return &link{links: l, id: p.ID, to: p.route(), wake: make(chan struct{}, 1), kick: make(chan struct{}, 1)}
}

func (k *link) send(m wire.Message) bool {
	size, err := wire.Size(m)
	k.mu.Lock()
	defer k.mu.Unlock()
	switch {
	case err != nil:
		k.counts.tooLarge++
		return false
	case k.out == nil:
		k.counts.noLink++
		return false
	case size > longAbove:
		if !k.longRoomLocked(size) {
			k.counts.full++
			return false
		}
		k.queue.addLong(m, size, k.links.now())
	case k.queue.bytes > 0 && k.queue.bytes+size > k.links.limits.QueueBytes:
		k.counts.full++
		k.crowd(true)
		return false
	default:
		now := time.Duration(0)
		if size > packAbove || k.writing && k.queue.needsTime(m) {
			now = k.links.now()
		}
		k.queue.add(m, size, now)
		if k.queue.bytes > k.links.limits.QueueBytes/4*3 {
			k.crowd(true)
		}
	}
	k.counts.sent++
	k.traffic = true
	k.wakeLocked()
	return true
}

// longRoomLocked reports whether a long message of this size may be queued.
func (k *link) longRoomLocked(size int) bool {
	return k.queue.longBytes == 0 || k.queue.longBytes+size <= k.links.limits.LongBytes
}

// crowd sets whether the link is crowded.
func (k *link) crowd(yes bool) {
	if k.crowded.Load() != yes && k.crowded.CompareAndSwap(!yes, yes) {
		if yes {
			k.links.crowds.Add(1)
		} else {
			k.links.crowds.Add(-1)
		}
	}
}

// wakeLocked wakes the writer if it sleeps.
func (k *link) wakeLocked() {
	if !k.awake {
		k.awake = true
		poke(k.wake)
	}
}

// poke wakes the reader of c, or lets its next read return at once.
func poke(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// setRoute sets how the peer is reached.
func (k *link) setRoute(to route) {
	k.mu.Lock()
	if k.to == to {
		k.mu.Unlock()
		return
	}
	k.to = to
	out := k.out
	k.mu.Unlock()
	k.loseOut(out)
	poke(k.kick)
}

// remove ends the link. Its goroutines then end by themselves.
func (k *link) remove() {
	k.mu.Lock()
	k.removed = true
	out, in := k.out, k.in
	k.fallLocked("no member any more")
	k.mu.Unlock()
	k.loseOut(out)
	k.loseIn(in)
	poke(k.kick)
}

func (k *link) gone() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.removed
}

// holdOut makes h the connection out, unless the link was changed meanwhile.
func (k *link) holdOut(h *half, to route) error {
	k.mu.Lock()
	if reason := k.contestLocked(h); reason != 0 {
		k.mu.Unlock()
		return fmt.Errorf("%w: %s", errCopy, reason)
	}
	if k.links.outdated(h.level) {
		k.mu.Unlock()
		return ErrOldRelease
	}
	if k.removed || k.to != to {
		k.mu.Unlock()
		return errStale
	}
	stale := k.meetLocked(h)
	k.out = h
	k.greetLocked(h.levels)
	k.counts.dials++
	if k.owes {
		k.queue.control(kindPong, beat(k.owed))
		k.owes = false
	}
	k.pingLocked(k.links.now())
	k.mu.Unlock()
	closeAll(stale)
	return nil
}

// holdIn makes h the connection in, and replaces an older one; false if the link was changed meanwhile.
func (k *link) holdIn(h *half) bool {
	k.mu.Lock()
	if k.removed || k.contestLocked(h) != 0 || k.links.outdated(h.level) {
		k.mu.Unlock()
		return false
	}
	stale := k.meetLocked(h)
	if k.in != nil {
		stale = append(stale, k.in)
		k.breakLocked()
	}
	h.heard = k.links.now()
	k.in = h
	k.greetLocked(h.levels)
	k.owes = false
	if k.out != nil {
		k.pingLocked(h.heard)
		k.wakeLocked()
	} else {
		poke(k.kick) // the peer is alive: dial now
	}
	k.mu.Unlock()
	closeAll(stale)
	return true
}

// loseOut closes h, and removes it from the link if it is the connection out.
func (k *link) loseOut(h *half) {
	if h == nil {
		return
	}
	k.mu.Lock()
	if k.out == h {
		k.dropOutLocked()
		k.breakLocked()
	}
	k.mu.Unlock()
	_ = h.raw.Close()
}

// dropOutLocked drops the connection out and all messages that wait for it. They are never sent again.
func (k *link) dropOutLocked() {
	k.out = nil
	k.counts.lost += uint64(k.queue.reset())
	k.crowd(false)
	k.counts.failures++
	k.ping.open = false
	k.awake, k.writing = false, false
	poke(k.wake) // lets the writer see that its connection is gone
}

// loseIn closes h, and removes it from the link if it is the connection in.
func (k *link) loseIn(h *half) {
	if h == nil {
		return
	}
	k.mu.Lock()
	if k.in == h {
		k.in = nil
		k.owes = false
		k.breakLocked()
	}
	k.mu.Unlock()
	_ = h.raw.Close()
}

func closeAll(halves []*half) {
	for _, h := range halves {
		_ = h.raw.Close()
	}
}
