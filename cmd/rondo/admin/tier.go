package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/cmd/rondo/help"
)

func newTier(p cli.Process) *cobra.Command {
	o, wide := &adminFlags{p: p}, false
	cmd := &cobra.Command{
		Use: "tier", Short: "Show the tiered storage of all nodes, or bring its data back", Args: help.KnownCommand,
		Long: `Show how many bytes each node keeps on its disk and in its tier, the hit rate of its
cache, and its requests to the tier. The counts are totals since the node's start.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			status, body, err := decode[adminapi.TierStatus](o.client().GetTier(cmd.Context()))
			if err != nil {
				return err
			}
			return o.print(body, tierText(status.Nodes, wide))
		},
	}
	cmd.Flags().BoolVar(&wide, "wide", false, "show all columns")
	cmd.AddCommand(newTierRecall(p), newTierResume(p))
	return o.bind(cmd, false, false)
}

const noTierText = "tiered storage is off: tier.location is not set\n"

func withoutTier(nodes []adminapi.NodeTier) bool {
	return !slices.ContainsFunc(nodes, func(n adminapi.NodeTier) bool { return n.State != adminapi.TierOff })
}

func tierText(nodes []adminapi.NodeTier, wide bool) string {
	if withoutTier(nodes) {
		return noTierText
	}
	head, rows, faults := "NODE\tNAME\tSTATE\tLOCAL\tLIMIT\tREMOTE\tCACHE HITS\tGETS\tPUTS\tFAILED", "", ""
	if wide {
		head += "\tLISTS\tDELETES\tREAD\tWRITTEN\tCACHE\tREMOTE TABLES"
	}
	for _, n := range slices.SortedStableFunc(slices.Values(nodes), func(a, b adminapi.NodeTier) int { return compareNames(a.Name, b.Name) }) {
		if fault := tierFault(n); fault != "" {
			faults += fault + "\n"
		}
		rows += fmt.Sprintf("\n%s\t%s\t%s", n.Node, cli.OrDash(n.Name), n.State)
		if n.State == adminapi.TierOff || n.State == adminapi.TierUnknown {
			rows += strings.Repeat("\t-", strings.Count(head, "\t")-2)
			continue
		}
		hits := "-"
		if reads := n.CacheHits + n.CacheMisses; reads > 0 {
			hits = fmt.Sprintf("%.1f%%", 100*float64(n.CacheHits)/float64(reads))
		}
		rows += fmt.Sprintf("\t%s\t%s\t%s\t%s\t%d\t%d\t%d", sizeText(n.LocalBytes), sizeText(n.LocalLimitBytes), sizeText(n.RemoteBytes), hits, n.Gets, n.Puts, n.Failures)
		if wide {
			rows += fmt.Sprintf("\t%d\t%d\t%s\t%s\t%s\t%d", n.Lists, n.Deletes, sizeText(n.ReadBytes), sizeText(n.WrittenBytes), sizeText(n.CacheBytes), n.RemoteTables)
		}
	}
	return cli.Aligned(head+rows+"\n") + faults
}

// tierFault says what is wrong with a node's tier. It is empty if nothing is wrong.
func tierFault(n adminapi.NodeTier) string {
	node := "node " + cmp.Or(n.Name, n.Node)
	switch {
	case n.Refusal != "":
		return node + " refused the command: " + n.Refusal
	case n.State == adminapi.TierUnknown:
		return node + " does not answer. Start it if it is down"
	case n.State == adminapi.TierUnreachable:
		return node + " cannot reach its tier, and keeps trying: " + n.Cause
	case n.State == adminapi.TierStuck:
		return node + " cannot move or delete tables, and keeps trying: " + n.Cause
	}
	return ""
}

// postTier sends a request for the node in args, or for all nodes if args is empty.
func (o *adminFlags) postTier(ctx context.Context, path string, args []string) (*adminapi.TierStatus, []byte, error) {
	if slices.Contains(args, "") { // as from an unset shell variable
		return nil, nil, errors.New("the node's name is empty: name a node, or leave the argument out for all nodes")
	}
	return decode[adminapi.TierStatus](o.client().Post(ctx, path, adminapi.TierRequest{Node: cmp.Or(args...)}))
}

func newTierResume(p cli.Process) *cobra.Command {
	o := &adminFlags{p: p}
	cmd := &cobra.Command{
		Use: "resume [node]", Short: "End a recall, so that cold data moves to the tier again", Args: cobra.MaximumNArgs(1),
		Long: "End a running or complete recall on all nodes, or on one node. Cold data then moves to\nthe tier again.",
		RunE: func(cmd *cobra.Command, args []string) error {
			status, body, err := o.postTier(cmd.Context(), adminapi.TierResumePath, args)
			if err != nil {
				return err
			}
			if slices.ContainsFunc(status.Nodes, func(n adminapi.NodeTier) bool { return n.Refusal != "" || n.State == adminapi.TierUnknown }) {
				err = errors.New("not all nodes have resumed tiering. Fix the cause, and run this command again")
			}
			return errors.Join(o.print(body, tierText(status.Nodes, false)), err)
		},
	}
	return o.bind(cmd, false, false)
}

func newTierRecall(p cli.Process) *cobra.Command {
	o := &adminFlags{p: p}
	cmd := &cobra.Command{
		Use: "recall [node]", Short: "Move all data from the tier back to the local disks", Args: cobra.MaximumNArgs(1),
		Long: `Move the data of all nodes, or of one node, from the tier to the local disk, and delete
it in the tier. The command shows the progress until the nodes no longer need the tier.
A node whose disk is too small refuses to begin.

The recall continues if you interrupt the command or restart a node. Run the command
again to follow it. rondo admin tier resume ends the recall.

Exit status: 0 when the nodes can start without a tier, otherwise 1.`,
		RunE: func(cmd *cobra.Command, args []string) error { return o.recall(cmd.Context(), args) },
	}
	return o.bind(cmd, false, false)
}

func (o *adminFlags) recall(ctx context.Context, args []string) error {
	status, body, err := o.postTier(ctx, adminapi.TierRecallPath, args)
	if err != nil {
		return err
	}
	if withoutTier(status.Nodes) {
		return o.print(body, noTierText)
	}
	watch, line := newRecallWatch(status.Nodes, len(args) == 0), cli.NewProgressLine(o.p.Out)
	defer line.End()
	for faults := 0; err == nil; {
		step := watch.observe(status.Nodes)
		if step.over {
			line.End()
			text, err := step.result()
			return errors.Join(o.print(body, text), err)
		}
		if !o.asJSON {
			if len(step.faults) > faults {
				line.Say(strings.Join(step.faults, "\n"))
			}
			line.Show("recalling", step.progress())
			faults = len(step.faults)
		}
		if err = pause(ctx); err == nil {
			status, body, err = decode[adminapi.TierStatus](o.client().GetTier(ctx))
		}
	}
	return fmt.Errorf("the recall continues on the nodes; run this command again to follow it: %w", err)
}

// recallPatience is for how many queries in a row only faulty nodes may be left. A short outage or a restart does not end the command.
const recallPatience = 20

// recallWatch follows a recall from one query to the next.
type recallWatch struct {
	all      bool              // the recall concerns all members, even those that join later
	refusals map[string]string // for the id of each node that was asked; usually empty
	left     map[string]int64  // the last known remote bytes, by id
	most     int64             // the largest sum of left
	stalled  int               // see recallPatience
}

// recallStep is the state of a recall at one query.
type recallStep struct {
	nodes, done int
	left, total int64 // bytes
	faults      []string
	over        bool // there is no point in waiting longer
}

func newRecallWatch(asked []adminapi.NodeTier, all bool) *recallWatch {
	w := &recallWatch{all: all, refusals: map[string]string{}, left: map[string]int64{}}
	for _, n := range asked {
		w.refusals[n.Node] = n.Refusal
	}
	return w
}

func (w *recallWatch) observe(nodes []adminapi.NodeTier) (s recallStep) {
	working, mayRecover := false, false
	for _, n := range nodes {
		refusal, asked := w.refusals[n.Node]
		if !asked && !w.all {
			continue
		}
		if n.State != adminapi.TierUnknown {
			w.left[n.Node] = n.RemoteBytes
		}
		s.nodes, s.left = s.nodes+1, s.left+w.left[n.Node]
		switch {
		case n.State == adminapi.TierOff, n.State == adminapi.TierReleased:
			s.done++
		case n.State == adminapi.TierRecalling:
			working = true
		case n.Recalling, n.State == adminapi.TierUnknown:
			s.faults, mayRecover = append(s.faults, tierFault(n)), true
		case refusal != "":
			n.Refusal = refusal
			s.faults = append(s.faults, tierFault(n))
		default:
			s.faults = append(s.faults, "node "+cmp.Or(n.Name, n.Node)+" is not recalling: it missed the command, or tiering was resumed")
		}
	}
	if s.nodes == 0 {
		s.faults = []string{"the node is no longer a member"}
	}
	slices.Sort(s.faults)
	w.most, w.stalled = max(w.most, s.left), w.stalled+1
	if working {
		w.stalled = 0
	}
	s.total, s.over = w.most, !working && (!mayRecover || w.stalled >= recallPatience)
	return s
}

func (s recallStep) progress() string {
	return fmt.Sprintf("%s, %s left, %d of %d nodes done", cli.Percent(s.total-s.left, s.total), sizeText(s.left), s.done, s.nodes)
}

// result returns the last message of the command. REQUIRES: s.over.
func (s recallStep) result() (string, error) {
	if len(s.faults) > 0 {
		return "", fmt.Errorf("the recall is not complete: %d of %d nodes are done.\n%s\nKeep the tier. Fix the cause and run this command again, "+
			"or end the recall with rondo admin tier resume", s.done, s.nodes, strings.Join(s.faults, "\n"))
	}
	return fmt.Sprintf("All data of %s is local.\nRemove tier.location and tier.local-bytes on the recalled nodes before their next start, or use the tier again with rondo admin tier resume\n",
		english.Plural(s.nodes, "node", "nodes")), nil
}
