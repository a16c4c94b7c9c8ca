package advise

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
)

// warn adds findings that matter whatever the advice is.
func (a *advisor) warn() {
	a.warnOfMembers()
	f := a.f
	if f.NoQuorum > 0 {
		a.say("unavailable", "%s no majority of reachable replicas, so QUORUM reads and writes of those keys fail", english.Plural(f.NoQuorum, "partition has", "partitions have"))
	} else if f.Partial > 0 {
		a.say("partial", "%s an unreachable replica. If one more node fails, QUORUM may fail", english.Plural(f.Partial, "partition has", "partitions have"))
	}
	a.warnOfSharing()
	a.warnOfSize()
	for _, g := range a.groups {
		if r := countDomains(g.nodes); racked(g.nodes) && r < min(g.copies, len(g.nodes)) {
			a.say("few-racks", "%s%d replicas of each key share %s, so QUORUM may fail if a rack is lost. Put new nodes in another rack",
				g.in(), g.copies, english.Plural(r, "rack", "racks"))
		}
		a.warnOfWeights(g)
		a.warnOfHeat(g)
		a.warnOfTiers(g)
		a.warnOfMemory(g)
	}
	a.abridge()
}

// ManyNodes is the size above which a cluster is too large for a finding about each node.
const ManyNodes = 20

// abridge keeps only the first few findings with each code in a large cluster, where one fault can concern dozens of nodes.
func (a *advisor) abridge() {
	const most = 3
	if len(a.f.Members) <= ManyNodes {
		return
	}
	all, seen := map[string]int{}, map[string]int{}
	for _, r := range a.out.Reasons {
		all[r.Code]++
	}
	found := a.out.Reasons
	a.out.Reasons = []Reason{}
	for _, r := range found {
		switch seen[r.Code]++; {
		case seen[r.Code] <= most || all[r.Code] == most+1:
			a.out.Reasons = append(a.out.Reasons, r)
		case seen[r.Code] == most+1:
			a.say(r.Code, "%d more findings are of this kind", all[r.Code]-most)
		}
	}
}

func (a *advisor) warnOfMembers() {
	for i := range a.f.Members {
		m := &a.f.Members[i]
		switch {
		case !m.Alive:
			a.say("down", "node %s is down. Restart, replace or remove it", m.name())
		case m.Silent != "":
			a.say("silent", "node %s did not report its usage (%s). Its usage is assumed to be like that of the other nodes", m.name(), m.Silent)
		case m.FreeBytes > 0 && m.FreeBytes < m.ReserveBytes:
			a.say("disk-full", "node %s refuses writes: its disk has %s free, and disk.reserve is %s", m.name(), bytesText(float64(m.FreeBytes)), bytesText(float64(m.ReserveBytes)))
		}
		if m.known() && m.DiskIsLimit() {
			a.say("disk-speed", "commands have waited for the disk of node %s during %s of the time. Raise the disk's operations a second, or add memory or nodes",
				m.name(), percent(float64(m.DiskLimitMille)/1000))
		}
		if _, ok := a.f.PerDC[m.DC]; !ok && len(a.f.PerDC) > 0 && !m.Leaving {
			a.say("no-copies", "node %s holds no data, because datacenter %q has no replicas in replicas-by-dc", m.name(), m.DC)
		}
	}
}

// warnOfSharing warns of nodes on one machine or one file system, which fail together.
func (a *advisor) warnOfSharing() {
	disks, machines := map[uint64]int{}, map[uint64]int{}
	for i := range a.f.Members {
		if m := &a.f.Members[i]; m.known() {
			disks[m.FileSystem]++
			machines[m.Machine]++
		}
	}
	on := func(at map[uint64]int) (most int) {
		for id, n := range at {
			if id != 0 {
				most = max(most, n)
			}
		}
		return most
	}
	if n := on(machines); n > 1 {
		disk := ""
		if d := on(disks); d > 1 {
			disk = fmt.Sprintf(", and %d share one file system", d)
		}
		a.say("shared-machine", "%d nodes share one machine%s. These nodes may fail together. The advice divides the shared resources among them", n, disk)
	}
}

// lopsided is by how much the room for each unit of weight may differ.
const lopsided = 1.5

