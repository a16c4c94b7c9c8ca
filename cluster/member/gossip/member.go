package gossip

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/sickness"
	"github.com/rondokv/rondo/datatype/object"
)

// State is this node's verdict on a member.
type State uint8

const (
	Alive   State = iota + 1
	Suspect       // memberlist has it up, but there is a Doubt
	Dead
	Left // announced
)

var stateNames = [...]string{
	Alive:   "alive",
	Suspect: "suspect",
	Dead:    "dead",
	Left:    "left",
}

func (s State) String() string {
	if s == 0 || int(s) >= len(stateNames) {
		return fmt.Sprintf("State(%d)", uint8(s))
	}
	return stateNames[s]
}

// Doubt is why a member that memberlist has up does not count as alive: the first reason that applies, in this order.
type Doubt uint8

const (
	NoDoubt  Doubt = iota
	Foreign        // it is of another lineage: a ring of its own, or this one from before it was recovered
	LinkDown       // this node's link to it is reported down
	Unproven       // it has not answered this node since it came up
	Silent         // it answered once, but does not now; other nodes may still hear it
	Unheard        // a majority of the others cannot talk to it. Only this datacenter votes on its own members
	Flapping       // it failed too often recently: see HoldDown
)

var doubtNames = [...]string{
	NoDoubt:  "none",
	Foreign:  "foreign",
	LinkDown: "link-down",
	Unproven: "unproven",
	Silent:   "silent",
	Unheard:  "unheard",
	Flapping: "flapping",
}

func (d Doubt) String() string {
	if int(d) >= len(doubtNames) {
		return fmt.Sprintf("Doubt(%d)", uint8(d))
	}
	return doubtNames[d]
}

// Meta is what a node announces about itself. Addresses are host:port with a numeric port; the host may be a name. An empty
// address stands for a service that the node does not offer.
type Meta struct {
	Client  string // RESP, cluster port
	Forward string // RESP, forwarding port
	Replica string // RESP, cluster replica port
	Peer    string

	NoClusterCommands bool  // Client is served like Forward
	Placement         uint8 // a founding.Placement, until the founder has voted

	Rack, DC string // at most 63 bytes each
	Weight   uint32 // 0 is taken as 1

	Epoch    uint64
	RingHash uint64
	Lineage  uint64            // from the cluster id: members with another one are Foreign to this node; 0: no ring to be in or to wait for
	Waiting  bool              // for admission to the ring
	OneSlot  object.OneSlotDBs // databases that keep all their keys in one slot each
	Load     uint32            // thousandths of what the node can do; announced less often

	Sickness sickness.State // Update leaves it unchanged: see AnnounceSickness
	DiskFull bool           // likewise: see AnnounceDiskFull

	// Replaces names the member that a waiting node is to replace: by name, id or address.
	// Other nodes may see a digest in place of a long text, so compare it with Refers.
	Replaces string

	Description
}

// Description is the part of a Meta that is for people. A field that is invalid, or for which the meta bytes have no space, is not
// announced.
type Description struct {
	Name, Version string // at most 63 bytes each
	Admin         string // the admin port
}

// Member is one node as this node sees it.
type Member struct {
	ID          object.NodeID
	Incarnation object.Incarnation
	State       State
	Doubt       Doubt
	Meta
	Gossip string // ip:port
	// CutOff says that most of the cluster cannot talk to a member of this datacenter, although the datacenter can. It may be this node.
	CutOff bool

	LastHeard time.Time     // the last answer to a packet of ours, or report that the link is up; zero: never
	RTT       time.Duration // of the last answer
	Flaps     int           // falls within HoldDown.Window
	HeldUntil time.Time     // Doubt is Flapping until then, or later if it falls again
	Ups       uint32        // how often it became alive
}

// Up reports whether the member is heard, also where it does not count as alive.
func (m *Member) Up() bool { return m.State == Alive || m.State == Suspect }

// View is what was known at one instant: immutable, sorted by ID, this node included.
type View struct {
	members  []*Member // shared with other views
	disputed bool
}

// Disputed reports that another node was met with this node's id, and that it is not decided yet which of the two must stop. Do
// not act on the view until then. See Gossip.Failed.
func (v View) Disputed() bool { return v.disputed }

// Len is the number of members, the dead and departed included.
func (v View) Len() int { return len(v.members) }

// All yields the members in order of ID.
func (v View) All() iter.Seq[Member] {
	return func(yield func(Member) bool) {
		for _, m := range v.members {
			if !yield(*m) {
				return
			}
		}
	}
}

// Get returns one member.
func (v View) Get(id object.NodeID) (Member, bool) {
	i, ok := slices.BinarySearchFunc(v.members, id, func(m *Member, id object.NodeID) int { return cmp.Compare(m.ID, id) })
	if !ok {
		return Member{}, false
	}
	return *v.members[i], true
}

// ChangeKind is what happened to a member between two views.
type ChangeKind uint8

const (
	Down    ChangeKind = iota + 1 // it was alive; Member.State says what it is now
	Up                            // it is alive, and was not, or not in this life
	Updated                       // any other change but load and times; also a new member that is not alive
)

// Change is one step of a member's history.
type Change struct {
	Kind   ChangeKind
	Member Member
}

// Since returns what changed from old to v, by ID; for one member Down comes before Up. A member that failed and came back in
// between, or is another incarnation, gives both, even if it is alive in both views.
func (v View) Since(old View) []Change {
	var out []Change
	was, is := old.members, v.members
	for len(was) > 0 || len(is) > 0 {
		switch {
		case len(is) == 0 || len(was) > 0 && was[0].ID < is[0].ID:
			if forgotten := *was[0]; forgotten.State == Alive {
				forgotten.State = Dead
				out = append(out, Change{Down, forgotten})
			}
			was = was[1:]
		case len(was) == 0 || is[0].ID < was[0].ID:
			out, is = appendSteps(out, Member{}, *is[0]), is[1:]
		default:
			if was[0] != is[0] {
				out = appendSteps(out, *was[0], *is[0])
			}
			was, is = was[1:], is[1:]
		}
	}
	return out
}

func appendSteps(out []Change, was, is Member) []Change {
	sameLife := was.Incarnation == is.Incarnation && was.Ups == is.Ups
	fell := was.State == Alive && (is.State != Alive || !sameLife)
	rose := is.State == Alive && (was.State != Alive || !sameLife)
	if fell {
		down := is
		if rose || was.Incarnation != is.Incarnation {
			down = was
			down.State, down.Doubt = Dead, NoDoubt
		}
		out = append(out, Change{Down, down})
	}
	if rose {
		out = append(out, Change{Up, is})
	}
	if !fell && !rose && was.visible() != is.visible() {
		out = append(out, Change{Updated, is})
	}
	return out
}

// visible is the member without what changes all the time.
func (m Member) visible() Member {
	m.Load, m.LastHeard, m.RTT, m.HeldUntil, m.Flaps = 0, time.Time{}, 0, time.Time{}, 0
	return m
}
