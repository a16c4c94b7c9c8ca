package adminapi

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/sickness"
)

// Verdict is the health of a ring in a word.
type Verdict string

// The verdicts, from good to bad.
const (
	Healthy  Verdict = "HEALTHY"   // all members serve, and no copy is known to be behind
	Degraded Verdict = "DEGRADED"  // QUORUM has enough replicas, but something is wrong
	NoQuorum Verdict = "NO QUORUM" // the queried node cannot read or cannot write some keys at QUORUM
)

// Health is the verdict on a ring, as the queried node sees it.
type Health struct {
	Verdict Verdict  `json:"verdict"`
	Reasons []string `json:"reasons"` // sentences, the most important first; at least one
	Next    string   `json:"next"`    // the next step; a command in it comes last. Empty: there is nothing to do
	// Changing says that the ring moves data, or is about to. That alone is no fault.
	Changing bool `json:"changing,omitempty"`
}

// Settled reports whether the ring is healthy and at rest, so that a rolling restart may stop the next node.
func (h Health) Settled() bool { return h.Verdict == Healthy && !h.Changing }

// The commands that next steps end with.
const (
	runWait   = "rondo admin ring wait --healthy"
	runList   = "rondo admin node list --wide"
	runWatch  = "rondo admin ring status --watch"
	runStatus = "rondo admin ring status"
)

// Judge returns the health of a ring. It is pure.
func Judge(p *Ring) Health {
	j := judgement{p: p, Health: Health{Verdict: Healthy}}
	if len(p.Members) == 0 {
		j.withoutRing()
		return j.Health
	}
	if p.LeftBehind {
		j.find(NoQuorum, "This node was left behind when the ring was recovered. Writes that it accepts never reach the cluster.",
			"If this lasts, stop this node, empty its directory, and start it with --join.")
		return j.Health
	}
	j.mismatches()
	j.localQuorums()
	j.quorum()
	j.writes(p.Members)
	j.fullApplicants()
	j.replacements()
	j.sickMembers()
	j.guessedTimes()
	j.absentMembers()
	j.liveMembers(p.Members)
	j.copies()
	j.sharedAddresses()
	j.certificates(p.Members, true)
	j.startFaults(p.Members)
	if j.Verdict == Healthy {
		j.allWell()
		j.smallDatacenters()
	}
	j.change()
	j.firstPeer()
	j.leavingOutboxes()
	j.clocks(p.Members)
	j.busyDisks(p.Members)
	j.certificates(p.Members, false)
	j.upgrade()
	return j.Health
}

// judgement collects findings, the most urgent first.
type judgement struct {
	Health
	p *Ring
}

// find records a finding. The first finding that has a next step provides it.
func (j *judgement) find(v Verdict, reason, next string) {
	if j.Verdict == Healthy || v == NoQuorum {
		j.Verdict = v
	}
	j.Reasons = append(j.Reasons, reason)
	if j.Next == "" {
		j.Next = next
	}
}

const standaloneText = "This node is standalone: it has the only copy of each key."

func (j *judgement) withoutRing() {
	switch j.p.State {
	case StateStandalone:
		if j.p.Local != nil {
			if n := j.p.Local.ClosedPartitions; n > 0 {
				j.find(NoQuorum, partitionsHave(n)+" no open copy, so commands fail for their keys.", "")
			}
			j.writes([]Member{*j.p.Local})
			j.liveMembers([]Member{*j.p.Local})
			j.certificates([]Member{*j.p.Local}, true)
			j.startFaults([]Member{*j.p.Local})
		}
		j.find(Healthy, standaloneText, "")
		if j.p.Local != nil {
			j.clocks([]Member{*j.p.Local})
			j.busyDisks([]Member{*j.p.Local})
			j.certificates([]Member{*j.p.Local}, false)
		}
		j.upgrade()
	case StateWaiting:
		j.find(NoQuorum, "This node waits to be admitted to a ring, and serves no keys yet. Ask a member for the health of the ring.", "")
		j.obstacles("With rebalance: manual, admit the node at a member. If no member lists it, read its log. Then wait for it: " + runWait)
	case StateRemoved:
		j.find(NoQuorum, "This node is no member of the ring any more, and serves no keys.", "Ask a member for the health of the ring.")
	case StateForming:
		if len(j.p.Founders) > 0 {
			j.find(NoQuorum, "The ring is forming, or this node is starting. A new ring needs all of its founders: "+enumerate(j.p.Founders)+".", "")
			j.obstacles("Wait for the ring: " + runWait)
			return
		}
		fallthrough
	default:
		j.find(NoQuorum, "This node is starting, and serves no keys yet.", "Wait for the node: "+runWait)
	}
}

