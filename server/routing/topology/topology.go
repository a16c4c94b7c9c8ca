package topology

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math/bits"
	"net"
	"slices"
	"strconv"

	"github.com/rondokv/rondo/cluster/sickness"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// Topology is the ring as clients of the cluster port see it. It is immutable; each version (epoch and liveness) has its own. It
// says which node serves a slot and whether this node is a replica of it, and has the replies to CLUSTER SLOTS, SHARDS and NODES.
//
// Invariant: every slot is in exactly one run of one living member, the runs of a member ascend, and clients can dial every host.
type Topology struct {
	Version uint64 // grows with each change of epoch or liveness that this node sees
	Epoch   uint64
	Self    string // the id of this node
	Members []Member
	// Replicas is the length of the longest preference list.
	Replicas int
	// Disputed are databases for which another living node has another command.Layout. Their keys cannot be used.
	Disputed    object.OneSlotDBs
	SelfIndex   int32 // of this node in Members
	ServedSlots int   // number of slots with a living replica

	shift      uint // slot>>shift is the partition
	lists      [][]object.NodeID
	places     []Placement
	replies    Replies
	datacenter *Topology
}

// Member is a node of the ring as clients see it.
type Member struct {
	Node     object.NodeID
	ID       string // 40 hex digits, see ClientNodeID; empty: derived from Node
	Host     string // never empty, never a wildcard
	Port     int    // where cluster clients connect
	PeerPort int    // the cport in CLUSTER NODES
	Failed   bool   // not reachable, so it has no slots
	Slots    []SlotRun
	DC       string   // its datacenter
	Replica  *Replica // nil: it has no replica port

	Sickness sickness.State // a sick member has only the slots that have no healthy replica
	CutOff   bool           // most of the cluster cannot reach it. It counts as sick, except in the topology of its datacenter
}

func (m *Member) avoided() bool { return m.Sickness.Sick() || m.CutOff }

// SlotRun is the slots from First to Last, both included.
type SlotRun struct{ First, Last object.Slot }

// Placement is one partition as this node sees it. Members are given by index; -1: none.
type Placement struct {
	Primary  int32 // the primary or, if no replica is alive, the first living fallback
	Other    int32 // the first living replica on the list that is not this node
	Local    bool  // this node is a replica, is becoming one, or was one just now
	Spare    bool  // this node is a replica that becomes the primary only if two replicas of its datacenter fail, or all others
	Alive    uint8 // number of living replicas
	Replicas uint8
}

// Source returns the current topology. Any goroutine calls it, for every batch of commands, so it must be cheap and never
// block.
type Source interface {
	Topology() *Topology
}

// View is the input of New.
type View struct {
	Version uint64 // at least 1, and greater than that of every earlier view
	Epoch   uint64
	Self    object.NodeID
	Members []Member // Slots is ignored
	// Lists are the preference lists by partition. Their number is a power of two. The topology keeps them.
	Lists    [][]object.NodeID
	Disputed object.OneSlotDBs
	// Owns reports whether this node holds a partition without being on its list, as while the partition moves. Such a node
	// serves the partition too. Otherwise nodes that learn of the new list at different times would redirect a client back and
	// forth. nil: it holds no such partition.
	Owns func(partition int) bool
}

