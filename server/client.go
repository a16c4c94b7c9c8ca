package server

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"time"
	"unsafe"

	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/quota"
)

func clientID(s *session, _ *resp.Command, _ [][]byte) resp.Value { return resp.Int(s.id) }

func clientGetName(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	if name := s.attrs.clientName(); name != "" {
		return resp.BulkString(name)
	}
	return resp.Nil()
}

func clientSetName(s *session, _ *resp.Command, args [][]byte) resp.Value {
	if bad := checkClientName(args[2], resp.ErrClientName); bad != "" {
		return bad.Value()
	}
	s.attrs.setName(string(args[2]))
	return resp.OK()
}

func clientInfoLine(s *session, c *resp.Command, args [][]byte) resp.Value {
	s.lastCmd.Store(c) // the command shows itself, in EXEC too
	info := s.describe()
	info.memory.args = int64(command.SizeOf(args))
	return resp.Verbatim(string(info.appendLine(nil)))
}

// helpCommand is the subcommand HELP of every container. Its text comes from the facts of the subcommands that are served.
func helpCommand(s *session, c *resp.Command, _ [][]byte) resp.Value {
	container, _, _ := strings.Cut(c.Name, "|")
	return s.srv.table.find([]byte(container)).cmd.Help()
}

// clientSetInfo is CLIENT SETINFO, with the error texts of Redis 7.2.
func clientSetInfo(s *session, _ *resp.Command, args [][]byte) resp.Value {
	var attr string
	var field *string
	switch {
	case resp.EqualFold(args[2], "lib-name"):
		attr, field = "lib-name", &s.attrs.libName
	case resp.EqualFold(args[2], "lib-ver"):
		attr, field = "lib-ver", &s.attrs.libVer
	default:
		return resp.LibInfoOption(args[2]).Value()
	}
	if bad := checkClientName(args[3], resp.LibInfo(attr)); bad != "" {
		return bad.Value()
	}
	s.attrs.mu.Lock()
	*field = string(args[3])
	s.router.SetLibrary(s.attrs.libName)
	s.attrs.mu.Unlock()
	return resp.OK()
}

func clientList(s *session, c *resp.Command, args [][]byte) resp.Value {
	s.lastCmd.Store(c) // the command shows itself, in EXEC too
	f, bad := s.srv.filterParser().parse(args[2:])
	if bad != "" {
		return bad.Value()
	}
	var b []byte
	for _, o := range s.srv.sessions.shown() {
		info := o.describe()
		if o == s {
			info.memory.args = int64(command.SizeOf(args))
		}
		if f.matches(&info, s.id) {
			b = info.appendLine(b)
		}
	}
	peers, _ := s.askPeers(args) // a listing must work while a node is down
	return resp.Verbatim(string(append(b, peers.Lines...)))
}

func (s *Server) hasUser(name string) bool { return s.users.Get(name) != nil }

// clientKill closes connections. In its old form, with an address as the only argument, it may close its own connection, and
// replies OK or an error. In the newer form it replies with the number of closed connections.
func clientKill(s *session, _ *resp.Command, args [][]byte) resp.Value {
	f, bad := s.srv.filterParser().parseKill(args)
	if bad != "" {
		return bad.Value()
	}
	var killed int64
	for _, o := range s.srv.sessions.shown() {
		info := o.describe()
		if !f.matches(&info, s.id) {
			continue
		}
		killed++
		s.disconnect(o)
	}
	if f.isExhausted(killed) {
		return killReply(args, killed)
	}
	peers, missed := s.askPeers(args)
	killed += peers.Count
	if len(missed) > 0 && !f.isExhausted(killed) {
		return resp.MissedNodes(fmt.Sprintf("connections closed on the other nodes: %d", killed), missed).Value()
	}
	return killReply(args, killed)
}

func isOldKill(args [][]byte) bool { return len(args) == 3 }

// parseKill reads a whole CLIENT KILL command.
func (p filterParser) parseKill(args [][]byte) (clientFilter, resp.Error) {
	switch {
	case len(args) < 3:
		return clientFilter{}, resp.WrongArity("client|kill")
	case isOldKill(args):
		return addressFilter(string(args[2])), ""
	}
	p.kill = true
	return p.parse(args[2:])
}

func killReply(args [][]byte, killed int64) resp.Value {
	switch {
	case !isOldKill(args):
		return resp.Int(killed)
	case killed == 0:
		return resp.ErrNoSuchClient.Value()
	}
	return resp.OK()
}

// clientSwitch is CLIENT NO-EVICT and NO-TOUCH.
func clientSwitch(s *session, c *resp.Command, args [][]byte) resp.Value {
	on := resp.EqualFold(args[2], "on")
	if !on && !resp.EqualFold(args[2], "off") {
		return resp.ErrSyntax.Value()
	}
	s.attrs.mu.Lock()
	defer s.attrs.mu.Unlock()
	if c.Name == "client|no-evict" {
		s.buffers.SetExempt(on)
	} else {
		s.attrs.noTouch = on
	}
	return resp.OK()
}

