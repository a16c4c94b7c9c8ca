package server

import (
	"time"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/acl"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/rights"
)

// Rights are checked by the client's node, before a command is queued, started or forwarded. They are checked again at EXEC, and after
// a command has waited. Only a script takes its user's rights along, in command.Options, since its commands are not known before it runs.

// refreshLogin applies changes of the connection's user.
func (s *session) refreshLogin() {
	before := s.login.Rights()
	if !s.login.Refresh(s.srv.users) {
		return
	}
	s.applyLogin()
	// endForbidden misses a subscription that was checked before the change, and made after it.
	if now := s.login.Rights(); now != before && !s.srv.hub.AllAllowed(&s.out.box, now.MayListen) {
		s.kill()
	}
}

// checkRights returns the error of a command that the user may not run or queue, and logs the denial. Empty: the user may.
func (s *session) checkRights(e *entry, args [][]byte) resp.Error {
	switch s.judge(s.denialContext(), s.nextDB(), e.cmd, args) {
	case rights.NoDatabase:
		return resp.ErrNoPermDatabase
	case rights.NoCommand:
		return resp.NoPermCommand(e.cmd.Name)
	case rights.NoKey:
		return resp.ErrNoPermKey
	case rights.NoChannel:
		return resp.ErrNoPermChannel
	}
	if s.tx.open {
		return ""
	}
	return s.login.Rights().In(s.db).CheckPatterns(e.cmd, args)
}

// mayRun reports whether the user may run a command outside of MULTI. It logs nothing.
func (s *session) mayRun(c *resp.Command, args [][]byte) bool {
	return s.login.Unrestricted() || s.login.Rights().In(s.db).Check(c, args).Reason == rights.Allowed
}

// recheckRights is checkRights for a command that has waited.
func (s *session) recheckRights(e *entry, args [][]byte) resp.Error {
	s.refreshLogin()
	if s.login.Unrestricted() {
		return ""
	}
	return s.checkRights(e, args)
}

// checkQueued is checkRights at EXEC, for a command that will run in db.
func (s *session) checkQueued(q queued, db uint8) resp.Error {
	switch s.judge("multi", db, q.e.cmd, q.args) {
	case rights.NoDatabase:
		return resp.ErrDatabaseLost
	case rights.NoCommand:
		return resp.RightsChanged("execute the command or subcommand")
	case rights.NoKey:
		return resp.RightsChanged("touch the specified keys")
	case rights.NoChannel:
		return resp.RightsChanged("access one of the channels used as arguments")
	}
	return s.login.Rights().In(db).CheckPatterns(q.e.cmd, q.args)
}

// judge returns what the user lacks to run a command, and notes a denial.
func (s *session) judge(context string, db uint8, c *resp.Command, args [][]byte) rights.Reason {
	v := s.login.Rights().In(db).Check(c, args)
	if v.Reason != rights.Allowed {
		s.lastCmd.Store(c) // for the client's line in the log
		s.noteDenial(context, command.DenialCount{Reason: v.Reason, Object: v.Object(c, args), Count: 1})
	}
	return v.Reason
}

func (s *session) denialContext() string {
	if s.tx.open {
		return "multi"
	}
	return "toplevel"
}

func reasonName(r rights.Reason) string {
	return [...]string{rights.NoCommand: "command", rights.NoKey: "key", rights.NoChannel: "channel", rights.NoDatabase: "database"}[r]
}

// noteDenial counts and logs denied commands.
func (s *session) noteDenial(context string, d command.DenialCount) {
	switch totals := &s.srv.totals; d.Reason {
	case rights.NoCommand:
		totals.DeniedCommand.Add(d.Count)
	case rights.NoKey:
		totals.DeniedKey.Add(d.Count)
	case rights.NoChannel:
		totals.DeniedChannel.Add(d.Count)
	case rights.NoDatabase:
		totals.DeniedDatabase.Add(d.Count)
	}
	s.logDenial(acl.Denial{Reason: reasonName(d.Reason), Context: context, Object: d.Object, User: s.login.Name()}, d.Count)
}

func (s *session) logDenial(d acl.Denial, count int64) {
	client := s.describe()
	line := client.appendLine(nil)
	s.srv.denials.Add(d, count, string(line[:len(line)-1]), time.Now(), s.srv.live.Load().ACLLogMaxLen) // without the line's end
}

// endForbidden disconnects the clients of a changed user that are subscribed to a channel or pattern which the user has lost.
func (s *Server) endForbidden(name string) {
	u := s.users.Get(name)
	if u == nil {
		return
	}
	for _, o := range s.sessions.all() {
		if o.login.Name() == name && !s.hub.AllAllowed(&o.out.box, u.Rights.MayListen) {
			o.kill()
		}
	}
}
