package push

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/server/conn"
	"github.com/rondokv/rondo/server/quota"
)

// writeBytes is the most bytes of short pushes that are joined into one write.
const writeBytes = 64 << 10

// Conn is a client's connection, as a *conn.Conn implements it. Any goroutine calls its methods, and only Write waits.
type Conn interface {
	Write(b []byte) (int, error)
	TryWrite(b []byte) (int, error)
	RecordClose(cause conn.Cause, why string)
	Ended() bool
	Wake()
}

// Outbox queues the pushes of one client, and keeps them apart from its replies.
//
// An outbox is opened when its client first needs pushes. Until then, replies are written without the write lock. So
// only the owner, which is the goroutine that writes the replies, may open it. Any goroutine may call the methods that
// do not name the owner.
type Outbox struct {
	open          atomic.Bool
	openRequested atomic.Bool
	held          bool // the owner has the write lock; only the owner uses this field
	protocol      atomic.Int32

	conn       Conn
	disconnect func()
	dispatcher *Dispatcher
	account    *quota.Account // may be nil
	worker     *worker        // set by Open

	writing    sync.Mutex // the write lock
	delivering sync.Mutex // held during deliver, which never waits for the socket

	names     [topics]map[string]struct{} // the client's subscriptions; guarded by Hub.mu
	count     [topics]atomic.Int32        // the sizes of names, for readers without that lock
	nameBytes atomic.Int64                // the length of all names
	// departures are the audiences that the client has left, and whose messages it still gets. Only the owner uses this field.
	departures []*audience

	mu            sync.Mutex
	queue         [][]byte // the bytes are shared with other outboxes
	bytes         int64
	sending       int64 // bytes of the write under way
	own           int64 // this client's share of bytes and sending
	overSoftSince int64 // when bytes exceeded the soft limit; 0 while it is within the limit
	scheduled     bool  // the worker was notified of the queue
	closed        bool

	share atomic.Pointer[Share] // nil: keyspace events are not limited by slot
}

// Init prepares a zero outbox for a RESP2 client. disconnect ends the connection; it must not wait.
func (o *Outbox) Init(d *Dispatcher, c Conn, disconnect func()) {
	o.dispatcher, o.conn, o.disconnect = d, c, disconnect
	o.SetProtocol(2)
}

// SetAccount makes the outbox count its pushes. Call it before Open.
func (o *Outbox) SetAccount(a *quota.Account) { o.account = a }

// SetProtocol sets the RESP version of later pushes: 2 or 3.
func (o *Outbox) SetProtocol(version int) { o.protocol.Store(int32(version)) }

// Protocol returns the client's RESP version.
func (o *Outbox) Protocol() int { return int(o.protocol.Load()) }

// Open lets the client receive pushes. Only the owner calls it.
func (o *Outbox) Open() {
	if o.IsOpen() {
		return
	}
	o.worker = o.dispatcher.nextWorker()
	for t := range o.names {
		o.names[t] = make(map[string]struct{})
	}
	o.open.Store(true)
}

// IsOpen reports whether Open was called.
func (o *Outbox) IsOpen() bool { return o.open.Load() }

// RequestOpen wakes the owner, and waits until it has opened the outbox. It returns false if the connection ends, or if
// the owner stays busy for a second.
func (o *Outbox) RequestOpen() bool {
	o.openRequested.Store(true)
	for began := time.Now(); !o.IsOpen(); {
		if time.Since(began) > time.Second || o.Ended() {
			return false
		}
		o.conn.Wake()
		<-time.After(time.Millisecond)
	}
	return true
}

// OpenIfRequested answers RequestOpen. The owner calls it when it is woken, and before it runs commands.
func (o *Outbox) OpenIfRequested() {
	if o.openRequested.Load() {
		o.Open()
	}
}

// Hold takes the write lock for the owner, so that pushes wait until Release. It returns false if the owner has the
// lock already, or if the outbox is not open.
func (o *Outbox) Hold() (taken bool) {
	if !o.IsOpen() || o.held {
		return false
	}
	o.writing.Lock()
	o.held = true
	return true
}

// Held reports whether the owner has the write lock. Only the owner calls it.
func (o *Outbox) Held() bool { return o.held }

// Release releases the write lock if the owner has it. Only the owner calls it.
func (o *Outbox) Release() {
	if o.held {
		o.held = false
		o.unlock()
	}
}

// Drain passes the queued pushes to write. Only the owner calls it. REQUIRES: Held.
func (o *Outbox) Drain(write func([]byte)) {
	scratch := make([]byte, 0, min(writeBytes, o.QueuedBytes()))
	for b := o.next(scratch); b != nil; b = o.next(scratch) {
		write(b)
	}
}

// WriteDirect writes b in one piece without queueing it, and waits for the socket. The owner must not call it.
func (o *Outbox) WriteDirect(b []byte) error {
	if o.IsOpen() {
		o.writing.Lock()
		defer o.unlock()
	}
	_, err := o.conn.Write(b)
	return err
}

// Ended reports whether the connection has ended.
func (o *Outbox) Ended() bool { return o.conn.Ended() }

// Disconnect closes the outbox and ends the connection. It never waits.
func (o *Outbox) Disconnect() {
	o.Close()
	o.disconnect()
}

// Subscriptions returns the number of the client's subscriptions of one kind.
func (o *Outbox) Subscriptions(t pubsub.Topic) int32 { return o.count[t].Load() }

// SubscriptionSizes returns the number of all the client's subscriptions, and the length of their names together.
func (o *Outbox) SubscriptionSizes() (count, bytes int64) {
	for t := range o.count {
		count += int64(o.count[t].Load())
	}
	return count, o.nameBytes.Load()
}

