package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/internal/admin/adminapi"
)

func newTier(p process) *cobra.Command {
	o, wide := &adminFlags{p: p}, false
	cmd := &cobra.Command{
		Use: "tier", Short: "Show the tiered storage of all nodes, or bring its data back", Args: knownCommand,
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
		rows += fmt.Sprintf("\n%s\t%s\t%s", n.Node, orDash(n.Name), n.State)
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
	return aligned(head+rows+"\n") + faults
}

// tierFault says what is wrong with a node's tier. It is empty if nothing is wrong.
func tierFault(n adminapi.NodeTier) string {
	node := "node " + cmp.Or(n.Name, n.Node)
	switch {
	case n.Refusal != "":
		return node + " refused the command: " + n.Refusal
	case n.State == adminapi.TierUnknown:
		return node + " does not answer. Start it if it is down, or upgrade it if it runs an older release"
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
	status, body, err := decode[adminapi.TierStatus](o.client().Post(ctx, path, adminapi.TierRequest{Node: cmp.Or(args...)}))
	if errors.Is(err, adminapi.ErrNoRoute) {
		err = fmt.Errorf("the node at --addr %s runs a release without tiered storage: ask an upgraded node", o.addr)
	}
	return status, body, err
}

func newTierResume(p process) *cobra.Command {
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
