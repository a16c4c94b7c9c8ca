package server

import (
	"slices"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/acl"
)

// Users are kept in memory: those of the settings, and those that ACL SETUSER made, which exist until the node stops.

// aclSetUser changes or adds a user. It applies all modifiers or none.
func aclSetUser(s *session, _ *resp.Command, args [][]byte) resp.Value {
	name := string(args[2])
	if bad := s.srv.users.Set(name, args[3:], s.srv.live.Load().UserDefaults); bad != "" {
		return bad.Value()
	}
	endForbidden(s.srv, name)
	return resp.OK()
}

// aclDelUser removes users and closes their connections.
func aclDelUser(s *session, _ *resp.Command, args [][]byte) resp.Value {
	args = args[2:]
	names := make([]string, len(args))
	for i, a := range args {
		if names[i] = string(a); names[i] == acl.DefaultUser {
			return resp.ErrDefaultUser.Value()
		}
	}
	gone := s.srv.users.Remove(names)
	for _, o := range s.srv.sessions.all() {
		if slices.Contains(gone, o.login.Name()) {
			s.disconnect(o)
		}
	}
	return resp.Int(int64(len(gone)))
}
