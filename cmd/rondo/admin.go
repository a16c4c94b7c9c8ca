package main

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cmd/internal/adminapi"
	"github.com/rondokv/rondo/cmd/internal/node"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/engine"
)

func newAdmin(p process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "admin",
		Short: "Inspect, change, repair and back up a running cluster",
		Args:  knownCommand,
		RunE:  helpAndFail,
	}
	nodes := &cobra.Command{Use: "node", Short: "List, drain, remove and replace nodes", Args: knownCommand, RunE: helpAndFail}
	nodes.AddCommand(newShow(&adminFlags{p: p}, "list", "List all nodes: state, addresses, epoch, load", "/admin/nodes", nodesText), newNodeID(p))
	ring := &cobra.Command{Use: "ring", Short: "Show the placement of data, and plan changes to it", Args: knownCommand, RunE: helpAndFail}
	ring.AddCommand(newRingStatus(p))
	ring.AddCommand(ringChanges(p)...)
	nodes.AddCommand(nodeChanges(p)...)
	cmd.AddCommand(nodes, ring, newRepair(p), newScrub(p), newBackup(p), newAdvise(p))
	return cmd
}

// newRingStatus makes the command that shows the ring, or follows it with --watch.
func newRingStatus(p process) *cobra.Command {
	o := &adminFlags{p: p}
	cmd := newShow(o, "status", "Show the health of the ring, each node's share and the progress of changes", "/admin/ring", ringText)
	show := cmd.RunE
	cmd.Flags().BoolVar(&o.watch, "watch", false, "follow a change of the ring until it is done")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if o.watch {
			return o.watchRing(cmd.Context(), 0, "", false)
		}
		return show(cmd, args)
	}
	return cmd
}

// newShow makes a command that shows a page of a node's admin HTTP.
func newShow[T any](o *adminFlags, use, short, path string, text func(*T) string) *cobra.Command {
	cmd := &cobra.Command{
		Use: use, Short: short, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			page, body, err := decode[T](o.client().Get(cmd.Context(), path))
			if err != nil {
				return err
			}
			return o.print(body, text(page))
		},
	}
	o.bindNode(cmd)
	cmd.Flags().BoolVar(&o.asJSON, "json", false, "print the node's JSON reply")
	return cmd
}

func nodesText(p *adminapi.NodeList) string {
	table := "NODE\tSTATE\tDOUBT\tINCARNATION\tHEARD\tEPOCH\tCLIENTS\tFORWARD\tPEER\tGOSSIP\tRACK\tDC\tWEIGHT\tVNODES\tSLOTS\tLOAD\tLINK\n"
	for _, n := range p.Nodes {
		heard := "never"
		switch {
		case n.Self:
			heard = "itself"
		case n.HeardAgo >= 0:
			heard = (time.Duration(n.HeardAgo) * time.Millisecond).Round(100 * time.Millisecond).String()
		}
		state := n.State
		if !n.Member {
			state += ", no member"
		}
		table += fmt.Sprintf("%v\t%v\t%v\t%v\t%v\t%v\t%v\t%v\t%v\t%v\t%v\t%v\t%v\t%v\t%v\t%.1f%%\t%v\n",
			n.ID, state, n.Doubt, n.Incarnation, heard, n.Epoch, orDash(n.Client), orDash(n.Forward), orDash(n.Peer), orDash(n.Gossip),
			orDash(n.Rack), orDash(n.DC), n.Weight, n.Vnodes, n.Slots, 100*n.Load, orDash(n.Link))
	}
	return aligned(table) + fmt.Sprintf("as seen by %s; cluster %s, epoch %d\n", p.Self, p.State, p.Epoch)
}

func orDash(text string) string { return cmp.Or(text, "-") }

func ringText(p *adminapi.Ring) string {
	if len(p.Members) == 0 {
		return fmt.Sprintf("not a cluster: this node is %s\n", p.State)
	}
	alive := 0
	for _, m := range p.Members {
		alive += b2i(m.Alive)
	}
	text := fmt.Sprintf("cluster %s (%s), epoch %d, ring %s\n%d nodes, %d alive · %d copies of each key (%d configured)\n"+
		"%d partitions of %d slots: %d with all copies, %d with a majority of them, %d with fewer, %d with none\n",
		p.Name, p.Cluster, p.Epoch, p.Hash, len(p.Members), alive, p.Replicas, p.Configured, p.Partitions, p.Slots, p.Whole, p.Quorum-p.Whole, p.Minority, p.Dead)
	if p.Copies != nil {
		text += copiesText(p.Copies) + "\n"
	}
	for _, r := range p.Relaxed {
		text += "placement rule not met: " + r + "\n"
	}
	table := "NODE\tCLIENTS\tALIVE\tRACK\tDC\tWEIGHT\tVNODES\tSHARE\tFIRST\tPRIMARY SLOTS\tMOVES\n"
	for _, m := range p.Members {
		here := "yes"
		if !m.Alive {
			here = "NO"
		}
		table += fmt.Sprintf("%s\t%s\t%s\t%s\t%s\t%d\t%d\t%.1f%%\t%d\t%d\t%s\n", m.ID, m.Client, here, orDash(m.Rack), orDash(m.DC), m.Weight, m.Vnodes, 100*m.Share, m.Firsts, m.Primary, movesText(&m))
	}
	return text + plannedText(*p) + aligned(table)
}

// plannedText shows the changes under way, and the nodes that wait.
func plannedText(p adminapi.Ring) string {
	var b strings.Builder
	if p.Stage != "stable" {
		fmt.Fprintf(&b, "a plan by %s is %s: %s\n", orDash(p.PlanBy), p.Stage, totalMoves(p).line(p, movesTotal{}, time.Second))
	} else if p.Wait != "" {
		fmt.Fprintf(&b, "%s\n", p.Wait)
	} else if !p.Cleared {
		fmt.Fprintf(&b, "%s\n", clearingText(p))
	}
	if len(p.Waiting) > 0 {
		fmt.Fprintf(&b, "%s\n", waitingText(p))
	}
	return b.String()
}

// movesText shows a member's progress in copying and clearing.
func movesText(m *adminapi.Member) string {
	text := "-"
	if all := m.PartitionsDone + m.PartitionsLeft; all > 0 {
		text = fmt.Sprintf("%d/%d, %s", m.PartitionsDone, all, megabytes(m.BytesDone))
	}
	if m.Leaving {
		text += ", leaving"
	}
	return text
}

// newNodeID makes the command that shows the id of a data directory. A certificate has to name that id before the node first
// runs.
func newNodeID(p process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "id",
		Short: "Print the node id of --dir, making the directory if it is new",
		Long: `Print the node id of --dir, as a certificate for links between nodes has to name it:
rondo://node/<id>. A directory that does not exist is made, so give the settings
that the node will run with. The node must not be running.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			l, err := conf.Load(cmd.Flags(), "", p.env)
			if err != nil {
				return err
			}
			s, err := engine.Open(l.Dir, engine.Options{Secret: node.InitialSecret(l.Config)})
			if err != nil {
				return err
			}
			id, _, _ := s.Identity()
			if err := s.Close(); err != nil {
				return err
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), member.HexID(id))
			return err
		},
	}
	bindSettings(cmd)
	return cmd
}

func b2i(b bool) int {
	if b {
		return 1
	}
	return 0
}
