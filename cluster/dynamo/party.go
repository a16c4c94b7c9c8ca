package dynamo

import (
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
)

// roundParty is the members that take part in a round. See docs/design/repair.md#participants.
type roundParty struct {
	members []object.NodeID
	limited bool // they are the partition's participants, and the ring has further members
}

// nextParty returns who must take part in a round that begins now. Former participants may keep rows, hints or operations until one
// round of all members has purged.
func (cd *conductor) nextParty() roundParty {
	r := cd.place.ring
	drained := cd.mark.drained >= r.Since(cd.place.number)
	_, byMember := cd.opts.Checkpoints.(MemberCheckpoints)
	if r.FallbackRule() == ring.NearestFallbacks && drained && (byMember || cd.opts.Checkpoints == nil) {
		members := cd.place.participants()
		return roundParty{members: members, limited: len(members) < len(r.Members())}
	}
	var all roundParty
	for _, m := range r.Members() {
		all.members = append(all.members, object.NodeID(m.ID))
	}
	return all
}

// participants returns the owners and the fallbacks that may keep hints.
func (pl *placement) participants() (ids []object.NodeID) {
	for _, id := range pl.ring.Participants(pl.number) {
		ids = append(ids, object.NodeID(id))
	}
	return ids
}

// excludes reports whether a node must take no hints, because rounds would not wait for their delivery.
func (pl *placement) excludes(id object.NodeID) bool {
	return pl.ring.Excludes(pl.number, ring.NodeID(id))
}