// obstacles lists what keeps the node from its ring. next is the next step if nothing does.
func (j *judgement) obstacles(next string) {
	all := j.p.Obstacles
	if last := len(all) - 1; len(all) > ManyNodes { // the last obstacle may be of another kind
		all = []string{all[0], all[1], all[last], fmt.Sprintf("%d more causes are in the field obstacles of rondo status --json.", len(all)-3)}
	}
	j.Reasons, j.Next = append(j.Reasons, all...), next
	if len(j.p.Obstacles) > 0 {
		j.Next = "Correct the causes above if they last, then wait for the ring: " + runWait
	}
}

// sharedAddresses finds live members that send cluster clients to the same address. A dead member shares its address with its replacement.
func (j *judgement) sharedAddresses() {
	live := where(j.p.Members, func(m *Member) bool { return m.Alive && m.Client != "" && !m.NoClusterCommands })
	upgrading := slices.ContainsFunc(live, func(m Member) bool { return m.Version != live[0].Version })
	for _, first := range live {
		same := where(live, func(m *Member) bool { return m.Client == first.Client })
		if len(same) < 2 || same[0].ID != first.ID {
			continue
		}
		// Nodes on loopback serve only their own machine on purpose. A rolling upgrade waits for a healthy ring.
		verdict := Degraded
		if at, _ := netip.ParseAddrPort(first.Client); at.Addr().IsLoopback() || upgrading {
			verdict = Healthy
		}
		j.find(verdict, j.subject(same, "", "announce")+" the same address "+first.Client+", so cluster clients cannot reach each of them.",
			"Set advertise on each of these nodes to an address of its own, and restart them one at a time. To see the addresses: "+runList)
	}
}

func (j *judgement) quorum() {
	p := j.p
	if p.Minority+p.Dead == 0 {
		return
	}
	text := fmt.Sprintf("%d of %d partitions have no majority of their copies, so QUORUM fails for their keys.", p.Minority+p.Dead, p.Partitions)
	if p.Dead > 0 {
		text += fmt.Sprintf(" No copy at all is reachable for %d of them.", p.Dead)
	}
	j.find(NoQuorum, text, "")
	// Members that said goodbye, or that answer with another key, are not on the other side of a split.
	unheard := where(p.Members, func(m *Member) bool { return !m.Alive && m.State != "left" && m.Mismatch == "" })
	if 2*len(unheard) > len(p.Members) {
		j.find(NoQuorum, "This node reaches only a minority of the members. If the other members are running, the network is split, and they may still serve.",
			"Start the nodes that are down. If they have new addresses, restart this node with --join and a new address. "+
				"If they are running, ask one of them: "+runStatus+" --addr "+unheard[0].Client)
	}
}

