package advise

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/dustin/go-humanize/english"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// What may be advised.
const (
	Keep   = "keep"
	Add    = "add"
	Remove = "remove"
)

// Facts are what a node knows about all members at one moment.
type Facts struct {
	State    string         `json:"state"` // alone, forming: ..., formed
	Self     string         `json:"self"`
	Replicas int            `json:"replicas"` // as asked for
	PerDC    map[string]int `json:"replicas_by_dc,omitempty"`
	Epoch    uint64         `json:"epoch"`
	Stage    string         `json:"stage"` // of the ring; stable where nothing moves
	Moving   int            `json:"moving_partitions"`
	Staged   int            `json:"staged_changes"`
	Waiting  []string       `json:"waiting"`         // to be admitted
	NoQuorum int            `json:"no_quorum"`       // partitions without a majority of replicas
	Partial  int            `json:"partial"`         // partitions that lack a replica
	Members  []Member       `json:"members"`         // by id
	Error    string         `json:"error,omitempty"` // why the stage is not known

	Slots     int    `json:"slots_per_partition,omitempty"`
	Fallbacks string `json:"fallbacks,omitempty"` // a ring.FallbackRule
	Peers     int    `json:"peers,omitempty"`     // as in ring.Options

	Goal int `json:"goal,omitempty"` // see Advice.Goal
}

// staying counts the members that are not leaving.
func (f *Facts) staying() (n int) {
	for i := range f.Members {
		if !f.Members[i].Leaving {
			n++
		}
	}
	return n
}

// Member is the facts about one member.
type Member struct {
	Node    object.NodeID `json:"-"` // for who gathers the facts
	ID      string        `json:"id"`
	Client  string        `json:"client"`
	DC      string        `json:"dc,omitempty"`
	Rack    string        `json:"rack,omitempty"` // empty: one of its own
	Weight  uint32        `json:"weight"`
	Leaving bool          `json:"leaving,omitempty"`
	Alive   bool          `json:"alive"`
	Load    float64       `json:"load"`             // as gossip has it: share of its processors in the last ten seconds
	Share   float64       `json:"share"`            // of all vnodes
	Silent  string        `json:"silent,omitempty"` // why the figures below are not known
	cluster.Usage
}

func (m *Member) known() bool { return m.Alive && m.Silent == "" }

// Limits say when a ring needs more nodes, and when it can spare some. Shares are fractions of one.
type Limits struct {
	Disk     float64 `json:"disk"`      // of a node's room at most, after the loss of a node or rack
	CPU      float64 `json:"cpu"`       // of a node's processors at most, on average, after such a loss
	DiskLow  float64 `json:"disk_low"`  // nodes go only if this holds afterwards
	CPULow   float64 `json:"cpu_low"`   // and this, for the busiest ten seconds
	MinNodes int     `json:"min_nodes"` // 0: as many as there are to be copies
	MaxNodes int     `json:"max_nodes"` // 0: no bound
}

// DefaultLimits suit rings of any kind. Disk: a compaction writes a level again before the old one is removed, so it needs room;
// and the store refuses writes once free space is below the reserve. CPU: at 80 % a request waits four times as long as it takes,
// and copies of partitions need CPU too. The low limits are so far below that a removed node is not missed after the next third
// of growth.
func DefaultLimits() Limits {
	return Limits{Disk: 0.8, CPU: 0.8, DiskLow: 0.6, CPULow: 0.5}
}

