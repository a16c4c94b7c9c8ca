package topology

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/rondokv/rondo/resp"
)

// Replies are the encoded replies that show a topology. Many clients ask for them at once when something has changed, so each
// is encoded only once.
type Replies struct {
	Slots  [2]resp.Value // CLUSTER SLOTS by protocol version, 2 and 3
	Shards [2]resp.Value // CLUSTER SHARDS, likewise
	Nodes  string        // CLUSTER NODES

	once sync.Once
}

// Replies returns the encoded replies.
func (t *Topology) Replies() *Replies {
	t.replies.once.Do(func() {
		t.replies.Nodes = t.nodesText()
		slots, shards := t.slotsReply(), t.shardsReply()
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

// slotsReply is CLUSTER SLOTS: one row for each run of slots, in ascending order.
func (t *Topology) slotsReply() resp.Value {
	var rows []resp.Value
	for _, m := range t.Primaries() {
		node := resp.Array(resp.BulkString(m.Host), resp.Int(int64(m.Port)), resp.BulkString(m.ID), resp.Map())
		for _, r := range m.Slots {
			rows = append(rows, resp.Array(resp.Int(int64(r.First)), resp.Int(int64(r.Last)), node))
		}
	}
	slices.SortFunc(rows, func(a, b resp.Value) int { return cmp.Compare(a.Elems[0].Int, b.Elems[0].Int) })
	return resp.Array(rows...)
}

// shardsReply is CLUSTER SHARDS: one shard for each primary, with all its runs. With several shards for one node, some clients
// would keep only the last.
func (t *Topology) shardsReply() resp.Value {
	var shards []resp.Value
	for _, m := range t.Primaries() {
		var runs []resp.Value
		for _, r := range m.Slots {
			runs = append(runs, resp.Int(int64(r.First)), resp.Int(int64(r.Last)))
		}
		shards = append(shards, resp.Map(
			resp.BulkString("slots"), resp.Array(runs...),
			resp.BulkString("nodes"), resp.Array(m.shardNode()),
		))
	}
	return resp.Array(shards...)
}

func (m *Member) shardNode() resp.Value {
	kv := []resp.Value{
		resp.BulkString("id"), resp.BulkString(m.ID),
		resp.BulkString("port"), resp.Int(int64(m.Port)),
		// This may be a host name and no address. An empty value would break clients that read only this field.
		resp.BulkString("ip"), resp.BulkString(m.Host),
		resp.BulkString("endpoint"), resp.BulkString(m.Host),
	}
	if _, err := netip.ParseAddr(m.Host); err != nil {
		kv = append(kv, resp.BulkString("hostname"), resp.BulkString(m.Host))
	}
	return resp.Map(append(kv,
		resp.BulkString("role"), resp.BulkString("master"),
		resp.BulkString("replication-offset"), resp.Int(0),
		resp.BulkString("health"), resp.BulkString("online"),
	)...)
}

// nodesText is CLUSTER NODES: one line for each member, with eight fields and then the slots.
func (t *Topology) nodesText() string {
	var b strings.Builder
	for i := range t.Members {
		m := &t.Members[i]
		flags, link := "master", "connected"
		switch {
		case m.ID == t.Self:
			flags = "myself,master"
		case m.Failed:
			flags, link = "master,fail", "disconnected"
		}
		b.WriteString(m.ID + " " + m.Host + ":" + strconv.Itoa(m.Port) + "@" + strconv.Itoa(m.PeerPort))
		b.WriteString(" " + flags + " - 0 0 " + strconv.FormatUint(t.Epoch, 10) + " " + link)
		for _, r := range m.Slots {
			b.WriteString(" " + r.String())
		}
		b.WriteByte('\n')
	}
	return b.String()
}

// String returns the run as CLUSTER NODES shows it: 5 or 5-10.
func (r SlotRun) String() string {
	if r.First == r.Last {
		return strconv.Itoa(int(r.First))
	}
	return strconv.Itoa(int(r.First)) + "-" + strconv.Itoa(int(r.Last))
}
