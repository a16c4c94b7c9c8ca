package adminapi

import "slices"

// Stats is the reply to GET /admin/stats. It holds no key, value, argument or client address, so it needs no password.
// Only NodeStats.Users needs a login.
type Stats struct {
	Nodes   []NodeStats `json:"nodes"`   // sorted by id
	Missing []string    `json:"missing"` // the ids of members that gave no answer
}

// WithoutUsers returns a copy that names no user.
func (s Stats) WithoutUsers() Stats {
	s.Nodes = slices.Clone(s.Nodes)
	for i := range s.Nodes {
		s.Nodes[i].Users = nil
	}
	return s
}

// NodeStats is a sample of one node's figures. Counts are totals since the node's start, or since CONFIG RESETSTAT. See RatesBetween.
type NodeStats struct {
	ID          string `json:"id"`
	Incarnation uint64 `json:"incarnation"` // grows with every start
	// Starting means that the node serves no clients yet. Only the figures of its disk are known then.
	Starting      bool    `json:"starting"`
	TimeMs        int64   `json:"time_ms"`        // the node's clock, in ms since 1970
	UptimeSeconds float64 `json:"uptime_seconds"` // by a monotonic clock
	// CountedFromSeconds is the uptime at which Commands, Errors, Latency, Users and CPUSeconds were zero.
	CountedFromSeconds float64 `json:"counted_from_seconds"`
	// ClockAheadMs is by how much the node's clock is ahead of the cluster's time. It is negative for a slow clock, and 0 for less than a second.
	ClockAheadMs int64 `json:"clock_ahead_ms,omitempty"`
	// TimeUnconfirmed says that the node has had to guess the time, and refuses QUORUM and above.
	TimeUnconfirmed bool `json:"time_unconfirmed,omitempty"`

	Commands int64   `json:"commands"` // the sum over all users, including deleted users
	Errors   int64   `json:"errors"`   // error replies
	Latency  Latency `json:"latency"`
	// Users are sorted by name. See UserRatesBetween.
	Users []UserStats `json:"users,omitempty"`

	MemoryBytes      int64   `json:"memory_bytes"`       // resident
	MemoryLimitBytes int64   `json:"memory_limit_bytes"` // 0: no limit
	DiskBytes        int64   `json:"disk_bytes"`
	DiskFreeBytes    int64   `json:"disk_free_bytes"` // 0: full or unknown
	Keys             int64   `json:"keys"`            // stored on this node, so a key counts on each of its replicas
	Clients          int     `json:"clients"`
	CPUSeconds       float64 `json:"cpu_seconds"`

	HintsPendingBytes int64  `json:"hints_pending_bytes"` // kept for other nodes
	Unwritable        string `json:"unwritable"`          // why the node refuses writes; empty if it accepts them
	Damaged           bool   `json:"damaged"`             // the store has found unreadable data since the start
	Unrepaired        bool   `json:"unrepaired"`          // some damaged rows are not replaced, and no other node can send them now

	// KeysEstimated says that Keys lacks deferred writes, or keys that the node is still counting.
	KeysEstimated bool `json:"keys_estimated,omitempty"`
	// DiskIsLimit says that the reads of commands have waited in the disk's queue for most of about the last 30 s.
	DiskIsLimit bool `json:"disk_is_limit,omitempty"`

	// ClosedPartitions is how many partitions the node does not serve, because it cannot read their state.
	ClosedPartitions int `json:"partitions_closed,omitempty"`

	// MovesIdleSeconds is the time since the node last copied or cleared anything, or adopted a ring. It is 0 while the node has no part in a change.
	MovesIdleSeconds int64 `json:"moves_idle_seconds,omitempty"`

	Tier Tier `json:"tier,omitzero"` // zero without a tier

	// BackupProblem says in sentences why automatic backups or prunes fail or wait. Only the node that leads them has it.
	BackupProblem string `json:"backup_problem,omitempty"`

	Files

	Outboxes []Outbox `json:"outboxes,omitempty"` // one for each reader; none if the node is starting

	Backup *LastBackup `json:"backup,omitempty"`

	Admission *Admission `json:"admission,omitempty"` // nil if the node is starting
}

// Admission describes the commands that wait because the cluster is busy.
type Admission struct {
	WaitMs         float64 `json:"wait_ms"` // how long the oldest waiting command has waited; 0 if no command waits
	WaitingClients int     `json:"waiting_clients"`
}

