package server

import (
	"strings"
	"time"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

func clientID(s *session, _ *resp.Command, _ [][]byte) resp.Value { return resp.Int(s.id) }

func clientGetName(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	if name := s.attrs.clientName(); name != "" {
		return resp.BulkString(name)
	}
	return resp.Nil()
}

func clientSetName(s *session, _ *resp.Command, args [][]byte) resp.Value {
	if !validClientName(args[2]) {
		return resp.ErrClientName.Value()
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
	if !validClientName(args[3]) {
		return resp.LibInfo(attr).Value()
	}
	s.attrs.mu.Lock()
	*field = string(args[3])
	s.router.SetLibrary(s.attrs.libName)
	s.attrs.mu.Unlock()
	return resp.OK()
}

func clientList(s *session, c *resp.Command, args [][]byte) resp.Value {
	s.lastCmd.Store(c) // the command shows itself, in EXEC too
	f, bad := filterParser{known: s.srv.hasUser}.parse(args[2:])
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
	return resp.Verbatim(string(append(b, ClientsOf(s.srv).askPeers(s, args).Lines...)))
}

func (s *Server) hasUser(name string) bool { return s.users.Get(name) != nil }

// clientKill closes connections. In its old form, with an address as the only argument, it may close its own connection, and
// replies OK or an error. In the newer form it replies with the number of closed connections.
func clientKill(s *session, _ *resp.Command, args [][]byte) resp.Value {
	f, bad := filterParser{known: s.srv.hasUser}.parseKill(args)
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
	if !isOldKill(args) || killed == 0 { // the old form means one connection, and another node may have a client at the same address
		killed += ClientsOf(s.srv).askPeers(s, args).Count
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

// maxPause bounds CLIENT PAUSE to 100 years, so that sums of times cannot overflow.
const maxPause = 100 * 365 * 24 * time.Hour

func clientPause(s *session, _ *resp.Command, args [][]byte) resp.Value {
	writesOnly := false
	switch {
	case len(args) > 4:
		return resp.SubcommandSyntax(args[0], args[1]).Value()
	case len(args) == 4 && resp.EqualFold(args[3], "write"):
		writesOnly = true
	case len(args) == 4 && !resp.EqualFold(args[3], "all"):
		return resp.ErrPauseMode.Value()
	}
	ms, bad := parseTimeout(args[2])
	if bad != "" {
		return bad.Value()
	}
	pause := time.Duration(min(ms, maxPause.Milliseconds())) * time.Millisecond
	s.srv.pause.set(s.srv.nanos()+int64(pause), writesOnly)
	return resp.OK()
}

func clientUnpause(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	s.srv.pause.clear()
	return resp.OK()
}

// clientUnblock ends the wait of another client's command. CLIENT PAUSE does not count as one.
func clientUnblock(s *session, _ *resp.Command, args [][]byte) resp.Value {
	id, fail, bad := parseUnblock(args)
	if bad != "" {
		return bad.Value()
	}
	o := s.srv.sessions.find(id)
	if o == nil {
		return resp.Int(ClientsOf(s.srv).askPeers(s, args).Count)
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
