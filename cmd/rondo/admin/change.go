package admin

import (
	"context"
	"errors"
	"fmt"
	"os/user"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/conf"
)

// change posts a change and shows the result.
func (o *adminFlags) change(ctx context.Context, x adminapi.Change) error {
	x.AcceptLoss = o.loss
	x.By = whoAmI()
	source := &ringSource{node: o.client()}
	if o.watch {
		// A node without data leaves at once, so learn the other members first. The post reports a node that is down.
		_, _, _ = source.read(ctx)
	}
	reply, body, err := decode[adminapi.ChangeReply](o.client().Post(ctx, "/admin/order", x))
	if err != nil {
		return err
	}
	if !reply.OK {
		return errors.Join(o.print(body, ""), errors.New(o.client().Suggest(refusalText(x.Action, *reply))))
	}
	text := doneText(x, *reply) + "\n"
	if x.Action == "leave" && !o.asJSON {
		text += o.shrinkWarning(ctx, reply.Node)
	}
	if o.watch {
		text = strings.Replace(text, follow, "", 1)
	}
	if x.Action == "plan" {
		text = planText(x, reply)
	}
	if reply.Text != "" {
		text = reply.Text + "\n" + text
	}
	if err := o.print(body, o.client().Suggest(text)); err != nil || !o.watch {
		return err
	}
	if err := o.watchRing(ctx, source, goalOf(x.Action, reply, source.last)); err != nil || x.Action != "leave" {
		return err
	}
	return o.print(nil, leftText)
}

// shrinkWarning returns shrinkText of the present ring. The change has been made, so a failed query is no error.
func (o *adminFlags) shrinkWarning(ctx context.Context, leaver string) string {
	p, _, err := decode[adminapi.Ring](o.client().Get(ctx, "/admin/ring"))
	if err != nil {
		return ""
	}
	return shrinkText(p, leaver)
}

func whoAmI() string {
	u, err := user.Current()
	if err != nil {
		return "operator"
	}
	return u.Username
}

func newRingPlan(p cli.Process) *cobra.Command {
	o := &adminFlags{p: p}
	var x adminapi.Change
	var replace, weights, dcs, racks []string
	var replicas, peers string
	cmd := &cobra.Command{
		Use: "plan", Short: "Preview changes to the ring, and stage them for commit", Args: cobra.NoArgs,
		Long: `Show what changes of the ring would move, and stage them at the node that was asked,
for rondo admin ring commit. Without flags all nodes that wait to be admitted join.
To name a node, give its name, its id or one of its addresses.`,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			x.Action = "plan"
			for _, r := range replace {
				old, with, ok := strings.Cut(r, "=")
				if !ok {
					return fmt.Errorf("--replace %s: expected old=new", r)
				}
				x.Replace = append(x.Replace, adminapi.Replacement{Old: old, New: with})
			}
			for _, w := range weights {
				at := strings.LastIndexByte(w, '=')
				n, err := strconv.ParseUint(w[at+1:], 10, 32)
				if at < 0 || err != nil {
					return fmt.Errorf("--weight %s: expected node=number", w)
				}
				x.Weights = append(x.Weights, adminapi.Weight{Node: w[:at], Weight: uint32(n)})
			}
			if x.DCs, err = parseLabels(dcs); err != nil {
				return fmt.Errorf("--dc %w", err)
			}
			if x.Racks, err = parseLabels(racks); err != nil {
				return fmt.Errorf("--rack %w", err)
			}
			if replicas != "" {
				if x.Replicas, x.PerDC, err = parseReplicas(replicas); err != nil {
					return fmt.Errorf("--replicas %w", err)
				}
			}
			if cmd.Flags().Changed("peers") {
				limit, err := conf.ParsePeers(peers)
				if err != nil {
					return fmt.Errorf("--peers %w", err)
				}
				x.Peers = &limit
			}
			return o.change(cmd.Context(), x)
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&x.Join, "join", nil, "nodes that wait to be admitted, or all")
	f.StringSliceVar(&x.Leave, "leave", nil, "members that hand over their data and leave")
	f.StringSliceVar(&x.Remove, "remove", nil, "dead members")
	f.StringSliceVar(&replace, "replace", nil, "old=new: a waiting node takes over the partitions of a member")
	f.StringSliceVar(&weights, "weight", nil, "node=weight: change a member's share of the data")
	f.StringSliceVar(&dcs, "dc", nil, "node=name, or all=name: name or rename the datacenter of members")
	f.StringSliceVar(&racks, "rack", nil, "node=name: change a member's rack")
	f.StringVar(&replicas, "replicas", "", "new number of replicas, in total or by datacenter: eu=3,us=3")
	f.StringVar(&peers, "peers", "", "with how many other nodes a node shares data: a number, or all")
	f.StringVar(&x.Fallbacks, "fallbacks", "", "which nodes may keep a partition's hints: all, or nearest for large clusters")
	return o.bind(cmd, true, false)
}

