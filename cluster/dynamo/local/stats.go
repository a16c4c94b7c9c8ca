package local

import "unsafe"

// Stats is what a partition has counted since it was made.
type Stats struct {
	Operations    uint64 // begun here, those that peers forwarded among them
	Passed        uint64 // handed to another node
	Unavailable   uint64
	Timeouts      uint64 // operations of unknown outcome
	Lost          uint64 // of those, the ones that ended before their deadline: too many had failed or refused
	Overloaded    uint64
	Differing     uint64 // reads and gathers that found replicas apart
	WriteBacks    uint64 // answers that waited until a quorum held what they show
	Speculations  uint64 // hedged reads: they asked more replicas because one was late
	OverBudget    uint64 // reads that did not, for the budget was spent
	Repairs       uint64 // stale replicas that were sent rows without anybody waiting
	Conflicts     uint64 // concurrent writes that a merge let go of
	HintsStored   uint64 // rows taken to keep for others
	HintsLost     uint64 // rows that could not be kept for others
	HintsReplayed uint64 // rows that arrived and went
	HintsDropped  uint64 // rows not kept for others: past the window or the bound of bytes
	HintsRefused  uint64 // writes refused at the bound of bytes, for they count on their hints
	Apart         uint64 // partitions with a replica that lacks rows of which there is no hint, as they are now
	Refused       uint64 // peers' requests: drift, epoch, not a replica, unreadable
	Fenced        uint64 // peers' requests of an epoch that the partition's stage does not allow
	MovedIn       uint64 // rows copied from old owners, known before or not
	MovedOut      uint64 // rows that others copied, or that were handed over
	MovedBytesIn  uint64
	MovedBytesOut uint64
	Corrupt       uint64 // rows that could not be merged or read
	Outdated      uint64 // peers' rows refused, for they were sent before a deletion round ended
	Rounds        uint64 // conducted here, after which the replicas that took part were in sync
	RoundsForgot  uint64 // those of them after which all that was dead could go
	RoundsGivenUp uint64
	Ballots       uint64 // taken by this node, to lead the register
	Commits       uint64 // entries that this node has applied as the leader
	Batched       uint64 // operations that shared an entry with others
	LockWaits     uint64 // transactions that found their keys taken
	Diverted      uint64 // plain operations that had to run as transactions
	Wounded       uint64 // holds of transactions over several slots that had to give their keys to others
	Forgotten     uint64 // dead rows and elements removed after deletion rounds
	JournalRead   uint64 // entries that comparisons have read
}

// statsWords is Stats as an array. Invariant: all fields of Stats are uint64.
type statsWords [unsafe.Sizeof(Stats{}) / 8]uint64

// Add adds another partition's counts. Each INFO calls it for every partition, which rules out reflection.
func (s *Stats) Add(t Stats) {
	sum := (*statsWords)(unsafe.Pointer(s))
	for i, n := range (*statsWords)(unsafe.Pointer(&t)) {
		sum[i] += n
	}
}

// AuditCounts are what the audits of a partition have done on this node since it started.
type AuditCounts struct {
	// Passes over all rows have ended, and all owners took part.
	Passes uint64
	// Ranges were completed by this node as the primary. UnauditedRanges have moved its position while it was unaudited.
	Ranges, UnauditedRanges uint64
	// Repaired keys were changed by rows from another owner. That includes writes that were on their way.
	Repaired uint64
	// Lost keys are repaired keys that this node must have had before.
	Lost uint64
	// Failures are ranges that this node has given up, and sweeps that could not read.
	Failures uint64
	// Bytes of stored rows were read by the ranges that this node has conducted, and by its sweeps. Rows count once for each owner
	// that they were compared with.
	Bytes uint64
}
