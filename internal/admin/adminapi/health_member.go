package adminapi

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/internal/sickness"
)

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
	for _, m := range where(j.p.Waiting, func(m *Member) bool { return m.Replaces != "" }) {
		text, verdict := j.subject([]Member{m}, "waits", "")+" to replace "+j.p.Label(m.Replaces), Healthy
		next := "If the replacement does not begin by itself, this command begins it or says why it cannot: rondo admin node replace " + m.Replaces + " " + m.ID
		if m.ReplaceError != "" {
			text, verdict = text+", but "+m.ReplaceError, Degraded
			next = "Restart the new node with the lost member's id in the setting replace. To list the ids: " + runStatus
		}
		j.find(verdict, text+".", next)
	}
}
