package server

import (
	"time"

	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/conn"
)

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
	f, bad := filterParser{known: c.srv.hasUser}.parse(args[2:])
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
	f, bad := filterParser{known: c.srv.hasUser}.parseKill(args)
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
