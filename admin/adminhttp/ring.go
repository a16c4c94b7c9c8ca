package adminhttp

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/maintain"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/cluster/member/peer"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/epoch"
	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/routing/topology"
)

func (api *API) nodeList() adminapi.NodeList {
	id, inc, _ := api.node.Store.Identity()
	p := adminapi.NodeList{Self: member.HexID(id)}
	var m *member.Membership
	p.State, m = api.progress()
	if api.node.State == nil {
		p.Epoch = founding.FirstEpoch
		p.Nodes = []adminapi.Node{{
			ID: p.Self, ClientID: topology.ClientNodeID(id), Self: true, Member: true, State: gossip.Alive.String(), Doubt: gossip.NoDoubt.String(),
			Incarnation: uint64(inc), Epoch: founding.FirstEpoch, Client: api.node.Advertise, Forward: api.node.Forward, Weight: 1, Slots: object.SlotCount,
			Description: adminapi.Description(api.node.Description),
		}}
		return p
	}
	links := map[object.NodeID]peer.LinkStats{}
	var c *member.RingView
	if m != nil {
		c = m.View()
		p.Epoch = uint64(m.View().Document.Epoch)
		for _, s := range m.Links().Stats() {
			links[s.ID] = s
		}
	}
	now := time.Now()
	for g := range api.node.State.Gossip().View().All() {
		line := gossipLine(g, now)
		line.Self = g.ID == id
		line.Link = linkState(links, g.ID)
		line.LinkRTT, line.Queued = milliseconds(links[g.ID].Latency), links[g.ID].Queued
		if m != nil {
			line.Member = c.Member(g.ID) != nil
			line.Vnodes, _ = c.Holds(g.ID)
			line.Slots = primarySlots(api.node.Topology(), g.ID)
		}
		p.Nodes = append(p.Nodes, line)
	}
	if m != nil {
		p.Nodes = append(p.Nodes, unseenMembers(m, links)...)
	}
	return p
}

// unseenMembers lists the members that gossip has not heard of since the start.
func unseenMembers(m *member.Membership, links map[object.NodeID]peer.LinkStats) (lines []adminapi.Node) {
	v := m.Gossip().View()
	c := m.View()
	for i := range c.Document.Members {
		d := &c.Document.Members[i]
		a := m.AddressesOf(d, v)
		if _, ok := v.Get(a.ID); ok {
			continue
		}
		vnodes, _ := c.Holds(a.ID)
		lines = append(lines, adminapi.Node{
			ID: member.HexID(a.ID), ClientID: topology.ClientNodeID(a.ID), Member: true, State: "unknown", Doubt: gossip.NoDoubt.String(), HeardAgo: -1,
			Client: a.Client, Forward: a.Forward, Peer: a.Peer, Gossip: a.Gossip, Rack: d.Rack, DC: d.DC, Weight: d.Weight,
			Vnodes: vnodes, Link: linkState(links, a.ID), Description: descriptionOf(a),
		})
	}
	return lines
}

func descriptionOf(a member.Addresses) adminapi.Description {
	return adminapi.Description{Name: a.Name, Version: a.Version, Admin: a.Admin}
}

