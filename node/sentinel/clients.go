package sentinel

import (
	"cmp"
	"slices"
	"time"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
)

func clientID(s *session, _ [][]byte) resp.Value { return resp.Int(s.id) }

func clientGetName(s *session, _ [][]byte) resp.Value {
	if s.name == "" {
		return resp.Nil()
	}
	return resp.BulkString(s.name)
}

func clientSetName(s *session, args [][]byte) resp.Value { return s.setName(args[2]) }

func (s *session) setName(name []byte) resp.Value {
	if !isWord(name) {
		return resp.ErrClientName.Value()
	}
	s.name = string(name)
	return resp.OK()
}

// isWord reports whether a text can be a field of CLIENT LIST.
func isWord(text []byte) bool {
	return !slices.ContainsFunc(text, func(c byte) bool { return c < '!' || c > '~' })
}

func clientSetInfo(s *session, args [][]byte) resp.Value {
	attribute := resp.Lower(args[2])
	switch {
	case attribute != "lib-name" && attribute != "lib-ver":
		return resp.LibInfoOption(args[2]).Value()
	case !isWord(args[3]):
		return resp.LibInfo(attribute).Value()
	case attribute == "lib-name":
		s.library = string(args[3])
		s.needsStandbys.Store(isStackExchange(s.library))
	default:
		s.version = string(args[3])
	}
	return resp.OK()
}

func clientInfo(s *session, args [][]byte) resp.Value {
	return s.sentinel.clients.List(args, s.id, []server.ForeignClient{s.describe()})
}

func clientList(s *session, args [][]byte) resp.Value {
	if bad := s.authorize("client|list"); bad != "" {
		return bad.Value()
	}
	return s.sentinel.clients.List(args, s.id, s.sentinel.describeClients())
}

func clientKill(s *session, args [][]byte) (reply resp.Value) {
	if bad := s.authorize("client|kill"); bad != "" {
		return bad.Value()
	}
	reply, s.closing = s.sentinel.clients.Kill(args, s.id, s.sentinel.describeClients())
	return reply
}

// authorize returns the error for a client that lacks the right to a command. An anonymous client has no rights.
func (s *session) authorize(command string) resp.Error {
	if s.login == nil {
		return resp.ErrNoAuth
	}
	authorized := s.login.Authorize(command)
	if !authorized {
		return resp.NoPermCommand(command)
	}
	return ""
}

// show publishes the session's state for CLIENT LIST.
func (s *session) show() {
	c := &server.ForeignClient{
		Conn: s.conn, ID: s.id, Name: s.name, User: "default", Library: s.library, Version: s.version, Command: s.command,
		Protocol: s.proto, Channels: int32(len(s.channels)), Patterns: int32(len(s.patterns)),
	}
	if s.login != nil {
		c.User = s.login.Name()
	}
	s.shown.Store(c)
}

// describe returns the session as CLIENT LIST shows it. Any goroutine may call it.
func (s *session) describe() server.ForeignClient {
	c, now := *s.shown.Load(), s.sentinel.conns.Now()
	c.Age, c.Idle = time.Duration(now-s.created), time.Duration(now-s.conn.LastRead())
	return c
}

// describeClients returns the connections that were not killed, oldest first.
func (s *Sentinel) describeClients() (all []server.ForeignClient) {
	for _, c := range s.openSessions() {
		if !c.conn.Ended() {
			all = append(all, c.describe())
		}
	}
	slices.SortFunc(all, func(a, b server.ForeignClient) int { return cmp.Compare(a.ID, b.ID) })
	return all
}
