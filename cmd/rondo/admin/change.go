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
	"github.com/rondokv/rondo/cluster/ring/epoch"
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

// refusalText says why an order was refused, and what to do next.
func refusalText(action string, r adminapi.ChangeReply) string {
	text := r.Code
	if r.Text != "" {
		text += ": " + r.Text
	}
	if next := nextStep(action, r.Code); next != "" {
		text += "\n" + next
	}
	return text
}

// nextStep is what to do after a refusal.
func nextStep(action, code string) string {
	switch code {
	case epoch.CodePlanned.String():
		return "One plan at a time: wait for it to finish (rondo admin ring status --watch) or, while it is copying, cancel it (rondo admin ring abort)"
	case epoch.CodeMoved.String():
		return "The staged plan is out of date: stage it again with rondo admin ring plan, then commit"
	case epoch.CodeBusy.String():
		return "Try again in a few seconds; rondo admin ring status shows the change in progress"
	case epoch.CodeLoss.String():
		return "If the dead nodes can come back, start them first. To continue anyway, and lose the data that only they hold: --accept-data-loss"
	case epoch.CodeUnknown.String(), epoch.CodeNobody.String():
		return "Look at rondo admin ring status before you repeat it. A majority of the voters must be alive (voters in ring status --json); if that is " +
			"gone for good: rondo admin ring recover"
	case epoch.CodeNothing.String():
		return "Stage a change with rondo admin ring plan first, on the same node (--addr): each node keeps its own staged plan"
	case epoch.CodeRefused.String():
		return afterRefusal(action)
	}
	return ""
}

// afterRefusal says what helps when an order does not fit the state of the ring.
func afterRefusal(action string) string {
	switch action {
	case "remove", "forget":
		return "rondo admin ring status shows which nodes are alive. Take a live node out with rondo admin node leave <node>"
	case "abort":
		return "There is nothing to abort, because no data is being copied. A plan cannot be aborted once reads use the new owners: rondo admin ring status --watch follows it"
	case "recover":
		return "Use recover only after a majority of the voters is permanently lost. Send it to a survivor (--addr), and list all live nodes in --survivors. " +
			"While a majority is alive, use rondo admin node replace, or remove"
	case "leave":
		return "rondo admin ring status shows the members. The last node is not drained but stopped"
	}
	return "rondo admin ring status shows the ring, and rondo admin node list shows the waiting nodes"
}

const leftText = "The node has left the cluster, and its process exits. Disable its service, and delete its data directory once the file LEFT is there.\n"

const follow = "\nFollow it with: rondo admin ring status --watch"

// shrinkText warns if fewer nodes remain than each key should have replicas. The ring may not show yet that leaver leaves.
func shrinkText(p *adminapi.Ring, leaver string) string {
	remain := 0
	for i := range p.Members {
		if m := &p.Members[i]; !m.Leaving && m.ID != leaver {
			remain++
		}
	}
	const advice = " Add a node with rondo server --join.\n"
	switch {
	case remain >= p.Configured:
		return ""
	case remain == 1:
		return fmt.Sprintf("Warning: only one node remains, so each key has one replica instead of %d.", p.Configured) + advice
	case remain == 2:
		return "Warning: only two nodes remain, so QUORUM fails while either is down." + advice
	}
	return fmt.Sprintf("Warning: only %d nodes remain, so each key has %d replicas instead of %d.", remain, remain, p.Configured) + advice
}

// doneText says what is under way after an order, and how to follow it.
func doneText(x adminapi.Change, r adminapi.ChangeReply) string {
	at := fmt.Sprintf("%s: epoch %d is decided: ", x.Action, r.Epoch)
	switch x.Action {
	case "abort":
		if r.Text != "" {
			return "abort: " + r.Text
		}
		return fmt.Sprintf("abort: canceled; the ring is at epoch %d. Data that was already copied is handed back and deleted", r.Epoch) + follow
	case "rebalance":
		if x.Auto {
			return "rebalance: until it restarts, this node makes plans by itself while it is the conductor"
		}
		return "rebalance: until it restarts, this node makes no plans by itself. To make that permanent, set rebalance: manual on all nodes"
	case "commit":
		return at + "the new owners copy their partitions" + follow
	case "leave":
		return at + "the node hands over its data, then its process exits" + follow
	case "remove":
		return at + "the dead node's partitions are copied from the remaining replicas" + follow
	case "replace":
		return at + "the old node's data is copied to the new node, or spread over the ring if the new node is already a member" + follow
	case "forget":
		return at + "the node is dropped, with the data it had not handed over" + follow
	case "recover":
		return at + "the ring continues with the survivors, under a new cluster id. " + recoveryRisks + " Lost nodes are refused if they come back: " +
			"empty their --dir and start them with --join" + follow
	}
	return at + "it is carried out" + follow
}
