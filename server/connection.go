package server

import (
	"bytes"
	"strconv"
	"time"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/acl"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/consistency"
	"github.com/rondokv/rondo/server/export"
)

func pingCommand(s *session, _ *resp.Command, args [][]byte) resp.Value {
	switch n := len(args); {
	case n <= 2 && s.confined(): // the reply looks like a message
		return resp.Array(resp.BulkString("pong"), resp.Bulk(bytes.Join(args[1:], nil)))
	case n == 1:
		return resp.Pong()
	case n == 2:
		return resp.Bulk(args[1])
	}
	return resp.WrongArity("ping").Value()
}

func echoCommand(_ *session, _ *resp.Command, args [][]byte) resp.Value { return resp.Bulk(args[1]) }

func timeCommand(_ *session, _ *resp.Command, _ [][]byte) resp.Value {
	micros := time.Now().UnixMicro()
	return resp.Array(
		resp.BulkString(strconv.FormatInt(micros/1e6, 10)),
		resp.BulkString(strconv.FormatInt(micros%1e6, 10)))
}

func selectCommand(s *session, _ *resp.Command, args [][]byte) resp.Value {
	db, bad := command.ParseDB(args[1], s.srv.node.Databases())
	if bad != "" {
		return bad.Value()
	}
	s.setDB(db)
	s.selected(db)
	return resp.OK()
}

// selected notes a SELECT. A client that selects any database but 0 is no cluster client, since a Redis Cluster has only
// database 0. From then on the connection is served like one to a single Redis, and never redirected to another node.
func (s *session) selected(db uint8) {
	if db != 0 {
		s.plain = true
		s.turn()
	}
}

// readOnlyCommand is READONLY and READWRITE. Only the cluster replica port needs READONLY. See also choseReplica.
func readOnlyCommand(s *session, c *resp.Command, _ [][]byte) resp.Value {
	s.readOnly = c.Name == "readonly"
	return resp.OK()
}

// askingCommand is ASKING. It has no effect, since a slot is never divided between two nodes.
func askingCommand(*session, *resp.Command, [][]byte) resp.Value { return resp.OK() }

// authenticate checks a user's password, and makes the connection that user's if it is right. by is AUTH or HELLO, as it was sent.
func (s *session) authenticate(by, user, password []byte) bool {
	if !s.login.Authenticate(s.srv.users, user, password) {
		s.noteFailedLogin(string(by), string(user))
		return false
	}
	s.applyLogin()
	return true
}

// noteFailedLogin counts a wrong user or password, and adds it to ACL LOG and the action log.
func (s *session) noteFailedLogin(by, user string) {
	s.srv.totals.DeniedAuth.Add(1)
	s.logDenial(acl.Denial{Reason: "auth", Context: s.denialContext(), Object: by, User: user}, 1)
	s.logFailedLogin(user)
}

// logOut returns the session to the state before AUTH.
func (s *session) logOut() {
	s.login.Reset(s.srv.users)
	s.applyLogin()
}

// applyLogin updates the share of the node, the consistency levels and the request limits, which depend on the user.
func (s *session) applyLogin() {
	s.exec.User = s.login.Name()
	s.exec.Levels.SetUser(s.login.Levels())
	s.conn.SetAuthenticated(s.login.Authenticated())
}

func authCommand(s *session, _ *resp.Command, args [][]byte) resp.Value {
	user, password := []byte(acl.DefaultUser), args[1]
	switch len(args) {
	case 2:
		if s.srv.users.Get(acl.DefaultUser).NoPass {
			return resp.ErrNoPassword.Value()
		}
	case 3:
		user, password = args[1], args[2]
	default:
		return resp.ErrSyntax.Value()
	}
	if !s.authenticate(args[0], user, password) {
		return resp.ErrWrongPass.Value()
	}
	return resp.OK()
}

// helloOptions reads the version and the options of HELLO. Options before a wrong one take effect.
func (s *session) helloOptions(args [][]byte) (proto int, bad resp.Error) {
	if len(args) == 1 {
		return 0, ""
	}
	version, ok := resp.ParseInt(args[1])
	switch {
	case !ok:
		return 0, resp.ErrProtoNotInt
	case version < 2 || version > 3:
		return 0, resp.ErrNoProto
	}
	for i := 2; i < len(args); i++ {
		more := len(args) - 1 - i
		switch {
		case resp.EqualFold(args[i], "auth") && more >= 2:
			if !s.authenticate(args[0], args[i+1], args[i+2]) {
				return 0, resp.ErrWrongPass
			}
			i += 2
		case resp.EqualFold(args[i], "setname") && more >= 1:
			if bad := checkClientName(args[i+1], resp.ErrClientName); bad != "" {
				return 0, bad
			}
			s.attrs.setName(string(args[i+1]))
			i++
		default:
			return 0, resp.HelloOption(args[i])
		}
	}
	return int(version), ""
}

func helloCommand(s *session, _ *resp.Command, args [][]byte) resp.Value {
	proto, bad := s.helloOptions(args)
	if bad != "" {
		return bad.Value()
	}
	if !s.login.Authenticated() {
		return resp.ErrNoAuthHello.Value()
	}
	if proto != 0 {
		s.setProto(proto)
	}
	s.exec.Levels.SetOwn(consistency.Levels{})
	return resp.Map(
		resp.BulkString("server"), resp.BulkString("redis"),
		resp.BulkString("version"), resp.BulkString(ReportedVersion()),
		resp.BulkString("proto"), resp.Int(int64(s.out.proto)),
		resp.BulkString("id"), resp.Int(s.id),
		resp.BulkString("mode"), resp.BulkString(s.mode.name()),
		resp.BulkString("role"), resp.BulkString(s.roleName()),
		resp.BulkString("modules"), describeModules(),
	)
}

// resetCommand is RESET: it returns the connection to its initial state.
func resetCommand(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	s.tx.close()
	s.stopMonitor()
	s.stopTracking()
	s.stopListening()
	s.setDB(0)
	s.setProto(2)
	s.attrs.reset()
	s.buffers.SetExempt(false)
	s.sync = export.Request{}
	s.reply, s.readOnly, s.plain = replyOn, false, false
	s.exec.Order = ""
	s.turn()
	s.exec.Levels.SetOwn(consistency.Levels{})
	s.logOut()
	return resp.Simple("RESET")
}

func quitCommand(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	s.stopListening()
	s.closeAfterReply()
	return resp.OK()
}