// Check returns an error that names an invalid limit by the command's flag.
func (l Limits) Check() error {
	for _, s := range []struct {
		name  string
		share float64
	}{{"disk-limit", l.Disk}, {"cpu-limit", l.CPU}, {"disk-low", l.DiskLow}, {"cpu-low", l.CPULow}} {
		if !(s.share > 0 && s.share <= 1) {
			return fmt.Errorf("--%s %g: expected a share above 0, up to 1", s.name, s.share)
		}
	}
	switch {
	case l.DiskLow >= l.Disk:
		return fmt.Errorf("--disk-low %g: expected less than --disk-limit, which is %g", l.DiskLow, l.Disk)
	case l.CPULow >= l.CPU:
		return fmt.Errorf("--cpu-low %g: expected less than --cpu-limit, which is %g", l.CPULow, l.CPU)
	case l.MinNodes < 0 || l.MaxNodes < 0 || l.MaxNodes > 0 && l.MaxNodes < l.MinNodes:
		return fmt.Errorf("--min-nodes %d and --max-nodes %d: expected 0 or more, and --max-nodes no less than --min-nodes", l.MinNodes, l.MaxNodes)
	}
	return nil
}

// Advice is what should be done, and why.
type Advice struct {
	Action  string     `json:"action"` // keep, add, remove
	Nodes   int        `json:"nodes"`  // as many
	Wanted  int        `json:"wanted"` // nodes in the ring after that
	Add     []Addition `json:"add"`
	Remove  []Removal  `json:"remove"`  // best first
	Reasons []Reason   `json:"reasons"` // why, the action's own first
	// What is left of disk and processors of the node that would have least, after the loss of the node or rack that would
	// hurt most; absent where it is not known.
	DiskHeadroom *float64 `json:"disk_headroom,omitempty"`
	CPUHeadroom  *float64 `json:"cpu_headroom,omitempty"`
}

// Goal returns the size to which the cluster of f was advised to grow, or 0. Put it into the next Facts, so that Wanted does not fall
// while the new nodes join one by one.
func (a *Advice) Goal(f *Facts) int {
	if a.Action == Add {
		return a.Wanted
	}
	if a.Wanted > f.staying() {
		return f.Goal
	}
	return 0
}

// Addition is nodes of one kind for one place.
type Addition struct {
	Nodes  int    `json:"nodes"`
	Weight uint32 `json:"weight"`
	DC     string `json:"dc,omitempty"`
	Rack   string `json:"rack,omitempty"`
	// NewRack: in a rack that there is none of yet.
	NewRack bool `json:"new_rack,omitempty"`
}

// Removal is a node that is best to go.
type Removal struct {
	ID     string `json:"id"`
	Client string `json:"client"`
	DC     string `json:"dc,omitempty"`
	Rack   string `json:"rack,omitempty"`
}

// Reason is a finding: a code for programs and a sentence for people.
type Reason struct {
	Code string `json:"code"`
	Text string `json:"text"`
}

// advisor works out one advice.
type advisor struct {
	f      *Facts
	l      Limits
	out    Advice
	groups []*group
}

// Give returns the advice for the ring. It is pure: the same facts give the same advice.
func Give(f Facts, l Limits) Advice {
	a := &advisor{f: &f, l: l, out: Advice{Action: Keep, Add: []Addition{}, Remove: []Removal{}, Reasons: []Reason{}}}
	a.out.Wanted = f.staying()
	if f.State != "formed" && f.State != "alone" || len(f.Members) == 0 {
		a.say("forming", "no advice until the cluster is formed: this node is %s", f.State)
		return a.out
	}
	a.groups = groupMembers(&f)
	a.measure()
	a.warn()
	if a.changing() {
		a.out.Wanted = max(a.out.Wanted+len(f.Waiting), a.goal())
		return a.out
	}
	switch {
	case a.grow():
	case slices.ContainsFunc(a.groups, (*group).settling):
		a.say("stay", "usage is being measured again, because the ring has changed")
		a.out.Wanted = max(a.out.Wanted, a.goal())
	case a.shrink():
	}
	a.conclude()
	return a.out
}

// goal returns the size that a growth under way should reach, or 0.
func (a *advisor) goal() int {
	if a.f.staying() < len(a.f.Members) {
		return 0
	}
	goal := a.f.Goal
	if len(a.f.Waiting) > 0 && a.f.Stage == "stable" && a.f.Moving == 0 { // a node that only waits has changed no measurement
		trial := advisor{f: a.f, l: a.l, groups: a.groups, out: Advice{Wanted: a.out.Wanted}}
		trial.grow()
		goal = max(goal, trial.out.Wanted)
	}
	return min(goal, cmp.Or(a.l.MaxNodes, goal))
}

