package server

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

const (
	// maxPause bounds CLIENT PAUSE to 100 years, so that sums of times cannot overflow.
	maxPause = 100 * 365 * 24 * time.Hour
	// pauseWait is how long CLIENT PAUSE waits for the writes that a node is running.
	pauseWait = 3 * time.Second
)

func clientPause(s *session, _ *resp.Command, args [][]byte) resp.Value {
	s.setWriting(false) // in EXEC, the pause would wait for itself
	bad := s.srv.pauseClients(args)
	if bad != "" {
		return bad.Value()
	}
	return s.repeatAtPeers(args)
}

func clientUnpause(s *session, _ *resp.Command, args [][]byte) resp.Value {
	s.srv.pause.clear()
	return s.repeatAtPeers(args)
}

// pauseClients runs a whole CLIENT PAUSE command on this node. Unless it returns an error, no client's write takes effect during the pause.
func (s *Server) pauseClients(args [][]byte) resp.Error {
	writesOnly := false
	switch {
	case len(args) < 3 || len(args) > 4:
		return resp.SubcommandSyntax(args[0], args[1])
	case len(args) == 4 && resp.EqualFold(args[3], "write"):
		writesOnly = true
	case len(args) == 4 && !resp.EqualFold(args[3], "all"):
		return resp.ErrPauseMode
	}
	ms, bad := parseTimeout(args[2])
	if bad != "" {
		return bad
	}
	now := s.nanos()
	until := now + min(ms, maxPause.Milliseconds())*int64(time.Millisecond)
	s.pause.set(until, writesOnly)
	for _, o := range s.sessions.all() {
		for o.writing.Load() && s.nanos() < until {
			if s.nanos()-now > int64(pauseWait) {
				return resp.ErrWriteOutlastsPause
			}
			time.Sleep(time.Millisecond)
		}
	}
	return ""
}

// setWriting shows whether the session has unanswered writes. A write sets it before it looks at the pause. Then either the write sees
// the pause, or pauseClients sees the write. A session clears it before it waits.
func (s *session) setWriting(on bool) {
	if s.writing.Load() != on {
		s.writing.Store(on)
	}
}

// endWrites finishes the session's writes, and clears its flag. It precedes the replies, which a slow client can delay without limit.
func (s *session) endWrites() {
	if s.writing.Load() {
		s.exec.Settle()
		s.writing.Store(false)
	}
}

// pauseGate is CLIENT PAUSE. It holds commands back until a certain time, or until a client opens it.
type pauseGate struct {
	on atomic.Bool // checked once for each batch

	mu         sync.Mutex
	until      int64 // srv.nanos
	writesOnly bool
	opened     chan struct{} // closed when the gate opens early or its time changes
}

// set closes the gate until a time (srv.nanos). As in Redis a pause that is already in force can only become longer and stricter.
func (g *pauseGate) set(until int64, writesOnly bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.on.Load() {
		until = max(until, g.until)
		writesOnly = writesOnly && g.writesOnly
		close(g.opened)
	}
	g.until, g.writesOnly, g.opened = until, writesOnly, make(chan struct{})
	g.on.Store(true)
}

// clear opens the gate.
func (g *pauseGate) clear() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.on.Load() {
		g.on.Store(false)
		close(g.opened)
	}
}

// state returns how long a command must wait at time now; 0: not at all. changed is closed when the gate changes before that.
func (g *pauseGate) state(now int64, write bool) (wait int64, changed <-chan struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.on.Load() {
		return 0, nil
	}
	if now >= g.until {
		g.on.Store(false)
		close(g.opened)
		return 0, nil
	}
	if g.writesOnly && !write {
		return 0, nil
	}
	return g.until - now, g.opened
}

// heldBack waits while CLIENT PAUSE or a full disk holds the command back. Earlier commands are answered first. It returns false if the command
// must not run, because its client has gone or its user has lost the right meanwhile.
func (s *session) heldBack(e *entry, args [][]byte) (run bool) {
	write := mayWrite(e, args) || e.cmd.Name == "exec" && slices.ContainsFunc(s.tx.queue, func(q queued) bool { return mayWrite(q.e, q.args) })
	if e.cmd.Name == "client|unpause" {
		return true
	}
	for polls := 0; ; polls++ {
		if write {
			s.setWriting(true)
		}
		wait, changed := s.srv.pause.state(s.srv.nanos(), write)
		if wait <= 0 && polls < throttlePolls && e.throttled(&s.srv.opt) {
			wait = int64(throttlePoll)
		}
		if wait <= 0 {
			return true
		}
		s.endWrites()
		s.answer()
		s.sendAll()
		s.lastCmd.Store(e.cmd)
		if !s.block(time.Duration(wait), changed) || s.out.gone && s.dropIfAbandoned(e, args) {
			return false
		}
		s.exec.Since = s.srv.nanos()
		if bad := s.recheckRights(e, args); bad != "" {
			s.reject(e, args, bad)
			return false
		}
		if s.srv.conns.Stopping() {
			return true
		}
	}
}

// mayWrite reports whether CLIENT PAUSE WRITE holds a command back. A script with the flag no-writes runs.
func mayWrite(e *entry, args [][]byte) bool {
	if !e.script || !e.write {
		return e.write
	}
	op, _ := e.onKeys[plainMode].Parse(args, 0)
	return !command.ReadOnly(op)
}

// block waits until the time has passed, changed is closed, or the server stops. Clients see the connection as blocked meanwhile.
// It returns false if the client was killed; then none of its commands may run.
func (s *session) block(wait time.Duration, changed <-chan struct{}) bool {
	s.blocked.active.Store(true)
	defer s.blocked.active.Store(false)
	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-changed:
	case <-s.srv.closed:
	case <-s.conn.Done():
	}
	s.out.checkClient()
	return !s.out.closing
}
