package server

import (
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/acl"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/rights"
)

// Rights are checked by the client's node, before a command is queued, started or forwarded. They are checked again at EXEC, and after
// a command has waited. Only a script takes its user's rights along, in command.Options, since its commands are not known before it runs.

// refreshLogin applies changes of the connection's user.
func refreshLogin(s *session) {
	before := s.login.Rights()
	if !s.login.Refresh(s.srv.users) {
		return
	}
	s.applyLogin()
	// endForbidden misses a subscription that was checked before the change, and made after it.
	if now := s.login.Rights(); now != before && !mayKeepListening(s, now) {
		s.kill()
	}
}

// checkRights returns the error of a command that the user may not run or queue, and logs the denial. Empty: the user may.
func checkRights(s *session, e *entry, args [][]byte) resp.Error {
	switch judge(s, denialContext(s), e.cmd, args) {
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
	return s.login.Rights().CheckPatterns(e.cmd, args)
}

// recheckRights is checkRights for a command that has waited.
func recheckRights(s *session, e *entry, args [][]byte) resp.Error {
	if refreshLogin(s); s.login.Unrestricted() {
		return ""
	}
	return checkRights(s, e, args)
}

// checkQueued is checkRights at EXEC.
func checkQueued(s *session, q queued) resp.Error {
	switch judge(s, "multi", q.e.cmd, q.args) {
	case rights.NoCommand:
		return resp.RightsChanged("execute the command or subcommand")
	case rights.NoKey:
		return resp.RightsChanged("touch the specified keys")
	case rights.NoChannel:
		return resp.RightsChanged("access one of the channels used as arguments")
	}
	return s.login.Rights().CheckPatterns(q.e.cmd, q.args)
}

// judge returns what the user lacks to run a command, and notes a denial.
func judge(s *session, context string, c *resp.Command, args [][]byte) rights.Reason {
	v := s.login.Rights().Check(c, args)
	if v.Reason != rights.Allowed {
		s.lastCmd.Store(c) // for the client's line in the log
		noteDenial(s, context, command.DenialCount{Reason: v.Reason, Object: v.Object(c, args), Count: 1})
	}
	return v.Reason
}

// scriptRights returns command.Options.Rights.
func scriptRights(s *session) *rights.Rights {
	if s.login.Unrestricted() {
		return nil
	}
	return s.login.Rights()
}

func denialContext(s *session) string {
	if s.tx.open {
		return "multi"
	}
	return "toplevel"
}

func reasonName(r rights.Reason) string {
	return [...]string{rights.NoCommand: "command", rights.NoKey: "key", rights.NoChannel: "channel"}[r]
}

// noteDenial counts and logs denied commands.
func noteDenial(s *session, context string, d command.DenialCount) {
	switch totals := &s.srv.totals; d.Reason {
	case rights.NoCommand:
		totals.DeniedCommand.Add(d.Count)
	case rights.NoKey:
		totals.DeniedKey.Add(d.Count)
	case rights.NoChannel:
		totals.DeniedChannel.Add(d.Count)
	}
	logDenial(s, acl.Denial{Reason: reasonName(d.Reason), Context: context, Object: d.Object, User: s.login.Name()}, d.Count)
}

func logDenial(s *session, d acl.Denial, count int64) {
	client := s.describe()
	line := client.appendLine(nil)
	s.srv.denials.Add(d, count, string(line[:len(line)-1]), time.Now(), s.srv.live.Load().ACLLogMaxLen) // without the line's end
}

// endForbidden disconnects the clients of a changed user that are subscribed to a channel or pattern which the user has lost.
func endForbidden(srv *Server, name string) {
	u := srv.users.Get(name)
	if u == nil {
		return
	}
	for _, o := range srv.sessions.all() {
		if o.login.Name() == name && !mayKeepListening(o, &u.Rights) {
			o.kill()
		}
	}
}

// mayKeepListening reports whether rights allow all subscriptions of a client. Any goroutine may call it.
func mayKeepListening(s *session, r *rights.Rights) bool {
	if !s.out.box.Subscribed() {
		return true
	}
	for _, t := range []pubsub.Topic{pubsub.Channel, pubsub.Pattern, pubsub.Shard} {
		lost := func(name []byte) bool { return !r.MayListen(name, t == pubsub.Pattern) }
		if slices.ContainsFunc(s.srv.hub.NamesOf(&s.out.box, t), lost) {
			return false
		}
	}
	return true
}
