package server

import (
	"bytes"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/quota"
)

// coalesce runs the first commands of a batch as one executor.Group if they write the same key. It returns how many it has taken.
func (s *session) coalesce(cmds [][][]byte) int {
	if len(cmds) < 2 || !sameKey(cmds[0], cmds[1]) || !s.mayJoin() {
		return 0
	}
	g, entries := s.exec.NewGroup(), s.pipe.joined[:0]
	for _, args := range cmds {
		e := s.srv.table.find(args[0])
		if e == nil || !e.joins || !e.cmd.ArityOK(len(args)) || !sameKey(cmds[0], args) {
			break
		}
		if e.forecast.Load() >= quota.Unit { // each command must reserve memory for its reply
			break
		}
		if len(entries) > 0 && e.cmd.Is(resp.DenyOOM) != entries[0].cmd.Is(resp.DenyOOM) && s.srv.opt.AnyDiskFull != nil && s.srv.opt.AnyDiskFull() {
			break // a group is refused as a whole, and a pop must not fail because of a push
		}
		if !s.mayRun(e.cmd, args) || !g.Add(e.invocation(s.mode, args, s.db)) {
			break
		}
		entries = append(entries, e)
	}
	s.pipe.joined = entries
	if len(entries) > 1 {
		s.setWriting(true)
	}
	if len(entries) < 2 || s.srv.pause.on.Load() {
		s.exec.DiscardGroup(g)
		return 0
	}
	slot := s.srv.opt.Layout.Slot(object.KeyRef{DB: s.db, Name: cmds[0][1]})
	moved := s.redirect(slot, true)
	if moved != "" {
		s.exec.DiscardGroup(g)
		s.pipe.push(entries[0], cmds[0], s.db).redirect(moved)
		return 1
	}
	for i, e := range entries {
		g.Attach(&s.pipe.push(e, cmds[i], s.db).Step)
	}
	s.exec.RunGroup(g, slot)
	return len(entries)
}

// mayJoin reports whether commands have to be looked at only for what they do with keys.
func (s *session) mayJoin() bool {
	served := !s.atReplica() && !s.out.gone && !s.exec.Topology.Disputed.Has(s.db)
	return s.login.Authenticated() && !s.login.Unconfirmed() && s.reply == replyOn && !s.tx.open && s.exec.Tracking == nil && !s.out.box.IsOpen() &&
		served && !s.srv.monitors.Active()
}

func sameKey(a, b [][]byte) bool { return len(a) > 1 && len(b) > 1 && bytes.Equal(a[1], b[1]) }

// mayJoinOthers reports whether a command writes one key, which is its first argument.
func (e *entry) mayJoinOthers() bool {
	return e.write && e.onKeys[plainMode].Parse != nil && e.timeout == nil && e.split == command.SplitNone &&
		len(e.cmd.KeySpecs) == 1 && e.cmd.FirstKey == 1 && e.cmd.LastKey == 1
}
