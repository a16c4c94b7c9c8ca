package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/cmd/rondo/help"
)

// New returns the command rondo admin. nodeID is rondo admin node id, which opens a store and asks no node.
func New(p cli.Process, nodeID *cobra.Command) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "admin",
		Short: "Inspect, change, repair and back up a running cluster",
		Args:  help.KnownCommand,
		RunE:  help.PrintAndFail,
	}
	nodes := &cobra.Command{Use: "node", Short: "List, drain, remove and replace nodes", Args: help.KnownCommand, RunE: help.PrintAndFail}
	nodes.AddCommand(newNodeList(p), nodeID)
	ring := &cobra.Command{Use: "ring", Short: "Show the placement of data, and plan changes to it", Args: help.KnownCommand, RunE: help.PrintAndFail}
	ring.AddCommand(newRingStatus(p), newRingWait(p))
	ring.AddCommand(ringChanges(p)...)
	ring.AddCommand(newFinishUpgrade(p))
	nodes.AddCommand(nodeChanges(p)...)
	cmd.AddCommand(nodes, ring, newTop(p), newUsage(p), newRepair(p), newScrub(p), newAudit(p), newTier(p), newBackup(p), newAdminRestore(p), newAdvise(p))
	help.GroupCommands(cmd, "Inspect and change the cluster", "node", "ring", "top", "usage", "advise", "tier")
	help.GroupCommands(cmd, "Check and repair data", "repair", "audit", "scrub")
	help.GroupCommands(cmd, "Backups", "backup", "restore")
	help.SuggestOnly(cmd, "node list", "node id", "ring status", "ring wait", "top", "usage", "advise", "repair", "audit", "scrub", "backup")
	ring.SuggestFor = []string{"cluster"}
	return cmd
}

// bindShow adds the flags of a command that shows a table.
func (o *adminFlags) bindShow(cmd *cobra.Command, wide *bool) {
	o.bindNode(cmd)
	cmd.Flags().BoolVar(&o.asJSON, "json", false, "print the node's JSON reply")
	cmd.Flags().BoolVar(wide, "wide", false, "show all columns")
}

func newNodeList(p cli.Process) *cobra.Command {
	o, wide := &adminFlags{p: p}, false
	cmd := &cobra.Command{
		Use: "list", Short: "List all nodes: name, state, address, version, load", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			list, body, err := decode[adminapi.NodeList](o.client().Get(cmd.Context(), "/admin/nodes"))
			if err != nil {
				return err
			}
			return o.print(body, nodesText(list, wide))
		},
	}
	o.bindShow(cmd, &wide)
	return cmd
}

// nodeNames returns the names of the nodes by their ids. Names only label a result, so after an error the map is empty.
func (o *adminFlags) nodeNames(ctx context.Context) map[string]string {
	names := map[string]string{}
	list, _, err := decode[adminapi.NodeList](o.client().Get(ctx, "/admin/nodes"))
	if err != nil {
		return names
	}
	for _, n := range list.Nodes {
		names[n.ID] = n.Name
	}
	return names
}

func nodesText(p *adminapi.NodeList, wide bool) string {
	table, self := "NODE\tNAME\tCLIENTS\tSTATE\tVERSION\tHEARD\tLOAD", p.Self
	if wide {
		table += "\tLINK\tFORWARD\tADMIN\tPEER\tGOSSIP\tRACK\tDC\tWEIGHT\tVNODES\tSLOTS\tEPOCH\tINCARNATION"
	}
	for _, n := range slices.SortedStableFunc(slices.Values(p.Nodes), func(a, b adminapi.Node) int { return compareNames(a.Name, b.Name) }) {
		heard := "never"
		switch {
		case n.Self:
			heard, self = "itself", cmp.Or(n.Name, n.ID)
		case n.HeardAgo >= 0:
			heard = (time.Duration(n.HeardAgo) * time.Millisecond).Round(100*time.Millisecond).String() + " ago"
		}
		state, load := n.State, "-"
		if state == gossip.Alive.String() || state == gossip.Suspect.String() {
			load = fmt.Sprintf("%.1f%%", 100*n.Load)
		}
		if n.Doubt != gossip.NoDoubt.String() {
			state += " (" + n.Doubt + ")"
		}
		if !n.Member {
			state += ", no member"
		}
		table += fmt.Sprintf("\n%s\t%s\t%s\t%s\t%s\t%s\t%s", n.ID, cli.OrDash(n.Name), cli.OrDash(n.Client), state, versionText(n.Version, wide), heard, load)
		if wide {
			table += fmt.Sprintf("\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%d\t%d\t%d\t%d\t%d", cli.OrDash(n.Link), cli.OrDash(n.Forward), cli.OrDash(n.Admin), cli.OrDash(n.Peer),
				cli.OrDash(n.Gossip), cli.OrDash(n.Rack), cli.OrDash(n.DC), n.Weight, n.Vnodes, n.Slots, n.Epoch, n.Incarnation)
		}
	}
	return cli.Aligned(table+"\n") + fmt.Sprintf("as seen by %s; cluster %s, epoch %d\n", self, p.State, p.Epoch)
}

func b2i(b bool) int {
	if b {
		return 1
	}
	return 0
}