// absence says why a member does not count as alive, and what to do.
func (j *judgement) absence(m *Member) (why, next string) {
	switch m.Doubt {
	case "":
	case DoubtClock:
		return "its clock is too far ahead",
			"Correct the clock of %s if it is still wrong. Then wait for the ring: " + runWait
	case "foreign":
		return "it was left behind when the ring was recovered", "Stop %s, empty its directory, and start it with --join."
	case "flapping":
		return "it has failed several times, and is not used for up to two minutes", "Read the log of %s, and wait for the ring: " + runWait
	case "link-down":
		return "it has no link to this node. It has just stopped, is still starting, or its peer port is blocked", "Check that %s is running, then wait for the ring: " + runWait
	case "unheard":
		return "most members cannot reach it", "Check the network of %s: " + runList
	default:
		return "it does not answer this node", "Check that %s is running, then wait for the ring: " + runWait
	}
	if m.Leaving {
		return "", "Start %s, so that it can finish leaving: " + runWatch
	}
	if j.lacksVoters() {
		return "", "Start %s. If the nodes that are down are lost for good, read rondo admin ring recover --help. Then wait: " + runWait
	}
	return "", "Start %s, or replace it if it is lost. Then wait for the ring: " + runWait
}

// absentMembers has one sentence for all members that are absent for the same reason. In a small ring, each suspect has its own.
func (j *judgement) absentMembers() {
	inRacks := j.absentRacks()
	left := where(j.p.Members, func(m *Member) bool {
		named := m.Doubt == "" && slices.ContainsFunc(inRacks, func(o Member) bool { return o.ID == m.ID })
		return !m.Alive && m.Sickness == "" && m.Mismatch == "" && !named
	})
	for len(left) > 0 {
		first := left[0]
		why, next := j.absence(&first)
		same := func(m *Member) bool { other, _ := j.absence(m); return other == why }
		text := j.subject(where(left, same), "is", "are") + " down."
		switch alike := where(left, same); {
		case why == "":
		case j.p.Large() && len(alike) > 1:
			text = j.subject(alike, "", "are") + " suspect, each for this reason: " + why + "."
		default:
			same = func(m *Member) bool { return m.ID == first.ID }
			text = j.subject(left[:1], "is", "") + " suspect: " + why + "."
		}
		j.find(Degraded, text, fmt.Sprintf(next, j.p.Label(first.ID)))
		left = where(left, func(m *Member) bool { return !same(m) })
	}
}

// liveMembers finds faults of the members that count as alive.
func (j *judgement) liveMembers(members []Member) {
	live := where(members, func(m *Member) bool { return m.Alive })
	j.tiers(live) // first, because an outage can be why a member refuses writes
	if some := where(live, func(m *Member) bool { return m.Unwritable != "" }); len(some) > 0 {
		var causes []string
		for _, m := range some {
			causes = append(causes, m.Unwritable)
		}
		slices.Sort(causes)
		j.find(Degraded, j.subject(some, "refuses", "refuse")+" writes: "+strings.Join(slices.Compact(causes), ", or ")+".",
			"Check the disk of "+j.p.Label(some[0].ID)+" and free some space, then wait for the ring: "+runWait)
	}
	if some := where(live, func(m *Member) bool { return m.Silent }); len(some) > 0 {
		j.find(Degraded, j.subject(some, "did", "did")+" not answer within a second.", "Check the load and the log of "+j.p.Label(some[0].ID)+": "+runList)
	} else if c := j.p.Copies; c != nil && c.Silent > len(members)-len(live) {
		j.find(Degraded, fmt.Sprintf("%d of the live members did not answer within a second.", c.Silent-len(members)+len(live)), "Check the members: "+runList)
	}
	if some := where(live, func(m *Member) bool { return m.Starting }); len(some) > 0 {
		j.find(Degraded, j.subject(some, "is", "are")+" still starting, and cannot serve clients yet.", "Wait for the ring: "+runWait)
	}
	cutOff := func(m *Member) []Member {
		return where(live, func(o *Member) bool { return slices.Contains(m.Unreachable, o.ID) })
	}
	if some := where(live, func(m *Member) bool { return len(m.Unreachable) > 0 && len(cutOff(m)) > 0 }); len(some) > 0 {
		text := j.subject(some[:1], "cannot", "") + " reach " + j.names(cutOff(&some[0])) + "."
		if len(some) > 1 {
			text += " " + j.subject(some[1:], "also cannot", "also cannot") + " reach all members."
		}
		j.find(Degraded, text, "If this lasts, check the network of "+j.p.Label(some[0].ID)+": "+runList+" --addr "+some[0].Client)
	}
	if some := where(live, func(m *Member) bool { return m.Damaged }); len(some) > 0 {
		j.find(Degraded, j.subject(some, "has", "have")+" damaged files, whose rows no other node can send now.",
			"Start all members, or else restore or replace "+j.p.Label(some[0].ID)+". To check the files: rondo admin scrub --watch")
	}
	j.closedPartitions(live)
	for _, reader := range Readers(live) {
		j.outboxes(live, reader)
	}
	if some := where(live, func(m *Member) bool { return m.BackupProblem != "" }); len(some) > 0 { // clients are served all the same
		j.find(Healthy, some[0].BackupProblem+" The schedule runs on "+j.names(some[:1])+".", "")
	}
}

