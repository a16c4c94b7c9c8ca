package server

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/acl"
	"github.com/rondokv/rondo/server/rights"
)

// Logins lets people who have no connection to a client port, such as those of the console, log in as the server's users. Any goroutine may
// use it. An argument named remote is the person's address, as host:port.
type Logins struct{ srv *Server }

// LoginsOf returns the logins of a server.
func LoginsOf(s *Server) Logins { return Logins{s} }

// Needed reports whether people must log in: the default user has a password or is off, or there are other users.
func (l Logins) Needed() bool { return l.srv.users.Restricted() }

// Open reports whether clients may work as the default user without a password.
func (l Logins) Open() bool { return l.srv.users.Open() }

// AdminPasswords is acl.Users.AdminPasswords.
func (l Logins) AdminPasswords() (hashes [][]byte, open bool) { return l.srv.users.AdminPasswords() }

// Admits reports whether protected mode allows an address.
func (l Logins) Admits(remote string) bool { return !l.srv.protects(textAddr(remote)) }

// LogIn checks a password as AUTH does, and counts and logs a failure. An empty user is the default user. The error is resp.ErrProtected or
// resp.ErrWrongPass.
func (l Logins) LogIn(remote, user, password string) (*Login, error) {
	if !l.Admits(remote) {
		return nil, resp.ErrProtected
	}
	user = cmp.Or(user, acl.DefaultUser)
	pass, ok := l.srv.users.Pass(user, password)
	if !ok {
		s, _ := l.srv.localSession(remote)
		s.noteFailedLogin("AUTH", user)
		return nil, resp.ErrWrongPass
	}
	return &Login{srv: l.srv, remote: remote, pass: pass}, nil
}

// Default returns the login of a client that sends no AUTH. The error is resp.ErrProtected, or resp.ErrNoAuth if the default user has a
// password or is off.
func (l Logins) Default(remote string) (*Login, error) {
	if !l.Admits(remote) {
		return nil, resp.ErrProtected
	}
	pass, ok := l.srv.users.Pass(acl.DefaultUser, "")
	if !ok {
		return nil, resp.ErrNoAuth
	}
	return &Login{srv: l.srv, remote: remote, pass: pass}, nil
}

// Login is a user who has logged in. It always has the user's present rights. Any goroutine may use it.
type Login struct {
	srv    *Server
	remote string
	pass   acl.Pass
	ended  atomic.Bool
}

// Name returns the user's name.
func (l *Login) Name() string { return l.pass.Name() }

// NoPassword reports whether the user accepts any password, so that the login proves nothing about the person.
func (l *Login) NoPassword() bool {
	u := l.srv.users.Get(l.Name())
	return u != nil && u.NoPass
}

// Valid reports whether the login may still be used. A login ends for good when it is found that its user was deleted, is off or has lost
// the password, or that protected mode refuses its address.
func (l *Login) Valid() bool { return l.resume(new(acl.Login)) }

func (l *Login) resume(as *acl.Login) bool {
	if !as.Resume(l.srv.users, l.pass) || l.srv.protects(textAddr(l.remote)) {
		l.ended.Store(true)
	}
	return !l.ended.Load()
}

// Unconfirmed reports whether the node may have missed the revocation of this login. The user may then see no keys.
func (l *Login) Unconfirmed() bool {
	var as acl.Login
	return l.resume(&as) && as.Unconfirmed()
}

// May is MayIn for database 0, or for a command that uses no database.
func (l *Login) May(words ...string) bool { return l.MayIn(0, words...) }

// MayIn reports whether the user may run a command in a database, as ACL DRYRUN does. It logs nothing.
func (l *Login) MayIn(db uint8, words ...string) bool {
	var as acl.Login
	args := argsOf(words)
	e := l.srv.table.entryOf(args)
	return e != nil && l.resume(&as) &&
		!(as.Unconfirmed() && e.touchesData()) && as.Rights().In(db, l.srv.node.UsedDatabases()).Check(e.cmd, args).Reason == rights.Allowed
}

// Authorize reports whether the user has the right to a command without keys, named as in an ACL rule: "acl|list". The server need not
// support that command. A denial is counted, and appears in ACL LOG.
func (l *Login) Authorize(name string) bool {
	s, _ := l.srv.localSession(l.remote)
	c := resp.Lookup(name)
	return c != nil && l.resume(&s.login) && s.judge(s.denialContext(), s.db, c, argsOf(strings.Split(name, "|"))) == rights.Allowed
}

