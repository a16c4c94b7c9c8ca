package maintain

import (
	"encoding/json"

	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
)

// Audit is the state of the audits on one node. The totals count from the node's start.
type Audit struct {
	Node object.NodeID `json:"-"`

	// Left is how many partitions the node has yet to compare, to count, or to clear of old tombstones.
	Left int `json:"partitions_left"`
	// Unaudited partitions purge nothing until their audit ends.
	Unaudited int `json:"partitions_unaudited"`
	// Passes counts the complete audits of the node's partitions.
	Passes uint64 `json:"passes_total"`
	// Incomplete counts the audits that the node has conducted without an owner, or has given up.
	Incomplete uint64 `json:"incomplete_total"`
	// Bytes, Repaired and Lost are the sums of local.AuditCounts.
	Bytes    uint64 `json:"bytes_total"`
	Repaired uint64 `json:"keys_repaired_total"`
	Lost     uint64 `json:"keys_lost_total"`
	// WrongCounts is how many slots had wrong counts of keys.
	WrongCounts uint64 `json:"wrong_counts_total"`
}

// auditAnswer is the answer to ask.Audit.
type auditAnswer struct {
	ID object.NodeID `json:"id"`
	Audit
}

// Status returns the state of the audits on this node. While a partition stays locked, the sums of the partitions are earlier ones.
func (a *Auditor) Status() Audit {
	a.mu.Lock()
	pending, skipped := a.pending+len(a.asked), a.skipped
	a.mu.Unlock()
	status, _ := a.sums.Get(a.sumPartitions)
	left, wrong := a.counts.status()
	status.Node, status.Left, status.Incomplete, status.WrongCounts = a.o.Repairer.o.Self, pending+left, skipped, wrong
	return status
}

func (a *Auditor) sumPartitions() (status Audit) {
	for i := range a.node.Ring().Partitions() {
		a.node.Lock(i, func(p Partition) {
			s := p.Core().Audit.Status()
			if s.Unaudited {
				status.Unaudited++
			}
			a.counts.notePasses(i, s.Passes)
			status.Passes += s.Passes
			status.Bytes += s.Bytes
			status.Repaired += s.Repaired
			status.Lost += s.Lost
		})
	}
	return status
}

// request begins an audit of all rows of those partitions whose primary this node is.
func (a *Auditor) request(partitions []int) {
	for _, i := range partitions {
		switch {
		case i < 0 || i >= a.node.Ring().Partitions():
		case standalone(a.node):
			a.counts.add(i)
		case a.node.IsPrimary(i):
			a.ask(i, auditRequested)
		}
	}
}

// StatusOfAll begins an audit of some partitions, which may be none, and returns the status of all nodes. silent is how many members
// did not answer.
func (a *Auditor) StatusOfAll(begin []int) (all []Audit, silent int) {
	r := a.o.Repairer
	a.request(begin)
	all, silent = append(all, a.Status()), otherMembers(a.node, r.o.Self)
	r.o.Asks.AskAll(ask.Audit, appendPartitions(nil, begin), ask.Timeout, func(body []byte, err error) {
		var answer auditAnswer
		if err == nil && json.Unmarshal(body, &answer) == nil {
			answer.Node = answer.ID
			all = append(all, answer.Audit)
			silent--
		}
	})
	return all, silent
}

// answer answers ask.Audit.
func (a *Auditor) answer(_ object.NodeID, body []byte) ([]byte, error) {
	partitions, err := parsePartitions(body)
	if err != nil {
		return nil, err
	}
	a.request(partitions)
	status := a.Status()
	return json.Marshal(auditAnswer{ID: status.Node, Audit: status})
}
