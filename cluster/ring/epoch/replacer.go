package epoch

import (
	"cmp"
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
)

// replacer begins the replacements that waiting nodes ask for. It never accepts a loss of data.
type replacer struct {
	wanted  []ring.Change
	since   Time // since when the wanted changes and the dead members have been the same
	dead    []ring.NodeID
	retry   Time   // the earliest next attempt
	refusal string // the last one that was logged
}

// look chooses one replacement for each dead member that has any. The choice does not depend on the order of gossip.
func (r *replacer) look(now Time, p planner) {
	var wanted []ring.Change
	var dead []ring.NodeID
	for i := range p.doc.Members {
		x := &p.doc.Members[i]
		if p.alive(x.ID) {
			continue
		}
		dead = append(dead, x.ID)
		offers := slices.DeleteFunc(slices.Clone(p.view.Replacements), func(c ring.Change) bool {
			return c.ID != x.ID || p.doc.Member(c.Member.ID) != nil || !presentable(&c.Member)
		})
		rejoins := p.doc.Plan != nil && admitted(p.doc.Plan.Changes, x.ID)
		if len(offers) > 0 && (!x.Leaving || rejoins) {
			wanted = append(wanted, slices.MinFunc(offers, func(a, b ring.Change) int { return cmp.Compare(a.Member.ID, b.Member.ID) }))
		}
	}
	if !sameChanges(wanted, r.wanted) || !slices.Equal(dead, r.dead) {
		r.since = now
	}
	r.wanted, r.dead = wanted, dead
}

// task returns the replacements that can begin now, or nil. It interrupts a stuck plan only after StableFor, since the node that the plan
// waits for may be restarting.
func (r *replacer) task(now Time, p planner, l Limits, log func(Event)) *task {
	if len(r.wanted) == 0 || now < r.retry {
		return nil
	}
	r.retry = now + l.ReportEvery
	if p.doc.Stage != ring.Stable && (now < r.since+l.StableFor || !p.interrupts(r.wanted)) {
		return nil
	}
	c := Command{Kind: CommandChange, Changes: r.wanted, Base: p.doc.Epoch, By: byAuto}
	_, err := p.plan(c)
	if err == nil {
		r.refusal = ""
		return &task{cmd: c, first: now}
	}
	if text := "a lost member cannot be replaced yet: " + err.Error(); text != r.refusal {
		r.refusal = text
		log(Event{Kind: EventRefused, Epoch: p.doc.Epoch, Stage: p.doc.Stage, Text: text})
	}
	return nil
}
