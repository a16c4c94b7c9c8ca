package epoch

import (
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
)

// task is the command that the conductor is carrying out. Several orders can share it, and then get the same outcome.
type task struct {
	cmd    Command
	orders []order // none: the conductor acts by itself
	first  Time    // when the task began
	last   Time    // when it last got a further leave

	interrupted *ring.Document // has the stuck plan whose end the task has proposed
	filled      []ring.NodeID  // the full receivers of that plan
	notice      string         // for the operator, if the proposed plan is decided
}

// maxSharing limits the orders of a task. Further orders get CodeBusy.
const maxSharing = ring.MaxNodes

func (t *task) has(o *order) bool {
	return slices.ContainsFunc(t.orders, func(x order) bool { return x.same(o) })
}

// share adds an order that repeats changes of the task. Until the plan is proposed, it also adds leaves to leaves.
func (t *task) share(now Time, o order, d *ring.Document, proposed bool) bool {
	c := o.cmd
	if c.Kind != t.cmd.Kind || c.Base != t.cmd.Base || c.AcceptLoss != t.cmd.AcceptLoss || len(t.orders) >= maxSharing {
		return false
	}
	further := slices.DeleteFunc(slices.Clone(c.Changes), func(x ring.Change) bool { return includes(t.cmd.Changes, x) })
	if len(further) > 0 {
		if proposed || !gathers(t.cmd, d) || !gathers(c, d) {
			return false
		}
		t.cmd.Changes, t.last = slices.Concat(t.cmd.Changes, further), now
	}
	t.orders = append(t.orders, o)
	return true
}

// gathers reports whether a command may share its plan: it only lets members leave, and the operator has not previewed it.
func gathers(c Command, d *ring.Document) bool {
	other := func(x ring.Change) bool { return x.Kind != ring.Leave || d.Member(x.ID) == nil }
	return c.Kind == CommandChange && c.Base == 0 && !slices.ContainsFunc(c.Changes, other)
}

// gatheredAt returns when the task stops waiting for further leaves.
func (t *task) gatheredAt(l Limits) Time {
	return min(t.last+l.ReportEvery, t.first+l.ProposeTimeout/2)
}

// resumesAt reports whether d has ended the plan that the task has interrupted.
func (t *task) resumesAt(d *ring.Document) bool {
	return t.interrupted != nil && d.Epoch == t.interrupted.Epoch+1 && d.Stage == ring.Stable
}

// abortedBy returns the plan that d has aborted for the task, or nil.
func (t *task) abortedBy(d *ring.Document) *ring.PlanNote {
	if !t.resumesAt(d) || t.interrupted.Stage != ring.Copying {
		return nil
	}
	return t.interrupted.Plan
}

// abortNotice accompanies a plan that takes the place of a stuck plan.
const abortNotice = "This change aborts a plan that waits for a dead or full node. That plan's other joins, removals and replacements continue. " +
	"Its leaves and other changes are canceled."
