package server

import (
	"fmt"
	"time"
	"unsafe"

	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/server/internal/quota"
)

// clientInfo is one connection as CLIENT LIST shows it.
type clientInfo struct {
	id          int64
	addr, laddr string
	name, user  string
	libName     string
	libVer      string
	age, idle   int64 // seconds
	flags       string
	db          int
	multi       int // commands queued; -1 outside of MULTI
	cmd         string
	proto       int
	memory      clientMemory
	subs        [4]int32 // subscriptions, by topic
	redir       int64
	redirects   bool // CLIENT CAPA redirect
}

// clientMemory is the memory that the server holds for a client, in bytes. It leaves out short commands that run, and short replies.
type clientMemory struct {
	fd          int64
	query, room int64 // received bytes of unfinished commands; free room behind them
	args        int64 // arguments of the command that asks
	multi       int64 // commands queued in MULTI
	output      int64 // replies that the client has not read yet
	total       int64
	writing     bool
}

// memory returns what the server holds for this client. Any goroutine may call it.
func (s *session) memory() clientMemory {
	w := s.conn
	query, room := w.QueryBuffer()
	m := clientMemory{fd: w.Descriptor(), query: query, multi: s.tx.shownBytes.Load(), output: w.Unsent()}
	if m.writing = m.output > 0; m.writing {
		m.output = max(m.output, s.buffers.Held(quota.Replies)+s.buffers.Held(quota.Output))
	}
	if queued, ok := s.srv.monitors.QueuedBytes(s.id); ok {
		m.output += queued
	}
	m.output += s.out.box.QueuedBytes()
	m.room = room - m.query
	m.total = int64(unsafe.Sizeof(*s)+unsafe.Sizeof(*w)) + max(room, s.buffers.Held(quota.Request)) + m.multi + m.output
	return m
}

// describe returns the connection as CLIENT LIST shows it. Any goroutine may call it.
func (s *session) describe() clientInfo {
	now := s.srv.nanos()
	c := clientInfo{
		id: s.id, addr: s.addr, laddr: s.laddr, user: s.login.Name(),
		age:   max(now-s.created, 0) / int64(time.Second),
		idle:  max(now-s.conn.LastRead(), 0) / int64(time.Second),
		db:    int(s.shownDB.Load()),
		multi: int(s.tx.shownQueue.Load()),
		proto: s.out.box.Protocol(),
		cmd:   "NULL",
		redir: s.shownTracking.Load().RedirectID(),

		memory: s.memory(),
	}
	if last := s.lastCmd.Load(); last != nil {
		c.cmd = last.Name
	}
	s.attrs.mu.Lock()
	c.name, c.libName, c.libVer = s.attrs.name, s.attrs.libName, s.attrs.libVer
	noTouch := s.attrs.noTouch
	c.redirects = s.attrs.redirects
	s.attrs.mu.Unlock()
	var flags []byte
	if s.srv.monitors.Has(s.id) {
		flags = append(flags, 'O')
	}
	for t := range c.subs {
		c.subs[t] = s.out.box.Subscriptions(pubsub.Topic(t))
	}
	if c.listening() {
		flags = append(flags, 'P')
	}
	if s.blocked.active.Load() {
		flags = append(flags, 'b')
	}
	if c.multi >= 0 {
		flags = append(flags, 'x')
	}
	flags = s.shownTracking.Load().AppendFlags(flags)
	if s.conn.SocketPath() != "" {
		flags = append(flags, 'U')
	}
	if s.buffers.Exempt() {
		flags = append(flags, 'e')
	}
	if noTouch {
		flags = append(flags, 'T')
	}
	c.flags = string(flags)
	if c.flags == "" {
		c.flags = "N"
	}
	return c
}

// listening reports whether the client has subscribed to anything.
func (c *clientInfo) listening() bool { return c.subs != [4]int32{} }

// appendLine appends the line that Redis 7.2 shows.
func (c *clientInfo) appendLine(b []byte) []byte {
	m := &c.memory
	b = fmt.Appendf(b, "id=%d addr=%s laddr=%s fd=%d name=%s", c.id, c.addr, c.laddr, m.fd, c.name)
	b = fmt.Appendf(b, " age=%d idle=%d flags=%s db=%d", c.age, c.idle, c.flags, c.db)
	b = fmt.Appendf(b, " sub=%d psub=%d ssub=%d multi=%d", c.subs[pubsub.Channel], c.subs[pubsub.Pattern], c.subs[pubsub.Shard], c.multi)
	b = fmt.Appendf(b, " qbuf=%d qbuf-free=%d argv-mem=%d multi-mem=%d", m.query, m.room, m.args, m.multi)
	b = fmt.Appendf(b, " rbs=0 rbp=0 obl=0 oll=0 omem=%d tot-mem=%d", m.output, m.total+m.args)
	b = fmt.Appendf(b, " events=%s cmd=%s user=%s redir=%d resp=%d", m.events(), c.cmd, c.user, c.redir, c.proto)
	return fmt.Appendf(b, " lib-name=%s lib-ver=%s\n", c.libName, c.libVer)
}

// events returns what the connection waits for, as in Redis: r to read, w while a write is under way.
func (m *clientMemory) events() string {
	if m.writing {
		return "rw"
	}
	return "r"
}

// kind returns the client's type: normal, or pubsub with subscriptions. There are no others.
func (c *clientInfo) kind() string {
	if c.listening() {
		return "pubsub"
	}
	return "normal"
}