func (a *advisor) say(code, format string, args ...any) {
	a.out.Reasons = append(a.out.Reasons, Reason{code, fmt.Sprintf(format, args...)})
}

// first moves the last finding to the front.
func (a *advisor) first() {
	rs := a.out.Reasons
	last := rs[len(rs)-1]
	copy(rs[1:], rs)
	rs[0] = last
}

// changing reports whether the ring is changing. Present measurements then say little about the time afterwards.
func (a *advisor) changing() bool {
	f, leaving := a.f, len(a.f.Members)-a.f.staying()
	switch {
	case f.Error != "":
		a.say("unknown", "no advice, because this node cannot tell whether the ring is changing: %s", f.Error)
	case f.Stage != "stable" || f.Moving > 0:
		a.say("moving", "no advice while a plan is running: the ring is %s, and %d partitions are moving", f.Stage, f.Moving)
	case leaving > 0:
		a.say("moving", "no advice while %s", english.Plural(leaving, "node is leaving", "nodes are leaving"))
	case f.Staged > 0:
		a.say("staged", "no advice while a plan with %s is staged. Commit or abort the plan", english.Plural(f.Staged, "change", "changes"))
	case len(f.Waiting) > 0:
		a.say("waiting", "no advice while %s to be admitted: %s", english.Plural(len(f.Waiting), "node is waiting", "nodes are waiting"), list(f.Waiting))
	default:
		return false
	}
	a.first()
	return true
}

// measure works out what the loss that would hurt most leaves.
func (a *advisor) measure() {
	for _, g := range a.groups {
		g.now = g.worst(g.nodes, average)
		a.out.DiskHeadroom = lesser(a.out.DiskHeadroom, g.now.disk)
		a.out.CPUHeadroom = lesser(a.out.CPUHeadroom, g.now.cpu)
	}
}

func lesser(old *float64, used pressure) *float64 {
	if left := 1 - used.share; used.known && (old == nil || left < *old) {
		return &left
	}
	return old
}

// maxAdd bounds how many nodes are asked for at once: a ring is at most doubled, small ones grow to eight.
func maxAdd(nodes int) int { return max(nodes, 8-nodes) }

// grow asks for nodes where some are missing.
func (a *advisor) grow() bool {
	room := a.l.MaxNodes - a.out.Wanted
	for _, g := range a.groups {
		why := a.lacks(g)
		if len(why) == 0 {
			continue
		}
		k, enough := a.size(g)
		if a.l.MaxNodes > 0 && k > room {
			a.say("bound", "%s, but --max-nodes is %d", english.Plural(k, "more node is needed", "more nodes are needed"), a.l.MaxNodes)
			k = max(g.roundDown(max(0, room)), min(room, a.missing(g)))
		}
		room -= k
		a.out.Reasons = append(why, a.out.Reasons...)
		if !enough {
			a.say("bound", "%sadding %s is not enough. Ask again after the change", g.in(), english.Plural(k, "node", "nodes"))
		}
		if k > 0 {
			a.out.Action, a.out.Nodes = Add, a.out.Nodes+k
			a.out.Add = append(a.out.Add, g.places(k)...)
		}
	}
	a.out.Wanted += a.out.Nodes
	return a.out.Nodes > 0
}

