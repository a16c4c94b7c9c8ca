package server

import (
	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/engine/object"
)

// prefetch tells the node the keys of the first commands of a batch, and returns how many commands it has looked at.
func (s *session) prefetch(cmds [][][]byte) int {
	if !s.login.Authenticated() || s.mode != clusterMode && !s.exec.Topology.Standalone() { // then other nodes may have the keys
		return len(cmds)
	}
	u, ok := s.srv.upcoming.Get().(*cluster.Upcoming)
	if !ok {
		u = new(cluster.Upcoming)
	}
	cmds = cmds[:min(len(cmds), cluster.UpcomingKeys)]
	for i, args := range cmds {
		if len(args) < 2 {
			continue
		}
		if at := s.srv.table.find(args[0]).firstKey(args); at > 1 || at == 1 && (i == 0 || !sameKey(cmds[i-1], args)) {
			ref := object.KeyRef{DB: s.db, Name: args[at]}
			u.Add(ref, s.srv.opt.Layout.Slot(ref))
		}
	}
	s.srv.node.Prefetch(u)
	s.srv.upcoming.Put(u)
	return len(cmds)
}

// firstKey returns the place of a command's first key, if that is cheap to tell, else 0. e may be nil.
func (e *entry) firstKey(args [][]byte) int {
	switch {
	case e == nil:
	case e.cmd.FirstKey == 1:
		return 1
	case e.script && len(args) > 3 && string(args[2]) != "0":
		return 3
	}
	return 0
}
