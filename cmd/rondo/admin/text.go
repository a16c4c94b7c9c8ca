package admin

import (
	"fmt"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster/ring/epoch"
)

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
