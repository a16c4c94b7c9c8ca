package cluster

import (
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/sickness"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/cluster/view/health"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// watchLateness makes the node's health.Lateness, and lets the view count late peers as sick. Without Options.Distance and
// Options.Sickness, no peer is ever late. REQUIRES: no part that sends requests has n.links yet.
func (n *Node) watchLateness(o *Options) {
	if o.Distance == nil || o.Sickness == nil {
		return
	}
	d := health.NewLateness(health.LatenessOptions{
		NeedTick: func() { n.ticker.Need(0) },
		// Only the detector looks at the answer, so the question has no id.
		Probe:     func(to object.NodeID) bool { return n.asks.Send(to, 0, ask.Probe, nil, 0) },
		Witnesses: func() []object.NodeID { return n.view.ReachableOthers(n.view.Others()) },
		Distance:  func(id object.NodeID) timing.Time { return timing.Time(o.Distance(id)) },
		Busy:      func(id object.NodeID) bool { return n.busy.Until(id) > n.Time() },
		OnOverdue: func(id object.NodeID) { n.done.Go(func() { n.passOver(id) }) },
	})
	announced := n.view.Sickness
	n.view.Sickness = func(id object.NodeID) sickness.State {
		s := announced(id)
		if s == sickness.Healthy && d.Late(id) {
			return sickness.Late
		}
		return s
	}
	n.lateness = d
	n.links = watchedLinks{n.links, d}
	n.view.Overdue = d.Overdue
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

func (n *Node) isOverdue(id object.NodeID) bool { return n.lateness != nil && n.lateness.Overdue(id) }

// suspect has a peer judged, although it owes no reply to a request.
func (n *Node) suspect(id object.NodeID) {
	if n.lateness != nil {
		n.lateness.Expect(id)
	}
}

// Lateness returns how often this node has found the answers of a peer overdue. It takes no lock.
func (n *Node) Lateness() uint64 {
	if n.lateness == nil {
		return 0
	}
	return n.lateness.Verdicts()
}