func clientReply(s *session, _ *resp.Command, args [][]byte) resp.Value {
	switch arg := args[2]; {
	case resp.EqualFold(arg, "on"):
		s.reply = replyOn
		return resp.OK()
	case resp.EqualFold(arg, "off"):
		s.reply = replyOff
	case resp.EqualFold(arg, "skip"):
		if s.reply != replyOff {
			s.reply = replySkip
		}
	default:
		return resp.ErrSyntax.Value()
	}
	return resp.None()
}

// parseTimeout reads a timeout in ms.
func parseTimeout(arg []byte) (int64, resp.Error) {
	ms, ok := resp.ParseInt(arg)
	switch {
	case !ok:
		return 0, resp.ErrTimeoutNotInt
	case ms < 0:
		return 0, resp.ErrTimeoutNeg
	}
	return ms, ""
}

// clientUnblock ends the wait of another client's command. CLIENT PAUSE does not count as one.
func clientUnblock(s *session, _ *resp.Command, args [][]byte) resp.Value {
	id, fail, bad := parseUnblock(args)
	if bad != "" {
		return bad.Value()
	}
	o := s.srv.sessions.find(id)
	if o == nil {
		peers, _ := s.askPeers(args) // the reply 0 is true, whichever nodes were missed
		return resp.Int(peers.Count)
	}
	if o.blocked.unblock(fail) {
		return resp.Int(1)
	}
	return resp.Int(0)
}

// parseUnblock reads a whole CLIENT UNBLOCK command.
func parseUnblock(args [][]byte) (id int64, fail bool, bad resp.Error) {
	switch {
	case len(args) < 3 || len(args) > 4:
		return 0, false, resp.SubcommandSyntax(args[0], args[1])
	case len(args) == 4 && resp.EqualFold(args[3], "error"):
		fail = true
	case len(args) == 4 && !resp.EqualFold(args[3], "timeout"):
		return 0, false, resp.ErrUnblockReason
	}
	id, ok := resp.ParseInt(args[2])
	if !ok {
		return 0, false, resp.ErrNotInteger
	}
	return id, fail, ""
}

// clientCapa is CLIENT CAPA of Valkey, which ignores capabilities that it does not know. Rondo never sends REDIRECT, so only the filter
// CAPA of CLIENT LIST and CLIENT KILL uses that capability.
func clientCapa(s *session, _ *resp.Command, args [][]byte) resp.Value {
	s.attrs.mu.Lock()
	defer s.attrs.mu.Unlock()
	for _, capability := range args[2:] {
		s.attrs.redirects = s.attrs.redirects || resp.EqualFold(capability, "redirect")
	}
	return resp.OK()
}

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
	m.total = int64(unsafe.Sizeof(*s)+unsafe.Sizeof(*w)) + max(room, s.buffers.Held(quota.Request)) + s.buffers.Held(quota.State) + m.multi + m.output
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

// clientFilter chooses connections for CLIENT LIST and CLIENT KILL. The filters are those of Valkey 9.0, which include Redis's.
// A connection must pass all tests.
type clientFilter struct {
	tests  map[string]clientTest // by the name of the filter: the last of a name counts
	skipMe bool
	named  int // how many connections the filter names by id or address; 0: it may select any number
}

// isExhausted reports whether so many connections were found that the filter can select no further connection.
func (f *clientFilter) isExhausted(found int64) bool { return f.named > 0 && found >= int64(f.named) }

type clientTest func(c *clientInfo) bool

// matches reports whether the filter selects c. self is the id of the client that asks.
func (f *clientFilter) matches(c *clientInfo, self int64) bool {
	for _, test := range f.tests {
		if !test(c) {
			return false
		}
	}
	return !f.skipMe || c.id != self
}

// addressFilter is the filter of CLIENT KILL in its old form.
func addressFilter(addr string) clientFilter {
	return clientFilter{named: 1, tests: map[string]clientTest{"addr": func(c *clientInfo) bool { return c.addr == addr }}}
}

// filterParser reads the filters of one command.
type filterParser struct {
	known     func(user string) bool
	kill      bool // the command is CLIENT KILL
	databases int  // how many there are; 0: the default
}

