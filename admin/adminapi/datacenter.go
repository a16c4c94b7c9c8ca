package adminapi

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// CountDatacenters fills in NoLocalQuorum. It stays empty for a ring with one datacenter, where LOCAL_QUORUM is QUORUM.
func (p *Ring) CountDatacenters(r *ring.Ring, alive map[object.NodeID]bool, closed map[object.NodeID][]int) {
	members := r.Members()
	if !slices.ContainsFunc(members, func(m ring.Node) bool { return m.DC != members[0].DC }) {
		return
	}
	p.NoLocalQuorum = map[string]int{}
	lead := map[string]int{} // live replicas minus dead replicas
	for partition := range r.Partitions() {
		clear(lead)
		for _, id := range r.PreferenceList(ring.Partition(partition)) {
			if _, shut := slices.BinarySearch(closed[object.NodeID(id)], partition); alive[object.NodeID(id)] && !shut {
				lead[r.DC(id)]++
			} else {
				lead[r.DC(id)]--
			}
		}
		for dc, n := range lead {
			if dc != "" && n <= 0 {
				p.NoLocalQuorum[dc]++
			}
		}
	}
}

// localQuorums finds the datacenters that have lost their quorum.
func (j *judgement) localQuorums() {
	p, verdict := j.p, Degraded
	if p.NeedsLocalQuorum {
		verdict = NoQuorum
	}
	for _, dc := range slices.Sorted(maps.Keys(p.NoLocalQuorum)) {
		j.find(verdict, fmt.Sprintf("Datacenter %s has lost its local quorum for %d of %d partitions. For their keys, LOCAL_QUORUM fails in %[1]s, and EACH_QUORUM fails everywhere.",
			dc, p.NoLocalQuorum[dc], p.Partitions), j.afterLossOf(dc))
	}
}

// afterLossOf returns the next step if a whole datacenter is down, and no other member.
func (j *judgement) afterLossOf(dc string) string {
	p := j.p
	if p.PerDC[dc] == 0 || len(p.PerDC) < 2 || p.Stage != ring.Stable.String() ||
		slices.ContainsFunc(p.Members, func(m Member) bool { return m.Alive == (m.DC == dc) }) {
		return ""
	}
	text := "Bring datacenter " + dc + " back. Only if it is lost for good, and none of its nodes runs, "
	voters := where(p.Members, func(m *Member) bool { return m.Alive && slices.Contains(p.Voters, m.ID) })
	if 2*len(voters) <= len(p.Voters) {
		return text + "continue without it: rondo admin ring recover"
	}
	var lost []string
	for _, m := range where(p.Members, func(m *Member) bool { return m.DC == dc }) {
		lost = append(lost, p.Label(m.ID))
	}
	left := maps.Clone(p.PerDC)
	delete(left, dc)
	return text + "plan its removal: rondo admin ring plan --remove " + strings.Join(lost, ",") + " --replicas " + replicasFlag(left) + " --accept-data-loss"
}

// smallDatacenters warns of datacenters whose local quorum does not survive a restart.
func (j *judgement) smallDatacenters() {
	for _, dc := range slices.Sorted(maps.Keys(j.p.PerDC)) {
		n := min(j.p.PerDC[dc], len(where(j.p.Members, func(m *Member) bool { return m.DC == dc })))
		if n > 0 && n < 3 {
			j.find(Healthy, fmt.Sprintf("Datacenter %s has only %s of each key, so LOCAL_QUORUM fails there while one of its nodes is down.", dc, english.Plural(n, "copy", "copies")), "")
		}
	}
}

// strangers returns the waiting nodes that are not admitted automatically: see ring.Document.HasDC.
func (p *Ring) strangers() []Member {
	return where(p.Waiting, func(w *Member) bool {
		return w.Replaces == "" && p.PerDC[w.DC] == 0 && !slices.ContainsFunc(p.Members, func(m Member) bool { return m.DC == w.DC && !m.Leaving })
	})
}

// newDatacenter explains why nodes wait. REQUIRES: there are strangers.
func (j *judgement) newDatacenter() {
	p, strangers := j.p, j.p.strangers()
	counts := map[string]int{}
	for _, m := range slices.Concat(p.Members, strangers) {
		counts[m.DC] = min(counts[m.DC]+1, 3)
	}
	maps.Copy(counts, p.PerDC)
	next := "To add the datacenter, choose its number of copies: rondo admin ring plan --join all --replicas " + replicasFlag(counts)
	if slices.ContainsFunc(strangers, func(m Member) bool { return m.DC == "" }) {
		next = "Set dc on the waiting nodes, and restart them."
	} else if counts[""] > 0 {
		next = "First name the datacenter of the members: rondo admin ring plan --dc all=NAME"
	}
	j.find(Healthy, j.subject(strangers, "waits", "wait")+" to be admitted, because a new datacenter never joins automatically.", next)
}

func replicasFlag(perDC map[string]int) string {
	var parts []string
	for _, dc := range slices.Sorted(maps.Keys(perDC)) {
		parts = append(parts, fmt.Sprintf("%s=%d", dc, perDC[dc]))
	}
	return strings.Join(parts, ",")
}
