package sentinel

import (
	"sync/atomic"

	"github.com/rondokv/rondo/node/sentinel/choice"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/conn"
)

// flushAt is the size of the replies that are sent before a pipeline continues.
const flushAt = 64 << 10

// session is a connection to the Sentinel port. Its methods run on the connection's goroutine.
type session struct {
	sentinel *Sentinel
	conn     *conn.Conn
	address  choice.Client
	id       int64
	created  int64 // conn.Group.Now
	// shown is the state for CLIENT LIST. Other goroutines read it.
	shown atomic.Pointer[server.ForeignClient]
	// notified is the state that a subscriber knows; nil without subscriptions. Other goroutines read it.
	notified atomic.Pointer[assignment]
	// needsStandbys says that the client is StackExchange.Redis. Other goroutines read it.
	needsStandbys atomic.Bool

	login              *server.Login // nil: the client has not logged in
	name               string
	library, version   string // of CLIENT SETINFO
	command            string // the full name of the latest command
	proto              int
	channels, patterns []string
	out                []byte
	closing            bool
}

// Serve implements conn.Handler.
func (s *session) Serve(cmds [][][]byte, _ int64) conn.Outcome {
	for _, args := range cmds {
		if s.closing {
			break
		}
		s.send(s.run(args))
	}
	s.flush()
	if s.closing {
		return conn.Disconnect
	}
	return conn.Recycle
}

func (s *session) run(args [][]byte) resp.Value {
	name := resp.Lower(args[0])
	c, known := s.sentinel.commands[name]
	switch {
	case name == "post" || name == "host:": // a web page can make a browser send commands in the body of a request
		return s.hangUp()
	case !known || c.sub:
		return resp.UnknownCommand(args).Value()
	case c.run == nil && len(args) > 1:
		name += "|" + resp.Lower(args[1])
		if c, known = s.sentinel.commands[name]; !known {
			return resp.UnknownSubcommand(args[0], args[1]).Value()
		}
	}
	switch {
	case len(args) < -c.arity || c.arity > 0 && len(args) != c.arity:
		return resp.WrongArity(name).Value()
	case !c.beforeLogin && s.revoked():
		return s.hangUp()
	case !c.beforeLogin && !s.allowed():
		return resp.ErrNoAuth.Value()
	case !c.whileSubscribed && s.confined():
		return resp.Confined(name).Value()
	}
	s.command = name
	s.show() // CLIENT LIST shows itself
	defer s.show()
	return c.run(s, args)
}

// allowed reports whether the client may ask for addresses.
func (s *session) allowed() bool { return s.login != nil || s.sentinel.o.Anonymous }

// revoked reports whether the client's user or password was removed. The connection is then closed, so that the client logs in again.
func (s *session) revoked() bool { return s.login != nil && !s.login.Valid() }

// confined reports whether the client is a RESP2 subscriber, which cannot distinguish other replies from messages.
func (s *session) confined() bool { return s.proto == 2 && s.Passive() }

// assign returns the client's node; nil if this Sentinel cannot name one.
func (s *session) assign() *assignment { return s.sentinel.o.Directory.assign(s.client()) }

// client returns the client that the connection belongs to. Any goroutine may call it.
func (s *session) client() choice.Client {
	if s.needsStandbys.Load() {
		return choice.WithStandbys
	}
	return s.address
}

// hangUp closes the connection without a reply. It is the one answer after which every client library tries its next Sentinel.
func (s *session) hangUp() resp.Value {
	s.closing = true
	return resp.None()
}

func (s *session) send(v resp.Value) {
	s.out = v.AppendTo(s.out, s.proto)
	if len(s.out) >= flushAt {
		s.flush()
	}
}

func (s *session) flush() {
	if _, err := s.conn.Write(s.out); err != nil {
		s.closing = true
	}
	s.out = nil
}

// Woken implements conn.Handler.
func (s *session) Woken() {
	s.notify()
	s.flush()
	if s.closing {
		s.conn.Shutdown()
	}
}

// Passive implements conn.Handler.
func (s *session) Passive() bool { return s.subscriptions() > 0 }

// Panicked implements conn.Handler.
func (s *session) Panicked(cause any, stack []byte) {
	s.sentinel.o.Log.Error("a command on the Sentinel port panicked", "cause", cause, "stack", string(stack))
}

// Closed implements conn.Handler.
func (s *session) Closed(error) { s.sentinel.remove(s) }
