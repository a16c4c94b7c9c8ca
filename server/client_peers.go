package server

import "github.com/rondokv/rondo/resp"

// clientPageBytes ends a page of another node's CLIENT LIST, so that a long list does not hold up the link to that node.
const clientPageBytes = 256 << 10

// ClientQuery is a CLIENT LIST, CLIENT KILL or CLIENT UNBLOCK that a client of Options.Tracked has sent to another node. That node has
// checked the user's rights. The JSON is on the wire.
type ClientQuery struct {
	Args  [][]byte `json:"args"`            // the whole command
	After int64    `json:"after,omitempty"` // ClientAnswer.Next of the previous page
}

// ClientAnswer is the result of a ClientQuery. The JSON is on the wire.
type ClientAnswer struct {
	Lines []byte `json:"lines,omitempty"` // of CLIENT LIST
	Count int64  `json:"count,omitempty"` // connections that were closed or unblocked
	Next  int64  `json:"next,omitempty"`  // 0: this is the last page
}

// Clients runs CLIENT commands for other nodes, and for ports that another package serves. Any goroutine may use it.
type Clients struct{ srv *Server }

// ClientsOf returns the clients of a server.
func ClientsOf(s *Server) Clients { return Clients{s} }

// askPeers runs a client's CLIENT command on the other nodes, if the client takes them all for one server.
func (c Clients) askPeers(s *session, args [][]byte) ClientAnswer {
	if !s.shared {
		return ClientAnswer{}
	}
	return c.srv.opt.AskPeers(ClientQuery{Args: args})
}

// Answer runs a query on the clients of Options.Tracked. The error is the resp.Error of a malformed command.
func (c Clients) Answer(q ClientQuery) (ClientAnswer, error) {
	if len(q.Args) < 2 {
		return ClientAnswer{}, resp.ErrSyntax
	}
	parser := filterParser{known: func(string) bool { return true }} // a new user may not have reached this node yet
	var a ClientAnswer
	var bad resp.Error
	switch resp.Lower(q.Args[1]) {
	case "list":
		a, bad = c.list(parser, q)
	case "kill":
		a.Count, bad = c.kill(parser, q.Args)
	case "unblock":
		a.Count, bad = c.unblock(q.Args)
	default:
		bad = resp.UnknownSubcommand(q.Args[0], q.Args[1])
	}
	if bad != "" {
		return a, bad
	}
	return a, nil
}

func (c Clients) list(p filterParser, q ClientQuery) (a ClientAnswer, bad resp.Error) {
	f, bad := p.parse(q.Args[2:])
	if bad != "" {
		return a, bad
	}
	for _, o := range c.srv.sessions.shown() {
		if !o.shared || o.id <= q.After {
			continue
		}
		info := o.describe()
		if f.matches(&info, 0) {
			a.Lines = info.appendLine(a.Lines)
		}
		if len(a.Lines) >= clientPageBytes {
			a.Next = o.id
			break
		}
	}
	return a, ""
}

func (c Clients) kill(p filterParser, args [][]byte) (killed int64, bad resp.Error) {
	f, bad := p.parseKill(args)
	if bad != "" {
		return 0, bad
	}
	for _, o := range c.srv.sessions.shown() {
		info := o.describe()
		if o.shared && f.matches(&info, 0) {
			o.kill()
			killed++
		}
	}
	return killed, ""
}

func (c Clients) unblock(args [][]byte) (unblocked int64, bad resp.Error) {
	id, fail, bad := parseUnblock(args)
	if bad != "" {
		return 0, bad
	}
	if o := c.srv.sessions.find(id); o != nil && o.shared && o.blocked.unblock(fail) {
		return 1, ""
	}
	return 0, ""
}
