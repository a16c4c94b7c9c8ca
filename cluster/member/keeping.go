package member

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/cluster/member/keeper"
	"github.com/rondokv/rondo/cluster/member/peer"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/epoch"
	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/datatype/object"
)

// keep makes the keeper, which takes the node from ring to ring.
func (m *Membership) keep() (err error) {
	_, inc, _ := m.store.Identity()
	o := keeper.Options{
		Self: m.self, Inc: inc, Auto: m.o.Auto, Seed: rand.Uint64(),
		Send: m.Send, Save: m.saveRing, Adopt: m.adopt, Event: m.event, Logger: m.log,
	}
	if m.doc != nil {
		o.Document, o.Register = m.doc.Document, m.doc.Register
	}
	m.keeper, err = keeper.New(o)
	return err
}

// saveRing stores what the keeper wants saved.
func (m *Membership) saveRing(s epoch.Save) error {
	m.mu.Lock()
	d := m.doc
	m.mu.Unlock()
	if s.Document == nil {
		if d == nil {
			return errors.New("a register without a ring")
		}
		s.Document = d.Document
	}
	next := founding.NewDocument(s.Document)
	next.Phase, next.Register = founding.Admitted, s.Register
	if d != nil {
		next.Phase, next.Former, next.Restored = d.Phase, d.Former, d.Restored
		if next.Cluster != d.Cluster {
			id, err := d.ClusterID()
			if err != nil {
				return err
			}
			next.Former, next.Restored = id, false
		}
	}
	if err := saveRing(m.store, next); err != nil {
		return err
	}
	m.mu.Lock()
	m.doc = next
	m.mu.Unlock()
	return nil
}

// adopt switches the node to the ring of a document. Before the node serves it only remembers the document, and returns false.
func (m *Membership) adopt(d *ring.Document) bool {
	m.mu.Lock()
	core := m.core.Load()
	if core == nil {
		m.pending = d
	}
	m.mu.Unlock()
	if core == nil {
		wake(m.news)
		return false
	}
	if err := m.change(d, core); err != nil {
		m.o.End(&Stop{fmt.Errorf("epoch %d of the ring cannot be used: %w", d.Epoch, err)})
		return false
	}
	return true
}

// change switches links, core, clients and gossip to a ring, in this order. The core may send to new members at once, and clients
// are told only of nodes that already work by the new ring.
func (m *Membership) change(d *ring.Document, core *cluster.Node) error {
	c, err := newRingView(d)
	if err != nil {
		return err
	}
	id, err := founding.ParseClusterID(d.Cluster)
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	v := m.gossip.View()
	links := m.links.Load()
	links.SetCluster(peer.ClusterID(id))
	before := m.view.Load()
	c.inheritStages(before)
	m.view.Store(c) // this decides which nodes are linked; clients are still told the former ring
	m.relink(v)
	core.SwitchRing(c.Ring)
	if err := m.place(c); err != nil {
		m.view.Store(before)
		return err
	}
	m.announceLocked(func(meta *gossip.Meta) {
		meta.Epoch, meta.RingHash, meta.Lineage, meta.Waiting = uint64(d.Epoch), uint64(founding.NewDocument(d).ConfigHash()), lineage(d.Cluster), false
		meta.Replaces = ""
		if self := c.Member(m.self); self != nil {
			meta.Weight, meta.Rack, meta.DC = self.Weight, self.Rack, self.DC
		}
	})
	return nil
}

// announce changes what this node announces by gossip.
func (m *Membership) announce(change func(*gossip.Meta)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.announceLocked(change)
}

func (m *Membership) announceLocked(change func(*gossip.Meta)) {
	change(&m.meta)
	if err := m.gossip.Update(m.meta); err != nil && !errors.Is(err, gossip.ErrClosed) {
		m.log.Error("the others are not told what has changed", "error", err)
	}
}

// ErrGone is the reason to stop a node that is no member of the ring any more.
var ErrGone = errors.New("this node is no member of the ring any more: it has left, or was removed or replaced. " +
	"To add it again, start it with an empty --dir and --join")

// afterConflict says what to do after a node has stopped because there are two documents of one epoch.
const afterConflict = "A node has forgotten what it had stored, such as one whose --dir was put back from a copy, or runs twice. " +
	"The document that most voters have is right (epoch and ring in: rondo admin ring status): start nodes that have it again. " +
	"Leave the others stopped, rondo admin node remove them, empty their --dir and start them with --join"

// event logs what happened to the ring, and stops the node if it must not continue.
func (m *Membership) event(e epoch.Event) {
	attrs := []any{"epoch", uint64(e.Epoch), "stage", e.Stage.String()}
	if e.Node != 0 {
		attrs = append(attrs, "node", HexID(object.NodeID(e.Node)))
	}
	if e.Text != "" {
		attrs = append(attrs, "text", e.Text)
	}
	switch e.Kind {
	case 0:
		m.log.Error("ring", append(attrs, "event", "failed")...)
		m.o.End(&Stop{errors.New(e.Text)})
	case epoch.EventRemoved:
		m.log.Info("ring", append(attrs, "event", "removed")...)
		m.gone.CompareAndSwap(nil, new(time.Now()))
		m.o.End(&Stop{ErrGone})
	case epoch.EventConflict:
		m.log.Error("ring", append(attrs, "event", "conflict")...)
		m.o.End(&Stop{fmt.Errorf("%w: %s. %s", epoch.ErrConflict, e.Text, afterConflict)})
	case epoch.EventRefused:
		m.log.Warn("ring", append(attrs, "event", e.Kind.String())...)
	default:
		m.log.Info("ring", append(attrs, "event", fmt.Sprint(e.Kind))...)
	}
}

// GoesOnFor is how long a removed node still carries messages about the ring. It may be the only live voter that knows the last
// decision; without it the others could decide nothing more. It serves no clients meanwhile.
const GoesOnFor = 3 * time.Second

// Gone reports whether the node has left the ring, or was removed from it.
func (m *Membership) Gone() bool { return m.gone.Load() != nil }

// Linger waits until a removed node may stop. Other nodes do not wait.
func (m *Membership) Linger() {
	if gone := m.gone.Load(); gone != nil {
		<-time.After(time.Until(gone.Add(GoesOnFor)))
	}
}

// TellOn carries messages about the ring for GoesOnFor, on a node that was restarted although it is no member any more: it may
// have stopped before the others heard of the decision. It returns nil after that time, or why it ended earlier.
func (m *Membership) TellOn(ctx context.Context, failed <-chan error) error {
	enough := time.After(GoesOnFor)
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case err := <-failed:
			if !errors.Is(err, ErrGone) {
				return err
			}
		case <-enough:
			return nil
		}
	}
}