// busyDisks finds disks at their limit. They leave the verdict alone, so that a rolling restart can replace them.
func (j *judgement) busyDisks(members []Member) {
	if some := where(members, func(m *Member) bool { return m.DiskIsLimit }); len(some) > 0 {
		j.find(Healthy, j.subject(some, "is", "are")+" limited by the disk: commands wait for reads.",
			"Raise the disk's operations a second, or add memory or nodes: rondo admin advise")
	}
}

// copies finds replicas that are behind. Partitions that were not compared yet are no fault, and neither are the hints that a slow
// replica causes under load.
func (j *judgement) copies() {
	c := j.p.Copies
	if c == nil {
		return
	}
	if c.Damaged > 0 {
		j.find(Degraded, partitionsHave(c.Damaged)+" a copy with damaged rows, which are being fetched from other nodes.", "Follow the repair: rondo admin scrub --watch")
	}
	if c.Backlog > 0 {
		j.find(Degraded, partitionsHave(c.Backlog)+" a copy that missed writes, which other nodes keep as hints.", "Wait until the hints are delivered: "+runWait)
	}
	if c.Apart > 0 {
		j.find(Degraded, partitionsHave(c.Apart)+" a copy that is behind until the next repair.", "Start the repair: rondo admin repair --watch")
	}
}

// fewCorrections is from how few corrections on the status warns.
const fewCorrections = 32

// corrections reports that the time cannot be set back much more often, and whether it is ahead for that reason.
func (j *judgement) corrections(members []Member) (stuck bool) {
	const lift = "take a backup, and load it into a new cluster: rondo backup restore-keys --all"
	left := j.p.CorrectionsLeft
	slow := where(members, func(m *Member) bool { return m.ClockAheadMs < 0 })
	switch {
	case left == nil || *left >= fewCorrections:
	case *left == 0 && 2*len(slow) > len(members):
		ahead := (time.Duration(-slow[0].ClockAheadMs) * time.Millisecond).Round(time.Second)
		j.find(Degraded, fmt.Sprintf("The time is %v ahead of the clocks, so keys expire early. It was set back so often that no correction is left.", ahead),
			"To lift the limit, "+lift)
		return true
	default:
		j.find(Healthy, fmt.Sprintf("The time can be set back only %d more times.", *left), "Repair the time server. To lift the limit, "+lift)
	}
	return false
}

// guessedTimes names the members that refuse QUORUM because their time is unconfirmed.
func (j *judgement) guessedTimes() {
	if some := where(j.p.Members, func(m *Member) bool { return m.TimeUnconfirmed }); len(some) > 0 {
		verdict := Degraded
		if len(some) == len(where(j.p.Members, func(m *Member) bool { return m.Alive })) {
			verdict = NoQuorum
		}
		j.find(verdict, j.subject(some, "refuses", "refuse")+" QUORUM until a majority of the members has confirmed the time.",
			"Start the members that are down, and run NTP on all nodes. Then wait for the ring: "+runWait)
	}
}

