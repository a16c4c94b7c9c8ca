package server

import (
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/routing/oldmap"
	"github.com/rondokv/rondo/server/routing/topology"
	"github.com/rondokv/rondo/server/stats"
)

// onRing wraps a handler, so that it is answered only on the ports for cluster clients.
func onRing(run handler) handler {
	return func(s *session, c *resp.Command, args [][]byte) resp.Value {
		if s.port != clusterMode {
			return resp.ErrClusterDisabled.Value()
		}
		return run(s, c, args)
	}
}

func clusterInfo(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	return resp.Verbatim(clusterInfoText(s.exec.SlotMap(s.srv.topology())))
}

// nodeID returns the id under which the map lists the client's port.
func (s *session) nodeID() string {
	if s.role == clusterReplicaRole {
		return s.srv.self().ReplicaID()
	}
	return s.srv.self().ID
}

func clusterMyID(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	return resp.BulkString(s.nodeID())
}

// clusterMyShardID returns the member's id, because each member is a shard of CLUSTER SHARDS.
func clusterMyShardID(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	return resp.BulkString(s.srv.topology().Self)
}

func clusterKeySlot(s *session, _ *resp.Command, args [][]byte) resp.Value {
	return resp.Int(int64(s.srv.opt.Layout.Slot(object.KeyRef{DB: s.db, Name: args[2]})))
}

// lettuceRefresh names the connections on which Lettuce reloads its map. Lettuce holds the commands for a dead node until that node is
// gone from the map.
const lettuceRefresh = "lettuce#ClusterTopologyRefresh"

// clusterMap is CLUSTER SLOTS, SHARDS and NODES. All show the same map, each in its own form.
func clusterMap(s *session, c *resp.Command, _ [][]byte) resp.Value {
	t := s.exec.SlotMap(s.srv.topology())
	// Spring sends KEYS to each primary in CLUSTER NODES, and throws at one that is not in Jedis's map.
	if c.Name == "cluster|nodes" && s.router.AskedForNodes() {
		unknown := t.Nodes(func(m *topology.Member) bool { return len(m.Slots) == 0 })
		return resp.Verbatim(t.NodesWithout(append(unknown, s.agreedMap(oldmap.UntilFound).Unseen...), s.nodeID()))
	}
	s.srv.mapsSent.Add(1)
	s.router.Assume(t.Version)
	s.fetchedMap = t.Version
	s.srv.oldMaps.ledger.Track(&s.ledgerEntry, s.host(), t.Version)
	s.recordMap(t, c.Name == "cluster|nodes")
	switch c.Name {
	case "cluster|slots":
		return t.Replies().Slots[s.out.proto-2]
	case "cluster|shards":
		return t.Replies().Shards[s.out.proto-2]
	}
	var omitted []object.NodeID
	if s.attrs.clientName() == lettuceRefresh {
		omitted = t.Nodes(func(m *topology.Member) bool { return m.Failed })
	}
	return resp.Verbatim(t.NodesWithout(omitted, s.nodeID()))
}

// clusterReplicas is CLUSTER REPLICAS and SLAVES.
func clusterReplicas(s *session, _ *resp.Command, args [][]byte) resp.Value {
	t := s.srv.topology()
	if m := t.Member(string(args[2])); m != nil {
		return t.ReplicasReply(m, s.nodeID())
	}
	return ofMember(t, args[2], resp.Errf("ERR The specified node is not a master"))
}

func clusterFailureReports(s *session, _ *resp.Command, args [][]byte) resp.Value {
	return ofMember(s.srv.topology(), args[2], resp.Int(0))
}

// Link is one connection to or from another node, for CLUSTER LINKS.
type Link struct {
	Node      object.NodeID
	Inbound   bool
	Since     int64 // ms since the Unix epoch
	Readable  bool  // this node reads from it
	Writable  bool  // this node writes to it
	Allocated int64 // size of the send queue in bytes
	Queued    int64 // bytes that are queued
}

