package server

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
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
	switch s.judgeCommand(s.denialContext(), s.nextDB(), e.cmd, args) {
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
	return s.login.Rights().In(s.db, s.srv.node.UsedDatabases()).CheckPatterns(e.cmd, args)
}

// mayRun reports whether the user may run a command outside of MULTI. It logs nothing.
func (s *session) mayRun(c *resp.Command, args [][]byte) bool {
	return s.login.Unrestricted() || s.login.Rights().In(s.db, s.srv.node.UsedDatabases()).Check(c, args).Reason == rights.Allowed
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
	switch s.judgeCommand("multi", db, q.e.cmd, q.args) {
	case rights.NoDatabase:
		return resp.ErrDatabaseLost
	case rights.NoCommand:
		return resp.RightsChanged("execute the command or subcommand")
	case rights.NoKey:
		return resp.RightsChanged("touch the specified keys")
	case rights.NoChannel:
		return resp.RightsChanged("access one of the channels used as arguments")
	}
	return s.login.Rights().In(db, s.srv.node.UsedDatabases()).CheckPatterns(q.e.cmd, q.args)
}

// judgeCommand is judge for a command that the client has sent. A denial is in the action log too.
func (s *session) judgeCommand(context string, db uint8, c *resp.Command, args [][]byte) rights.Reason {
	reason := s.judge(context, db, c, args)
	if reason != rights.Allowed {
		s.logDeniedAction(c)
	}
	return reason
}

