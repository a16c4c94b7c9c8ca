package server

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/acl"
)

// openUsers gives a server its users. The connections of a user end when a command at any node removes it.
func (s *Server) openUsers() {
	id, _ := s.node.Identity()
	s.users = acl.NewUsers(acl.Options{
		Own: s.opt.Users, RequirePass: s.opt.RequirePass, Recover: s.opt.RecoverAccess, Catalog: s.opt.Catalog, Node: uint64(id), Logger: s.log,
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

// IsPassword reports whether a text is a password of the default user, even if that user is off.
//
// Deprecated: Use Logins.LogIn, which follows the ACL and logs failures.
func (s *Server) IsPassword(text string) bool { return s.users.Get(acl.DefaultUser).HasPassword(text) }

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