// newChange makes a command that posts one change.
func newChange(p cli.Process, use, short, long string, args cobra.PositionalArgs, loss bool, make func(args []string) adminapi.Change) *cobra.Command {
	o := &adminFlags{p: p}
	cmd := &cobra.Command{
		Use: use, Short: short, Long: long, Args: args,
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.change(cmd.Context(), make(args))
		},
	}
	return o.bind(cmd, loss, true)
}

func ringChanges(p cli.Process) []*cobra.Command {
	simple := func(action string) func([]string) adminapi.Change {
		return func([]string) adminapi.Change { return adminapi.Change{Action: action} }
	}
	auto := newChange(p, "rebalance auto|manual", "Turn automatic rebalancing on or off on one node, until it restarts", "",
		cobra.MatchAll(cobra.ExactArgs(1), cobra.OnlyValidArgs), false,
		func(args []string) adminapi.Change {
			return adminapi.Change{Action: "rebalance", Auto: args[0] == "auto"}
		})
	auto.ValidArgs = []string{"auto", "manual"}
	return []*cobra.Command{
		newRingPlan(p),
		newChange(p, "commit", "Apply the staged plan", "", cobra.NoArgs, false, simple("commit")),
		newChange(p, "abort", "Cancel the plan that is copying data, or discard the staged plan", "", cobra.NoArgs, false, simple("abort")),
		auto,
		newRecover(p),
	}
}

func nodeChanges(p cli.Process) []*cobra.Command {
	return []*cobra.Command{
		newChange(p, "leave [node]", "Hand over a node's data and take the node out of the ring", "Hand over a node's data and take the node out of the ring. The default is the node at --addr. With --watch\n"+
			"the command returns when the node has left, so it can drain the node in a preStop hook.", cobra.MaximumNArgs(1), true,
			func(args []string) adminapi.Change { return adminapi.Change{Action: "leave", Leave: args} }),
		newChange(p, "remove <node>...", "Remove dead nodes: their data is copied from the remaining replicas", "", cobra.MinimumNArgs(1), true,
			func(args []string) adminapi.Change { return adminapi.Change{Action: "remove", Remove: args} }),
		newChange(p, "replace <old> <new>", "Replace a member with a node that waits to be admitted", "", cobra.ExactArgs(2), true,
			func(args []string) adminapi.Change {
				return adminapi.Change{Action: "replace", Replace: []adminapi.Replacement{{Old: args[0], New: args[1]}}}
			}),
		newChange(p, "forget <node>", "Drop a node that died while leaving, and lose the data it had not handed over", "", cobra.ExactArgs(1), true,
			func(args []string) adminapi.Change { return adminapi.Change{Action: "forget", Remove: args} }),
	}
}

// recoveryRisks says which guarantees end with a recovery.
const recoveryRisks = "A ring that is recovered without a majority may show a part of a transaction, and may have lost LINEAR writes."

// newRecover makes the command that begins a new lineage after a majority of the voters is lost for good.
func newRecover(p cli.Process) *cobra.Command {
	o := &adminFlags{p: p}
	var survivors []string
	sure := false
	cmd := &cobra.Command{
		Use: "recover", Short: "Continue with the surviving nodes after a majority of the voters is permanently lost", Args: cobra.NoArgs,
		Long: `Continue with the surviving nodes after a majority of the voters is permanently lost.
The ring gets a new cluster id, so lost nodes that come back are refused. Empty their
directories and let them join as new nodes. Writes that only the lost nodes
acknowledged are lost, even at LINEAR. A ring that is recovered without a majority
may show a part of a transaction.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !sure {
				return errors.New("this cannot be undone. The lost nodes must not come back with their data, and data that only they hold is " +
					"lost. " + recoveryRisks + " To go on: --yes")
			}
			return o.change(cmd.Context(), adminapi.Change{Action: "recover", Survivors: survivors})
		},
	}
	cmd.Flags().StringSliceVar(&survivors, "survivors", nil, "members that remain (default all that the node at --addr sees alive)")
	cmd.Flags().BoolVar(&sure, "yes", false, "confirm the recovery")
	return o.bind(cmd, false, true)
}

// parseLabels parses pairs of the form node=name.
func parseLabels(pairs []string) (labels []adminapi.Label, err error) {
	for _, pair := range pairs {
		node, name, ok := strings.Cut(pair, "=")
		if !ok {
			return nil, fmt.Errorf("%s: expected node=name, or all=name", pair)
		}
		labels = append(labels, adminapi.Label{Node: node, Name: name})
	}
	return labels, nil
}

// parseReplicas parses a number, or numbers by datacenter: eu=3,us=2.
func parseReplicas(text string) (n int, byDC map[string]int, err error) {
	if n, err = strconv.Atoi(text); err == nil {
		return n, nil, nil
	}
	byDC, ok := conf.ParseCopies(text)
	if !ok || byDC == nil {
		return 0, nil, fmt.Errorf("%q: expected a number, or numbers by datacenter such as eu=3,us=3", text)
	}
	return 0, byDC, nil
}