// New returns the topology of a view. It is a pure function.
func New(v View) (*Topology, error) {
	t := &Topology{Version: v.Version, Epoch: v.Epoch, Disputed: v.Disputed, Members: slices.Clone(v.Members), SelfIndex: -1, lists: v.Lists}
	index := make(map[object.NodeID]int32, len(v.Members))
	for i := range t.Members {
		m := &t.Members[i]
		if m.ID == "" {
			m.ID = ClientNodeID(m.Node)
		}
		if m.Host == "" || m.Port <= 0 {
			return nil, fmt.Errorf("topology: member %s has no address that clients can dial", m.ID)
		}
		if _, twice := index[m.Node]; twice {
			return nil, fmt.Errorf("topology: member %s is there twice", m.ID)
		}
		m.Slots = nil
		index[m.Node] = int32(i)
		if m.Node == v.Self {
			t.SelfIndex, t.Self, m.Failed = int32(i), m.ID, false
		}
	}
	n := len(v.Lists)
	switch {
	case v.Version == 0:
		return nil, errors.New("topology: a version must be greater than 0")
	case t.SelfIndex < 0:
		return nil, errors.New("topology: this node is no member")
	case n == 0 || n&(n-1) != 0 || n > object.SlotCount:
		return nil, fmt.Errorf("topology: %d partitions, want a power of two up to %d", n, object.SlotCount)
	}
	t.shift = uint(bits.TrailingZeros(object.SlotCount) - bits.TrailingZeros(uint(n)))
	if err := t.assign(v.Lists, index); err != nil {
		return nil, err
	}
	for p := range t.places {
		t.places[p].Local = t.places[p].Local || v.Owns != nil && v.Owns(p)
	}
	var err error
	if local, ok := v.within(t.Members[t.SelfIndex].DC); ok {
		t.datacenter, err = New(local)
	}
	return t, err
}

// assign finds out which members serve which partitions.
func (t *Topology) assign(lists [][]object.NodeID, index map[object.NodeID]int32) error {
	byPartition := make([][]int32, len(lists))
	for p, list := range lists {
		if len(list) == 0 || len(list) > 255 {
			return fmt.Errorf("topology: partition %d has %d replicas", p, len(list))
		}
		for _, id := range list {
			i, ok := index[id]
			if !ok {
				return fmt.Errorf("topology: node %d of partition %d is no member", id, p)
			}
			byPartition[p] = append(byPartition[p], i)
		}
		t.Replicas = max(t.Replicas, len(list))
	}
	t.places = make([]Placement, len(lists))
	for p := range t.places {
		t.places[p] = t.placementOf(byPartition, p)
		if t.places[p].Alive > 0 {
			t.ServedSlots += 1 << t.shift
		}
		t.addRun(p, t.places[p].Primary)
	}
	return nil
}

func (t *Topology) placementOf(lists [][]int32, p int) Placement {
	at := Placement{Primary: -1, Other: -1, Replicas: uint8(len(lists[p])), Spare: t.isSpare(lists[p])}
	for _, i := range lists[p] {
		at.Local = at.Local || i == t.SelfIndex
		if t.Members[i].Failed {
			continue
		}
		at.Alive++
		if t.displaces(i, at.Primary) {
			at.Primary = i
		}
		if i != t.SelfIndex && t.displaces(i, at.Other) {
			at.Other = i
		}
	}
	// No replica is alive. Writes that may be kept as hints go to the fallbacks, which are the owners of the following
	// partitions. The search ends, since this node is alive; if it owns no partition, the node itself is taken.
	for q := 1; q < len(lists) && at.Primary < 0; q++ {
		for _, i := range lists[(p+q)%len(lists)] {
			if !t.Members[i].Failed && t.displaces(i, at.Primary) {
				at.Primary = i
			}
		}
	}
	if at.Primary < 0 {
		at.Primary = t.SelfIndex
	}
	return at
}

// isSpare returns Placement.Spare for a preference list.
func (t *Topology) isSpare(list []int32) bool {
	at := slices.Index(list, t.SelfIndex)
	ahead := 0
	for _, i := range list[:max(at, 0)] {
		if t.Members[i].DC == t.Members[t.SelfIndex].DC {
			ahead++
		}
	}
	return ahead >= 2 || ahead == 1 && len(list) == 2
}

// displaces reports whether a living member is chosen in place of an earlier member of the list, which is -1 if there is none.
func (t *Topology) displaces(i, earlier int32) bool {
	return earlier < 0 || t.Members[earlier].avoided() && !t.Members[i].avoided()
}

// addRun gives partition p to member i. REQUIRES: partitions come in ascending order.
func (t *Topology) addRun(p int, i int32) {
	first := object.Slot(p << t.shift)
	last := first + 1<<t.shift - 1
	m := &t.Members[i]
	if n := len(m.Slots); n > 0 && m.Slots[n-1].Last+1 == first {
		m.Slots[n-1].Last = last
		return
	}
	m.Slots = append(m.Slots, SlotRun{first, last})
}