// lacks says why a group needs nodes; nothing: it does not.
func (a *advisor) lacks(g *group) (why []Reason) {
	say := func(code, format string, args ...any) {
		why = append(why, Reason{code, g.in() + fmt.Sprintf(format, args...)})
	}
	if n := len(g.nodes); n < g.copies {
		say("few-nodes", "%d replicas of each key are configured, but %s", g.copies, english.Plural(n, "node can hold only one", "nodes can hold only one each"))
	} else if n < g.floor(a.l) {
		say("min-nodes", "%s, but --min-nodes is %d", english.Plural(n, "node is a member", "nodes are members"), a.l.MinNodes)
	}
	if p := g.now.disk; p.over(a.l.Disk) && !g.settling() {
		say("disk", "%s, node %s would use %s of its disk capacity (%s). The limit is %s", p.after(), p.node.name(), percent(p.share), bytesText(p.node.room), percent(a.l.Disk))
	}
	if p := g.worst(g.nodes, divisible).cpu; g.lacksCPU(p, a.l.CPU) {
		say("cpu", "%s, node %s would use %s of its CPU. The limit is %s", p.after(), p.node.name(), percent(p.share), percent(a.l.CPU))
	}
	if g.overloaded() {
		say("overload", "most nodes cannot keep up: %s", g.strained()[0].strainText())
	}
	return why
}

// missing returns how many nodes a group lacks for its replicas and for --min-nodes.
func (a *advisor) missing(g *group) int {
	return max(0, max(g.copies, g.floor(a.l))-len(g.nodes))
}

// size is how many nodes more a group needs, and whether those are enough.
func (a *advisor) size(g *group) (k int, enough bool) {
	least := g.roundUp(max(1, a.missing(g)))
	most := max(least, g.roundDown(maxAdd(len(g.nodes))))
	for k = least; k < most; k = g.roundUp(k + 1 + k/16) { // large rings need not be told to the node
		if a.fits(g, k) {
			return k, true
		}
	}
	return most, a.fits(g, most)
}

// fits says whether a group with k nodes more keeps within the limits.
func (a *advisor) fits(g *group, k int) bool {
	w := g.worst(g.with(k), divisible)
	return (!w.disk.over(a.l.Disk) || g.settling()) && !g.lacksCPU(w.cpu, a.l.CPU)
}

// shrink names nodes that can be spared.
func (a *advisor) shrink() bool {
	if !slices.ContainsFunc(a.groups, func(g *group) bool { return g.plenty(a.l, len(g.nodes)) }) {
		return false
	}
	if why := a.mustStay(); why != "" {
		a.say("stay", "no removal is advised, because %s", why)
		return false
	}
	spare := a.out.Wanted - max(1, a.l.MinNodes)
	for _, g := range a.groups {
		left := g.nodes
		fewest := len(g.nodes) - min(max(g.step(), len(g.nodes)/4), spare)
		for len(left) > fewest {
			next := a.spared(g, left)
			if len(next) == 0 || len(left)-len(next) < fewest {
				break
			}
			left = without(left, next...)
			for _, n := range next {
				a.out.Remove = append(a.out.Remove, Removal{ID: n.ID, Client: n.Client, DC: n.DC, Rack: n.Rack})
			}
		}
		gone := len(g.nodes) - len(left)
		if gone == 0 {
			continue
		}
		spare -= gone
		w := g.worst(left, peak)
		a.say("spare", "%swith %s removed and one more node or rack lost, the highest disk use would be %s (--disk-low is %s) and the highest peak CPU use %s (--cpu-low is %s)",
			g.in(), english.Plural(gone, "node", "nodes"), w.disk.text(), percent(a.l.DiskLow), w.cpu.text(), percent(a.l.CPULow))
		a.first()
	}
	if n := len(a.out.Remove); n > 0 {
		a.out.Action, a.out.Nodes, a.out.Wanted = Remove, n, a.out.Wanted-n
	}
	return a.out.Nodes > 0
}

