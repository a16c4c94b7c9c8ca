package topology

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// Replies are the encoded replies that show a topology. Many clients ask for them at once when something has changed, so each
// is encoded only once.
type Replies struct {
	Slots  [2]resp.Value // CLUSTER SLOTS by protocol version, 2 and 3
	Shards [2]resp.Value // CLUSTER SHARDS, likewise
	Nodes  string        // CLUSTER NODES

	ReplicaNodes string // CLUSTER NODES at this node's replica port; empty without that port

	once sync.Once
}

// Replies returns the encoded replies.
func (t *Topology) Replies() *Replies {
	t.replies.once.Do(func() {
		t.replies.Nodes = t.nodesText(t.Self, nil)
		if self := &t.Members[t.SelfIndex]; self.Replica != nil {
			t.replies.ReplicaNodes = t.nodesText(self.ReplicaID(), nil)
		}
		slots, shards := t.SlotsReply(), t.ShardsReply()
		for i := range 2 {
			t.replies.Slots[i] = resp.Encoded(slots.AppendTo(nil, i+2))
			t.replies.Shards[i] = resp.Encoded(shards.AppendTo(nil, i+2))
		}
	})
	return &t.replies
}

// Primaries returns the members that serve slots, ordered by their first slot.
func (t *Topology) Primaries() []*Member {
	var ms []*Member
	for i := range t.Members {
		if m := &t.Members[i]; len(m.Slots) > 0 {
			ms = append(ms, m)
		}
	}
	slices.SortFunc(ms, func(a, b *Member) int { return int(a.Slots[0].First) - int(b.Slots[0].First) })
	return ms
}

// SlotsReply is CLUSTER SLOTS: one row for each run of slots, in ascending order.
func (t *Topology) SlotsReply() resp.Value {
	var rows []resp.Value
	for _, m := range t.Primaries() {
		var nodes []resp.Value
		for _, e := range m.endpoints() {
			nodes = append(nodes, resp.Array(resp.BulkString(e.host), resp.Int(int64(e.port)), resp.BulkString(e.id), resp.Map()))
		}
		for _, r := range m.Slots {
			run := []resp.Value{resp.Int(int64(r.First)), resp.Int(int64(r.Last))}
			rows = append(rows, resp.Array(append(run, nodes...)...))
		}
	}
	slices.SortFunc(rows, func(a, b resp.Value) int { return cmp.Compare(a.Elems[0].Int, b.Elems[0].Int) })
	return resp.Array(rows...)
}

// ShardsReply is CLUSTER SHARDS: one shard for each primary, with all its runs. With several shards for one node, some clients
// would keep only the last.
func (t *Topology) ShardsReply() resp.Value {
	var shards []resp.Value
	for _, m := range t.Primaries() {
		var runs, nodes []resp.Value
		for _, r := range m.Slots {
			runs = append(runs, resp.Int(int64(r.First)), resp.Int(int64(r.Last)))
		}
		for _, e := range m.endpoints() {
			nodes = append(nodes, m.shardNode(e))
		}
		shards = append(shards, resp.Map(
			resp.BulkString("slots"), resp.Array(runs...),
			resp.BulkString("nodes"), resp.Array(nodes...),
		))
	}
	return resp.Array(shards...)
}

func (m *Member) shardNode(e endpoint) resp.Value {
	role := "master"
	if e.replica {
		role = "replica"
	}
	kv := []resp.Value{
		resp.BulkString("id"), resp.BulkString(e.id),
		resp.BulkString("port"), resp.Int(int64(e.port)),
		// This may be a host name and no address. An empty value would break clients that read only this field.
		resp.BulkString("ip"), resp.BulkString(e.host),
		resp.BulkString("endpoint"), resp.BulkString(e.host),
	}
	if _, err := netip.ParseAddr(e.host); err != nil {
		kv = append(kv, resp.BulkString("hostname"), resp.BulkString(e.host))
	}
	return resp.Map(append(kv,
		resp.BulkString("role"), resp.BulkString(role),
		resp.BulkString("replication-offset"), resp.Int(m.ReplicationOffset()),
		resp.BulkString("health"), resp.BulkString("online"),
	)...)
}

// NodesWithout is CLUSTER NODES at the port with the id myself, without some other members. Their slots are where they would be if these
// members had failed.
func (t *Topology) NodesWithout(omitted []object.NodeID, myself string) string {
	if len(omitted) > 0 {
		v := View{Version: t.Version, Epoch: t.Epoch, Self: t.Members[t.SelfIndex].Node, Members: slices.Clone(t.Members), Lists: t.lists}
		for i, m := range v.Members {
			v.Members[i].Failed = m.Failed || slices.Contains(omitted, m.Node)
		}
		if rest, err := New(v); err == nil { // the view is as valid as that of t
			return rest.nodesText(myself, omitted)
		}
	}
	if myself == t.Self {
		return t.Replies().Nodes
	}
	return t.Replies().ReplicaNodes
}

// nodesText is CLUSTER NODES at the port with the id myself, without the lines of some failed members.
func (t *Topology) nodesText(myself string, omitted []object.NodeID) string {
	var b strings.Builder
	for i := range t.Members {
		m := &t.Members[i]
		if m.Failed && slices.Contains(omitted, m.Node) {
			continue
		}
		for _, e := range m.endpoints() {
			b.WriteString(t.nodeLine(m, e, myself) + "\n")
		}
	}
	return b.String()
}

// ReplicasReply is CLUSTER REPLICAS for a member, at the port with the id myself.
func (t *Topology) ReplicasReply(m *Member, myself string) resp.Value {
	var lines []resp.Value
	for _, e := range m.endpoints()[1:] {
		lines = append(lines, resp.BulkString(t.nodeLine(m, e, myself)))
	}
	return resp.Array(lines...)
}

// nodeLine describes a port of a member with eight fields and then the slots.
func (t *Topology) nodeLine(m *Member, e endpoint, myself string) string {
	flags, primary, link, slots := "master", "-", "connected", m.Slots
	if e.replica {
		flags, primary, slots = "slave", m.ID, nil
	}
	switch {
	case e.id == myself:
		flags = "myself," + flags
	case m.Failed:
		flags, link = flags+",fail", "disconnected"
	}
	address := e.host + ":" + strconv.Itoa(e.port) + "@" + strconv.Itoa(m.PeerPort)
	fields := []string{e.id, address, flags, primary, "0", "0", strconv.FormatUint(t.Epoch, 10), link}
	for _, r := range slots {
		fields = append(fields, r.String())
	}
	return strings.Join(fields, " ")
}

// String returns the run as CLUSTER NODES shows it: 5 or 5-10.
func (r SlotRun) String() string {
	if r.First == r.Last {
		return strconv.Itoa(int(r.First))
	}
	return strconv.Itoa(int(r.First)) + "-" + strconv.Itoa(int(r.Last))
}