// Standalone reports whether this node is the only member.
func (t *Topology) Standalone() bool { return len(t.Members) == 1 }

// Partitions returns the number of partitions. Each has the same number of consecutive slots.
func (t *Topology) Partitions() int { return len(t.places) }

// Place returns the placement of a slot's partition.
func (t *Topology) Place(slot object.Slot) *Placement { return &t.places[slot>>t.shift] }

// Member returns the member with a client id; nil if there is none.
func (t *Topology) Member(id string) *Member {
	for i := range t.Members {
		if t.Members[i].ID == id {
			return &t.Members[i]
		}
	}
	return nil
}

// FewestAlive returns the lowest number of living replicas that any partition has.
func (t *Topology) FewestAlive() int {
	fewest := t.places[0].Alive
	for _, p := range t.places {
		fewest = min(fewest, p.Alive)
	}
	return int(fewest)
}

// Alive returns the number of reachable members.
func (t *Topology) Alive() (n int) {
	for i := range t.Members {
		if !t.Members[i].Failed {
			n++
		}
	}
	return n
}

// Healthy reports whether no member is unreachable, sick or cut off. Each partition's primary is then the first node of its list.
func (t *Topology) Healthy() bool {
	return !slices.ContainsFunc(t.Members, func(m Member) bool { return m.Failed || m.avoided() })
}

// Nodes returns the members for which a condition holds.
func (t *Topology) Nodes(holds func(*Member) bool) (nodes []object.NodeID) {
	for i := range t.Members {
		if holds(&t.Members[i]) {
			nodes = append(nodes, t.Members[i].Node)
		}
	}
	return nodes
}

// RingOfOne is the topology of a node that is alone, and so has all slots.
type RingOfOne struct{ topology *Topology }

// NewRingOfOne returns a source whose only member is self.
func NewRingOfOne(epoch uint64, self Member) *RingOfOne {
	self.Failed, self.Slots = false, []SlotRun{{0, object.SlotCount - 1}}
	if self.ID == "" {
		self.ID = ClientNodeID(self.Node)
	}
	return &RingOfOne{&Topology{
		Version: 1, Epoch: epoch, Self: self.ID, Members: []Member{self}, Replicas: 1,
		shift: 14, places: []Placement{{Other: -1, Local: true, Alive: 1, Replicas: 1}}, ServedSlots: object.SlotCount,
	}}
}

// Topology implements Source.
func (r *RingOfOne) Topology() *Topology { return r.topology }

// ClientNodeID returns the node id that clients see: 40 hex digits as in Redis, of which the first 16 are Rondo's own id.
func ClientNodeID(id object.NodeID) string {
	var b [8]byte
	binary.BigEndian.PutUint64(b[:], uint64(id))
	tail := sha256.Sum256(append([]byte("rondo node "), b[:]...))
	return hex.EncodeToString(b[:]) + hex.EncodeToString(tail[:12])
}

// HoldsAll reports whether this node has a replica of every partition.
func (t *Topology) HoldsAll() bool {
	return !slices.ContainsFunc(t.places, func(p Placement) bool { return !p.Local })
}

// MovedTo returns the MOVED error that sends a client to a member, given by its index.
func (t *Topology) MovedTo(slot object.Slot, member int32) resp.Error {
	m := &t.Members[member]
	// The form is Redis's: an IPv6 address has no brackets, and clients split off the port at the last colon.
	return resp.Moved(uint16(slot), m.Host+":"+strconv.Itoa(m.Port))
}

// Address returns the address of a member for clients; empty if the node is no member.
func (t *Topology) Address(id object.NodeID) string {
	for i := range t.Members {
		if m := &t.Members[i]; m.Node == id || m.ID == ClientNodeID(id) {
			return net.JoinHostPort(m.Host, strconv.Itoa(m.Port))
		}
	}
	return ""
}
