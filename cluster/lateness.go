package cluster

import (
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/sickness"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/cluster/view/health"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// newLateness returns the detector of late peers.
func (n *Node) newLateness() *health.Lateness {
	return health.NewLateness(health.LatenessOptions{
		NeedTick: func() { n.ticker.Need(0) },
		// Only the detector looks at the answer, so the question has no id.
		Probe:     func(to object.NodeID) bool { return n.asks.Send(to, 0, ask.Probe, nil, 0) },
		Witnesses: func() []object.NodeID { return n.view.ReachableOthers(n.view.Others()) },
		Distance:  func(id object.NodeID) timing.Time { return timing.Time(n.peers.Distance(id)) },
		Busy:      func(id object.NodeID) bool { return n.busy.Until(id) > n.Time() },
		OnOverdue: func(id object.NodeID) { n.done.Go(func() { n.passOver(id) }) },
	})
}

// detect is view.Options.Detect. It adds this node's own findings to the state that gossip and the links report.
func (n *Node) detect(id object.NodeID) local.Peer {
	p := n.peers.Peer(id)
	if n.lateness.Late(id) {
		p.Overdue = n.lateness.Overdue(id)
		if !p.Sick() {
			p.Sickness = sickness.Late
		}
	}
	p.BusyUntil = n.busy.Until(id)
	return p
}

// watchedLinks tells a health.Lateness which peers owe replies.
type watchedLinks struct {
	Links
	detector *health.Lateness
}

// Send implements Links.
func (l watchedLinks) Send(to object.NodeID, m wire.Message) bool {
	l.detector.Sending(to, m)
	return l.Links.Send(to, m)
}

// passOver lets the running operations go on without a peer whose answers are overdue.
func (n *Node) passOver(id object.NodeID) {
	n.log.Debug("a peer is late", "peer", id)
	n.courier.GiveUp(id)
	n.partitions.everyLocked(func(p *partition) {
		if p.core.Busy() {
			n.commitWaiters.hand(p.stepLocked(n.Time(), nil, func(now timing.Time) { p.core.Overdue(now, id) }))
		}
	})
}

// Lateness returns how often this node has found the answers of a peer overdue. It takes no lock.
func (n *Node) Lateness() uint64 { return n.lateness.Verdicts() }
