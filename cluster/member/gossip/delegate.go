package gossip

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/rondokv/rondo/datatype/object"
)

// delegate receives memberlist's callbacks. Most come with memberlist's own lock held. So they do not wait, log or call
// memberlist: they change the table under its mutex, which no goroutine holds while it calls memberlist, and wake the goroutines
// of Gossip.
type delegate struct{ g *Gossip }

var (
	_ memberlist.Delegate         = (*delegate)(nil)
	_ memberlist.EventDelegate    = (*delegate)(nil)
	_ memberlist.AliveDelegate    = (*delegate)(nil)
	_ memberlist.MergeDelegate    = (*delegate)(nil)
	_ memberlist.ConflictDelegate = (*delegate)(nil)
	_ memberlist.PingDelegate     = (*delegate)(nil)
)

// NodeMeta returns what this node announces about itself.
func (d *delegate) NodeMeta(int) []byte {
	d.g.mu.Lock()
	defer d.g.mu.Unlock()
	return d.g.mine.appendTo(nil)
}

// NotifyMsg receives a goodbye, a Missing or an echo. It keeps no reference to b.
func (d *delegate) NotifyMsg(b []byte) {
	if m, ok := parseMissing(b); ok && m.Member != d.g.id {
		d.g.missed.Store(&m)
	}
	if m, ok := parseEcho(b); ok {
		d.g.receiveEcho(m)
	}
	if m, ok := parseGoodbye(b); ok {
		d.g.change(func(time.Time) bool { return d.g.table.parting(m.id, m.incarnation) })
	}
}

// GetBroadcasts and the two methods below do nothing: all that is gossiped fits into the meta bytes.
func (d *delegate) GetBroadcasts(int, int) [][]byte { return nil }

func (d *delegate) LocalState(bool) []byte { return nil }

func (d *delegate) MergeRemoteState([]byte, bool) {}

// NotifyAlive refuses messages that this node cannot read, and late ones about an earlier life.
func (d *delegate) NotifyAlive(n *memberlist.Node) error {
	if d.repeats(n) {
		return nil
	}
	id, a, err := readNode(n)
	if err != nil {
		return err
	}
	if id == d.g.id {
		return nil
	}
	d.g.mu.Lock()
	ok := d.g.table.admits(id, &a)
	known := ""
	if e := d.g.table.entries[id]; e != nil {
		known = e.addr
	}
	d.g.mu.Unlock()
	if ok {
		return nil
	}
	if addr := n.Address(); known != "" && known != addr {
		d.g.conflicted(rival{id: id, addr: addr, known: known, incarnation: a.incarnation, settled: a.settled})
	}
	return errNotAdmitted
}

// repeats reports whether the table already has what a message says. Each message arrives about as often as a node forwards it.
func (d *delegate) repeats(n *memberlist.Node) bool {
	id, ok := parseName(n.Name)
	d.g.mu.Lock()
	defer d.g.mu.Unlock()
	e := d.g.table.entries[id]
	return ok && e != nil && e.meta == string(n.Meta) && e.addr == n.Address()
}

var errNotAdmitted = errors.New("gossip: an earlier incarnation, or no room for another member")

// NotifyJoin: a member came up.
func (d *delegate) NotifyJoin(n *memberlist.Node) { d.rose(n) }

// NotifyUpdate: a member that is up announces something else.
func (d *delegate) NotifyUpdate(n *memberlist.Node) { d.rose(n) }

func (d *delegate) rose(n *memberlist.Node) {
	id, a, err := readNode(n)
	if err != nil || id == d.g.id {
		return
	}
	addr := n.Address()
	d.g.change(func(now time.Time) bool {
		taken := d.g.table.rose(now, id, a, addr)
		if taken {
			d.g.table.entries[id].meta = string(n.Meta)
		}
		return taken
	})
}

// NotifyLeave: memberlist found a member dead, or heard that it leaves. The last meta bytes say which.
func (d *delegate) NotifyLeave(n *memberlist.Node) {
	if id, ok := parseName(n.Name); ok && id != d.g.id {
		d.g.change(func(now time.Time) bool { return d.g.table.unanswered(now, id) })
	}
}

const (
	ackVersion = 1
	ackLen     = 1 + 8
)

// AckPayload tells the probing node which life of this node answers.
func (d *delegate) AckPayload() []byte {
	return binary.BigEndian.AppendUint64([]byte{ackVersion}, uint64(d.g.incarnation))
}

// NotifyPingComplete: a node answered a direct probe of this node. Indirect answers are not reported here, and do not show what
// this node can reach.
func (d *delegate) NotifyPingComplete(n *memberlist.Node, rtt time.Duration, payload []byte) {
	id, ok := parseName(n.Name)
	if !ok || len(payload) < ackLen || payload[0] != ackVersion {
		return
	}
	inc := object.Incarnation(binary.BigEndian.Uint64(payload[1:]))
	d.g.change(func(now time.Time) bool { return d.g.table.answered(now, id, inc, rtt) })
}

// NotifyConflict: one id was met at two addresses. If it is this node's id, one of the two nodes must stop; see conflict.go.
func (d *delegate) NotifyConflict(existing, other *memberlist.Node) {
	id, a, err := readNode(other)
	if err != nil {
		return
	}
	d.g.conflicted(rival{id: id, addr: other.Address(), known: existing.Address(), incarnation: a.incarnation, settled: a.settled})
}

// NotifyMerge sees the members that a node knows, before its state is merged. Every node joins through such an exchange. An error
// prevents it.
func (d *delegate) NotifyMerge(peers []*memberlist.Node) error {
	joined := false
	for _, p := range peers {
		up := p.State == memberlist.StateAlive || p.State == memberlist.StateSuspect
		if p.Name != nodeName(d.g.id) {
			joined = joined || up
			continue
		}
		if !up || p.Address() == d.g.addr {
			continue
		}
		_, a, err := readNode(p)
		if err != nil {
			return err
		}
		r := rival{id: d.g.id, addr: p.Address(), known: d.g.addr, incarnation: a.incarnation, settled: a.settled}
		d.g.conflicted(r)
		// Two settled nodes are in two halves of a cluster. The halves must merge, or the wrong node would never hear of the
		// right one.
		if !r.settled || !d.g.isSettled() {
			return fmt.Errorf("gossip: id %s is in use at %s", p.Name, r.addr)
		}
	}
	if joined {
		d.g.change(func(time.Time) bool {
			news := !d.g.mine.settled
			d.g.mine.settled = true
			return news
		})
	}
	return nil
}

// readNode reads name, address and meta of what memberlist heard.
func readNode(n *memberlist.Node) (object.NodeID, announcement, error) {
	id, ok := parseName(n.Name)
	if !ok {
		return 0, announcement{}, fmt.Errorf("gossip: %.40q is no node id", n.Name)
	}
	if addr, ok := netip.AddrFromSlice(n.Addr); !ok || addr.IsUnspecified() || n.Port == 0 {
		return 0, announcement{}, fmt.Errorf("gossip: node %s has no address", n.Name)
	}
	a, err := parseAnnouncement(n.Meta)
	return id, a, err
}