// Subscribed reports whether the client has any subscription.
func (o *Outbox) Subscribed() bool {
	return o.IsOpen() &&
		o.Subscriptions(pubsub.Channel)+o.Subscriptions(pubsub.Pattern)+o.Subscriptions(pubsub.Shard) > 0
}

// Put queues an encoded push, and never waits. b must not change afterwards. REQUIRES: the outbox is open.
func (o *Outbox) Put(b []byte) { o.putShared(b, 1) }

// putShared is Put for a push whose bytes are shared by so many clients.
func (o *Outbox) putShared(b []byte, clients int) {
	limits := o.dispatcher.limits.Load()
	o.mu.Lock()
	if o.closed {
		o.mu.Unlock()
		return
	}
	o.queue = append(o.queue, b)
	o.bytes += int64(len(b))
	o.own += int64(len(b) / clients)
	o.chargeLocked()
	over := o.overLimitLocked(limits)
	scheduled := o.scheduled
	o.scheduled = true
	o.mu.Unlock()
	if over {
		o.conn.RecordClose(conn.OutputLimit, "messages over client-output-buffer-limit")
		o.Disconnect()
	} else if !scheduled {
		o.worker.add(o)
	}
}

func (o *Outbox) chargeLocked() {
	const sliceHeader = 24
	o.account.Set(quota.Pushes, o.own+sliceHeader*int64(len(o.queue)))
	o.account.Set(quota.SharedPushes, o.bytes+o.sending-o.own)
}

// sentLocked releases the bytes of the last write. The queue does not remember the share of each push, so it uses their average.
func (o *Outbox) sentLocked() {
	if o.sending == 0 {
		return
	}
	o.own = int64(float64(o.own) * float64(o.bytes) / float64(o.bytes+o.sending))
	o.sending = 0
	o.chargeLocked()
}

func (o *Outbox) overLimitLocked(l *Limits) bool {
	bytes := o.bytes
	if backlog := o.account.Held(quota.Backlog); backlog > 0 && o.Subscribed() { // the connection may have queued pushes too
		bytes += backlog
	}
	if l.Hard > 0 && bytes > l.Hard {
		return true
	}
	if l.Soft <= 0 || bytes <= l.Soft {
		o.overSoftSince = 0
		return false
	}
	now := o.dispatcher.now()
	if o.overSoftSince == 0 {
		o.overSoftSince = now
	}
	return now-o.overSoftSince > int64(l.SoftFor)
}

// Close drops the queued pushes and all later ones.
func (o *Outbox) Close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.closed, o.queue, o.bytes = true, nil, 0
	o.sending, o.own = 0, 0
	o.chargeLocked()
}

// QueuedBytes returns the size of the pushes that are not written yet.
func (o *Outbox) QueuedBytes() int64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.bytes
}

// next removes the bytes of one write from the queue: a single push, or several short ones copied into scratch.
// It returns nil if the queue is empty. The bytes count against the account until the next call.
func (o *Outbox) next(scratch []byte) []byte {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.sentLocked()
	if len(o.queue) == 0 {
		o.scheduled = false
		return nil
	}
	n := 1
	b := o.queue[0]
	if len(o.queue) > 1 && len(b) < writeBytes {
		b = scratch[:0]
		for n = 0; n < len(o.queue) && len(b)+len(o.queue[n]) <= writeBytes; n++ {
			b = append(b, o.queue[n]...)
		}
	}
	o.sending = int64(len(b))
	o.bytes -= o.sending
	clear(o.queue[:n])
	if o.queue = o.queue[n:]; len(o.queue) == 0 {
		o.queue = nil
	}
	return b
}

// Deliver writes the queued pushes before it returns, as far as the socket takes them at once. It leaves them queued while the owner has
// the write lock.
func (o *Outbox) Deliver() { o.deliver(make([]byte, 0, 1+min(writeBytes, o.QueuedBytes()))) }

// deliver writes the queue without waiting. If the socket is full, a new goroutine writes the rest. If the write lock is
// taken, deliver does nothing, because unlock schedules the outbox again.
func (o *Outbox) deliver(scratch []byte) {
	o.delivering.Lock()
	defer o.delivering.Unlock()
	for o.writing.TryLock() {
		for b := o.next(scratch); b != nil; b = o.next(scratch) {
			n, err := o.conn.TryWrite(b)
			if err != nil {
				o.writing.Unlock()
				o.Disconnect()
				return
			}
			if n < len(b) {
				rest := b[n:]
				if &b[0] == &scratch[:1][0] {
					rest = append([]byte(nil), rest...) // scratch is the caller's
				}
				o.dispatcher.running.Go(func() { o.deliverBlocking(rest) })
				return
			}
		}
		o.writing.Unlock()
		if o.QueuedBytes() == 0 {
			return
		}
	}
}

// deliverBlocking writes rest and then the queue. It takes over the write lock from deliver, and releases it.
func (o *Outbox) deliverBlocking(rest []byte) {
	scratch := make([]byte, 0, writeBytes)
	for ; rest != nil; rest = o.next(scratch) {
		if _, err := o.conn.Write(rest); err != nil {
			o.Disconnect()
			break
		}
	}
	o.writing.Unlock()
	o.deliver(scratch)
}

// unlock releases the write lock, and schedules the pushes that arrived while it was held.
func (o *Outbox) unlock() {
	o.writing.Unlock()
	if o.QueuedBytes() > 0 {
		o.worker.add(o)
	}
}
