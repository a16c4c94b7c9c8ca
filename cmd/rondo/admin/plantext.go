package admin

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cmd/rondo/cli"
)

// planText is the preview of a plan.
func planText(x adminapi.Change, r *adminapi.ChangeReply) string {
	f := r.Figures
	if f == nil {
		return ""
	}
	text := planTable(f.Nodes) + ringSettingsText(x) + planSpaceText(f.Nodes) + firstPeerText(f.Nodes)
	for _, rule := range f.Warnings {
		text += placementText(rule)
	}
	minimum := fmt.Sprint("the minimum is ", f.Bound)
	if countsPeers(f.Nodes) && f.Moves > f.Bound {
		minimum += " without a limit on peers"
	}
	return text + fmt.Sprintf("%d vnodes move (%s), %d partitions get a new replica list, %d of them only a new order\n"+
		"Nothing has changed yet. On the same node (--addr), rondo admin ring commit applies the plan and rondo admin ring abort discards it\n",
		f.Moves, minimum, f.Partitions, f.Reordered)
}

func countsPeers(nodes []adminapi.PlanNode) bool {
	return slices.ContainsFunc(nodes, func(n adminapi.PlanNode) bool { return n.PeersBefore+n.Peers > 0 })
}

func planTable(nodes []adminapi.PlanNode) string {
	table := "NODE\tNAME\tCLIENTS\tVNODES\tAFTER\tTO COPY\tSHARE\t"
	counted := countsPeers(nodes)
	if counted {
		table += "PEERS\tPEERS AFTER\t"
	}
	labelled := slices.ContainsFunc(nodes, func(n adminapi.PlanNode) bool { return n.DC != "" || n.Rack != "" })
	if labelled {
		table += "DC\tRACK\t"
	}
	table += "\n"
	for _, n := range nodes {
		what := ""
		switch {
		case n.Joins:
			what = "joins"
		case n.Goes:
			what = "leaves"
		}
		if labelled {
			what = cli.OrDash(n.DC) + "\t" + cli.OrDash(n.Rack) + "\t" + what
		}
		if counted {
			what = fmt.Sprintf("%d\t%d\t%s", n.PeersBefore, n.Peers, what)
		}
		table += fmt.Sprintf("%s\t%s\t%s\t%d\t%d\t%d\t%.1f%%\t%s\n", n.ID, cli.OrDash(n.Name), cli.OrDash(n.Client), n.Before, n.After, n.In, 100*n.Share, what)
	}
	return cli.Aligned(table)
}

// planSpaceText warns of the disk space that nodes need while they hold both their old and their new partitions.
func planSpaceText(nodes []adminapi.PlanNode) (text string) {
	growth := 0 // in percent
	for _, n := range nodes {
		if n.Before > 0 && n.Before+n.In > n.After {
			growth = max(growth, 100*n.In/n.Before)
		}
		if n.ShortBytes > 0 {
			text += fmt.Sprintf("Warning: %s lacks about %s of disk space for this plan\n", cmp.Or(n.Name, n.ID), sizeText(n.ShortBytes))
		}
	}
	if growth > 0 {
		text += fmt.Sprintf("nodes delete their old data only at the end of the plan. Until then, their data grows by up to %d%%\n", growth)
	}
	return text
}

// firstPeerText warns of a plan that turns a standalone node into a cluster.
func firstPeerText(nodes []adminapi.PlanNode) string {
	members, after := 0, 0
	for _, n := range nodes {
		if !n.Joins {
			members++
		}
		if !n.Goes {
			after++
		}
	}
	if members != 1 || after < 2 {
		return ""
	}
	return "Warning: " + adminapi.PortAdvice + "\n"
}

// ringSettingsText describes the planned changes that the table of nodes does not show.
func ringSettingsText(x adminapi.Change) (text string) {
	switch x.Fallbacks {
	case "nearest":
		text += "fallbacks: nearest. Only the nearest fallbacks of a partition will keep its hints\n"
	case "all":
		text += "fallbacks: all. Every node will be able to keep the hints of any partition\n"
	}
	if x.Peers != nil {
		text += peersText(*x.Peers)
	}
	if x.Replicas > 0 {
		text += fmt.Sprintf("replicas: %d\n", x.Replicas)
	}
	for _, dc := range slices.Sorted(maps.Keys(x.PerDC)) {
		text += fmt.Sprintf("replicas in datacenter %s: %d\n", dc, x.PerDC[dc])
	}
	for _, w := range x.Weights {
		text += fmt.Sprintf("weight of %s: %d\n", w.Node, w.Weight)
	}
	return text
}

// peersText describes a limit on peers; 0 is none.
func peersText(limit int) string {
	if limit == 0 {
		return "peers: all. A node may share data with every other node\n"
	}
	return fmt.Sprintf("peers: %d. A node shares data with at most so many nodes, if racks, weights and replicas allow it\n", limit)
}

// placementText explains a placement rule that a ring cannot meet. Nodes send the rule as ring.Relaxation prints it, and scripts
// read that form from the JSON.
func placementText(rule string) string {
	for _, form := range [][2]string{
		{`few-nodes: (\d+) of (\d+)(.*)`, "too few nodes$3 for $2 copies of each key: add nodes (now $1)"},
		{`few-racks: (\d+) of (\d+)(.*)`, "some copies of a key share a rack$3: separate copies need $2 racks (now $1)"},
		{`few-datacenters: (\d+) of (\d+)`, "some copies of a key share a datacenter: separate copies need $2 datacenters (now $1)"},
		{`\w+-capped: (.*) gets (\d+) vnodes instead of (\d+)`, "$1 holds $2 vnodes, not the $3 of its weight, so that the copies of a key stay apart"},
	} {
		if pattern := regexp.MustCompile("^" + form[0] + "$"); pattern.MatchString(rule) {
			return pattern.ReplaceAllString(rule, form[1]) + "\n"
		}
	}
	return "placement rule not met: " + rule + "\n"
}
