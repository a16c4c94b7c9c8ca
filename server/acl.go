package server

import (
	"crypto/rand"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/acl"
)

// ACL commands work on users in memory: those of the settings, and those that ACL SETUSER made, which exist until the node stops.

func aclWhoAmI(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	return resp.BulkString(s.login.Name())
}

func aclUsers(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	return s.srv.eachUser(func(u *acl.User) string { return u.Name })
}

func aclList(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	return s.srv.eachUser(func(u *acl.User) string { return "user " + u.Name + " " + u.Describe(s.srv.live.Load().RequirePass) })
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
	return u.Reply(s.srv.live.Load().RequirePass)
}

// aclSetUser changes or adds a user. It applies all modifiers or none.
func aclSetUser(s *session, _ *resp.Command, args [][]byte) resp.Value {
	name := string(args[2])
	if bad := s.srv.users.Set(name, args[3:]); bad != "" {
		return bad.Value()
	}
	s.srv.endForbidden(name)
	return resp.OK()
}

// endForbidden disconnects the clients of a user who may not use channels any more and have subscriptions. As in Redis, all of them are.
func (s *Server) endForbidden(name string) {
	if u := s.users.Get(name); u == nil || u.Rights.Channels {
		return
	}
	for _, o := range s.sessions.all() {
		if o.login.Name() == name && o.listening() {
			o.kill()
		}
	}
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
		if !ok || n <= 0 || n > 4096 || len(args) > 3 {
			return resp.ErrPassBits.Value()
		}
		bits = n
	}
	digits := (bits + 3) / 4
	b := make([]byte, (digits+1)/2)
	_, _ = rand.Read(b) // it never fails
	return resp.BulkString(hex.EncodeToString(b)[:digits])
}