// warnOfWeights warns of weights that do not fit the disks, once the disks are filling up. With a tier, a disk does not limit a node's share.
func (a *advisor) warnOfWeights(g *group) {
	if !g.now.disk.over(a.l.Disk/2) || slices.ContainsFunc(g.nodes, func(m *member) bool { return m.tierLimit > 0 }) {
		return
	}
	var least, most, unit float64
	for _, m := range g.nodes {
		if m.room <= 0 {
			continue
		}
		r := m.room / float64(m.Weight)
		if least == 0 {
			least, unit = r, m.room
		}
		least, most, unit = min(least, r), max(most, r), min(unit, m.room)
	}
	if least == 0 || most < lopsided*least {
		return
	}
	var fit []string
	for _, m := range g.nodes {
		if m.room > 0 {
			fit = append(fit, fmt.Sprintf("%s %.0f (now %d)", m.name(), math.Round(m.room/unit), m.Weight))
		}
	}
	a.say("weights", "%sthe weights do not match the disk sizes: the capacity for each unit of weight ranges from %s to %s. Suggested weights: %s", g.in(), bytesText(least), bytesText(most), list(fit))
}

// warnOfHeat warns of a node that does much more than its share. More nodes do not help against a single popular key.
func (a *advisor) warnOfHeat(g *group) {
	if g.heat.share > 0 && (g.now.cpu.over(a.l.CPULow) || len(g.strained()) > 0) {
		a.say("hot", "%sabout %s of the load is on %s, and more nodes would not divide that load. rondo admin top shows the hot keys",
			g.in(), percent(g.heat.share), english.Plural(g.heat.partitions, "partition", "partitions"))
		return
	}
	if strained := g.strained(); len(strained) > 0 && !g.mostlyStrained() {
		a.say("hot", "%s, but most nodes keep up. Look for a hot key, a slow disk, or clients that use only this node", strained[0].strainText())
		return
	}
	busy := func(m *member) float64 { return m.busy(average) / m.cpuLimit() }
	usual := g.middle(busy)
	for _, m := range g.nodes {
		if m.known() && busy(m) > 0.5 && busy(m) > 1.5*usual {
			a.say("hot", "node %s uses %s of its CPU, and most other nodes about %s. Look for a hot key, clients that use only this node, or a weight that is too high",
				m.name(), percent(busy(m)), percent(usual))
		}
	}
}

// in names the datacenter of a group where there are several.
func (g *group) in() string {
	if !g.perDC {
		return ""
	}
	return "datacenter " + strconv.Quote(g.dc) + ": "
}

// floor is how many of --min-nodes a group must have.
func (g *group) floor(l Limits) int { return (l.MinNodes + g.parts - 1) / g.parts }

// plenty reports whether a group of this many nodes may lose one, by the number of copies and --min-nodes.
func (g *group) plenty(l Limits, nodes int) bool {
	return nodes > max(1, g.copies, g.floor(l))
}

// whole reports whether all nodes of the group are alive.
func (g *group) whole() bool {
	return !slices.ContainsFunc(g.nodes, func(m *member) bool { return !m.Alive })
}

func (m *Member) name() string {
	switch {
	case m.Client != "":
		return m.Client
	case m.ID != "":
		return m.ID
	}
	return "(new)"
}

// after names the loss that the pressure assumes.
func (p pressure) after() string {
	if len(p.lost) == 0 {
		return "with all current nodes"
	}
	first := p.lost[0]
	if !first.Alive {
		return fmt.Sprintf("with %s down", english.Plural(len(p.lost), "node", "nodes"))
	}
	if len(p.lost) == 1 {
		return "after the loss of node " + first.name()
	}
	return fmt.Sprintf("after the loss of rack %s (%d nodes)", first.Rack, len(p.lost))
}

func (p pressure) text() string {
	if !p.known {
		return "unknown"
	}
	return percent(p.share)
}

func percent(share float64) string { return strconv.FormatFloat(100*share, 'f', 0, 64) + " %" }

func bytesText(b float64) string { return humanize.IBytes(uint64(max(b, 0))) }

func millisText(ms uint64) string {
	return (time.Duration(min(ms, math.MaxInt32)) * time.Millisecond).Round(time.Second).String()
}

// list writes at most ten names.
func list(names []string) string {
	if len(names) > 10 {
		return strings.Join(names[:10], ", ") + fmt.Sprintf(" and %d more", len(names)-10)
	}
	return strings.Join(names, ", ")
}
