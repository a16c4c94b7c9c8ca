package main

import (
	"fmt"
	"maps"
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/internal/admin/adminapi"
)

// ringGoal is the state that a watch waits for. The zero value waits for a ring at rest.
type ringGoal struct {
	from   uint64 // the epoch that has begun the change
	node   string // the member that the change takes out, if any
	leaves bool   // the watch ends with that member's departure, before the other nodes have cleared their rows
	before string // the placementOf the ring before a commit; else empty
	copied bool   // the ring was seen moving data

	stages map[ring.Epoch]ring.Stage // that members have reported
}

// goalOf returns the goal of an accepted change. before is the ring before the change, or nil.
func goalOf(action string, reply *adminapi.ChangeReply, before *adminapi.Ring) ringGoal {
	g := ringGoal{from: reply.Epoch, node: reply.Node, leaves: action == "leave"}
	if action == "commit" && before != nil && before.Epoch < g.from {
		g.before = placementOf(before)
	}
	return g
}

func (g *ringGoal) observe(p *adminapi.Ring) {
	g.copied = g.copied || p.Epoch >= g.from && p.Moves > 0
	if g.stages == nil {
		g.stages = map[ring.Epoch]ring.Stage{}
	}
	maps.Copy(g.stages, p.Stages)
}

// afterCopying returns the stage that has followed the plan's copying: Reading, or Stable after an abort. It is not known from members
// that run release 0.5 or have restarted since.
func (g *ringGoal) afterCopying() (stage ring.Stage, known bool) {
	first := ring.Epoch(g.from)
	for epoch := first; ; epoch++ {
		stage, known = g.stages[epoch]
		if !known || stage != ring.Copying {
			return stage, known && epoch > first
		}
	}
}

func (g *ringGoal) planEnded(p *adminapi.Ring) bool {
	return p.Stage == ring.Stable.String() && p.Epoch >= g.from
}

// survivesAbort reports whether the change is a removal or replacement, which continues in the plan that takes the place of a stuck plan.
func (g *ringGoal) survivesAbort() bool { return g.node != "" && !g.leaves }

// aborted reports whether the plan has ended without its effect. If the stages do not show that, it judges by the placement.
func (g *ringGoal) aborted(p *adminapi.Ring) bool {
	stage, known := g.afterCopying()
	if known && stage == ring.Stable && !g.survivesAbort() {
		return true
	}
	stays := slices.ContainsFunc(p.Members, func(m adminapi.Member) bool { return m.ID == g.node && !m.Leaving })
	return g.planEnded(p) && (stays || !known && g.copied && placementOf(p) == g.before)
}

func (g *ringGoal) reached(p *adminapi.Ring) bool {
	switch {
	case p.State == adminapi.StateStandalone:
		return g.from == 0
	case !g.planEnded(p) || hasMember(p, g.node): // a node stays a member until it has handed over everything
		return false
	}
	return g.leaves || p.Cleared && (g.from > 0 || !p.Auto || len(p.Waiting) == 0)
}

func hasMember(p *adminapi.Ring, id string) bool {
	return slices.ContainsFunc(p.Members, func(m adminapi.Member) bool { return m.ID == id })
}

// placementOf returns a text that differs after any finished plan that has moved data.
func placementOf(p *adminapi.Ring) string {
	text := fmt.Appendln(nil, p.Configured, p.PerDC, p.Peers)
	for _, m := range p.Members {
		if !m.Leaving {
			text = fmt.Appendln(text, m.ID, m.Weight, m.DC, m.Rack, m.Vnodes, m.Firsts)
		}
	}
	return string(text)
}