// LastBackup is the outcome of the backups that a node has taken part in.
type LastBackup struct {
	SuccessMs int64 `json:"success_ms"` // when the last successful backup finished, in ms since 1970; 0 if there is none
	Failed    bool  `json:"failed"`     // a backup has failed since
}

// Latency is a histogram of how long commands took inside the node. The time for which a command blocks on purpose is left out.
type Latency struct {
	LimitsNs []int64 `json:"limits_ns"` // ascending
	// Counts[i] is the number of commands that took less than LimitsNs[i], and are in no earlier bucket. The last bucket also has all
	// slower commands.
	Counts []int64 `json:"counts"`
}

// Quantile estimates the latency in ns that the share q of the commands stayed below; 0 if there were none. It interpolates within a bucket.
func (l Latency) Quantile(q float64) float64 {
	var total, below, from float64
	counts := l.Counts[:min(len(l.Counts), len(l.LimitsNs))]
	for _, n := range counts {
		total += float64(n)
	}
	for i, count := range counts {
		n, to := float64(count), float64(l.LimitsNs[i])
		if n > 0 && below+n >= q*total {
			return from + (to-from)*(q*total-below)/n
		}
		below, from = below+n, to
	}
	return 0
}

// Rates is what a node did between two samples.
type Rates struct {
	Commands float64 `json:"commands_per_second"`
	Errors   float64 `json:"errors_per_second"`
	P50Ms    float64 `json:"p50_ms"` // an estimate, like P99Ms; 0 if there was no command
	P99Ms    float64 `json:"p99_ms"`
	CPU      float64 `json:"cpu_cores"` // 1: one core was busy all the time
}

// Counters that began between these ages give rates without an earlier sample. In a shorter time, a few commands would make a high rate.
// Over a longer time, the rate would not be current. The console's history.js has the same rule.
const (
	minCountedSeconds = 0.2
	maxCountedSeconds = 10
)

// Baseline returns the sample to subtract from after. That is before, unless the node has restarted or its counters were reset. Then it is
// the counters' start at zero, if that was recent. It returns false if there is no such sample. before may be the zero value.
func Baseline(before, after NodeStats) (NodeStats, bool) {
	if after.continues(before) {
		return before, after.UptimeSeconds > before.UptimeSeconds
	}
	start := NodeStats{UptimeSeconds: after.CountedFromSeconds, Latency: Latency{Counts: make([]int64, len(after.Latency.Counts))}}
	counted := after.UptimeSeconds - start.UptimeSeconds
	return start, !after.Starting && counted >= minCountedSeconds && counted <= maxCountedSeconds
}

// continues reports whether the counters of n have only grown since an earlier sample.
func (n NodeStats) continues(before NodeStats) bool {
	sameRun := n.ID == before.ID && n.Incarnation == before.Incarnation && !before.Starting
	if !sameRun || n.CountedFromSeconds != before.CountedFromSeconds {
		return false
	}
	// A sample that was taken during a reset has lower counts, but still the old start.
	grown := slices.EqualFunc(n.Latency.Counts, before.Latency.Counts, func(now, was int64) bool { return now >= was })
	return grown && n.Commands >= before.Commands && n.Errors >= before.Errors
}

// Since returns the histogram of the commands that came after an earlier histogram. REQUIRES: both have the same buckets.
func (l Latency) Since(before Latency) Latency {
	l.Counts = slices.Clone(l.Counts)
	for i, n := range before.Counts {
		l.Counts[i] -= n
	}
	return l
}

// RatesBetween compares two samples of one node. It returns false if they have no Baseline.
func RatesBetween(before, after NodeStats) (Rates, bool) {
	before, ok := Baseline(before, after)
	if !ok {
		return Rates{}, false
	}
	seconds, latency := after.UptimeSeconds-before.UptimeSeconds, after.Latency.Since(before.Latency)
	return Rates{
		Commands: float64(after.Commands-before.Commands) / seconds, Errors: float64(after.Errors-before.Errors) / seconds,
		P50Ms: latency.Quantile(0.5) / 1e6, P99Ms: latency.Quantile(0.99) / 1e6, CPU: (after.CPUSeconds - before.CPUSeconds) / seconds,
	}, true
}