func (p filterParser) parse(args [][]byte) (clientFilter, resp.Error) {
	f := clientFilter{tests: map[string]clientTest{}, skipMe: p.kill}
	hasIDs := slices.ContainsFunc(args, func(a []byte) bool { return resp.EqualFold(a, "id") || resp.EqualFold(a, "not-id") })
	for len(args) > 0 {
		if len(args) == 1 || len(args)%2 == 1 && !hasIDs { // Redis 7.0 reports this before a wrong value
			return f, resp.ErrSyntax
		}
		word, used := strings.ToLower(string(args[0])), 2
		name, negated := strings.CutPrefix(word, "not-")
		var test clientTest
		var bad resp.Error
		switch {
		case word == "skipme":
			if f.skipMe = resp.EqualFold(args[1], "yes"); !f.skipMe && !resp.EqualFold(args[1], "no") {
				bad = resp.ErrSyntax
			}
		case name == "id":
			test, used, bad = p.ids(args)
			if !negated {
				f.named = used - 1
			}
		case word == "maxage", word == "idle":
			test, bad = ageTest(word, args[1])
		default:
			test, bad = p.test(name, negated, args[1])
		}
		switch {
		case bad != "":
			return f, bad
		case negated:
			f.tests[word] = func(c *clientInfo) bool { return !test(c) }
		case test != nil:
			f.tests[word] = test
		}
		args = args[used:]
	}
	return f, ""
}

// ids reads ID or NOT-ID and the numbers behind it. Its errors are those of Redis 7.0, where nothing follows the ids of CLIENT LIST.
func (p filterParser) ids(args [][]byte) (test clientTest, used int, bad resp.Error) {
	ids := map[int64]bool{}
	for used = 1; used < len(args); used++ {
		id, ok := resp.ParseInt(args[used])
		switch {
		case p.kill && (ok && id < 1 || !ok && used == 1):
			return nil, 0, resp.ErrClientIDPos
		case !p.kill && !ok && (used == 1 || used == len(args)-1):
			return nil, 0, resp.ErrClientID
		}
		if !ok {
			break
		}
		ids[id] = true
	}
	return func(c *clientInfo) bool { return ids[c.id] }, used, ""
}

// ageTest selects connections that are at least so many seconds old, or idle.
func ageTest(name string, value []byte) (clientTest, resp.Error) {
	seconds, ok := resp.ParseInt(value)
	switch {
	case !ok:
		return nil, resp.OptionNotInteger(name)
	case seconds <= 0:
		return nil, resp.Error("ERR " + name + " should be greater than 0")
	case name == "idle":
		return func(c *clientInfo) bool { return c.idle >= seconds }, ""
	}
	return func(c *clientInfo) bool { return c.age >= seconds }, ""
}

// test reads a filter that has one value, and that NOT- may negate. negated only changes the text of errors.
func (p filterParser) test(name string, negated bool, arg []byte) (clientTest, resp.Error) {
	value, title, where := string(arg), strings.ToUpper(name), "provided"
	if negated {
		title = "NOT-" + title
		where = title
	}
	letters := func(known string) resp.Error {
		if strings.Trim(value, known) == "" {
			return ""
		}
		return resp.UnknownLetters(name, where, arg)
	}
	set := func(field string) bool { return field != "" && field == value }
	switch name {
	case "type":
		kind := strings.ToLower(value)
		if !slices.Contains([]string{"normal", "pubsub", "master", "primary", "slave", "replica"}, kind) {
			return nil, resp.UnknownClientType(arg)
		}
		return func(c *clientInfo) bool { return c.kind() == kind }, ""
	case "user":
		if !p.known(value) {
			return nil, resp.NoSuchUser(arg)
		}
		return func(c *clientInfo) bool { return c.user == value }, ""
	case "addr":
		return func(c *clientInfo) bool { return c.addr == value }, ""
	case "laddr":
		return func(c *clientInfo) bool { return c.laddr == value }, ""
	case "ip":
		return func(c *clientInfo) bool {
			host, _, err := net.SplitHostPort(c.addr)
			return err == nil && host == value
		}, ""
	case "name":
		return func(c *clientInfo) bool { return set(c.name) }, ""
	case "lib-name":
		return func(c *clientInfo) bool { return set(c.libName) }, ""
	case "lib-ver":
		return func(c *clientInfo) bool { return set(c.libVer) }, ""
	case "flags":
		return func(c *clientInfo) bool { return strings.Trim(value, c.flags) == "" }, letters("OSMPxbtRBdcuAUreTIiEN")
	case "capa":
		return func(c *clientInfo) bool { return value == "" || c.redirects }, letters("r")
	case "db":
		return databaseTest(title, arg, max(p.databases, object.DefaultDBs))
	}
	return nil, resp.ErrSyntax
}

func (s *Server) filterParser() filterParser {
	return filterParser{known: s.hasUser, databases: s.node.Databases()}
}

func databaseTest(title string, value []byte, databases int) (clientTest, resp.Error) {
	db, ok := resp.ParseInt(value)
	switch {
	case !ok:
		return nil, resp.OptionNotInteger(title)
	case db < 0 || db >= int64(databases):
		return nil, resp.Error(fmt.Sprintf("ERR %s number should be between 0 and %d", title, databases-1))
	}
	return func(c *clientInfo) bool { return int64(c.db) == db }, ""
}
