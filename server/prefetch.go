package server

import (
	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// prefetch tells the node the keys of the first commands of a batch, and returns how many commands it has looked at.
func (s *session) prefetch(cmds [][][]byte) int {
	mayForward := s.mode != clusterMode && !s.exec.Topology.Standalone()
	if !s.login.Authenticated() || mayForward && len(cmds) == 1 { // a lone command would gain too little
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
		e := s.srv.table.find(args[0])
		if at := e.firstKey(args); at > 1 || at == 1 && (i == 0 || !sameKey(cmds[i-1], args)) {
			ref := object.KeyRef{DB: s.db, Name: args[at]}
			u.Add(ref, s.srv.opt.Layout.Slot(ref), cluster.NeedOf(e.heads, e.overwrites != nil && e.overwrites(len(args))))
		}
	}
	s.srv.node.Prefetch(u)
	s.srv.upcoming.Put(u)
	return len(cmds)
}

// fetchWindow is how many commands of a pipeline fetch their keys from the tier together.
const fetchWindow = 128

// fetchAhead begins to fetch the keys of the commands after the first, except for the first done commands. It returns the new value of done.
func (s *session) fetchAhead(cmds [][][]byte, done int) int {
	if !s.login.Authenticated() {
		return 0
	}
	for done = max(done, 1); done < min(len(cmds), fetchWindow); done++ {
		if resp.EqualFold(cmds[done-1][0], "select") { // the database of the later keys is not known yet
			break
		}
		args := cmds[done]
		if at := s.srv.table.find(args[0]).firstKey(args); at > 0 && at < len(args) {
			ref := object.KeyRef{DB: s.db, Name: args[at]}
			s.srv.node.FetchAhead(ref, s.srv.opt.Layout.Slot(ref))
		}
	}
	return done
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
