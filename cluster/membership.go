package cluster

import (
	"context"
	"encoding/binary"
	"errors"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Ring returns the ring by which all partitions work.
func (n *Node) Ring() *ring.Ring { return n.view.Ring() }

// SwitchRing switches the partitions to the ring of a later epoch, one after the other, while they serve. When it returns, all of
// them work by it. It does not wait for the disk. REQUIRES: one call at a time.
func (n *Node) SwitchRing(r *ring.Ring) {
	if r.Epoch() <= n.Ring().Epoch() {
		return
	}
	alone := len(r.Members()) == 1
	n.view.BeginSwitch(r)
	var batches []stored
	for i := range n.partitions {
		p := &n.partitions[i]
		batches = p.switchRing(r, alone, batches[:0])
		n.commitWaiters.hand(batches)
	}
	n.view.Switch(r)
	n.commitWaiters.hand(n.inbox.router.unpark(n.inbox.router.parked.take(n.Time(), r.Epoch())))
	n.mover.Rescan()
	n.catalog.Wake()
}

func (p *partition) switchRing(r *ring.Ring, alone bool, batches []stored) []stored {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.alone = alone
	batches = p.stepLocked(p.node.Time(), batches, func(now timing.Time) { p.core.SwitchRing(now, r) })
	if alone {
		p.timer.Store(0)
	}
	return batches
}

// Applicant is a node that was admitted to a ring but does not run a Node yet. It asks a member for the secret, which the ring
// document does not hold.
type Applicant struct {
	asks *ask.Exchange
}

// NewApplicant returns the Applicant of a node's incarnation.
func NewApplicant(inc object.Incarnation, links Links) *Applicant {
	return &Applicant{ask.New(context.Background(), ask.Options{Send: links.Send, Header: func() wire.Header { return wire.Header{Asker: inc} }})}
}

// Receive handles messages of members. All but answers are dropped, since this node serves nothing yet.
func (a *Applicant) Receive(ms []wire.Message) {
	for _, m := range ms {
		if m, ok := m.(*wire.Answer); ok {
			a.asks.Answered(m)
		}
	}
}

// PeerDown ends the wait for the answers of a member that has failed.
func (a *Applicant) PeerDown(id object.NodeID) { a.asks.PeerDown(id) }

// errStranger refuses the secret to a node that is no member.
var errStranger = errors.New("cluster: the node is no member of the ring")

// Secret asks a member for the cluster's hash secret. Members tell it only to members, over a link; with TLS the certificate
// proves which node that is.
func (a *Applicant) Secret(from object.NodeID) (object.Secret, error) {
	body, err := a.asks.Ask(from, ask.Secret, nil, ask.Timeout)
	if err != nil {
		return object.Secret{}, err
	}
	if len(body) != 16 {
		return object.Secret{}, ask.ErrMalformed
	}
	return object.Secret{K0: binary.BigEndian.Uint64(body), K1: binary.BigEndian.Uint64(body[8:])}, nil
}

func (n *Node) answerSecret(from object.NodeID, _ []byte) ([]byte, error) {
	for _, m := range n.Ring().Members() {
		if m.ID == ring.NodeID(from) {
			return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, n.secret.K0), n.secret.K1), nil
		}
	}
	return nil, errStranger
}
