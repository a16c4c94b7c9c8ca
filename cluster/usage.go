package cluster

import (
	"encoding/binary"
	"time"

	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
)

// Usage is a node's use of its machine. Package advise compares nodes by it. Unknown figures are 0.
type Usage struct {
	DiskBytes    uint64 `json:"disk_bytes"`    // of the store's local files
	FreeBytes    uint64 `json:"free_bytes"`    // on the file system
	ReserveBytes uint64 `json:"reserve_bytes"` // free bytes that the store keeps in reserve
	FileSystem   uint64 `json:"file_system"`   // names the file system: equal for all nodes on it
	Keys         uint64 `json:"keys"`          // stored here, of all databases
	Machine      uint64 `json:"machine"`       // names the machine: equal for all nodes on it
	MachineCores uint64 `json:"machine_cores"`
	Cores        uint64 `json:"cores"` // that the node may use, rounded up

	// The length of the latest window of some minutes, in ms, and what was measured in it.
	WindowMillis uint64 `json:"window_ms"`
	BusyMille    uint64 `json:"busy_permille"`    // of Cores, on average
	PeakMille    uint64 `json:"peak_permille"`    // of Cores, in the busiest ten seconds
	Operations   uint64 `json:"operations"`       // begun here and not forwarded
	Overloaded   uint64 `json:"overloaded"`       // of those, refused by a full queue, even if a retry has succeeded
	DiskRefused  uint64 `json:"no_room_refusals"` // writes, since the start

	// BacklogMille is the share of the window in which commands had waited long for admission.
	BacklogMille uint64 `json:"backlog_permille"`

	Tier TierUsage `json:"tier,omitzero"`

	Millicores       uint64 `json:"millicores,omitempty"`     // that the node may use: a CPU limit can be a fraction of Cores
	CPUGroup         uint64 `json:"cpu_group,omitempty"`      // names the control group with that limit: equal for all nodes in it
	CPUSet           uint64 `json:"cpu_set,omitempty"`        // names the MachineCores: nodes may be pinned to different cores
	FullWindowMillis uint64 `json:"full_window_ms,omitempty"` // up to which WindowMillis grows
	AfterMove        uint64 `json:"after_move,omitempty"`     // 1 if a change of the ring has restarted the window
	HotPartition     uint64 `json:"hot_partition,omitempty"`  // has the most Operations
	HotOperations    uint64 `json:"hot_operations,omitempty"` // of HotPartition, at least
	// StrainMillicores is the CPU use at which the node was Strained, if that was within the last day.
	StrainMillicores uint64 `json:"strain_millicores,omitempty"`

	IndexBytes      uint64 `json:"index_bytes,omitempty"`       // the memory that the filters and indexes of all keys need
	IndexLimitBytes uint64 `json:"index_limit_bytes,omitempty"` // up to which all of them are kept in memory

	// DiskLimitMille is the share of the window in which commands have waited for the disk's queue.
	DiskLimitMille uint64 `json:"disk_limit_permille,omitempty"`
}

// Strained reports whether the node could not keep up with its clients, for longer than a burst: commands waited for admission during
// a quarter of the window, or 1% of the operations met a full queue. A slow link fills its queue without any wait for admission.
func (u *Usage) Strained() bool {
	return u.BacklogMille > 250 || u.Overloaded > u.Operations/100
}

// DiskIsLimit reports whether commands have waited for the disk's queue during a quarter of the window.
func (u *Usage) DiskIsLimit() bool { return u.DiskLimitMille > 250 }

// TierUsage is a node's use of tiered storage. It is zero on a node without a tier. Counts are totals since the node's start.
type TierUsage struct {
	LimitBytes  uint64 `json:"local_limit_bytes"` // above it, tables move to the tier; 0 during and after a recall
	LocalBytes  uint64 `json:"local_bytes"`       // the part of Usage.DiskBytes that counts towards the limit
	RemoteBytes uint64 `json:"remote_bytes"`
	CacheHits   uint64 `json:"cache_hits"`
	CacheMisses uint64 `json:"cache_misses"`
	Requests    uint64 `json:"requests"`
	Faulty      uint64 `json:"faulty"` // 1 while the tier is unreachable or stuck
}

// fields are the figures in the order of their bytes. The order is permanent: append only.
func (u *Usage) fields() []*uint64 {
	return []*uint64{
		&u.DiskBytes, &u.FreeBytes, &u.ReserveBytes, &u.FileSystem, &u.Keys, &u.Machine, &u.MachineCores, &u.Cores,
		&u.WindowMillis, &u.BusyMille, &u.PeakMille, &u.Operations, &u.Overloaded, &u.DiskRefused,
		&u.Tier.LimitBytes, &u.Tier.LocalBytes, &u.Tier.RemoteBytes, &u.Tier.CacheHits, &u.Tier.CacheMisses, &u.Tier.Requests, &u.Tier.Faulty,
		&u.BacklogMille,
		&u.Millicores, &u.CPUGroup, &u.CPUSet, &u.FullWindowMillis, &u.AfterMove, &u.HotPartition, &u.HotOperations, &u.StrainMillicores,
		&u.IndexBytes, &u.IndexLimitBytes, &u.DiskLimitMille,
	}
}

// append writes the answer to ask.Usage.
func (u *Usage) append(dst []byte) []byte {
	for _, f := range u.fields() {
		dst = binary.BigEndian.AppendUint64(dst, *f)
	}
	return dst
}

// parse reads the answer to ask.Usage. It skips the figures that a later release appends.
func (u *Usage) parse(body []byte) error {
	if len(body)%8 != 0 || len(body) < 8*len(u.fields()) {
		return ask.ErrMalformed
	}
	for _, f := range u.fields() {
		*f, body = binary.BigEndian.Uint64(body), body[8:]
	}
	return nil
}

func (n *Node) answerUsage(object.NodeID, []byte) ([]byte, error) {
	u := n.usage()
	return u.append(nil), nil
}

// Usage asks a node, perhaps this one, for its use of its machine.
func (n *Node) Usage(of object.NodeID, timeout time.Duration) (u Usage, err error) {
	var body []byte
	if of == n.id {
		body, err = n.answerUsage(of, nil)
	} else {
		body, err = n.asks.Ask(of, ask.Usage, nil, timeout)
	}
	if err != nil {
		return Usage{}, err
	}
	return u, u.parse(body)
}