// clocks names the members whose clocks are wrong. They serve with the cluster's time, so the ring stays healthy.
func (j *judgement) clocks(members []Member) {
	some := where(members, func(m *Member) bool { return m.ClockAheadMs != 0 })
	if stuck := j.corrections(members); stuck || len(some) == 0 {
		return
	}
	ahead, direction := time.Duration(some[0].ClockAheadMs)*time.Millisecond, "ahead of"
	if ahead < 0 {
		direction = "behind"
	}
	one := fmt.Sprintf("has a clock that is %v %s", ahead.Abs().Round(time.Second), direction)
	j.find(Healthy, j.subject(some, one, "have clocks that differ from")+" the cluster's time.", "Check NTP on "+j.names(some)+".")
}

func (j *judgement) allWell() {
	if len(j.p.Members) == 1 {
		j.find(Healthy, standaloneText, "")
		return
	}
	j.find(Healthy, fmt.Sprintf("All %d nodes are up.", len(j.p.Members)), "")
	if j.p.Replicas < 3 {
		j.find(Healthy, fmt.Sprintf("Each key has only %s, so QUORUM fails while a node is down.", english.Plural(j.p.Replicas, "copy", "copies")), "")
	}
}

// PortAdvice is the warning for a standalone node that gets its first peer.
const PortAdvice = "In a cluster, the cluster port (6379) answers MOVED, and its listings and keyspace events cover one node. " +
	"Move clients without cluster support to the forwarding port (7379), or set cluster.commands: false on all nodes."

// firstPeer warns that clients of a standalone node may stop working.
func (j *judgement) firstPeer() {
	awaited := len(j.p.Members) == 1 && len(j.p.Waiting) > 0
	redirects := slices.ContainsFunc(j.p.Members, func(m Member) bool { return m.Alive && !m.NoClusterCommands })
	if redirects && (awaited || j.p.Grown) {
		j.find(Healthy, PortAdvice, "")
	}
}

// lacksVoters reports whether too few voters are alive to change the ring.
func (j *judgement) lacksVoters() bool {
	alive := where(j.p.Members, func(m *Member) bool { return m.Alive && slices.Contains(j.p.Voters, m.ID) })
	return len(j.p.Voters) > 0 && 2*len(alive) <= len(j.p.Voters)
}

// change describes a change of the ring. A change is stuck while it waits for a member that is down or full.
func (j *judgement) change() {
	p := j.p
	if j.lacksVoters() {
		j.find(Degraded, "The ring cannot change, because no majority of the voters is reachable.", "")
	}
	stuck := where(p.Members, func(m *Member) bool { return (!m.Alive || m.Unwritable != "") && strings.Contains(p.Wait, m.ID) })
	stalled, joining := j.stalledMembers(), where(p.Waiting, func(m *Member) bool { return m.Replaces == "" && m.Unwritable == "" })
	follow := "Follow the change: " + runWatch
	switch stable := p.Stage == ring.Stable.String(); {
	case !stable && len(stuck) > 0:
		text := "A change of the ring is stuck: it waits for " + j.names(stuck) + "."
		if p.Stage == ring.Copying.String() {
			text += " You can cancel it with rondo admin ring abort."
			if stuck[0].Unwritable == DiskIsFull {
				text += " A further node that joins also ends the wait."
			}
		}
		j.find(Degraded, text, "")
	case len(stalled) > 0:
		j.find(Degraded, "A change of the ring has stalled: "+j.names(stalled)+" made no progress for over a minute.",
			"Read the logs of "+p.Label(stalled[0].ID)+" and of the other replicas. To look for damaged files: rondo admin scrub --watch")
	case !stable:
		j.find(Healthy, fmt.Sprintf("A change of the ring is under way: stage %s, %s.", p.Stage, english.Plural(p.Moving, "partition", "partitions")), follow)
	case p.Clearing > 0 || slices.ContainsFunc(p.Members, func(m Member) bool { return m.Leaving && m.Alive }):
		j.find(Healthy, "A change of the ring is ending: the old owners hand over and delete the moved data.", follow)
	case len(joining) > len(p.strangers()) && p.Auto:
		j.find(Healthy, j.subject(joining, "is", "are")+" about to join.", follow)
	case !p.Cleared && j.Verdict == Healthy:
		j.find(Healthy, "Some members have not confirmed the current ring yet.", "")
	case len(p.strangers()) > 0:
		j.newDatacenter()
		return
	case len(joining) > 0:
		j.find(Healthy, j.subject(joining, "waits", "wait")+" to be admitted.", "Preview the change: rondo admin ring plan")
		return
	default:
		return
	}
	j.Changing = true
}

