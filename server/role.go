package server

import (
	"strconv"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/info"
	"github.com/rondokv/rondo/server/routing/topology"
)

// role is what a port tells its clients that the node is. Nodes have no roles, so a port keeps its role, except for a TrackedListener.
type role uint8

const (
	masterRole          role = iota
	sentinelReplicaRole      // Options.Replica
	clusterReplicaRole       // Options.ClusterReplica
)

// roleName returns the role as HELLO shows it.
func (s *session) roleName() string {
	if s.replication().MasterPort == 0 {
		return "master"
	}
	return "replica"
}

// self returns this node as cluster clients see it.
func (s *Server) self() *topology.Member {
	t := s.topology()
	return &t.Members[t.SelfIndex]
}

// replication returns the master or the replica that the client is shown.
func (s *session) replication() (r info.Replication) {
	switch self := s.srv.self(); {
	case s.role == sentinelReplicaRole:
		r.MasterHost, r.MasterPort = splitMaster(s.srv.opt.Replica.Master(s.conn))
	case s.tracked != nil:
		r.MasterHost, r.MasterPort = splitMaster(s.tracked.MasterOf(s.conn, s.attrs.library(), s.probes))
	case s.role == clusterReplicaRole:
		r.MasterHost, r.MasterPort, r.ReadOnly, r.Offset = self.Host, self.Port, true, self.ReplicationOffset()
	case s.port == clusterMode:
		r.Replica, r.Offset = self.Replica, self.ReplicationOffset()
	}
	return r
}

func roleCommand(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	r := s.replication()
	if r.MasterPort != 0 {
		return resp.Array(resp.BulkString("slave"), resp.BulkString(r.MasterHost), resp.Int(int64(r.MasterPort)),
			resp.BulkString("connected"), resp.Int(r.Offset))
	}
	replicas := resp.Array()
	if r.Replica != nil {
		replicas = resp.Array(resp.Array(resp.BulkString(r.Replica.Host), resp.BulkString(strconv.Itoa(r.Replica.Port)),
			resp.BulkString(strconv.FormatInt(r.Offset, 10))))
	}
	return resp.Array(resp.BulkString("master"), resp.Int(r.Offset), replicas)
}

const errReadOnlyReplica resp.Error = "READONLY You can't write against a read only replica."

// atReplica reports whether this is a cluster client at the cluster replica port.
func (s *session) atReplica() bool { return s.role == clusterReplicaRole && !s.plain }

// choseReplica reports whether the client may be using this node on purpose for the slots of other primaries. If the map lists replicas,
// READONLY does not say so, because libraries then send it on every connection.
func (s *session) choseReplica() bool { return s.readOnly && s.srv.opt.ClusterReplica == nil }

// refuseAsReplica returns the error with which a replica in Redis Cluster answers a command. If it is empty, the command is routed as on
// the cluster port. A standalone node needs no READONLY, because its clients may take it for the replica of a single Redis.
func (s *session) refuseAsReplica(e *entry, args [][]byte) resp.Error {
	write := e.declaresWrite(args)
	if !write && (s.readOnly || s.mode == plainMode || e.cmd.Docs.Group == "pubsub") {
		return ""
	}
	switch slot, keyed, _ := s.argsSlot(e, args); {
	case keyed:
		h := s.history()
		return s.moved(h, slot, h.Map.Place(slot).Primary)
	case write:
		return errReadOnlyReplica
	}
	return ""
}

// declaresWrite reports whether a command is a write, or a script whose flags allow writes. A script without flags declares nothing.
func (e *entry) declaresWrite(args [][]byte) bool {
	if e.readOnlyForm == nil {
		return e.write
	}
	parses := func(form *entry) bool {
		op, _ := form.onKeys[clusterMode].Parse(args, 0)
		return op != nil
	}
	return !parses(e.readOnlyForm) && parses(e)
}

// formOf returns the entry that parses a command on keys for this client. At a replica, a script fails when it tries to write.
func (s *session) formOf(e *entry) *entry {
	if s.atReplica() && e.readOnlyForm != nil {
		return e.readOnlyForm
	}
	return e
}
