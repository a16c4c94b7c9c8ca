package evict

import (
	"context"
	"encoding/binary"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// Cluster carries the uses of keys to their replicas. No method may block.
type Cluster interface {
	// Alone reports whether the node is standalone.
	Alone() bool
	// Replicas returns the replicas of a slot.
	Replicas(slot object.Slot) []ring.NodeID
	// SendUses passes a message to Evictor.ReceiveUses of a node, which may be this node. It may keep or lose the message.
	SendUses(to object.NodeID, message []byte)
}

// note is a Use as the nodes send it. A message is a list of notes, each a big-endian u64:
//
//	found 1 bit | 0 | slot 14 bits | database 8 bits | key hash 40 bits
type note uint64

const (
	noteBytes      = 8
	noteFound note = 1 << 63

	// relayDelay is how long a use waits for further uses that share its message.
	relayDelay = 50 * time.Millisecond
	// maxQueued limits the uses that wait. Further uses are lost.
	maxQueued = 1 << 17
	// maxMessage limits the bytes of a message, which the receiver's link handles without a pause.
	maxMessage = 32 << 10
)

func (n note) hash() uint64      { return uint64(n) & useHashMask }
func (n note) slot() object.Slot { return object.Slot(n>>useHashBits) % object.SlotCount }

// relay collects the uses of this node's clients, and sends them to all replicas of their keys. So a replica that becomes the primary
// knows which keys to keep.
type relay struct {
	cluster Cluster
	filled  chan struct{} // signalled when the queue stops being empty

	mu    sync.Mutex
	queue []note

	sending sync.Mutex // held by flush, so that no flush returns before the uses of an earlier flush are sent
	spare   []note
}

func newRelay(cluster Cluster) *relay {
	return &relay{cluster: cluster, filled: make(chan struct{}, 1)}
}

func (r *relay) add(notes []note) {
	r.mu.Lock()
	first := len(r.queue) == 0
	r.queue = append(r.queue, notes[:min(len(notes), maxQueued-len(r.queue))]...)
	r.mu.Unlock()
	if first {
		select {
		case r.filled <- struct{}{}:
		default:
		}
	}
}

func (r *relay) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.filled:
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(relayDelay):
			r.flush()
		}
	}
}

func (r *relay) flush() {
	r.sending.Lock()
	defer r.sending.Unlock()
	r.mu.Lock()
	notes := r.queue
	r.queue = r.spare[:0]
	r.mu.Unlock()
	r.spare = notes

	messages := map[ring.NodeID][]byte{}
	for _, n := range notes {
		for _, to := range r.cluster.Replicas(n.slot()) {
			message := binary.BigEndian.AppendUint64(messages[to], uint64(n))
			if len(message) == maxMessage {
				r.cluster.SendUses(object.NodeID(to), message)
				message = nil
			}
			messages[to] = message
		}
	}
	for to, message := range messages {
		if len(message) > 0 {
			r.cluster.SendUses(object.NodeID(to), message)
		}
	}
}

// RelayUses sends the uses that Used has queued to the replicas of their keys, until ctx ends.
func (e *Evictor) RelayUses(ctx context.Context) { e.relay.run(ctx) }

// FlushUses sends the queued uses at once.
func (e *Evictor) FlushUses() { e.relay.flush() }

// ReceiveUses records the uses in a message of Cluster.SendUses. It does not block.
func (e *Evictor) ReceiveUses(message []byte) {
	uses := e.uses.Load()
	if uses == nil {
		return
	}
	now := ticksOf(e.o.Now())
	for ; len(message) >= noteBytes; message = message[noteBytes:] {
		note(binary.BigEndian.Uint64(message)).recordIn(uses, now)
	}
}
