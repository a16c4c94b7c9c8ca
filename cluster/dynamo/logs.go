package dynamo

import (
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/ordered"
	"github.com/rondokv/rondo/cluster/dynamo/replog"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/dynamo/transfer"
	"github.com/rondokv/rondo/cluster/route"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// This file chooses the node and the role of a request in a cluster with logs. The path route.Register then means that the request needs the
// log's leader.

// UseLog gives a closed partition its log. In a ring with logs, each partition that has this node and another replica needs one.
func (p *Partition) UseLog(port *replog.Port) {
	dp := &p.dispatch
	p.en.UseLog(port)
	dp.ordered = ordered.New(port, &dp.ops, &dp.coord, orderedHost{dp, &p.transfers})
	p.rounds.Register = dp.ordered
}

// Follow is the step for a partition that replog.Ready.Visit lists.
func (p *Partition) Follow(now timing.Time) {
	p.beginStep()
	if p.dispatch.closed == notClosed {
		p.dispatch.ordered.Step(now)
		p.doWork(now)
	}
}

// RetriesMerges reports whether the next Tick may try an entry again whose rows were unreachable, which can take seconds. It is no step.
func (p *Partition) RetriesMerges() bool {
	return p.dispatch.ordered != nil && p.dispatch.ordered.Retries()
}

// beginWithLogs begins a request that concerns the log. It returns false if the request takes the Dynamo path, or only has to reach a replica.
func (dp *dispatcher) beginWithLogs(now timing.Time, r *request.Call, reads *object.ReadSet) (begun bool) {
	r.Logged = false
	switch {
	case !ordered.Needs(dp.Env, r, reads):
		r.Reroute(route.Unlocked)
		return r.Write && dp.ordered != nil && dp.beginWeakWrite(now, r, reads)
	case dp.ordered == nil:
		if r.Write {
			r.Reroute(route.Locked)
		}
		return false
	case !passesRead(dp.Env, r) && dp.ordered.ReadsHere(r):
		dp.ordered.Read(now, r, reads)
		return true
	}
	r.Reroute(route.Locked)
	if to := dp.leaderFor(r); to == dp.Opts.ID || declined(r, to) {
		dp.takeOver(now, r, reads)
	} else {
		dp.passOn(now, r, to)
	}
	return true
}

// declined reports whether the leader has sent a request here because it is unfit. Any other request of the leader is older than its ballot.
// A request that has lost a ballot here deposes nobody, or two nodes would take turns for ever.
func declined(r *request.Call, leader object.NodeID) bool {
	return r.From.Node == leader && r.From.Declined && !r.Displaced
}

// leaderFor returns the replica to which a request goes that needs the leader.
func (dp *dispatcher) leaderFor(r *request.Call) object.NodeID {
	if r.Refusers == nil {
		return dp.ordered.Port.Route(func(object.NodeID) bool { return false })
	}
	return dp.ordered.Port.Route(r.RefusedBy)
}

// passOn forwards a request. Replicas pass it on twice at most, because they may disagree about the leader.
func (dp *dispatcher) passOn(now timing.Time, r *request.Call, to object.NodeID) {
	if r.From.Relay {
		dp.ops.Refuse(r, request.ErrMoved)
		return
	}
	dp.forwarder.forward(now, r, to)
}

// takeOver runs a request at this node, which leads the log or tries to.
func (dp *dispatcher) takeOver(now timing.Time, r *request.Call, reads *object.ReadSet) {
	r.Reroute(route.Locked)
	if !dp.ordered.Leads() && dp.forwarder.lacksKeys(r, reads) {
		dp.forwarder.refuseHere(now, r, object.ErrUnreachable)
		return
	}
	dp.ordered.Enqueue(now, r, reads)
}

// beginWeakWrite brings a write below a majority to a healthy leader, so that its partition stays complete.
func (dp *dispatcher) beginWeakWrite(now timing.Time, r *request.Call, reads *object.ReadSet) (begun bool) {
	leader, suits := dp.ordered.Port.Leader(), ordered.SuitsWeak(dp.Env, r)
	switch {
	case leader == 0, r.RefusedBy(leader), r.StandsIn:
		return false
	case leader == dp.Opts.ID:
		begun = (suits || r.Weak != request.NotWaited) && dp.PromptMajority()
		if begun {
			dp.ordered.Enqueue(now, r, reads)
		}
		return begun
	case !suits, leader == r.From.Node, r.From.Relay, r.StaysHere():
		return false
	}
	dp.forwarder.forward(now, r, leader)
	return true
}

// orderedHost is the ordered.Dispatcher.
type orderedHost struct {
	*dispatcher
	transfers *transfer.Transfers
}

func (h orderedHost) MergePage(now timing.Time, from object.NodeID, m *wire.Fetched) {
	h.transfers.ReceiveFetched(now, from, m)
}

func (h orderedHost) WritePlain(now timing.Time, r *request.Call) {
	reads := r.Reads()
	plain{h.dispatcher}.write(now, r, &reads, local.FromData)
}

func (h orderedHost) Answered(now timing.Time, leader object.NodeID, reply *wire.ForwardReply) {
	h.forwarder.ReceiveForwardReply(now, leader, reply)
}
