package decide

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"
)

// MinSize is the smallest size of a running cluster. The first three pods are the founders, through which new pods join.
const MinSize = 3

// None stands for a number that is missing, and Malformed for a text that is no number.
const (
	None      = -1
	Malformed = -2
)

// ErrLogin means that a node has refused the controller's password.
var ErrLogin = errors.New("the node refuses the password in the Secret")

// Policy is the configuration of the controller.
type Policy struct {
	DNSCache time.Duration // how long clients can get a pod's previous address
}

// State is a cluster at one moment.
type State struct {
	Now       time.Time
	Set       Set
	Pods      []Pod // by ordinal
	Ring      *Ring // nil if no member has answered
	RingError error // why Ring is nil
	Advice    *Advice
	Check     *Check // nil if no such pod exists
}

// Set is the StatefulSet.
type Set struct {
	Name      string
	Revision  string // the revision that a rollout gives to the pods; empty if the user deletes the pods by hand
	Rolling   bool   // a rollout has not reached all pods
	Outdated  bool   // Revision and Rolling do not reflect the latest change yet
	Release   string // of the chart that has made the pod template; empty before 0.10
	Replicas  int
	Partition int // a rollout skips the pods with lower ordinals

	FirstOrdinal int  // spec.ordinals.start. The chart supports only 0
	Deleted      bool // it waits for the end of its pods

	// The other fields are annotations.
	Size           int          // the wanted number of nodes, None or Malformed
	KnownReplicas  int          // Replicas, as the controller or the chart has set it, or None
	Surplus        []string     // the names of the pods that must not start a new node
	Held, Released []string     // the UIDs of the terminating pods that must wait, and that may stop
	Heartbeat      time.Time    // advances while pods are held, so that their hooks notice a dead controller
	Autoscaling    *Autoscaling // nil: off
	Halted         string       // the revision for which the controller has set Partition
	Settled        bool         // the cluster is healthy, at rest and of the wanted size
}

// Pod is a pod of the StatefulSet.
type Pod struct {
	Ordinal    int
	UID        string
	IP         string
	Revision   string
	Release    string    // as in Set
	Failing    bool      // it has no machine, or its container cannot start or keeps exiting
	ReadySince time.Time // zero if it is not ready
	DeletedAt  time.Time // zero if it is not terminating
}

// Ready reports whether the pod serves clients.
func (p Pod) Ready() bool { return !p.ReadySince.IsZero() }

// Terminating reports whether the pod has been deleted, and has not stopped yet.
func (p Pod) Terminating() bool { return !p.DeletedAt.IsZero() }

// Ring is one member's view of the cluster.
type Ring struct {
	Members  []Member
	Healthy  bool
	Planned  bool // a plan is under way
	Changing bool // a plan is under way, is about to begin, or is cleaning up
}

// Member is a member of the ring. During a replacement, two members have the same ordinal.
type Member struct {
	ID      string
	Ordinal int // None for a member outside the StatefulSet
	Rack    string
	Alive   bool
	Leaving bool // it has handed over its partitions
}

// Memory is the state that the controller keeps from one decision to the next.
type Memory struct {
	LeaveError error // the result of the last Decision.Leave, which the caller sets

	lostRing   bool // no member has answered for the last decision
	leftAt     time.Time
	releasedAt time.Time
	trend      trend
}

// Decision is the result of Next. The caller stores Set first, and drops the decision if that fails.
type Decision struct {
	Set    Set
	Leave  []string // the ids of the members that shall leave, in one plan
	Delete []Pod
	Events []Event
	Memory Memory

	CreateCheck, DeleteCheck bool // the pod of State.Check
}

// Event says what the controller does or waits for. Its text stays the same while the situation lasts.
type Event struct {
	Reason  string
	Message string
	Warning bool
}

// PodName returns the name of a StatefulSet's pod.
func PodName(set string, ordinal int) string { return set + "-" + strconv.Itoa(ordinal) }

// Ordinal is the inverse of PodName. It returns None for any other name.
func Ordinal(set, pod string) int {
	n, err := strconv.Atoi(strings.TrimPrefix(pod, set+"-"))
	if err != nil || n < 0 || PodName(set, n) != pod {
		return None
	}
	return n
}

func (s *State) pod(ordinal int) (Pod, bool) {
	i := slices.IndexFunc(s.Pods, func(p Pod) bool { return p.Ordinal == ordinal })
	if i < 0 {
		return Pod{}, false
	}
	return s.Pods[i], true
}

// members returns the members that pass a test. r may be nil.
func (r *Ring) members(test func(Member) bool) []Member {
	if r == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(r.Members), func(m Member) bool { return !test(m) })
}

func (r *Ring) has(test func(Member) bool) bool {
	return r != nil && slices.ContainsFunc(r.Members, test)
}

// podsFor returns how many pods a StatefulSet needs to run the members.
func podsFor(members []Member) (n int) {
	for _, m := range members {
		n = max(n, m.Ordinal+1)
	}
	return n
}