// mustStay says why nobody may go whatever the figures are.
func (a *advisor) mustStay() string {
	for i := range a.f.Members {
		m := &a.f.Members[i]
		switch {
		case !m.Alive:
			return fmt.Sprintf("node %s is down", m.name())
		case m.Silent != "":
			return fmt.Sprintf("node %s did not report its usage", m.name())
		case m.Tier.Faulty != 0:
			return fmt.Sprintf("the tier of node %s is unreachable or stuck", m.name())
		case m.Strained():
			return m.strainText()
		case m.DiskIsLimit():
			return fmt.Sprintf("commands wait for the disk of node %s", m.name())
		case m.WindowMillis < m.windowPart(shrinkPercent):
			return fmt.Sprintf("node %s has been measured for only %s of the required %s", m.name(), millisText(m.WindowMillis), millisText(m.windowPart(shrinkPercent)))
		}
	}
	if a.f.NoQuorum > 0 || a.f.Partial > 0 {
		return "some replicas are unreachable"
	}
	return ""
}

// spared returns the nodes to remove in the next step, if any can be spared. A single node is the one without which the others are
// least pressed.
func (a *advisor) spared(g *group, nodes []*member) (best []*member) {
	if g.step() > 1 {
		best = oneOfEachRack(nodes)
		if a.tightness(g, without(nodes, best...)) >= 1 {
			return nil
		}
		return best
	}
	least := 1.0
	tried := map[class]float64{} // the same for all nodes of a class
	for _, n := range nodes {
		score, known := tried[n.class()]
		if !known {
			score = a.tightness(g, without(nodes, n))
			tried[n.class()] = score
		}
		if score < least || score == least && best != nil && easierToRemove(n, best[0]) < 0 {
			best, least = []*member{n}, score
		}
	}
	return best
}

// tightness returns how near the remaining nodes would come to the low limits. From 1 on, these nodes are too few.
func (a *advisor) tightness(g *group, left []*member) float64 {
	if !g.plenty(a.l, len(left)+1) || countDomains(left) < min(g.copies, countDomains(g.nodes)) || g.wouldStrain(len(left), a.l.CPU) {
		return 1
	}
	w := g.worst(left, peak)
	if !w.disk.below(a.l.DiskLow) || !w.cpu.below(a.l.CPULow) || !g.indexesFit(left) {
		return 1
	}
	return max(w.disk.share/a.l.DiskLow, w.cpu.share/a.l.CPULow)
}

// conclude adds what the figures are, where nothing is to be done.
func (a *advisor) conclude() {
	if a.out.Action != Keep {
		return
	}
	for _, g := range a.groups {
		a.say("fits", "%safter the worst loss of a node or rack, the highest disk use would be %s (limit %s) and the highest CPU use %s (limit %s)",
			g.in(), g.now.disk.text(), percent(a.l.Disk), g.now.cpu.text(), percent(a.l.CPU))
	}
}

const (
	// nodesPerReplica is the size, in multiples of N, from which the nearest fallbacks spare half of the partitions when a node is down.
	nodesPerReplica = 4
	// From manyNodes on, partitions of more than fewSlots slots leave a node so few neighbours that its rebuild is slow.
	manyNodes = 100
	fewSlots  = 4
)

// warnOfSize recommends the settings for large clusters.
func (a *advisor) warnOfSize() {
	f, nodes := a.f, len(a.f.Members)
	if f.Fallbacks == string(ring.AllFallbacks) && nodes >= nodesPerReplica*max(f.Replicas, 3) {
		a.say("fallbacks", "while any of the %d nodes is down, no deleted key is purged. To limit that to about %d%% of the partitions, run "+
			"rondo admin ring plan --fallbacks nearest, then rondo admin ring commit. ANY and SLOPPY writes of a key can then use only %d nodes",
			nodes, max(1, 100*2*f.Replicas/nodes), 2*f.Replicas)
	}
	if nodes >= manyNodes && f.Slots > fewSlots {
		effect := "few nodes help to rebuild a lost node"
		if f.Peers > 0 {
			effect = "the nodes fill unevenly"
		}
		a.say("few-partitions", "%d nodes share %d partitions, so %s. Found a cluster of this size with "+
			"partition.slots %d. An existing cluster cannot change that setting", nodes, ring.Slots/f.Slots, effect, fewSlots)
	}
}
