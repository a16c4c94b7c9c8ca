package adminhttp

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/admin/advise"
	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/datatype/object"
)

const (
	// usageTimeout is how long a member may take to report its usage. All members are asked within gatherTimeout, so several at a
	// time.
	usageTimeout  = time.Second
	gatherTimeout = 2 * time.Second
	askAtOnce     = 16
	// factsFor is how long facts are reused. So members are not asked more often, however many requests for advice or metrics
	// there are.
	factsFor = 5 * time.Second
	// goalFor is the age up to which an advice passes its goal on to the next advice.
	goalFor = 5 * time.Minute
)

// adviceCache holds the last advice. Its mutex lets one request at a time gather facts.
type adviceCache struct {
	mu   sync.Mutex
	last adminapi.Advice
	at   time.Time
}

// Advice returns the advice on the size of the cluster, within the default limits. It may be some seconds old.
func (api *API) Advice(ctx context.Context) adminapi.Advice {
	c := &api.advice
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.at.IsZero() || time.Since(c.at) > factsFor {
		f, l := api.adviceFacts(ctx), advise.DefaultLimits()
		if time.Since(c.at) < goalFor {
			f.Goal = c.last.Advice.Goal(&c.last.Facts)
		}
		c.last, c.at = adminapi.Advice{Advice: advise.Give(f, l), Limits: l, Facts: f}, time.Now()
	}
	return c.last
}

// adviceFacts gathers what this node knows, and asks the members for the rest.
func (api *API) adviceFacts(ctx context.Context) advise.Facts {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), gatherTimeout) // the result serves other requests too
	defer cancel()
	state, m := api.progress()
	id, _, _ := api.node.Store.Identity()
	f := advise.Facts{State: state, Self: member.HexID(id), Waiting: []string{}, Members: []advise.Member{}}
	core := api.node.State == nil || m != nil && m.Core() != nil
	if !core {
		if m != nil {
			f.State = "starting"
		}
		return f
	}
	if m == nil {
		f.Replicas, f.Epoch, f.Stage = api.node.Replicas, founding.FirstEpoch, ring.Stable.String()
		f.Members = []advise.Member{{ID: f.Self, Client: api.node.Advertise, Weight: 1, Alive: true, Share: 1, Usage: api.node.Meter.Usage()}}
		return f
	}
	f.Members = ringFacts(m, &f)
	planFacts(ctx, m, &f)
	askUsage(ctx, m.Core(), f.Members)
	return f
}

// ringFacts returns the facts known from the ring and from gossip.
func ringFacts(m *member.Membership, f *advise.Facts) []advise.Member {
	c, v := m.View(), m.Gossip().View()
	f.Replicas, f.PerDC, f.Epoch, f.Stage, f.Moving = c.Document.Replicas, c.Document.PerDC, uint64(c.Document.Epoch), c.Document.Stage.String(), len(c.Document.Moving)
	f.Slots, f.Fallbacks, f.Peers = c.Document.Slots, string(c.Ring.FallbackRule()), c.Document.Peers
	alive, vnodes, all := map[object.NodeID]bool{}, map[object.NodeID]int{}, 0
	for i := range c.Document.Members {
		id := object.NodeID(c.Document.Members[i].ID)
		alive[id] = id == m.Self() || m.Alive(id)
	}
	for _, homes := range c.Lists {
		up := 0
		for _, id := range homes {
			vnodes[id]++
			all++
			up += b2i(alive[id])
		}
		f.NoQuorum += b2i(up <= len(homes)/2)
		f.Partial += b2i(up < len(homes))
	}
	out := make([]advise.Member, 0, len(c.Document.Members))
	for i := range c.Document.Members {
		d := &c.Document.Members[i]
		a := m.AddressesOf(d, v)
		x := advise.Member{
			Node: a.ID, ID: member.HexID(a.ID), Client: a.Client, DC: d.DC, Rack: d.Rack, Weight: d.Weight, Leaving: d.Leaving,
			Alive: alive[a.ID], Share: float64(vnodes[a.ID]) / float64(max(all, 1)),
		}
		if g, ok := v.Get(a.ID); ok {
			x.Load = float64(g.Load) / 1000
		}
		out = append(out, x)
	}
	for g := range v.All() {
		if g.Waiting && g.State == gossip.Alive && c.Member(g.ID) == nil {
			f.Waiting = append(f.Waiting, member.HexID(g.ID))
		}
	}
	return out
}

// planFacts adds the facts that the keeper knows of changes.
func planFacts(ctx context.Context, m *member.Membership, f *advise.Facts) {
	s, err := m.Keeper().Status(ctx)
	if err != nil {
		f.Error = err.Error()
		return
	}
	f.Epoch, f.Stage, f.Moving, f.Staged = uint64(s.Epoch), s.Stage.String(), s.Moving, len(s.Staged)
}

// addShortages estimates for each member of a plan how much disk space it lacks.
func addShortages(ctx context.Context, m *member.Membership, plan *adminapi.Plan) {
	if plan == nil || plan.Moves == 0 || m.Core() == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, gatherTimeout)
	defer cancel()
	var f advise.Facts
	f.Members = ringFacts(m, &f)
	askUsage(ctx, m.Core(), f.Members)
	r, received := m.View().Ring, map[string]float64{}
	for _, n := range plan.Nodes {
		received[n.ID] = float64(n.In) / float64(r.Partitions()*r.Replicas())
	}
	short := advise.Shortages(f, received)
	for i := range plan.Nodes {
		plan.Nodes[i].ShortBytes = short[plan.Nodes[i].ID]
	}
}

// errNoTime is why a member was not asked.
var errNoTime = errors.New("timed out before the node was asked")

// askUsage asks the live members for their usage.
func askUsage(ctx context.Context, core *cluster.Node, members []advise.Member) {
	var all sync.WaitGroup
	turn := make(chan struct{}, askAtOnce)
	for i := range members {
		x := &members[i]
		if !x.Alive {
			x.Silent = "the node is down"
			continue
		}
		select {
		case turn <- struct{}{}:
		case <-ctx.Done():
			x.Silent = errNoTime.Error()
			continue
		}
		all.Go(func() {
			defer func() { <-turn }()
			u, err := core.Usage(x.Node, usageTimeout)
			if err != nil {
				x.Silent = err.Error()
				return
			}
			x.Usage = u
		})
	}
	all.Wait()
}
