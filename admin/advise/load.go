package advise

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
)

const (
	// A node must have measured so many percent of its window before load adds a node, and before a node is removed.
	// Whole samples may never quite fill a window.
	growPercent, shrinkPercent = 40, 90
	// idleCores is about what a node uses without clients: for gossip, timers, probes and metrics.
	idleCores = 0.04
	// A hot partition has at least hotNodeShare of an average node's load, and hotFactor times an average partition's load.
	hotNodeShare, hotFactor = 0.5, 4
	// operationSeconds is the most CPU time that is blamed on one operation. So a few operations on one key do not hide a load
	// without keys, such as Pub/Sub.
	operationSeconds = 0.01
)

// cpuLimit returns how many cores the member may use.
func (m *Member) cpuLimit() float64 {
	return float64(cmp.Or(m.Millicores, 1000*m.Cores, 1000)) / 1000
}

// busy returns how many cores the member uses.
func (m *Member) busy(by demand) float64 {
	if by == peak {
		return float64(m.PeakMille*m.Cores) / 1000
	}
	return float64(m.BusyMille*m.Cores) / 1000
}

// windowPart returns so many percent of the member's full window, in ms.
func (m *Member) windowPart(percent uint64) uint64 {
	return m.FullWindowMillis * percent / 100
}

// measured reports whether load was measured for long enough to add nodes.
func (g *group) measured() bool {
	return !slices.ContainsFunc(g.nodes, func(m *member) bool { return m.known() && m.WindowMillis < m.windowPart(growPercent) })
}

// settling reports whether the ring has changed so recently that disks may still hold data that has moved.
func (g *group) settling() bool {
	return slices.ContainsFunc(g.nodes, func(m *member) bool { return m.AfterMove != 0 && m.WindowMillis < m.windowPart(growPercent) })
}

// workload is the CPU use of a group, in cores.
type workload struct {
	known   bool
	idle    float64 // of each node, however many nodes there are
	clients float64 // of all nodes together
}

// at returns the CPU use of a node with this share of the clients' work.
func (w workload) at(share float64) float64 { return w.idle + w.clients*share }

// work assumes that silent members are like the others. A dead member adds nothing, because the others already do its work.
func (g *group) work(by demand) workload {
	var idle, clients, nodes, reported, alive float64
	for _, m := range g.nodes {
		if m.Alive {
			alive += m.Share
		}
		if m.known() && m.WindowMillis > 0 {
			own := min(m.busy(by), idleCores)
			idle, clients = idle+own, clients+m.busy(by)-own
			nodes, reported = nodes+1, reported+m.Share
		}
	}
	if reported == 0 {
		return workload{}
	}
	if by == divisible {
		clients *= 1 - g.heat.share
	}
	return workload{known: true, idle: idle / nodes, clients: clients * alive / reported}
}

// heat is the load on hot partitions. It stays on the same number of replicas, however large the cluster grows.
type heat struct {
	partitions int
	share      float64 // of the clients' work
}

func heatOf(g *group, slotsPerPartition int) (h heat) {
	var all, nodes, hot uint64 // rates are operations an hour, as integers, so that the order of a sum does not matter
	rates := map[uint64]uint64{}
	const hourMillis = 3600 * 1000
	for _, m := range g.nodes {
		if m.known() && m.WindowMillis > 0 {
			all, nodes = all+m.Operations*hourMillis/m.WindowMillis, nodes+1
			rates[m.HotPartition] += m.HotOperations * hourMillis / m.WindowMillis
		}
	}
	if all == 0 {
		return heat{}
	}
	whole := max(float64(all), 3600*g.work(average).clients/operationSeconds)
	least := max(hotNodeShare/float64(nodes), hotFactor*float64(slotsPerPartition)/ring.Slots)
	for _, rate := range rates {
		if float64(rate)/whole >= least {
			h.partitions, hot = h.partitions+1, hot+rate
		}
	}
	h.share = float64(hot) / whole
	return h
}

// lacksCPU reports whether a pressure exceeds the limit, and more nodes can change that.
func (g *group) lacksCPU(p pressure, limit float64) bool {
	return p.over(limit) && limit*p.node.cores > idleCores && g.measured()
}

// strained returns the nodes that cannot keep up with their clients.
func (g *group) strained() []*member {
	return slices.DeleteFunc(slices.Clone(g.nodes), func(m *member) bool { return !m.known() || !m.Strained() })
}

// mostlyStrained reports whether more than half of the nodes that answer are strained.
func (g *group) mostlyStrained() bool {
	known := slices.DeleteFunc(slices.Clone(g.nodes), func(m *member) bool { return !m.known() })
	return 2*len(g.strained()) > len(known)
}

// overloaded reports whether another node would shorten the queues. A hot key or a dead member can fill the queues of all nodes.
func (g *group) overloaded() bool {
	return g.mostlyStrained() && g.heat.share == 0 && g.whole() && g.measured()
}

// wouldStrain reports whether so many nodes would come near the CPU use of an earlier overload. If disks or links caused that overload,
// the CPU looks spare, and the node that was added for it would be removed again.
func (g *group) wouldStrain(nodes int, limit float64) bool {
	strain := 0.0
	for _, m := range g.nodes {
		strain = max(strain, float64(m.StrainMillicores)/1000)
	}
	return strain > 0 && g.work(average).clients/float64(nodes) > limit*max(0, strain-idleCores)
}

func (m *Member) strainText() string {
	return fmt.Sprintf("at node %s, commands waited for admission during %s of the last %s, and %d operations met a full queue",
		m.name(), percent(float64(m.BacklogMille)/1000), millisText(m.WindowMillis), m.Overloaded)
}
