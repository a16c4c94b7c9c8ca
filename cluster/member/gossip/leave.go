package gossip

import (
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

// leaveWait bounds each of the two messages of a goodbye when there is no earlier deadline.
const leaveWait = 2 * time.Second

// ErrClosed is returned once the node has left, failed or been closed.
var ErrClosed = errors.New("gossip: closed")

// Leave announces that this node leaves, so that the others see it as Left and not as Dead. It returns when enough of them were
// told to forward the news, after 4 s at most, or when ctx ends. It fails if no packet could be sent. Gossip goes on until Close, but this
// node does not come back in this incarnation.
//
// memberlist reports leaving and dying as the same event. So this node first sends a packet to every member and sets a flag in
// its meta bytes, and only then tells memberlist. The flag alone is not enough: it stops spreading where memberlist's own message
// overtakes it, and one node in a hundred would see a death.
func (g *Gossip) Leave(ctx context.Context) error {
	wait := leaveWait
	if at, ok := ctx.Deadline(); ok {
		wait = max(min(wait, time.Until(at)/2), time.Millisecond)
	}
	done := make(chan error, 1)
	g.mu.Lock()
	if g.gone {
		g.mu.Unlock()
		return ErrClosed
	}
	g.wg.Go(func() { done <- g.sayGoodbye(wait) })
	g.mu.Unlock()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (g *Gossip) sayGoodbye(wait time.Duration) error {
	g.change(func(time.Time) bool {
		g.mine.leaving, g.table.changed = true, true
		return true
	})
	g.depart.Lock()
	defer g.depart.Unlock()
	g.mu.Lock()
	gone := g.gone
	g.mu.Unlock()
	if gone {
		return ErrClosed
	}
	msg := goodbye{g.id, g.incarnation}.appendTo(nil)
	var unsent error
	sent := false
	for _, n := range g.ml.Members() {
		if n.Name != nodeName(g.id) {
			unsent = g.ml.SendBestEffort(n, msg) // lost packets are what the meta bytes are for
			sent = sent || unsent == nil
		}
	}
	// These errors only say that the last repeats of a message still wait behind other news, as after a change of a large ring.
	_ = g.ml.UpdateNode(wait)
	g.logs.left.Store(true)
	_ = g.ml.Leave(wait)
	if sent {
		return nil
	}
	return unsent
}

// Close stops at once and announces nothing; see Leave. It returns when the sockets are closed and all goroutines of this package
// have ended. A goroutine of memberlist that waits for the answer to a probe ends within half a second as a rule, and within 4 s
// at worst. It touches no socket and calls nothing back.
func (g *Gossip) Close() error {
	g.closed.Do(func() {
		g.cancel()
		g.stopMemberlist()
		g.wg.Wait()
		g.logs.close()
	})
	return nil
}

// stopMemberlist ends all traffic.
func (g *Gossip) stopMemberlist() {
	g.down.Do(func() {
		g.mu.Lock()
		g.gone = true
		g.mu.Unlock()
		// memberlist panics when it is told to leave after its shutdown.
		g.depart.Lock()
		defer g.depart.Unlock()
		// Its only error is the transport's, whose listeners it closes without looking.
		_ = g.ml.Shutdown()
	})
}

// goodbye is the packet to every member: version u8 = 1 | kind u8 = 1 | node u64 | incarnation u64.
type goodbye struct {
	id          object.NodeID
	incarnation object.Incarnation
}

const (
	messageVersion = 1
	kindGoodbye    = 1
	goodbyeLen     = 2 + 8 + 8
)

func (m goodbye) appendTo(dst []byte) []byte {
	dst = append(dst, messageVersion, kindGoodbye)
	dst = binary.BigEndian.AppendUint64(dst, uint64(m.id))
	return binary.BigEndian.AppendUint64(dst, uint64(m.incarnation))
}

func parseGoodbye(b []byte) (goodbye, bool) {
	if len(b) < goodbyeLen || b[0] != messageVersion || b[1] != kindGoodbye {
		return goodbye{}, false
	}
	return goodbye{object.NodeID(binary.BigEndian.Uint64(b[2:])), object.Incarnation(binary.BigEndian.Uint64(b[10:]))}, true
}