// subject begins a sentence about members, with the verb that fits their number.
func (j *judgement) subject(members []Member, one, many string) string {
	if len(members) > 1 {
		return "Nodes " + j.names(members) + " " + many
	}
	return fmt.Sprintf("Node %s (%s) %s", j.p.Label(members[0].ID), members[0].Client, one)
}

func (j *judgement) names(members []Member) string {
	var ids []string
	for _, m := range members {
		ids = append(ids, m.ID)
	}
	return j.p.labels(ids)
}

// enumerate joins words for a sentence, and only counts those that would make it long.
func enumerate(words []string) string {
	const most = 5
	if len(words) > most {
		words = append(words[:most-1:most-1], fmt.Sprintf("%d more", len(words)-most+1))
	}
	return english.WordSeries(words, "and")
}

func where(members []Member, keep func(*Member) bool) (kept []Member) {
	for i := range members {
		if keep(&members[i]) {
			kept = append(kept, members[i])
		}
	}
	return kept
}

func partitionsHave(n int) string { return english.Plural(n, "partition has", "partitions have") }

// DiskIsFull is the usual value of Member.Unwritable.
const DiskIsFull = "the disk is full"

// writes finds keys that can be read but not written.
func (j *judgement) writes(members []Member) {
	refusing := where(members, func(m *Member) bool { return m.Alive && m.Unwritable != "" })
	if len(refusing) == 0 || len(members) > 1 && j.p.Unwritable == 0 {
		return
	}
	text, next := "Writes fail for all keys.", ""
	if len(members) > 1 {
		text = fmt.Sprintf("Writes at QUORUM fail for %d of %d partitions, because too few of their replicas accept writes.", j.p.Unwritable, j.p.Partitions)
	}
	if !slices.ContainsFunc(refusing, func(m Member) bool { return m.Unwritable != DiskIsFull }) {
		text += " Reads and deletes still work."
		next = "Delete keys, add nodes, or free disk space on " + j.names(refusing) + ". Writes then resume automatically: " + runWait
	}
	j.find(NoQuorum, text, next)
}

// diagnosis says why a member is sick, and what to do. next has a place for the member's name.
func diagnosis(state string) (why, next string) {
	const then = ". The node then returns by itself: " + runWait
	switch state {
	case sickness.DiskFull.String():
		return "its disk is full", "Free disk space on %s, or enlarge its disk" + then
	case sickness.DiskSlow.String():
		return "its disk is much slower than the disks of the other nodes", "Check the disk of %s, and stop other programs that use it" + then
	case sickness.DiskHanging.String():
		return "its disk does not answer", "Check the disk and the kernel log of %s. If the disk has failed, replace the node. Then wait for the ring: " + runWait
	case sickness.CPUStarved.String():
		return "it gets too little CPU time", "Raise the CPU limit of %s, or stop other programs on its machine" + then
	case sickness.TierUnreachable.String():
		return "it cannot reach its storage tier", "Fix the error that rondo admin tier prints for %s" + then
	case sickness.CatchingUp.String():
		return "the cause is gone, and it is receiving the writes that it missed", "Wait until %s has caught up: " + runWait
	}
	return "its log has the cause", "Read the log of %s, and remove the cause" + then
}