func linkState(links map[object.NodeID]peer.LinkStats, id object.NodeID) string {
	s, ok := links[id]
	switch {
	case !ok:
		return ""
	case s.Up:
		return "up"
	}
	return "down"
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

func gossipLine(g gossip.Member, now time.Time) adminapi.Node {
	line := adminapi.Node{
		ID: member.HexID(g.ID), ClientID: topology.ClientNodeID(g.ID), State: g.State.String(), Doubt: g.Doubt.String(), Incarnation: uint64(g.Incarnation),
		HeardAgo: -1, RTT: milliseconds(g.RTT), Falls: g.Flaps, Epoch: g.Epoch, RingHash: fmt.Sprintf("%016x", g.RingHash),
		Client: g.Client, Forward: g.Forward, Peer: g.Peer, Gossip: g.Gossip, Rack: g.Rack, DC: g.DC, Weight: g.Weight, Load: float64(g.Load) / 1000,
		Description: adminapi.Description(g.Description),
	}
	if !g.LastHeard.IsZero() {
		line.Heard, line.HeardAgo = g.LastHeard.UTC().Format(time.RFC3339Nano), now.Sub(g.LastHeard).Milliseconds()
	}
	if g.HeldUntil.After(now) {
		line.HeldUntil = g.HeldUntil.UTC().Format(time.RFC3339Nano)
	}
	return line
}

// primarySlots returns the number of slots whose primary a member is.
func primarySlots(t *topology.Topology, id object.NodeID) (n int) {
	for i := range t.Members {
		if t.Members[i].Node == id {
			for _, run := range t.Members[i].Slots {
				n += int(run.Last) - int(run.First) + 1
			}
		}
	}
	return n
}

// getRing handles GET /admin/ring. The parameter partition, which may be repeated, limits the counts of copies to these partitions.
func (api *API) getRing(w http.ResponseWriter, r *http.Request) {
	var partitions []int
	for _, text := range r.URL.Query()["partition"] {
		i, err := strconv.Atoi(text)
		if err != nil {
			http.Error(w, fmt.Sprintf("bad request: no partition %.20q", text), http.StatusBadRequest)
			return
		}
		partitions = append(partitions, i)
	}
	writeJSON(w, api.ringStatus(r.Context(), partitions...))
}

// ringStatus returns the ring with its verdict. It counts the copies of all partitions, unless some are named.
func (api *API) ringStatus(ctx context.Context, partitions ...int) adminapi.Ring {
	var stats adminapi.Stats
	var asked sync.WaitGroup
	asked.Go(func() { stats = api.Stats(ctx) })
	p, replicas := api.ringFigures(ctx, partitions)
	asked.Wait()
	for i := range p.Members {
		addStats(&p.Members[i], stats)
	}
	if p.Local != nil {
		addStats(p.Local, stats)
	}
	p.CountUnwritable(replicas)
	p.Upgrade = api.unfinishedUpgrade()
	p.Health = adminapi.Judge(&p)
	return p
}

// addStats adds what a live member says of itself.
func addStats(m *adminapi.Member, stats adminapi.Stats) {
	i := slices.IndexFunc(stats.Nodes, func(n adminapi.NodeStats) bool { return n.ID == m.ID })
	switch {
	case !m.Alive:
	case i < 0:
		m.Silent = true
	default:
		n := &stats.Nodes[i]
		// Damage that was repaired is no fault any more.
		m.Starting, m.Unwritable, m.Damaged, m.ClosedPartitions = n.Starting, n.Unwritable, n.Unrepaired, n.ClosedPartitions
		m.MovesIdleSeconds, m.Tier, m.ClockAheadMs, m.TimeUnconfirmed = n.MovesIdleSeconds, n.Tier.State, n.ClockAheadMs, n.TimeUnconfirmed
		m.BackupProblem, m.Files, m.DiskIsLimit = n.BackupProblem, n.Files, n.DiskIsLimit
		if !n.Starting {
			m.Usage, m.Outboxes = &adminapi.Usage{Keys: n.Keys, Bytes: n.DiskBytes, KeysEstimated: n.KeysEstimated}, n.Outboxes
		}
	}
}

func (api *API) ringFigures(ctx context.Context, partitions []int) (adminapi.Ring, adminapi.Replicas) {
	state, m := api.progress()
	id, _, _ := api.node.Store.Identity()
	p := adminapi.Ring{State: state, Self: member.HexID(id)}
	if t, ok := api.times(); ok {
		p.CorrectionsLeft = new(t.EraID.Left())
	}
	if api.node.State != nil {
		p.Name, p.Founders, p.Configured, p.Slots = api.node.State.Charter.Name, api.node.State.Charter.Founders, api.node.State.Charter.Replicas, api.node.State.Charter.Slots
		p.Obstacles = api.node.State.Obstacles()
	}
	if state != adminapi.StateFormed || m.Core() == nil {
		p.Local = &adminapi.Member{ID: p.Self, Description: adminapi.Description(api.node.Description), Client: api.node.Advertise, Alive: true}
		if state == adminapi.StateStandalone {
			p.Local.Share = 1
		}
		return p, adminapi.Replicas{}
	}
	c, t := m.View(), api.node.Topology()
	p.Epoch, p.Hash, p.Cluster, p.Configured = uint64(c.Document.Epoch), fmt.Sprintf("%08x", c.Short), c.Document.Cluster, c.Document.Replicas
	p.Stage, p.Replicas, p.Partitions = c.Document.Stage.String(), c.Ring.Replicas(), c.Ring.Partitions()
	p.Stages = c.Stages
	p.Grown = api.node.Grown != nil && api.node.Grown()
	for _, r := range c.Ring.Relaxed() {
		p.Relaxed = append(p.Relaxed, fmt.Sprint(r))
	}
	alive := liveIn(t)
	p.Fallbacks, p.Peers = string(c.Ring.FallbackRule()), c.Document.Peers
	p.PerDC, p.NeedsLocalQuorum = c.Document.PerDC, api.node.NeedsLocalQuorum != nil && api.node.NeedsLocalQuorum()
	v := m.Gossip().View()
	for i := range c.Document.Members {
		d := &c.Document.Members[i]
		a := m.AddressesOf(d, v)
		vnodes, firsts := c.Holds(a.ID)
		g, heard := v.Get(a.ID)
		if heard && g.Doubt == gossip.Foreign && g.Epoch > p.Epoch && c.Document.Stays(d.ID) {
			p.LeftBehind = true
		}
		state, doubt := standing(m, v, a.ID, alive[a.ID])
		p.Members = append(p.Members, adminapi.Member{
			Description: descriptionOf(a), State: state, Doubt: doubt, NoClusterCommands: g.NoClusterCommands,
			ID: member.HexID(a.ID), Client: a.Client, Alive: alive[a.ID], Weight: d.Weight, Rack: d.Rack, DC: d.DC,
			Vnodes: vnodes, Share: float64(vnodes) / float64(p.Partitions*p.Replicas), Firsts: firsts, Primary: primarySlots(t, a.ID), Leaving: d.Leaving,
			Departing: c.Document.Departs(d),
		})
		if !alive[a.ID] {
			p.Members[i].Mismatch = mismatchOf(m, a, g)
		}
		if s := m.Gossip().Sickness(a.ID); s.Sick() {
			p.Members[i].Sickness = s.String()
		}
	}
	var survey maintain.Survey
	var asked sync.WaitGroup
	asked.Go(func() { survey = m.Core().Repairer().SurveyOf(partitions) })
	addProgress(ctx, m, &p)
	asked.Wait()
	p.Copies = &survey.Copies
	replicas := adminapi.ReplicasOf(c.Ring, survey.Closed)
	p.CountDatacenters(c.Ring, alive, survey.Closed)
	p.CountPartitions(replicas, alive)
	for i := range p.Members {
		l := &p.Members[i]
		id := object.NodeID(c.Document.Members[i].ID)
		unreachable, answered := survey.Unreachable[id]
		l.Silent, l.Closed = l.Alive && !answered, survey.Closed[id]
		for _, other := range unreachable {
			l.Unreachable = append(l.Unreachable, member.HexID(other))
		}
	}
	return p, replicas
}

// liveIn returns the members that clients are sent to.
func liveIn(t *topology.Topology) map[object.NodeID]bool {
	alive := map[object.NodeID]bool{}
	for i := range t.Members {
		alive[t.Members[i].Node] = !t.Members[i].Failed
	}
	return alive
}

// ClosedWithoutQuorum counts the partitions that this node cannot open, and that have no quorum on other nodes. It asks the members only
// if some partition is closed.
func (api *API) ClosedWithoutQuorum(core *cluster.Node) (count int) {
	_, m := api.progress()
	if closed := core.ClosedPartitions(); closed == 0 || m == nil {
		return closed
	}
	replicas, alive := adminapi.ReplicasOf(m.View().Ring, core.Repairer().Survey().Closed), liveIn(api.node.Topology())
	for _, i := range replicas.Closed[m.Self()] {
		count += b2i(m.View().Ring.Owns(ring.Partition(i), ring.NodeID(m.Self())) && !replicas.HasQuorum(i, alive))
	}
	return count
}

// standing returns a member's state, and why it is suspect. alive says whether clients are sent to it.
func standing(m *member.Membership, v gossip.View, id object.NodeID, alive bool) (state, doubt string) {
	g, heard := v.Get(id)
	switch {
	case !heard:
		return "unknown", ""
	case g.State == gossip.Suspect:
		return g.State.String(), g.Doubt.String()
	case g.State != gossip.Alive || alive:
		return g.State.String(), ""
	case m.Linked(id) && m.Core().Doubted(id):
		return gossip.Suspect.String(), adminapi.DoubtClock
	}
	return gossip.Suspect.String(), gossip.LinkDown.String()
}

// mismatchOf returns the difference that keeps a member apart from this node. g is zero if gossip has not heard of the member.
func mismatchOf(m *member.Membership, a member.Addresses, g gossip.Member) adminapi.Mismatch {
	switch link := m.Links().Mismatch(a.ID); {
	case m.Gossip().OtherKey(a.Gossip, g.LastHeard):
		return adminapi.MismatchGossipKey
	case link == peer.OldRelease:
		return adminapi.MismatchRelease
	case link == peer.BadCertificate:
		return adminapi.MismatchCertificate
	case link == peer.OneSidedTLS && g.ID == a.ID && g.Up(): // a proxy in front of a dead node closes connections too
		return adminapi.MismatchPeerTLS
	}
	return ""
}

// applicants returns the nodes that wait to replace a member, and the nodes that the conductor knows to be joining.
func applicants(m *member.Membership, joining []ring.NodeID) (all []adminapi.Member) {
	for g := range m.Gossip().View().All() {
		a := adminapi.Member{ID: member.HexID(g.ID), Description: adminapi.Description(g.Description), Client: g.Client, Alive: true, Weight: g.Weight, Rack: g.Rack, DC: g.DC}
		if g.DiskFull {
			a.Unwritable = adminapi.DiskIsFull
		}
		switch old, err := m.Predecessor(g); {
		case !g.Waiting || !m.Alive(g.ID) || m.View().Member(g.ID) != nil:
		case err != nil:
			a.Replaces, a.ReplaceError = g.Replaces, err.Error()
		case old != 0:
			a.Replaces = member.HexID(old)
		}
		if a.Replaces != "" || slices.Contains(joining, ring.NodeID(g.ID)) {
			all = append(all, a)
		}
	}
	return all
}

// statusTimeout bounds the wait for the conductor.
const statusTimeout = time.Second

// addProgress adds what is known of a change under way. It asks the conductor, to which all members report, else it uses what this
// node knows.
func addProgress(ctx context.Context, m *member.Membership, p *adminapi.Ring) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	own, err := m.Keeper().Status(ctx)
	if err != nil {
		return
	}
	s := own
	if own.Conductor != ring.NodeID(m.Self()) {
		if o, err := m.Keeper().Do(ctx, epoch.Command{Kind: epoch.CommandStatus}); err == nil && o.Status != nil {
			s = *o.Status
		}
	}
	p.Auto, p.Moving, p.Wait = own.Auto, own.Moving, s.Wait
	p.Conductor = member.HexID(object.NodeID(own.Conductor))
	for _, v := range own.Voters {
		p.Voters = append(p.Voters, member.HexID(object.NodeID(v)))
	}
	if own.Plan != nil {
		p.PlanBy, p.Moves, p.Bound = own.Plan.By, own.Plan.Moves, own.Plan.Bound
	}
	for _, x := range s.Members {
		for i := range p.Members {
			if l := &p.Members[i]; l.ID == member.HexID(object.NodeID(x.ID)) {
				l.Adopted, l.MovesEpoch = uint64(x.Adopted), uint64(x.Progress.Epoch)
				l.PartitionsDone, l.PartitionsLeft, l.BytesDone, l.BytesLeft = x.PartitionsDone, x.PartitionsLeft, x.BytesDone, x.BytesLeft
			}
		}
	}
	p.Waiting = applicants(m, s.Waiting)
	moves := m.Core().Mover().Status()
	p.Rate, p.ETA = moves.Rate, adminapi.ETASeconds(moves)
	p.SetCleared()
}

