package server

import (
	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/consistency"
)

// connectionLevels are the levels of a connection. For reads and for writes the first level that is set counts, in this order:
// set by the client, the user's, from the rule of the key's prefix, the server's default. AT overrides them for one command.
type connectionLevels struct {
	own, user     consistency.Levels
	said          consistency.Levels // the levels of own, and where it has none those of user
	open          bool               // said has no level for reads or none for writes, so the rules of keys matter
	force         consistency.Levels // the levels for keys without a rule
	*sharedLevels                    // of the server
}

// set replaces the levels that the client chose.
func (l *connectionLevels) set(own consistency.Levels) {
	l.own = own
	l.said = own.Or(l.user)
	l.open = l.said.Read.Level == 0 || l.said.Write.Level == 0
	l.force = l.said.Or(l.defaults)
}

// setUser replaces the levels of the connection's user.
func (l *connectionLevels) setUser(user consistency.Levels) {
	l.user = user
	l.set(l.own)
}

// follow takes over the server's levels if they have changed.
func (l *connectionLevels) follow(srv *Server) {
	if now := srv.shared.Load(); now != l.sharedLevels {
		l.sharedLevels = now
		l.set(l.own)
	}
}

// defaultLevels returns the levels of a server without settings.
func defaultLevels() consistency.Levels {
	quorum := cluster.Level{Level: cluster.LevelQuorum}
	return consistency.Levels{Read: quorum, Write: quorum}
}

// consistencyCommand is CONSISTENCY. Without arguments it shows the levels and where they come from. Otherwise it sets one level
// for both kinds, or those given with READ and WRITE.
func consistencyCommand(s *session, _ *resp.Command, args [][]byte) resp.Value {
	if len(args) == 1 {
		l := &s.levels
		var f resp.Fields
		f.Text("read", l.force.Read.String())
		f.Text("write", l.force.Write.String())
		f.Text("read_from", levelOrigin(l.own.Read, l.user.Read))
		f.Text("write_from", levelOrigin(l.own.Write, l.user.Write))
		f.Text("user", s.login.Name())
		f.Add("keyspaces", rulesReply(s.levels.rules))
		return resp.Map(f...)
	}
	own, bad := s.levels.own.Parse(args[1:])
	if bad != "" {
		return bad.Value()
	}
	s.levels.set(own)
	return resp.OK()
}

// levelOrigin returns where a level comes from. For "default" a rule may apply to some keys.
func levelOrigin(own, user cluster.Level) string {
	switch {
	case own.Level != 0:
		return "connection"
	case user.Level != 0:
		return "user"
	}
	return "default"
}

// runAt is AT. It runs the command in its arguments at the given level, as if the client had sent that command alone.
func (s *session) runAt(at *entry, args [][]byte) {
	inner := args[2:]
	level, bad := consistency.ParseLevel(args[1])
	if bad != "" {
		s.reject(at, args, bad)
		return
	}
	e, bad := s.resolve(inner)
	switch {
	case bad != "":
		s.reject(e, inner, bad)
		return
	case !e.takesLevel():
		s.reject(at, args, resp.Error("ERR AT takes a command that reads or writes keys, not '"+e.cmd.Name+"'"))
		return
	}
	before := s.levels
	s.levels.force, s.levels.open = consistency.Levels{Read: level, Write: level}, false
	s.execute(e, inner)
	s.levels = before
}

// takesLevel reports whether a level matters to the command: it is an operation on keys, or it lists, counts or empties databases.
func (e *entry) takesLevel() bool {
	return e.parse[clusterMode] != nil || e.levels
}
