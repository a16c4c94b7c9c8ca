package epoch

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rondokv/rondo/cluster/ring"
)

// deadError refuses a plan that would wait for dead nodes. It travels as text.
type deadError struct {
	nodes   string  // their addresses and ids
	remedy  Command // takes them out, and would be accepted now; without changes if there is no such command
	partial bool    // the remedy lacks some of the refused changes
}

func (e *deadError) Error() string {
	text := "the plan would wait for " + e.nodes + ". Start the nodes that are down, and try again."
	if len(e.remedy.Changes) == 0 {
		return text
	}
	text += " If they are lost for good, take them out"
	if e.partial {
		text += " first"
	}
	if e.remedy.AcceptLoss {
		text += ", which loses the writes that only they have"
	}
	return text + ": " + commandLine(e.remedy)
}

// commandLine spells removals and replacements for a shell. It names nodes by id, because addresses are reused.
func commandLine(c Command) string {
	var ids, flags, loss string
	for _, x := range c.Changes {
		ids += fmt.Sprintf(" %016x", x.ID)
		flags += fmt.Sprintf(" --%v %016x", x.Kind, x.ID)
		if x.Kind == ring.Replace {
			flags += fmt.Sprintf("=%016x", x.Member.ID)
		}
	}
	if c.AcceptLoss {
		loss = " --accept-data-loss"
	}
	if slices.ContainsFunc(c.Changes, admits) {
		return "rondo admin ring plan" + flags + loss + " && rondo admin ring commit"
	}
	return "rondo admin node remove" + ids + loss
}

// refusal finds the remedy for a command whose plan would wait for dead nodes. Taking these out can involve further dead nodes.
func (p planner) refusal(c Command, dead []ring.NodeID) *deadError {
	remedy := Command{Kind: CommandChange, AcceptLoss: c.AcceptLoss}
	remedy.Changes = slices.DeleteFunc(slices.Clone(c.Changes), func(x ring.Change) bool { return !takesOut(x) })
	partial := len(remedy.Changes) < len(c.Changes)
	var all []ring.NodeID
	for len(dead) > 0 { // this ends, because a plan never waits for a node that it takes out
		all = append(all, dead...)
		for _, id := range dead {
			change := ring.Change{Kind: ring.Remove, ID: id}
			if i := indexOut(p.view.Replacements, id); i >= 0 && !admitted(remedy.Changes, p.view.Replacements[i].Member.ID) {
				change = p.view.Replacements[i]
			}
			remedy.Changes = append(remedy.Changes, change)
		}
		d, err := p.draft(remedy)
		if errors.Is(err, ring.ErrLoss) {
			remedy.AcceptLoss = true
			d, err = p.draft(remedy)
		}
		if err != nil {
			return &deadError{nodes: describe(p.doc, p.view, all)}
		}
		dead = p.blockers(d.Next)
	}
	return &deadError{nodes: describe(p.doc, p.view, all), remedy: remedy, partial: partial}
}

// describe lists members by address and id.
func describe(d *ring.Document, v View, ids []ring.NodeID) string {
	var names []string
	for _, id := range ids {
		x := d.Member(id)
		address := x.Client
		if v.Address != nil {
			address = v.Address(x)
		}
		names = append(names, fmt.Sprintf("%s (%016x)", address, id))
	}
	return strings.Join(names, ", ")
}