// Overview is all that the console draws the ring from.
type Overview struct {
	Ring      adminapi.Ring     `json:"ring"`
	Nodes     adminapi.NodeList `json:"nodes"`
	Placement Placement         `json:"placement"`
}

// Placement says which nodes own each partition. It is empty while the node has no ring.
type Placement struct {
	Members []string                    `json:"members"`           // ids
	Owners  [][]uint16                  `json:"owners"`            // by partition: indexes into Members. The old owners, until a move is over
	Moves   map[ring.Partition][]uint16 `json:"moves,omitempty"`   // the new owners of the partitions that move
	Loading bool                        `json:"loading,omitempty"` // no operation needs the new owners yet
}

// Overview returns the ring as this node sees it.
func (api *API) Overview(ctx context.Context) Overview {
	// The ring is read again if it has changed meanwhile, so that the owners are among the members.
	for {
		placement, epoch := api.placement()
		o := Overview{Ring: api.ringStatus(ctx), Nodes: api.nodeList(), Placement: placement}
		if _, now := api.placement(); now == epoch || ctx.Err() != nil {
			return o
		}
	}
}

func (api *API) placement() (p Placement, epoch ring.Epoch) {
	state, m := api.progress()
	if state == adminapi.StateStandalone {
		id, _, _ := api.node.Store.Identity()
		p.Members = []string{member.HexID(id)}
		for range api.node.Core().Ring().Partitions() {
			p.Owners = append(p.Owners, []uint16{0})
		}
	}
	if m == nil {
		return p, 0
	}
	d := m.View().Document
	for i := range d.Members {
		p.Members = append(p.Members, member.HexID(object.NodeID(d.Members[i].ID)))
	}
	p.Owners, p.Moves, p.Loading = d.Lists, map[ring.Partition][]uint16{}, d.Loading
	for i, partition := range d.Moving {
		p.Moves[partition] = d.Pending[i]
	}
	return p, d.Epoch
}

// PartitionOf returns the partition of a slot. REQUIRES: the node serves clients.
func (api *API) PartitionOf(slot int) int {
	return int(api.node.Core().Ring().PartitionOf(ring.Slot(slot)))
}
