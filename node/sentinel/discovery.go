package sentinel

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rondokv/rondo/node/sentinel/choice"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/routing/topology"
)

const (
	errNoMaster resp.Error = "ERR No such master with that name"
	errNoQuorum resp.Error = "NOQUORUM this node does not reach its quorums, so it names no master. Ask another Sentinel"
)

// aboutMaster returns the handler of a subcommand that describes the client's node. unknown is the reply to a wrong name.
func aboutMaster(describe func(name string, a *assignment) resp.Value, unknown resp.Value) handler {
	return func(s *session, args [][]byte) resp.Value {
		name := s.sentinel.o.Name
		if len(args) > 2 && string(args[2]) != name {
			return unknown
		}
		a := s.assign()
		if a == nil {
			return s.hangUp()
		}
		return describe(name, a)
	}
}

func masterAddress(_ string, a *assignment) resp.Value {
	return resp.Array(resp.BulkStrings(hostAndPort(a.master.Data))...)
}

func masters(name string, a *assignment) resp.Value { return resp.Array(master(name, a)) }

func master(name string, a *assignment) resp.Value {
	return instance{name: name, addr: a.master.Data, id: runID(a.master), flags: "master"}.describe(
		"info-refresh", "0", "role-reported", "master", "role-reported-time", "0", "config-epoch", strconv.FormatUint(a.moves-1, 10),
		"num-slaves", strconv.Itoa(len(a.replicas)), "num-other-sentinels", strconv.Itoa(len(a.sentinels)), "quorum", strconv.Itoa(a.quorum()),
		"failover-timeout", "180000", "parallel-syncs", "1")
}

// replicas lists the replica port of every node, as a replica of the client's master. The master's own node is among them, so the
// list is not empty in a datacenter of one node, and stays the same when the client moves.
func replicas(_ string, a *assignment) resp.Value {
	var all []resp.Value
	of := hostAndPort(a.master.Data)
	for _, r := range a.replicas {
		in := instance{name: r.Replica, addr: r.Replica, id: runID(r.Node), flags: "slave"}
		if !r.Usable {
			in.flags = "s_down,slave,disconnected"
		}
		all = append(all, in.describe("info-refresh", "0", "role-reported", "slave", "role-reported-time", "0",
			"master-link-down-time", "0", "master-link-status", "ok", "master-host", of[0], "master-port", of[1],
			"slave-priority", "100", "slave-repl-offset", "0", "replica-announced", "1"))
	}
	return resp.Array(all...)
}

func sentinels(_ string, a *assignment) resp.Value {
	var all []resp.Value
	for _, other := range a.sentinels {
		in := instance{name: runID(other.Node), addr: other.Sentinel, id: runID(other.Node), flags: "sentinel"}
		if !other.Usable {
			in.flags = "s_down,sentinel,disconnected"
		}
		all = append(all, in.describe("last-hello-message", "0", "voted-leader", "?", "voted-leader-epoch", "0"))
	}
	return resp.Array(all...)
}

// quorum returns a majority of the Sentinels. It is only shown, since Sentinels do not vote.
func (a *assignment) quorum() int { return (len(a.sentinels)+1)/2 + 1 }

// instance is a master, a replica or a Sentinel in a reply.
type instance struct{ name, addr, id, flags string }

// describe returns all fields that Redis has, for clients that parse them. The timers are constants.
func (in instance) describe(more ...string) resp.Value {
	at := hostAndPort(in.addr)
	return resp.Map(resp.BulkStrings(append([]string{
		"name", in.name, "ip", at[0], "port", at[1], "runid", in.id, "flags", in.flags, "link-pending-commands", "0", "link-refcount", "1",
		"last-ping-sent", "0", "last-ok-ping-reply", "0", "last-ping-reply", "0", "down-after-milliseconds", "3000",
	}, more...))...)
}

func hostAndPort(addr string) []string {
	host, port, _ := net.SplitHostPort(addr) // a node announces only valid addresses
	return []string{host, port}
}

func runID(n choice.Node) string { return topology.ClientNodeID(n.ID) }

func myID(s *session, _ [][]byte) resp.Value { return resp.BulkString(runID(s.sentinel.o.Self)) }

func role(s *session, _ [][]byte) resp.Value {
	return resp.Array(resp.BulkString("sentinel"), resp.Array(resp.BulkString(s.sentinel.o.Name)))
}

func checkQuorum(s *session, args [][]byte) resp.Value {
	if string(args[2]) != s.sentinel.o.Name {
		return errNoMaster.Value()
	}
	a := s.assign()
	if a == nil {
		return errNoQuorum.Value()
	}
	others := slices.DeleteFunc(a.sentinels, func(other choice.Sentinel) bool { return !other.Usable })
	return resp.Simple(fmt.Sprintf("OK %d usable Sentinels. Quorum and failover authorization can be reached", len(others)+1))
}

// reset spreads the clients again. It makes other clients reconnect, so it needs the right to CLIENT KILL.
func reset(s *session, args [][]byte) resp.Value {
	bad := s.authorize("client|kill")
	switch {
	case bad != "":
		return bad.Value()
	case !resp.Match(args[2], []byte(s.sentinel.o.Name), false):
		return resp.Int(0)
	case s.assign() == nil:
		return errNoQuorum.Value()
	}
	s.sentinel.o.Directory.spread()
	return resp.Int(1)
}

func info(s *session, args [][]byte) resp.Value {
	if len(args) == 2 && resp.EqualFold(args[1], "replication") { // only StackExchange.Redis asks that, and it gives no name by default
		s.needsStandbys.Store(true)
	}
	o := &s.sentinel.o
	status, a := "ok", s.assign()
	if a == nil {
		status, a = "odown", &assignment{master: o.Self}
	}
	var shown []string
	for _, section := range []struct{ title, lines string }{
		{"Server", fmt.Sprintf("redis_version:%s\nredis_mode:sentinel\nrun_id:%s\ntcp_port:%s\nuptime_in_seconds:%d\n",
			server.ReportedVersion(), runID(o.Self), hostAndPort(o.Self.Sentinel)[1], time.Since(s.sentinel.conns.Started())/time.Second)},
		{"Clients", fmt.Sprintf("connected_clients:%d\nmaxclients:%d\n", len(s.sentinel.openSessions()), s.sentinel.limit())},
		{"Sentinel", fmt.Sprintf("sentinel_masters:1\nsentinel_tilt:0\nsentinel_tilt_since_seconds:-1\nsentinel_running_scripts:0\n"+
			"sentinel_scripts_queue_length:0\nsentinel_simulate_failure_flags:0\nmaster0:name=%s,status=%s,address=%s,slaves=%d,sentinels=%d\n",
			o.Name, status, strings.Join(hostAndPort(a.master.Data), ":"), len(a.replicas), len(a.sentinels)+1)},
	} {
		names := []string{strings.ToLower(section.title), "all", "default", "everything"}
		if len(args) == 1 || slices.ContainsFunc(args[1:], func(arg []byte) bool { return slices.Contains(names, resp.Lower(arg)) }) {
			shown = append(shown, "# "+section.title+"\n"+section.lines)
		}
	}
	return resp.BulkString(strings.ReplaceAll(strings.Join(shown, "\n"), "\n", "\r\n"))
}
