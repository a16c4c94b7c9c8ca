package server

import (
	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/engine/object"
)

// leastPrefetched is from how many commands on it pays to prefetch their keys.
const leastPrefetched = 4

// prefetch tells the node the keys of the first commands of a batch, and returns how many commands it has looked at.
func (s *session) prefetch(cmds [][][]byte) int {
	if len(cmds) < leastPrefetched || !s.authed || s.mode != clusterMode && !s.ring.alone() { // then other nodes may have the keys
		return len(cmds)
	}
	u, ok := s.srv.upcoming.Get().(*cluster.Upcoming)
	if !ok {
		u = new(cluster.Upcoming)
	}
	cmds = cmds[:min(len(cmds), cluster.UpcomingKeys)]
	for i, args := range cmds {
		if len(args) < 2 || i > 0 && sameKey(cmds[i-1], args) {
			continue
		}
		if e := s.srv.table.find(args[0]); e != nil && e.cmd.FirstKey == 1 {
			ref := object.KeyRef{DB: s.db, Name: args[1]}
			u.Add(ref, s.srv.opt.Layout.Slot(ref))
		}
	}
	s.srv.node.Prefetch(u)
	s.srv.upcoming.Put(u)
	return len(cmds)
}
