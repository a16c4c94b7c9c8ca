package server

import (
	"crypto/rand"
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/acl"
	"github.com/rondokv/rondo/server/rights"
)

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
		switch v := u.Rights.In(s.db).Check(c, args); {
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
