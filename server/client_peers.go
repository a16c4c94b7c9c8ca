package server

import (
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/conn"
)

// clientPageBytes ends a page of another node's CLIENT LIST, so that a long list does not hold up the link to that node.
const clientPageBytes = 256 << 10

// ClientQuery is a CLIENT LIST, KILL, UNBLOCK, PAUSE or UNPAUSE that a client has sent to another node. That node has
// checked the user's rights. The JSON is on the wire.
type ClientQuery struct {
	Args  [][]byte `json:"args"`            // the whole command
	After int64    `json:"after,omitempty"` // ClientAnswer.Next of the previous page
}

// Wait returns how long the asked node may wait before it answers.
func (q ClientQuery) Wait() time.Duration {
	if len(q.Args) > 1 && resp.EqualFold(q.Args[1], "pause") {
		return pauseWait
	}
	return 0
}

// ClientAnswer is the result of a ClientQuery. The JSON is on the wire.
type ClientAnswer struct {
	Lines []byte `json:"lines,omitempty"` // of CLIENT LIST
	Count int64  `json:"count,omitempty"` // connections that were closed or unblocked
	Next  int64  `json:"next,omitempty"`  // 0: this is the last page
}

// askPeers runs a CLIENT command on the other nodes, if the client takes the cluster for one server. missed has the addresses of the
// nodes that have not confirmed the command.
func (s *session) askPeers(args [][]byte) (sum ClientAnswer, missed []string) {
	if s.port != plainMode || s.srv.opt.AskPeers == nil {
		return sum, nil
	}
	t := s.srv.topology()
	others := slices.Delete(slices.Clone(t.Members), int(t.SelfIndex), int(t.SelfIndex)+1)
	nodes := make([]object.NodeID, len(others))
	for i, m := range others {
		nodes[i] = m.Node
	}
	sum, confirmed := s.srv.opt.AskPeers(nodes, ClientQuery{Args: args})
	for _, m := range others {
		if !slices.Contains(confirmed, m.Node) {
			missed = append(missed, net.JoinHostPort(m.Host, strconv.Itoa(m.Port)))
		}
	}
	return sum, missed
}

// repeatAtPeers is askPeers for a command that replies OK. It returns the reply.
func (s *session) repeatAtPeers(args [][]byte) resp.Value {
	if _, missed := s.askPeers(args); len(missed) > 0 {
		return resp.MissedNodes("done on the other nodes", missed).Value()
	}
	return resp.OK()
}

// Clients runs CLIENT commands for other nodes, and for ports that another package serves. Any goroutine may use it.
type Clients struct{ srv *Server }

// ClientsOf returns the clients of a server.
func ClientsOf(s *Server) Clients { return Clients{s} }

// Answer runs a query on all clients of this node. The error is a resp.Error.
func (c Clients) Answer(q ClientQuery) (ClientAnswer, error) {
	if len(q.Args) < 2 {
		return ClientAnswer{}, resp.ErrSyntax
	}
	parser := filterParser{known: func(string) bool { return true }, databases: object.DBCount} // a new user may not have reached this node yet
	var a ClientAnswer
	var bad resp.Error
	switch resp.Lower(q.Args[1]) {
	case "list":
		a, bad = c.list(parser, q)
	case "kill":
		a.Count, bad = c.kill(parser, q)
	case "unblock":
		a.Count, bad = c.unblock(q.Args)
	case "pause":
		bad = c.pause(q.Args)
	case "unpause":
		c.srv.pause.clear()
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
		if o.id <= q.After {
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

func (c Clients) kill(p filterParser, q ClientQuery) (killed int64, bad resp.Error) {
	f, bad := p.parseKill(q.Args)
	if bad != "" {
		return 0, bad
	}
	for _, o := range c.srv.sessions.shown() {
		info := o.describe()
		if f.matches(&info, 0) {
			o.kill()
			killed++
		}
	}
	return killed, ""
}

const errLatePause resp.Error = "ERR the node has just been frozen, so the pause may be over"

// pause refuses a query that may have waited while this node was frozen. Its client may have sent UNPAUSE since, which has missed this node.
func (c Clients) pause(args [][]byte) resp.Error {
	if c.srv.node.StoodStill() {
		return errLatePause
	}
	return c.srv.pauseClients(args)
}

func (c Clients) unblock(args [][]byte) (unblocked int64, bad resp.Error) {
	id, fail, bad := parseUnblock(args)
	if bad != "" {
		return 0, bad
	}
	if o := c.srv.sessions.find(id); o != nil && o.blocked.unblock(fail) {
		return 1, ""
	}
	return 0, ""
}

// ForeignClient is a connection to a port that another package serves.
type ForeignClient struct {
	Conn               *conn.Conn
	ID                 int64
	Name, User         string
	Library, Version   string // of CLIENT SETINFO
	Command            string // the full name of the latest command; empty: none
	Protocol           int
	Channels, Patterns int32 // subscriptions
	Age, Idle          time.Duration
}

func (c *ForeignClient) describe() clientInfo {
	query, room := c.Conn.QueryBuffer()
	info := clientInfo{
		id: c.ID, name: c.Name, user: c.User, libName: c.Library, libVer: c.Version, cmd: c.Command, proto: c.Protocol,
		age: int64(c.Age / time.Second), idle: int64(c.Idle / time.Second), flags: "N", multi: -1, redir: -1,
		memory: clientMemory{fd: c.Conn.Descriptor(), query: query, room: room - query, output: c.Conn.Unsent()},
	}
	info.addr, info.laddr = c.Conn.Addresses()
	info.memory.total, info.memory.writing = room+info.memory.output, info.memory.output > 0
	info.subs[pubsub.Channel], info.subs[pubsub.Pattern] = c.Channels, c.Patterns
	if info.listening() {
		info.flags = "P"
	}
	if info.cmd == "" {
		info.cmd = "NULL"
	}
	return info
}

// Limit returns the present value of maxclients.
func (c Clients) Limit() int { return c.srv.live.Load().MaxClients }

// List returns the reply to the CLIENT LIST in args, which the client with the id self has sent to a port with these clients.
func (c Clients) List(args [][]byte, self int64, clients []ForeignClient) resp.Value {
	f, bad := c.srv.filterParser().parse(args[2:])
	if bad != "" {
		return bad.Value()
	}
	var lines []byte
	for i := range clients {
		info := clients[i].describe()
		if f.matches(&info, self) {
			lines = info.appendLine(lines)
		}
	}
	return resp.Verbatim(string(lines))
}

// Kill is like List, for CLIENT KILL. It does not close the sender's own connection, but reports whether the caller must do so after
// the reply.
func (c Clients) Kill(args [][]byte, self int64, clients []ForeignClient) (reply resp.Value, closeSelf bool) {
	f, bad := c.srv.filterParser().parseKill(args)
	if bad != "" {
		return bad.Value(), false
	}
	var killed int64
	for i := range clients {
		info := clients[i].describe()
		if !f.matches(&info, self) {
			continue
		}
		killed++
		if info.id == self {
			closeSelf = true
		} else {
			clients[i].Conn.Shutdown()
		}
	}
	return killReply(args, killed), closeSelf
}