// MayReadIn reports whether the user may read a key of a database with some command.
func (l *Login) MayReadIn(db uint8, key []byte) bool {
	var as acl.Login
	return l.resume(&as) && !as.Unconfirmed() && as.Rights().In(db, l.srv.node.UsedDatabases()).MayReadKey(key, l.readers())
}

// MayReadAll reports whether the user may read every key of every database with some command.
func (l *Login) MayReadAll() bool {
	var as acl.Login
	return l.resume(&as) && !as.Unconfirmed() && as.Rights().MayReadAnyKey(l.readers(), l.srv.node.UsedDatabases())
}

// readers returns the commands that only read keys.
func (l *Login) readers() (all []*resp.Command) {
	for _, e := range l.srv.table.all {
		if e.cmd.Is(resp.ReadOnly) && e.cmd.HasKeys() {
			all = append(all, e.cmd)
		}
	}
	return all
}

const (
	// localReplyBytes limits a reply of Login.Do.
	localReplyBytes = 4 << 20
	// localSessions is how many calls of Login.Do may run beyond maxclients, so that a full node can still be examined.
	localSessions = 16

	errNotReadOnly   resp.Error = "ERR only read-only commands that cannot block are allowed here"
	errReplyTooLong  resp.Error = "ERR the reply is too long to be shown here"
	errNotAnswered   resp.Error = "ERR the command was ended before it had a reply"
	errServerStopped resp.Error = "ERR the node is shutting down"
)

// Databases returns how many databases the user can name.
func (l *Login) Databases() int { return l.srv.node.Databases() }

// Do runs a command in a database, as a RESP3 client of the forwarding port would. It refuses scripts, and commands that may write or block.
// Every failure is an error reply. The end of ctx ends a wait for CLIENT PAUSE.
func (l *Login) Do(ctx context.Context, db int, words ...string) resp.Value {
	s, out := l.srv.localSession(l.remote)
	args := argsOf(words)
	switch e := l.srv.table.entryOf(args); {
	case !l.resume(&s.login):
		return resp.ErrNoAuth.Value()
	case db < 0 || db >= l.srv.node.Databases():
		return resp.ErrDBIndex.Value()
	case e == nil || !e.cmd.Is(resp.ReadOnly) || e.cmd.Is(resp.Blocking) || e.script:
		return errNotReadOnly.Value()
	}
	s.applyLogin()
	s.setDB(uint8(db))
	s.setProto(3)
	if !l.srv.sessions.add(s, l.srv.live.Load().MaxClients+localSessions) {
		return resp.ErrMaxClients.Value()
	}
	defer s.Closed(nil)
	if l.srv.conns.Stopping() { // checked after add, since Shutdown waits only for the sessions that it finds
		return errServerStopped.Value()
	}
	defer context.AfterFunc(ctx, s.kill)()
	s.Serve([][][]byte{args}, l.srv.nanos())
	reply, _, err := resp.Decode(out.reply)
	switch {
	case out.overrun:
		return errReplyTooLong.Value()
	case err != nil:
		return errNotAnswered.Value()
	}
	return reply
}

func argsOf(words []string) [][]byte {
	args := make([][]byte, len(words))
	for i, w := range words {
		args[i] = []byte(w)
	}
	return args
}

// localSession returns a session without a socket, and the connection that keeps its reply.
func (s *Server) localSession(remote string) (*session, *localConn) {
	c := &localConn{remote: textAddr(remote), local: textAddr("")}
	if s.opt.Admin != nil {
		c.local = s.opt.Admin.Addr()
	}
	return newSession(s, plainMode, s.conns.Wrap(c)), c
}

// localConn is a net.Conn that sends nothing, and keeps what is written to it.
type localConn struct {
	remote, local net.Addr
	reply         []byte
	overrun       bool
}

func (c *localConn) Write(p []byte) (int, error) {
	if len(c.reply)+len(p) > localReplyBytes {
		c.overrun = true
		return 0, errors.New("server: reply too long")
	}
	c.reply = append(c.reply, p...)
	return len(p), nil
}

func (c *localConn) RemoteAddr() net.Addr           { return c.remote }
func (c *localConn) LocalAddr() net.Addr            { return c.local }
func (*localConn) Read([]byte) (int, error)         { return 0, io.EOF }
func (*localConn) Close() error                     { return nil }
func (*localConn) SetDeadline(time.Time) error      { return nil }
func (*localConn) SetReadDeadline(time.Time) error  { return nil }
func (*localConn) SetWriteDeadline(time.Time) error { return nil }

// textAddr is a TCP address as host:port.
type textAddr string

func (textAddr) Network() string  { return "tcp" }
func (a textAddr) String() string { return string(a) }
