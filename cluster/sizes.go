package cluster

import (
	"cmp"

	"github.com/rondokv/rondo/internal/machine/cores"
	"github.com/rondokv/rondo/internal/machine/sizing"
)

// Sizes fit a node to its machine. A field of 0 gets the value for a small machine. No field may be negative.
type Sizes struct {
	CommitWaiters int // goroutines that step partitions after a commit; 0: one for each core
	Evictors      int // goroutines that delete evicted keys
	Expirers      int // goroutines that remove expired keys
	ReadAheads    int // goroutines that wait for the disk on behalf of peers
	Walks         int // walks that gather the elements of a long collection at once. Each takes up to 20 MB, and less with a small WindowBytes
	PeerRequests  int // requests of peers over several slots that are under way, for reads and for writes each
	PeerQuestions int // ask.Options.MaxAnswering

	ElementBytes int64 // memory for long collections, beside the store's caches
	WindowBytes  int64 // memory for the scans and random picks of long collections
	ReceiptBytes int64 // memory for the receipts of forwarded writes
	UsesBytes    int64 // evict.Options.UsesBytes
	NameBytes    int64 // evict.Options.NameBytes
}

// complete fills in the defaults, except those that packages ask and evict have.
func (s *Sizes) complete() {
	d := sizing.Defaults(cores.Limit())
	s.CommitWaiters = cmp.Or(s.CommitWaiters, d.CommitWaiters)
	s.Evictors = cmp.Or(s.Evictors, d.Evictors)
	s.Expirers = cmp.Or(s.Expirers, d.Expirers)
	s.ReadAheads = cmp.Or(s.ReadAheads, d.ReadAheads)
	s.Walks = cmp.Or(s.Walks, d.Walks)
	s.PeerRequests = cmp.Or(s.PeerRequests, d.PeerRequests)
	s.ReceiptBytes = cmp.Or(s.ReceiptBytes, d.ReceiptBytes)
	s.ElementBytes = cmp.Or(s.ElementBytes, d.ElementBytes)
	s.WindowBytes = cmp.Or(s.WindowBytes, d.WindowBytes)
}
