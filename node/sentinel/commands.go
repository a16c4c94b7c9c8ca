package sentinel

import (
	"bytes"
	"strings"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
)

// handler runs a command whose arity is right. It must not keep args.
type handler func(s *session, args [][]byte) resp.Value

type command struct {
	arity int     // as in Redis: the number of words, or the negative of their minimum
	run   handler // nil: the command needs a subcommand

	sub, beforeLogin, whileSubscribed bool
}

// commands returns the commands of the Sentinel port by their full names.
func commands() map[string]command {
	all := map[string]command{
		"auth":         {arity: -2, run: auth, beforeLogin: true},
		"hello":        {arity: -1, run: hello, beforeLogin: true},
		"quit":         {arity: -1, run: quit, beforeLogin: true, whileSubscribed: true},
		"ping":         {arity: -1, run: ping, whileSubscribed: true},
		"subscribe":    {arity: -2, run: subscribe, whileSubscribed: true},
		"psubscribe":   {arity: -2, run: subscribe, whileSubscribed: true},
		"unsubscribe":  {arity: -1, run: unsubscribe, whileSubscribed: true},
		"punsubscribe": {arity: -1, run: unsubscribe, whileSubscribed: true},
		"info":         {arity: -1, run: info},
		"role":         {arity: 1, run: role},

		"client":          {arity: -2},
		"client|id":       {arity: 2, run: clientID},
		"client|getname":  {arity: 2, run: clientGetName},
		"client|setname":  {arity: 3, run: clientSetName},
		"client|setinfo":  {arity: 4, run: clientSetInfo},
		"client|info":     {arity: 2, run: clientInfo},
		"client|list":     {arity: -2, run: clientList},
		"client|kill":     {arity: -3, run: clientKill},
		"client|tracking": {arity: -3, run: always(resp.OK())}, // this port has no keys to track, evict or touch
		"client|no-evict": {arity: 3, run: always(resp.OK())},
		"client|no-touch": {arity: 3, run: always(resp.OK())},
		"client|help":     {arity: 2, run: help(clientHelp)},

		"sentinel":                         {arity: -2},
		"sentinel|get-master-addr-by-name": {arity: 3, run: aboutMaster(masterAddress, resp.NilArray())},
		"sentinel|masters":                 {arity: 2, run: aboutMaster(masters, errNoMaster.Value())},
		"sentinel|master":                  {arity: 3, run: aboutMaster(master, errNoMaster.Value())},
		"sentinel|replicas":                {arity: 3, run: aboutMaster(replicas, errNoMaster.Value())},
		"sentinel|slaves":                  {arity: 3, run: aboutMaster(replicas, errNoMaster.Value())},
		"sentinel|sentinels":               {arity: 3, run: aboutMaster(sentinels, errNoMaster.Value())},
		"sentinel|ckquorum":                {arity: 3, run: checkQuorum},
		"sentinel|myid":                    {arity: 2, run: myID},
		"sentinel|reset":                   {arity: 3, run: reset},
		"sentinel|help":                    {arity: 2, run: help(sentinelHelp)},
	}
	for _, name := range strings.Fields("config debug failover flushconfig info-cache is-master-down-by-addr monitor pending-scripts remove set simulate-failure") {
		refusal := resp.NotSupported("sentinel|"+name, "nodes move their clients by themselves; see docs/sentinel.md")
		all["sentinel|"+name] = command{arity: -2, run: always(refusal.Value())}
	}
	for name, c := range all {
		c.sub = strings.Contains(name, "|")
		all[name] = c
	}
	return all
}

const clientHelp = `CLIENT has these subcommands on the Sentinel port:
ID, INFO, GETNAME, SETNAME <name>, SETINFO <attribute> <value>
    Identify this connection.
LIST [<filter> <value> ...], KILL <filter> <value> ...
    Show or close connections to this port.
TRACKING, NO-EVICT, NO-TOUCH
    Accepted for client libraries, without an effect.`

const sentinelHelp = `SENTINEL has these subcommands:
GET-MASTER-ADDR-BY-NAME <name>
    The host and port of the node for your IP address.
MASTER <name>, MASTERS
    The same node, with details.
SENTINELS <name>
    The other Sentinels of this datacenter.
REPLICAS <name>
    The replica ports of the nodes of this datacenter.
CKQUORUM <name>
    Whether this Sentinel can name a node.
MYID
    The id of this node.
RESET <pattern>
    Spread all clients over the nodes again.`

func always(reply resp.Value) handler {
	return func(*session, [][]byte) resp.Value { return reply }
}

func help(text string) handler {
	var lines []resp.Value
	for line := range strings.SplitSeq(text, "\n") {
		lines = append(lines, resp.Simple(line))
	}
	return always(resp.Array(lines...))
}

func ping(s *session, args [][]byte) resp.Value {
	switch {
	case len(args) > 2:
		return resp.WrongArity("ping").Value()
	case s.confined():
		return resp.Array(resp.BulkString("pong"), resp.Bulk(bytes.Join(args[1:], nil)))
	case len(args) == 2:
		return resp.Bulk(args[1])
	}
	return resp.Pong()
}

func quit(s *session, _ [][]byte) resp.Value {
	s.closing = true
	return resp.OK()
}

func auth(s *session, args [][]byte) resp.Value {
	switch len(args) {
	case 2:
		if open, err := s.sentinel.logins.Default(s.conn.RemoteAddr().String()); err == nil && open.NoPassword() {
			return resp.ErrNoPassword.Value()
		}
		return s.logIn(nil, args[1])
	case 3:
		return s.logIn(args[1], args[2])
	}
	return resp.ErrSyntax.Value()
}

func (s *session) logIn(user, password []byte) resp.Value {
	login, err := s.sentinel.logins.LogIn(s.conn.RemoteAddr().String(), string(user), string(password))
	if err != nil {
		return resp.ErrWrongPass.Value()
	}
	s.login = login
	s.conn.SetAuthenticated(true)
	return resp.OK()
}

func hello(s *session, args [][]byte) resp.Value {
	proto, ok := int64(s.proto), true
	if len(args) > 1 {
		proto, ok = resp.ParseInt(args[1])
	}
	switch {
	case !ok:
		return resp.ErrProtoNotInt.Value()
	case proto != 2 && proto != 3:
		return resp.ErrNoProto.Value()
	}
	for options := args[min(2, len(args)):]; len(options) > 0; {
		reply := resp.HelloOption(options[0]).Value()
		switch {
		case resp.EqualFold(options[0], "auth") && len(options) > 2:
			reply, options = s.logIn(options[1], options[2]), options[3:]
		case resp.EqualFold(options[0], "setname") && len(options) > 1:
			reply, options = s.setName(options[1]), options[2:]
		}
		if reply.IsError() {
			return reply
		}
	}
	if !s.allowed() {
		return resp.ErrNoAuthHello.Value()
	}
	s.proto = int(proto)
	return resp.Map(
		resp.BulkString("server"), resp.BulkString("redis"),
		resp.BulkString("version"), resp.BulkString(server.ReportedVersion()),
		resp.BulkString("proto"), resp.Int(proto),
		resp.BulkString("id"), resp.Int(s.id),
		resp.BulkString("mode"), resp.BulkString("sentinel"),
		resp.BulkString("modules"), resp.Array(),
	)
}
