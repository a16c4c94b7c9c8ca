package sim

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// loneVote is a round of a recovery run. The Accept of a write reaches only the follower whose client has sent the write, and the leader gets
// no ack. So the answer rests on two votes. One fault then tests these votes, and other clients use the key.
type loneVote struct {
	*failover
	key                     int
	leader, follower, third *node
	fault                   voteFault

	since object.HLC // the write has a later stamp
	began bool       // the leader has sent the write's entry
}

type voteFault uint8

const (
	leaderCrashes   voteFault = iota // as it sends the Accept; the next ballot does not reach the follower
	followerCrashes                  // before its vote is durable; the next ballot does not reach the leader
	leaderReads                      // while the entry is open there
	acceptIsLate                     // the third owner takes a ballot first
	voteFaults      = iota
)

// isolateVote runs a loneVote on a key of a group.
func (f *failover) isolateVote(key int) {
	w, owners := f.w, f.w.replicasOf(key)
	v := &loneVote{failover: f, key: key, leader: owners[0], third: owners[1], follower: owners[2], fault: voteFault(f.r.IntN(voteFaults))}
	f.write(v.leader, f.draw(key, false)) // the first version of a ballot is never decisive
	f.after(20*f.trip, func() {
		w.vote, v.since = v, v.leader.clock.Read()
		f.write(v.follower, f.draw(key, false))
		f.after(w.plan.deadline, func() { w.vote = nil })
	})
}

// intercepts reports whether a message is lost. v may be nil.
func (v *loneVote) intercepts(from, to *node, m wire.Message) bool {
	if v == nil {
		return false
	}
	accept, ok := m.(*wire.Accept)
	if !ok || from != v.leader {
		return v.began && to == v.leader && m.Kind() == wire.KindAccepted
	}
	if !v.began && slices.ContainsFunc(accept.Entries, v.isOfWrite) {
		v.began = true
		v.after(0, v.strike)
	}
	if v.began && to == v.follower && v.fault == acceptIsLate {
		v.after(20*v.trip, func() {
			v.w.vote = nil
			v.w.send(from, local.Envelope{To: to.id, Message: m})
		})
		return true
	}
	return v.began && to != v.follower
}

func (v *loneVote) isOfWrite(e *wire.Entry) bool {
	return e.Slot == v.w.plan.keys[v.key].slot && e.Stamp.HLC > v.since
}

func (v *loneVote) strike() {
	w, lasts := v.w, v.w.plan.deadline
	w.totals.Faults[faultDuel]++
	w.trace.line(w.now, v.leader.index, onFault, [3]uint64{uint64(faultDuel), uint64(v.fault), uint64(lasts)}, faultDuel.String)
	v.after(lasts+8*v.trip, func() {})
	switch v.fault {
	case leaderCrashes:
		w.vote = nil
		v.isolate(v.follower, lasts)
		v.leader.crash(v.r, 5*millisecond)
		v.useKey(v.leader, lasts/2, false)
	case followerCrashes:
		v.follower.slowUntil = w.now + 20*v.trip
		v.isolate(v.leader, lasts)
		v.after(2*v.trip, func() { v.follower.crash(v.r, 5*millisecond) })
		v.useKey(v.third, lasts/2, false)
	case leaderReads:
		v.useKey(v.leader, 3*v.trip, true)
	case acceptIsLate:
		w.cut(lasts, func(from, to *node) bool { return from == v.third && to == v.leader })
		v.third.suspect(v.leader, w.now+lasts)
		v.useKey(v.third, 0, false)
	}
}

// isolate cuts a node off. Messages that are under way still arrive.
func (v *loneVote) isolate(n *node, lasts Time) {
	v.w.cut(lasts, func(from, to *node) bool { return from == n || to == n })
}

func (v *loneVote) useKey(n *node, in Time, reads bool) {
	v.after(in, func() { v.write(n, v.draw(v.key, reads)) })
}
