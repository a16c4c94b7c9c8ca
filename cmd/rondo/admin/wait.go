package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/conf"
)

// settledPolls is how many queries in a row must find the ring settled. One is too few: a node that was just told to stop still answers,
// and a member can store a hint between its answer and the moment at which it sees a node again.
const settledPolls = 4

func newRingWait(p cli.Process) *cobra.Command {
	o, healthy, timeout := &adminFlags{p: p}, false, 10*time.Minute
	cmd := &cobra.Command{
		Use: "wait --healthy", Short: "Wait until the ring is healthy, so that the next node can be restarted", Args: cobra.NoArgs,
		Long: `Wait until all members serve and reach each other, the writes that a node missed
have been delivered, and no change of the ring is under way. Run it after each step
of a rolling restart. It keeps trying while the node at --addr is down.

Exit status: 0 when the ring is healthy, 1 after --timeout or an error.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case !healthy:
				return errors.New("say what to wait for: --healthy")
			case timeout < 0:
				return fmt.Errorf("--timeout %v: expected a duration such as 5m, or 0 for no limit", timeout)
			}
			return o.waitHealthy(cmd.Context(), timeout)
		},
	}
	o.bindNode(cmd)
	cmd.Flags().BoolVar(&healthy, "healthy", false, "wait until the ring is healthy and at rest")
	conf.DurationVar(cmd.Flags(), &timeout, "timeout", timeout, "give up after this time; 0: never")
	cmd.Flags().BoolVar(&o.asJSON, "json", false, "print the node's last JSON reply, and no progress")
	return cmd
}

func (o *adminFlags) waitHealthy(ctx context.Context, timeout time.Duration) error {
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	reason, shown := "the node at --addr "+o.addr+" has not answered", ""
	for settled, wrong := 0, false; ; {
		p, body, err := o.ring(ctx)
		switch {
		case ctx.Err() != nil: // the reason before says more than this error
		case errors.As(err, new(*adminapi.SetupError)):
			if wrong { // a node that is stopping can give one wrong answer
				return err
			}
			settled, wrong, reason = 0, true, err.Error()
		case err == nil && p.Health.Settled():
			if settled++; settled == settledPolls {
				return o.print(body, o.healthText(p.Health)+closingText(p.Health))
			}
			wrong, reason = false, "the ring has only just become healthy"
		default:
			settled, wrong = 0, false
			line := "the node at " + o.addr + " does not answer"
			if err != nil {
				reason = err.Error()
			} else {
				line = unsettledText(p.Health)
				reason = strings.TrimSpace(o.healthText(p.Health))
			}
			// The numbers of partitions change at every query, and are no news.
			if news := regexp.MustCompile(`\d+ partitions? ha(s|ve)`).ReplaceAllString(line, ""); news != shown {
				shown = news
				if err := o.print(nil, "waiting: "+line+"\n"); err != nil {
					return err
				}
			}
		}
		if err := pause(ctx); errors.Is(err, context.DeadlineExceeded) {
			return fmt.Errorf("gave up after %v: %s", timeout, reason)
		} else if err != nil {
			return fmt.Errorf("interrupted: %s", reason)
		}
	}
}

// unsettledText says why a ring that is not settled needs more time. The verdict of a healthy ring would not say that.
func unsettledText(h adminapi.Health) string {
	cause := string(h.Verdict)
	if h.Verdict == adminapi.Healthy {
		cause = "the ring is still changing"
	}
	return cause + ": " + strings.Join(h.Reasons, " ")
}

// closingText ends the report of a settled ring. It is empty if the report only says that all nodes are up.
func closingText(h adminapi.Health) string {
	if len(h.Reasons) <= 1 {
		return ""
	}
	return "The wait is over, and you can go on. The notes above do not affect the ring's health.\n"
}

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
// that have restarted since.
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
