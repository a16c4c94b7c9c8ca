package adminapi

import (
	"slices"
	"strconv"

	"github.com/rondokv/rondo/cluster/maintain"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// NodeList is /admin/nodes. Names of durations end with their unit.
type NodeList struct {
	Self  string `json:"self"`
	State string `json:"state"` // alone, forming: ..., formed
	Epoch uint64 `json:"epoch"`
	Nodes []Node `json:"nodes"`
}

// Node is one node, as the queried node sees it.
type Node struct {
	ID string `json:"id"`
	Description
	ClientID    string  `json:"client_id"` // as CLUSTER NODES has it
	Self        bool    `json:"self,omitempty"`
	Member      bool    `json:"member"` // of the ring
	State       string  `json:"state"`
	Doubt       string  `json:"doubt"`
	Incarnation uint64  `json:"incarnation"`
	Heard       string  `json:"last_heard,omitempty"`
	HeardAgo    int64   `json:"last_heard_ms_ago"` // -1: never
	RTT         float64 `json:"rtt_ms"`
	Falls       int     `json:"falls"`
	HeldUntil   string  `json:"held_until,omitempty"`
	Epoch       uint64  `json:"epoch"`
	RingHash    string  `json:"ring_hash"`
	Client      string  `json:"client"`
	Forward     string  `json:"forward,omitempty"`
	Peer        string  `json:"peer"`
	Gossip      string  `json:"gossip"`
	Rack        string  `json:"rack,omitempty"`
	DC          string  `json:"dc,omitempty"`
	Weight      uint32  `json:"weight"`
	Vnodes      int     `json:"vnodes"`
	Slots       int     `json:"slots"` // whose primary it is
	Load        float64 `json:"load"`  // share of what it can do
	Link        string  `json:"link"`  // up, down; empty for the node itself
	LinkRTT     float64 `json:"link_rtt_ms"`
	Queued      int     `json:"link_queued_bytes"`
}

// Description is what a node announces for people.
type Description struct {
	Name    string `json:"name"`
	Version string `json:"version"`
	Admin   string `json:"admin"` // host:port; also empty if the admin port is off
}

// The states of the queried node.
const (
	StateStandalone = "alone" // it has no ring, and no node can join it
	StateForming    = "forming"
	StateWaiting    = "waiting to be admitted"
	StateFormed     = "formed"
	StateRemoved    = "removed"
)

// Ring is /admin/ring.
type Ring struct {
	Health Health  `json:"health"`          // see Judge
	Self   string  `json:"self"`            // the id of the queried node
	Local  *Member `json:"local,omitempty"` // the queried node, if there are no members

	State      string   `json:"state"`
	Epoch      uint64   `json:"epoch"`
	Hash       string   `json:"hash"`
	Cluster    string   `json:"cluster"` // its id
	Name       string   `json:"name"`
	Founders   []string `json:"founders"`
	Configured int      `json:"replicas_configured"`
	Replicas   int      `json:"replicas"`
	Partitions int      `json:"partitions"`
	Slots      int      `json:"slots_per_partition"`
	Whole      int      `json:"partitions_whole"`    // with all replicas alive. A replica that cannot open the partition counts as down
	Quorum     int      `json:"partitions_quorum"`   // with a majority alive, or all
	Minority   int      `json:"partitions_minority"` // with some alive, but no majority: QUORUM is refused
	Dead       int      `json:"partitions_dead"`     // with none alive
	Relaxed    []string `json:"relaxed,omitempty"`   // placement rules that cannot be met
	Members    []Member `json:"members"`

	// Obstacles are sentences about the nodes that keep the queried node from forming or joining a ring.
	Obstacles []string `json:"obstacles,omitempty"`

	Fallbacks string `json:"fallbacks,omitempty"` // which nodes may keep hints: all or nearest
	Peers     int    `json:"peers,omitempty"`     // limit on the nodes with which a node shares partitions; 0: none

	// Unwritable counts the partitions with a majority alive, but without a majority that accepts writes.
	Unwritable int `json:"partitions_unwritable,omitempty"`

	PerDC            map[string]int `json:"replicas_by_dc,omitempty"`
	NoLocalQuorum    map[string]int `json:"partitions_without_local_quorum,omitempty"` // by datacenter
	NeedsLocalQuorum bool           `json:"needs_local_quorum,omitempty"`              // a default level or a prefix rule is LOCAL_QUORUM or EACH_QUORUM

	Grown bool `json:"grown,omitempty"` // in the last ten minutes, the queried node has seen a standalone node get its first peer

	LeftBehind bool `json:"left_behind,omitempty"` // other members have recovered the ring without the queried node
	// CorrectionsLeft is how often the time can still be set back; nil while the node starts.
	CorrectionsLeft *int `json:"clock_corrections_left,omitempty"`

	Upgrade *Upgrade `json:"unfinished_upgrade,omitempty"` // nil: the queried node has finished its upgrade

	Copies *maintain.Copies `json:"copies,omitempty"` // partitions by how their copies compare

	Stages map[ring.Epoch]ring.Stage `json:"recent_stages,omitempty"` // as in member.RingView

	Stage     string   `json:"stage"`
	Conductor string   `json:"conductor,omitempty"`
	Voters    []string `json:"voters,omitempty"`
	Auto      bool     `json:"auto"`              // the queried node makes plans by itself
	PlanBy    string   `json:"plan_by,omitempty"` // origin of the plan under way
	Moves     int      `json:"moves,omitempty"`   // its vnodes
	Bound     int      `json:"bound,omitempty"`   // vnodes that any plan would have to move
	Moving    int      `json:"moving,omitempty"`  // partitions
	Wait      string   `json:"wait,omitempty"`    // what the next epoch waits for
	Waiting   []Member `json:"waiting,omitempty"` // nodes that wait to be admitted
	Rate      float64  `json:"rate_bytes"`        // a second, recently, of the queried node
	ETA       float64  `json:"eta_seconds"`       // of the queried node; -1: not known
	Clearing  int      `json:"clearing"`          // on a stable ring: partitions that former owners still store
	Cleared   bool     `json:"cleared"`           // the ring is stable, and no live node has anything left to clear or hand over
}

// Member is a member of the ring, or a node that waits to be admitted.
type Member struct {
	ID string `json:"id"`
	Description
	Client  string  `json:"client"`
	Alive   bool    `json:"alive"`
	Weight  uint32  `json:"weight"`
	Rack    string  `json:"rack,omitempty"`
	DC      string  `json:"dc,omitempty"`
	Vnodes  int     `json:"vnodes"`
	Share   float64 `json:"share"` // of all vnodes
	Firsts  int     `json:"first_places"`
	Primary int     `json:"primary_slots"` // now

	State       string   `json:"state,omitempty"`       // as in Node
	Doubt       string   `json:"doubt,omitempty"`       // as in Node, or DoubtClock
	Silent      bool     `json:"silent,omitempty"`      // it counts as alive, but has not answered this query
	Starting    bool     `json:"starting,omitempty"`    // it does not serve clients yet
	Unreachable []string `json:"unreachable,omitempty"` // ids of the members that it cannot reach
	Unwritable  string   `json:"unwritable,omitempty"`  // why it refuses writes
	Sickness    string   `json:"sickness,omitempty"`    // why the other nodes avoid it, such as disk-slow
	Damaged     bool     `json:"damaged,omitempty"`     // it has damaged rows that no other node can send now
	Usage       *Usage   `json:"usage,omitempty"`       // nil: not known

	NoClusterCommands bool `json:"no_cluster_commands,omitempty"` // it has cluster.commands: no

	Mismatch Mismatch `json:"mismatch,omitempty"` // why a member that is running does not count as alive

	Files

	Tier TierState `json:"tier,omitempty"` // empty without a tier

	BackupProblem string `json:"backup_problem,omitempty"` // as in NodeStats
	DiskIsLimit   bool   `json:"disk_is_limit,omitempty"`  // as in NodeStats

	Outboxes []Outbox `json:"outboxes,omitempty"` // as in NodeStats

	Leaving        bool   `json:"leaving,omitempty"`   // it owns nothing any more
	Departing      bool   `json:"departing,omitempty"` // it is Leaving, or the plan under way moves all its data away
	Adopted        uint64 `json:"adopted,omitempty"`   // epoch
	PartitionsDone uint32 `json:"partitions_done,omitempty"`
	PartitionsLeft uint32 `json:"partitions_left,omitempty"`
	BytesDone      uint64 `json:"bytes_done,omitempty"`
	BytesLeft      uint64 `json:"bytes_left,omitempty"`
	MovesEpoch     uint64 `json:"moves_epoch,omitempty"` // the epoch of these figures

	MovesIdleSeconds int64 `json:"moves_idle_seconds,omitempty"` // as in NodeStats
	ClockAheadMs     int64 `json:"clock_ahead_ms,omitempty"`     // as in NodeStats
	TimeUnconfirmed  bool  `json:"time_unconfirmed,omitempty"`   // as in NodeStats
	ClosedPartitions int   `json:"partitions_closed,omitempty"`  // as in NodeStats

	Closed []int `json:"closed,omitempty"` // the numbers of these partitions

	// Replaces is the id of the member that a waiting node is to replace. With ReplaceError it is the text of the node's setting replace.
	Replaces     string `json:"replaces,omitempty"`
	ReplaceError string `json:"replace_error,omitempty"`
}

// DoubtClock is the doubt about a member that is heard, but whose clock is too far ahead.
const DoubtClock = "clock"

// Usage is what a member stores.
type Usage struct {
	Keys  int64 `json:"keys"`
	Bytes int64 `json:"disk_bytes"`

	KeysEstimated bool `json:"keys_estimated,omitempty"` // as in NodeStats
}

// Label returns the word by which people and commands name a node: its name, or its id if it has no name of its own.
func (p *Ring) Label(id string) string {
	all := slices.Concat(p.Members, p.Waiting)
	if p.Local != nil {
		all = append(all, *p.Local)
	}
	i := slices.IndexFunc(all, func(m Member) bool { return m.ID == id })
	if i < 0 || all[i].Name == "" || slices.ContainsFunc(all, func(m Member) bool { return m.ID != id && m.Name == all[i].Name }) {
		return id
	}
	return all[i].Name
}

// labels names nodes in a sentence.
func (p *Ring) labels(ids []string) string {
	var names []string
	for _, id := range ids {
		names = append(names, p.Label(id))
	}
	slices.Sort(names)
	return enumerate(names)
}

// ETASeconds returns the remaining time; -1: not known.
func ETASeconds(m maintain.Moves) float64 {
	if m.ETA < 0 {
		return -1
	}
	return m.ETA.Seconds()
}

// Replicas says where the copies of each partition are.
type Replicas struct {
	Lists  [][]object.NodeID       // by partition: the lists that reads use
	Moving map[int][]object.NodeID // the second list of each partition that moves. QUORUM needs a majority of both lists
	Closed map[object.NodeID][]int // as in maintain.Survey
}

// ReplicasOf returns the replicas of a ring.
func ReplicasOf(r *ring.Ring, closed map[object.NodeID][]int) Replicas {
	convert := func(ids []ring.NodeID) (list []object.NodeID) {
		for _, id := range ids {
			list = append(list, object.NodeID(id))
		}
		return list
	}
	x := Replicas{Moving: map[int][]object.NodeID{}, Closed: closed}
	for i := range r.Partitions() {
		x.Lists = append(x.Lists, convert(r.PreferenceList(ring.Partition(i))))
		if other := r.Moving(ring.Partition(i)); other != nil {
			x.Moving[i] = convert(other)
		}
	}
	return x
}

// serving counts the nodes of a list that are alive and have opened a partition.
func (r Replicas) serving(partition int, list []object.NodeID, alive map[object.NodeID]bool) (count int) {
	for _, id := range list {
		if _, closed := slices.BinarySearch(r.Closed[id], partition); alive[id] && !closed {
			count++
		}
	}
	return count
}

// HasQuorum reports whether a majority of each of a partition's lists is alive and has opened it.
func (r Replicas) HasQuorum(partition int, alive map[object.NodeID]bool) bool {
	majority := func(list []object.NodeID) bool { return r.serving(partition, list, alive) > len(list)/2 }
	other, moves := r.Moving[partition]
	return majority(r.Lists[partition]) && (!moves || majority(other))
}

// CountPartitions counts the partitions by how many of their replicas serve them.
func (p *Ring) CountPartitions(r Replicas, alive map[object.NodeID]bool) {
	for i, list := range r.Lists {
		switch up := r.serving(i, list, alive); {
		case r.HasQuorum(i, alive):
			p.Quorum++
			if up == len(list) {
				p.Whole++
			}
		case up > 0:
			p.Minority++
		default:
			p.Dead++
		}
	}
}

// CountUnwritable sets Unwritable from the state of the members.
func (p *Ring) CountUnwritable(r Replicas) {
	alive, writable := map[object.NodeID]bool{}, map[object.NodeID]bool{}
	for _, m := range p.Members {
		id, _ := strconv.ParseUint(m.ID, 16, 64) // no list has the id 0
		alive[object.NodeID(id)], writable[object.NodeID(id)] = m.Alive, m.Alive && m.Unwritable == ""
	}
	var reads, writes Ring
	reads.CountPartitions(r, alive)
	writes.CountPartitions(r, writable)
	p.Unwritable = reads.Quorum - writes.Quorum
}

// SetCleared determines what is left of a change once the ring is stable. The change is over when all live nodes have reported, for
// this ring, that they have nothing to clear.
func (p *Ring) SetCleared() {
	if p.Stage != ring.Stable.String() {
		return
	}
	p.Cleared = true
	for i := range p.Members {
		l := &p.Members[i]
		if !l.Alive {
			continue
		}
		p.Clearing += l.PartitionsToClear(p.Epoch)
		if l.MovesEpoch != p.Epoch || l.PartitionsLeft > 0 || l.Leaving {
			p.Cleared = false
		}
	}
}

// PartitionsToClear returns how many partitions a member has to clear, if it has reported that for the epoch.
func (l *Member) PartitionsToClear(epoch uint64) int {
	if l.MovesEpoch != epoch {
		return 0
	}
	return int(l.PartitionsLeft)
}
