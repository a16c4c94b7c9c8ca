package server

import (
	"fmt"
	"strings"
	"time"
	"unsafe"

	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/resp"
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
}

// clientMemory is the memory that the server holds for a client, in bytes. It leaves out what lasts no longer than one command,
// and the buffer of short replies.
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
	m.writing = m.output > 0
	if queued, ok := s.srv.monitors.queued(s.id); ok {
		m.output += queued
	}
	if o := s.out.box.Load(); o != nil {
		m.output += o.waits()
	}
	m.room = room - m.query
	m.total = int64(unsafe.Sizeof(*s)+unsafe.Sizeof(*w)) + room + m.multi + m.output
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
		proto: int(s.shownRES.Load()),
		cmd:   "NULL",
		redir: s.redirection(),

		memory: s.memory(),
	}
	if last := s.lastCmd.Load(); last != nil {
		c.cmd = last.Name
	}
	s.attrs.mu.Lock()
	c.name, c.libName, c.libVer = s.attrs.name, s.attrs.libName, s.attrs.libVer
	noEvict, noTouch := s.attrs.noEvict, s.attrs.noTouch
	s.attrs.mu.Unlock()
	var flags []byte
	if s.srv.monitors.has(s.id) {
		flags = append(flags, 'O')
	}
	if o := s.out.box.Load(); o != nil {
		for t := range c.subs {
			c.subs[t] = o.count[t].Load()
		}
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
	if f := s.following.Load(); f != nil {
		flags = append(flags, 't')
		if f.broken.Load() {
			flags = append(flags, 'R')
		}
		if f.bcast {
			flags = append(flags, 'B')
		}
	}
	if noEvict {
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

// appendLine appends the line that Redis 7.0 shows, and lib-name and lib-ver of Redis 7.2 if the client has set them.
func (c *clientInfo) appendLine(b []byte) []byte {
	m := &c.memory
	b = fmt.Appendf(b, "id=%d addr=%s laddr=%s fd=%d name=%s", c.id, c.addr, c.laddr, m.fd, c.name)
	b = fmt.Appendf(b, " age=%d idle=%d flags=%s db=%d", c.age, c.idle, c.flags, c.db)
	b = fmt.Appendf(b, " sub=%d psub=%d ssub=%d multi=%d", c.subs[pubsub.Channel], c.subs[pubsub.Pattern], c.subs[pubsub.Shard], c.multi)
	b = fmt.Appendf(b, " qbuf=%d qbuf-free=%d argv-mem=%d multi-mem=%d", m.query, m.room, m.args, m.multi)
	b = fmt.Appendf(b, " rbs=0 rbp=0 obl=0 oll=0 omem=%d tot-mem=%d", m.output, m.total+m.args)
	b = fmt.Appendf(b, " events=%s cmd=%s user=%s redir=%d resp=%d", m.events(), c.cmd, c.user, c.redir, c.proto)
	if c.libName != "" {
		b = fmt.Appendf(b, " lib-name=%s", c.libName)
	}
	if c.libVer != "" {
		b = fmt.Appendf(b, " lib-ver=%s", c.libVer)
	}
	return append(b, '\n')
}

// events returns what the connection waits for, as in Redis: r to read, w while a write is under way.
func (m *clientMemory) events() string {
	if m.writing {
		return "rw"
	}
	return "r"
}

// clientFilter chooses connections for CLIENT LIST and CLIENT KILL.
type clientFilter struct {
	ids         map[int64]bool // nil: any
	kind        string         // normal, master, slave, pubsub; empty: any
	addr, laddr string
	user        string
	maxAge      int64 // minimum age in seconds; 0: any
	skipMe      bool
}

// kind returns the client's type: normal, or pubsub with subscriptions. There are no others.
func (c *clientInfo) kind() string {
	if c.listening() {
		return "pubsub"
	}
	return "normal"
}

// matches reports whether the filter selects c. self is the id of the client that asks.
func (f *clientFilter) matches(c *clientInfo, self int64) bool {
	switch {
	case f.ids != nil && !f.ids[c.id],
		f.kind != "" && f.kind != c.kind(),
		f.addr != "" && f.addr != c.addr,
		f.laddr != "" && f.laddr != c.laddr,
		f.user != "" && f.user != c.user,
		f.maxAge > 0 && c.age < f.maxAge,
		f.skipMe && c.id == self:
		return false
	}
	return true
}

// parseClientType reads the TYPE of a filter. Replica is a synonym of slave.
func parseClientType(arg []byte) (string, resp.Error) {
	switch t := strings.ToLower(string(arg)); t {
	case "normal", "master", "slave", "pubsub":
		return t, ""
	case "replica":
		return "slave", ""
	}
	return "", resp.UnknownClientType(arg)
}

// parseListFilter reads the arguments of CLIENT LIST.
func parseListFilter(args [][]byte) (clientFilter, resp.Error) {
	var f clientFilter
	switch {
	case len(args) == 0:
		return f, ""
	case len(args) == 2 && resp.EqualFold(args[0], "type"):
		var bad resp.Error
		f.kind, bad = parseClientType(args[1])
		return f, bad
	case len(args) > 1 && resp.EqualFold(args[0], "id"):
		f.ids = make(map[int64]bool)
		for _, a := range args[1:] {
			id, ok := resp.ParseInt(a)
			if !ok {
				return f, resp.ErrClientID
			}
			f.ids[id] = true
		}
		return f, ""
	}
	return f, resp.ErrSyntax
}

// parseKillFilter reads the arguments of CLIENT KILL in its newer form. known reports whether a user exists.
func parseKillFilter(args [][]byte, known func(user string) bool) (clientFilter, resp.Error) {
	f := clientFilter{skipMe: true}
	if len(args)%2 != 0 {
		return f, resp.ErrSyntax
	}
	for ; len(args) > 0; args = args[2:] {
		if resp.EqualFold(args[0], "user") && !known(string(args[1])) {
			return f, resp.NoSuchUser(args[1])
		}
		if bad := f.option(args[0], args[1]); bad != "" {
			return f, bad
		}
	}
	return f, ""
}

func (f *clientFilter) option(name, value []byte) (bad resp.Error) {
	switch strings.ToLower(string(name)) {
	case "id":
		id, ok := resp.ParseInt(value)
		if !ok || id < 1 {
			return resp.ErrClientIDPos
		}
		f.ids = map[int64]bool{id: true}
	case "type":
		f.kind, bad = parseClientType(value)
	case "addr":
		f.addr = string(value)
	case "laddr":
		f.laddr = string(value)
	case "user":
		f.user = string(value)
	case "maxage": // as in Redis 7.4
		age, ok := resp.ParseInt(value)
		if !ok {
			return errMaxAge
		}
		if age <= 0 {
			return errMaxAgePositive
		}
		f.maxAge = age
	case "skipme":
		switch {
		case resp.EqualFold(value, "yes"):
			f.skipMe = true
		case resp.EqualFold(value, "no"):
			f.skipMe = false
		default:
			return resp.ErrSyntax
		}
	default:
		return resp.ErrSyntax
	}
	return bad
}

const (
	errMaxAge         resp.Error = "ERR maxage is not an integer or out of range"
	errMaxAgePositive resp.Error = "ERR maxage should be greater than 0"
)
