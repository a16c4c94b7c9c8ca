package advise

import (
	"fmt"
	"io"
	"slices"
	"text/tabwriter"

	"github.com/rondokv/rondo/cluster"
)

// stubShare is about how much of a remote table stays on the local disk, as its filter and index.
const stubShare = 0.012

func (m *Member) hasTier() bool { return m.Tier != cluster.TierUsage{} }

// stored returns the size of the member's data, on its disk and in its tier.
func (m *Member) stored() float64 { return float64(m.DiskBytes + m.Tier.RemoteBytes) }

// usualTierLimit returns the tier.local-bytes that a new or silent node is assumed to have. It is 0 unless all known nodes have a limit.
func (g *group) usualTierLimit() float64 {
	if slices.ContainsFunc(g.nodes, func(m *member) bool { return m.known() && m.Tier.LimitBytes == 0 }) {
		return 0
	}
	return g.middle(func(m *member) float64 { return float64(m.Tier.LimitBytes) })
}

// assignTierLimits sets the tierLimit of all nodes.
func (g *group) assignTierLimits() {
	usual := g.usualTierLimit()
	for _, m := range g.nodes {
		m.tierLimit = usual
		if m.known() {
			m.tierLimit = float64(m.Tier.LimitBytes)
		}
	}
}

// onDisk returns how many bytes the member's disk would hold if the member stored so much data.
func (m *member) onDisk(data float64) float64 {
	if m.tierLimit == 0 {
		return data
	}
	local := float64(m.Tier.LocalBytes)
	logs := max(0, float64(m.DiskBytes)-local)
	excess := max(0, local-m.tierLimit) * data / max(m.stored(), 1) // tables that have not moved out are assumed to grow with the data
	return min(data, logs+max(m.tierLimit+excess, stubShare*data))
}

func (a *advisor) warnOfTiers(g *group) {
	var faulty, tight []string
	for _, m := range g.nodes {
		if m.Tier.Faulty != 0 {
			faulty = append(faulty, m.name())
		}
		if m.room > 0 && m.tierLimit > a.l.Disk*m.room {
			tight = append(tight, m.name())
		}
	}
	if len(faulty) > 0 {
		a.say("tier-fault", "the tier is unreachable or stuck on %s, so local disks may fill. rondo admin tier shows the cause", list(faulty))
	}
	if len(tight) > 0 {
		a.say("tier-limit", "tier.local-bytes is above %s of the disk capacity on %s. Lower that setting before you add nodes", percent(a.l.Disk), list(tight))
	}
}

// writeTiers writes a table of the members that have a tier, if there are any.
func (f *Facts) writeTiers(w io.Writer) error {
	rows := ""
	for i := range f.Members {
		m := &f.Members[i]
		if !m.hasTier() {
			continue
		}
		hits := "-"
		if reads := m.Tier.CacheHits + m.Tier.CacheMisses; reads > 0 {
			hits = percent(float64(m.Tier.CacheHits) / float64(reads))
		}
		rows += fmt.Sprintf("%s\t%s\t%s\t%s\t%d\n", m.ID, bytesText(float64(m.Tier.LocalBytes)), bytesText(float64(m.Tier.RemoteBytes)), hits, m.Tier.Requests)
	}
	if rows == "" {
		return nil
	}
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	_, _ = io.WriteString(t, "\ntiered storage, with the counts since each node's start:\nNODE\tLOCAL\tREMOTE\tCACHE HITS\tREQUESTS\n"+rows) // Flush returns errors
	return t.Flush()
}