// judge returns what the user lacks to run a command, and notes a denial.
func (s *session) judge(context string, db uint8, c *resp.Command, args [][]byte) rights.Reason {
	v := s.login.Rights().In(db, s.srv.node.UsedDatabases()).Check(c, args)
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

// endForbidden disconnects the clients of a changed user that are subscribed to a channel or pattern which the user has lost, or
// that get broadcasts although the user has lost a database.
func (s *Server) endForbidden(name string) {
	u := s.users.Get(name)
	if u == nil {
		return
	}
	broadcast := u.Rights.In(0, s.node.UsedDatabases()).Check(resp.Lookup("client|tracking"), argsOf([]string{"client", "tracking", "on", "bcast"}))
	for _, o := range s.sessions.all() {
		if o.login.Name() != name {
			continue
		}
		if broadcast.Reason == rights.NoDatabase && o.shownTracking.Load().Broadcasts() || !s.hub.AllAllowed(&o.out.box, u.Rights.MayListen) {
			o.kill()
		}
	}
}

// openUsers gives a server its users. The connections of a user end when a command at any node removes it.
func (s *Server) openUsers() {
	id, _ := s.node.Identity()
	s.users = acl.NewUsers(acl.Options{
		Own: s.opt.Users, RequirePass: s.opt.RequirePass, Recover: s.opt.RecoverAccess, Catalog: s.opt.Catalog, Node: uint64(id), Logger: s.log,
		Shared: s.opt.SharedUsers,
	})
	s.users.OnChange(func(removed, altered []string) {
		for _, o := range s.sessions.all() {
			if slices.Contains(removed, o.login.Name()) && !o.changesUsers.Load() {
				o.kill()
			}
		}
		for _, name := range altered {
			s.endForbidden(name)
		}
	})
}

// aclSetUser changes or adds a user. It applies all modifiers or none.
func aclSetUser(s *session, _ *resp.Command, args [][]byte) resp.Value {
	return s.usersReply(resp.OK(), s.srv.users.Set(string(args[2]), args[3:], s.srv.live.Load().UserDefaults))
}

// aclDelUser removes users. A client that removes its own user gets the reply before its connection is closed.
func aclDelUser(s *session, _ *resp.Command, args [][]byte) resp.Value {
	s.changesUsers.Store(true)
	existed, err := s.srv.users.Remove(textsOf(args[2:]))
	s.closeIfRemoved()
	return s.usersReply(resp.Int(int64(existed)), err)
}

// closeIfRemoved ends the time in which a session's own command may remove its user.
func (s *session) closeIfRemoved() {
	s.changesUsers.Store(false)
	if s.login.Removed(s.srv.users) {
		s.closeAfterReply()
	}
}

func (s *session) usersReply(done resp.Value, err error) resp.Value {
	var bad resp.Error
	if errors.As(err, &bad) {
		return bad.Value()
	}
	return s.ringReply(done, err)
}

func textsOf(args [][]byte) []string {
	texts := make([]string, len(args))
	for i, a := range args {
		texts[i] = string(a)
	}
	return texts
}

func aclWhoAmI(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	return resp.BulkString(s.login.Name())
}

func aclUsers(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	return s.srv.eachUser(func(u *acl.User) string { return u.Name })
}

func aclList(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	return s.srv.eachUser(func(u *acl.User) string { return "user " + u.Name + " " + u.Describe() })
}

func (s *Server) eachUser(text func(*acl.User) string) resp.Value {
	var all []resp.Value
	for _, u := range s.users.All() {
		all = append(all, resp.BulkString(text(u)))
	}
	return resp.Array(all...)
}

func aclGetUser(s *session, _ *resp.Command, args [][]byte) resp.Value {
	u := s.srv.users.Get(string(args[2]))
	if u == nil {
		return resp.Nil()
	}
	return u.Reply()
}

// aclDryRun checks a command against the rights of a user, in the caller's database. It neither runs the command nor logs a denial.
func aclDryRun(s *session, _ *resp.Command, args [][]byte) resp.Value {
	u := s.srv.users.Get(string(args[2]))
	if u == nil {
		return resp.UserNotFound(args[2]).Value()
	}
	for args = args[3:]; ; args = args[2:] { // on to the command within AT
		c := lookUpCommand(args)
		switch {
		case c == nil:
			return resp.CommandNotFound(args[0]).Value()
		case !c.ArityOK(len(args)):
			return resp.WrongArity(c.Name).Value()
		}
		switch v := u.Rights.In(s.db, s.srv.node.UsedDatabases()).Check(c, args); {
		case v.Reason == rights.NoDatabase:
			return resp.BulkString("User " + u.Name + " has no permissions to access database " + string(args[v.At]))
		case v.Reason == rights.NoCommand:
			return resp.BulkString("This user has no permissions to run the '" + c.Name + "' command")
		case v.Reason != rights.Allowed:
			name, _, _ := strings.Cut(v.Object(c, args), "\x00")
			return resp.BulkString("This user has no permissions to access the '" + name + "' " + reasonName(v.Reason))
		case c.Name != "at":
			return resp.OK()
		}
	}
}

// lookUpCommand returns the facts of a command or subcommand, even if Rondo refuses it; nil if it is unknown.
func lookUpCommand(args [][]byte) *resp.Command {
	name := resp.Lower(args[0])
	if strings.Contains(name, "|") {
		return nil
	}
	c := resp.Lookup(name)
	if c != nil && len(c.Subcommands) > 0 && len(args) > 1 {
		return resp.Lookup(name + "|" + resp.Lower(args[1]))
	}
	return c
}

// aclLog shows the latest denials of this node's clients, or forgets them.
func aclLog(s *session, _ *resp.Command, args [][]byte) resp.Value {
	n, ok := int64(10), true
	switch {
	case len(args) > 3:
		return resp.SubcommandSyntax(args[0], args[1]).Value()
	case len(args) == 3 && resp.EqualFold(args[2], "reset"):
		s.srv.denials.Reset()
		return resp.OK()
	case len(args) == 3:
		n, ok = resp.ParseInt(args[2])
	}
	if !ok {
		return resp.ErrNotInteger.Value()
	}
	return s.srv.denials.Reply(n, time.Now())
}

// aclCat lists all categories, or the commands of one category.
func aclCat(s *session, _ *resp.Command, args [][]byte) resp.Value {
	var all []resp.Value
	switch len(args) {
	case 2:
		for _, name := range resp.CategoryNames() {
			all = append(all, resp.BulkString(strings.TrimPrefix(name, "@")))
		}
	case 3:
		want := "@" + resp.Lower(args[2])
		if !slices.Contains(resp.CategoryNames(), want) {
			return resp.UnknownCategory(args[2]).Value()
		}
		for _, e := range s.srv.table.all {
			if e.refused == "" && slices.Contains(e.cmd.Categories.Names(), want) {
				all = append(all, resp.BulkString(e.cmd.Name))
			}
		}
	default:
		return resp.SubcommandSyntax(args[0], args[1]).Value()
	}
	return resp.Array(all...)
}

// aclGenPass returns random hex digits; the argument is their number of bits.
func aclGenPass(_ *session, _ *resp.Command, args [][]byte) resp.Value {
	bits := int64(256)
	if len(args) > 2 {
		n, ok := resp.ParseInt(args[2])
		switch {
		case len(args) > 3:
			return resp.SubcommandSyntax(args[0], args[1]).Value()
		case !ok:
			return resp.ErrNotInteger.Value()
		case n <= 0 || n > 4096:
			return resp.ErrPassBits.Value()
		}
		bits = n
	}
	digits := (bits + 3) / 4
	b := make([]byte, (digits+1)/2)
	_, _ = rand.Read(b) // it never fails
	return resp.BulkString(hex.EncodeToString(b)[:digits])
}