// sickMembers names the first few sick members with their causes.
func (j *judgement) sickMembers() {
	const most = 5
	sick := where(j.p.Members, func(m *Member) bool { return m.Sickness != "" })
	for i, m := range sick[:min(len(sick), most)] {
		why, next := diagnosis(m.Sickness)
		j.find(Degraded, j.subject(sick[i:i+1], "is", "")+" sick: "+why+". The other nodes avoid it.", fmt.Sprintf(next, j.p.Label(m.ID)))
	}
	if len(sick) > most {
		j.find(Degraded, j.subject(sick[most:], "is", "are")+" sick too.", "")
	}
}

// closedPartitions names the members that are up, but do not serve all their partitions.
func (j *judgement) closedPartitions(live []Member) {
	if some := where(live, func(m *Member) bool { return m.ClosedPartitions > 0 }); len(some) > 0 {
		j.find(Degraded, j.subject(some, "cannot", "cannot")+" open some partitions.",
			"Read the log of "+j.p.Label(some[0].ID)+". If a file is damaged, restore or replace the node. After an outage of the tier, wait: "+runWait)
	}
}

// stalledSeconds is how long a move may make no progress.
const stalledSeconds = 60

// stalledMembers returns the members that a change of the ring has been waiting for without progress.
func (j *judgement) stalledMembers() []Member {
	p := j.p
	live := where(p.Members, func(m *Member) bool { return m.Alive })
	idle := where(live, func(m *Member) bool { return m.MovesIdleSeconds >= stalledSeconds })
	// A change can also wait for a member that has no partitions left, as for the catalog.
	standstill := len(idle) == len(live) && p.Stage != ring.Stable.String()
	return where(idle, func(m *Member) bool {
		return m.MovesEpoch == p.Epoch && m.PartitionsLeft > 0 || standstill && strings.Contains(p.Wait, m.ID)
	})
}

// fullApplicants names the waiting nodes that no plan admits, because they have no disk space.
func (j *judgement) fullApplicants() {
	if some := where(j.p.Waiting, func(m *Member) bool { return m.Unwritable != "" }); len(some) > 0 {
		j.find(Degraded, j.subject(some, "cannot", "cannot")+" join: "+DiskIsFull+".",
			"Free disk space on "+j.names(some)+", or lower disk.reserve there. Then wait for the ring: "+runWait)
	}
}

// replacements describes the waiting nodes that have the setting replace.
func (j *judgement) replacements() {
	const most = 3
	all := where(j.p.Waiting, func(m *Member) bool { return m.Replaces != "" })
	var rest []Member
	if j.p.Large() && len(all) > most {
		slices.SortStableFunc(all, func(a, b Member) int { return strings.Compare(b.ReplaceError, a.ReplaceError) }) // errors first
		all, rest = all[:most], all[most:]
	}
	for _, m := range all {
		text, verdict := j.subject([]Member{m}, "waits", "")+" to replace "+j.p.Label(m.Replaces), Healthy
		next := "If the replacement does not begin by itself, this command begins it or says why it cannot: rondo admin node replace " + m.Replaces + " " + m.ID
		if m.ReplaceError != "" {
			text, verdict = text+", but "+m.ReplaceError, Degraded
			next = "Restart the new node with the lost member's id in the setting replace. To list the ids: " + runStatus
		}
		j.find(verdict, text+".", next)
	}
	if len(rest) > 0 {
		j.find(Healthy, j.subject(rest, "also waits", "also wait")+" to replace a member.", "")
	}
}