func clusterLinks(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	links := s.srv.opt.Links
	if links == nil {
		return resp.Array()
	}
	var rows []resp.Value
	for _, l := range links() {
		direction, events := "to", ""
		if l.Inbound {
			direction = "from"
		}
		if l.Readable {
			events += "r"
		}
		if l.Writable {
			events += "w"
		}
		rows = append(rows, resp.Map(
			resp.BulkString("direction"), resp.BulkString(direction),
			resp.BulkString("node"), resp.BulkString(topology.ClientNodeID(l.Node)),
			resp.BulkString("create-time"), resp.Int(l.Since),
			resp.BulkString("events"), resp.BulkString(events),
			resp.BulkString("send-buffer-allocated"), resp.Int(l.Allocated),
			resp.BulkString("send-buffer-used"), resp.Int(l.Queued),
		))
	}
	return resp.Array(rows...)
}

// ofMember returns reply if id names a member or its replica port, otherwise an error.
func ofMember(t *topology.Topology, id []byte, reply resp.Value) resp.Value {
	if t.Member(string(id)) == nil && !t.IsReplica(string(id)) {
		return resp.Errf("ERR Unknown node %s", id)
	}
	return reply
}

// slotQuery is the arguments of CLUSTER COUNTKEYSINSLOT or CLUSTER GETKEYSINSLOT.
type slotQuery struct {
	slot   object.Slot
	counts bool // the reply is the number of keys
	most   int  // of the names
}

// maxKeysInSlot bounds the reply of CLUSTER GETKEYSINSLOT.
const maxKeysInSlot = 1 << 20

func parseSlotQuery(args [][]byte) (slotQuery, resp.Error) {
	slot, ok := resp.ParseInt(args[2])
	counts, most, outOfRange := len(args) == 3, int64(0), resp.ErrSlotOnly
	if ok && !counts {
		most, ok = resp.ParseInt(args[3])
		outOfRange = resp.ErrSlotOrKeyCount
	}
	switch {
	case !ok:
		return slotQuery{}, resp.ErrNotInteger
	case slot < 0 || slot >= object.SlotCount || most < 0:
		return slotQuery{}, outOfRange
	}
	return slotQuery{object.Slot(slot), counts, int(min(most, maxKeysInSlot))}, ""
}

func clusterKeysInSlot(s *session, _ *resp.Command, args [][]byte) resp.Value {
	q, bad := parseSlotQuery(args)
	if bad != "" {
		return bad.Value()
	}
	keys := s.keyReader(keyspace.ClientMap{})
	if q.counts {
		n, err := keys.SlotSize(q.slot)
		if err != nil {
			return s.nodeError(err)
		}
		return resp.Int(n)
	}
	names, err := keys.SlotKeys(q.slot, q.most)
	if err != nil {
		return s.nodeError(err)
	}
	return resp.Array(resp.BulkStrings(names)...)
}

// topology returns the ring as it is now.
func (s *Server) topology() *topology.Topology { return s.opt.Topology.Topology() }

// clusterInfoText is CLUSTER INFO. The state is always ok, since some levels are served as long as a node answers, and clients take any
// other state for a cluster that refuses everything. Slots without a living replica are counted.
func clusterInfoText(t *topology.Topology) string {
	var w stats.InfoWriter
	w.Text("cluster_state", "ok")
	w.Int("cluster_slots_assigned", object.SlotCount)
	w.Int("cluster_slots_ok", int64(t.ServedSlots))
	w.Int("cluster_slots_pfail", 0)
	w.Int("cluster_slots_fail", int64(object.SlotCount-t.ServedSlots))
	w.Int("cluster_known_nodes", int64(t.KnownNodes()))
	w.Int("cluster_size", int64(len(t.Primaries())))
	w.Uint("cluster_current_epoch", t.Epoch)
	w.Uint("cluster_my_epoch", t.Epoch)
	w.Int("cluster_stats_messages_sent", 0)
	w.Int("cluster_stats_messages_received", 0)
	w.Int("total_cluster_links_buffer_limit_exceeded", 0)
	return w.String()
}
