package server

import (
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/acl"
)

// A user's rate holds commands back before they are checked or parsed. A waiting connection has sent its earlier replies, and holds no lock
// and no place at the gate. See docs/design/admission.md#a-users-rate.

// pace waits until the user's rate lets the first commands of a batch run. It returns their number, which is at least 1. If the connection is
// killed meanwhile, it sets s.out.closing.
func (s *session) pace(cmds [][][]byte) int {
	for s.isPaced() {
		limiter := s.login.Limiter()
		n := s.srv.table.countRated(cmds[:min(len(cmds), limiter.Slice())])
		if n == 0 {
			break
		}
		if limiter.Allow(n) || s.awaitRate(limiter, n) {
			return n
		}
	}
	return 1
}

// isPaced reports whether a rate applies to the next command. It does not apply to a command that will be refused, or on a node that stops.
func (s *session) isPaced() bool {
	abandoned := s.out.gone && s.reply == replyOn
	return s.login.Limiter() != nil && s.login.Authenticated() && !abandoned && !s.out.closing && !s.srv.conns.Stopping()
}

// awaitRate answers the earlier commands, and waits until n commands may run. It returns false if the wait has ended for another reason.
func (s *session) awaitRate(limiter *acl.Limiter, n int) bool {
	s.endWrites()
	s.answer()
	s.sendAll()
	s.awaitsRate.Store(true)
	defer s.awaitsRate.Store(false)
	granted := limiter.Wait(n, acl.Waiter{Killed: s.conn.Done(), Stopping: s.srv.closed, Closed: s.conn.PeerClosed, GaveUp: s.gaveUp})
	s.exec.Since, s.exec.Topology = s.srv.nanos(), s.srv.topology()
	s.refreshLogin()
	if s.conn.Ended() {
		s.out.abort()
	}
	return granted
}

// gaveUp reports whether a client that awaits replies has closed its connection.
func (s *session) gaveUp() bool {
	if s.reply != replyOn {
		return false
	}
	s.out.checkClient()
	return s.out.gone
}

// countRated returns how many commands in a row count toward a user's rate, from the first command on.
func (t *dispatchTable) countRated(cmds [][][]byte) int {
	for i, args := range cmds {
		if e := t.entryOf(args); e == nil || !e.isRated() {
			return i
		}
	}
	return len(cmds)
}

// isRated reports whether a command counts toward a user's rate: it works on keys, messages or scripts. So a client can always log in and
// check its connection, and an operator can always change the rate or kill a script.
func (e *entry) isRated() bool {
	const data = resp.CatKeyspace | resp.CatRead | resp.CatWrite | resp.CatPubSub | resp.CatScripting
	return e.cmd.FirstKey > 0 || e.at || e.levels || e.cmd.Categories&data != 0 && !e.cmd.Is(resp.AllowBusy)
}
