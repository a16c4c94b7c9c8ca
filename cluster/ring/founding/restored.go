package founding

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// ErrMoving reports a ring that was being changed.
var ErrMoving = errors.New("the ring was being changed")

// Restore says what a ring becomes that is restored from a backup.
type Restore struct {
	Word string // distinguishes this restore from all others of the backup: else the nodes of two are taken for each other
	Name string // of the cluster; empty: as it was
	Site *Site  // nil if it is not known where the members will run
}

// Site says where a restored ring runs: on the nodes of another ring, which it replaces.
type Site struct {
	Founders []string `json:"founders,omitempty"` // of the replaced ring, as the nodes' settings have them
	Seats    []Seat   `json:"seats"`
}

// Seat is a running node, and the member of the backup that it becomes.
type Seat struct {
	Node    object.NodeID `json:"node"`
	Member  object.NodeID `json:"member"`
	Client  string        `json:"client"`
	Forward string        `json:"forward,omitempty"`
	Peer    string        `json:"peer,omitempty"`
	Gossip  string        `json:"gossip,omitempty"`
}

// SeatOf returns the seat of a running node. s may be nil.
func (s *Site) SeatOf(node object.NodeID) (Seat, bool) {
	for i := 0; s != nil && i < len(s.Seats); i++ {
		if s.Seats[i].Node == node {
			return s.Seats[i], true
		}
	}
	return Seat{}, false
}

// place gives a member of the backup the addresses of its seat. A member without a seat is not dialed: the original may still run.
func (s *Site) place(m *ring.Member) {
	m.Peer, m.Gossip = "", ""
	for _, seat := range s.Seats {
		if seat.Member == object.NodeID(m.ID) {
			m.Client, m.Forward, m.Peer, m.Gossip = seat.Client, seat.Forward, seat.Peer, seat.Gossip
		}
	}
}

// Restored returns the ring that a backup of d becomes, and the new id of each member. It is a pure function of its arguments, so members
// that are restored apart from each other come to the same ring. Every partition is on the same machines as before, and all else is new:
//
//   - the ids of the members, so that no stamp and no vote of theirs is one that a node has given before;
//   - the cluster's id, so that the ring has no links with nodes that have not been restored.
func Restored(d *Document, to Restore) (*Document, map[object.NodeID]object.NodeID, error) {
	if d.Stage != ring.Stable {
		return nil, nil, ErrMoving
	}
	former, err := d.ClusterID()
	if err != nil {
		return nil, nil, err
	}
	of := d.Hash()
	draw := func(n uint64) [sha256.Size]byte {
		b := binary.BigEndian.AppendUint64(of[:], n)
		b = binary.BigEndian.AppendUint64(b, uint64(len(to.Name)))
		return sha256.Sum256(append(append(b, to.Name...), to.Word...))
	}
	// Lists name members by their place in the order of ids, so that order stays.
	ids := make([]ring.NodeID, len(d.Members))
	for i := range ids {
		sum := draw(uint64(i) + 1)
		ids[i] = ring.NodeID(binary.BigEndian.Uint64(sum[:]))
	}
	slices.Sort(ids)
	next := *d.Document
	next.Members = slices.Clone(d.Members)
	became := make(map[object.NodeID]object.NodeID, len(ids))
	for i := range next.Members {
		became[object.NodeID(next.Members[i].ID)] = object.NodeID(ids[i])
		if to.Site != nil {
			to.Site.place(&next.Members[i])
		}
		next.Members[i].ID = ids[i]
	}
	next.Voters, next.Circles = renamed(d.Voters, became), nil
	for _, circle := range d.Circles {
		next.Circles = append(next.Circles, renamed(circle, became))
	}
	cluster := draw(0)
	next.Cluster, next.Epoch, next.Parent = hex.EncodeToString(cluster[:len(former)]), d.Epoch+1, d.Hash()
	if to.Name != "" && to.Name != d.Name {
		next.Name, next.Founders = to.Name, nil // nodes dial their founders, and these belong to the ring with the old name
	}
	if to.Site != nil {
		next.Founders = to.Site.Founders
	}
	out := NewDocument(&next)
	out.Phase, out.Former, out.Restored = Formed, former, true
	return out, became, nil
}

func renamed(ids []ring.NodeID, became map[object.NodeID]object.NodeID) []ring.NodeID {
	out := make([]ring.NodeID, len(ids))
	for i, id := range ids {
		out[i] = ring.NodeID(became[object.NodeID(id)])
	}
	return out
}
