package receipt

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

const (
	// largeReply is the size above which a reply is kept apart from the records.
	largeReply = 4 << 10
	// largeBytes limits the large replies together. The latest reply stays even if it is larger.
	largeBytes = 32 << 20
)

// largeReplies holds the receipts with large replies. At its limit, the primary with the most bytes loses its oldest receipt. So the working
// primaries do not push out the receipts of a failed primary, which are the receipts that somebody needs.
type largeReplies struct {
	queues []largeQueue
	bytes  int
}

// largeQueue holds the receipts of one primary, the oldest first.
type largeQueue struct {
	primary  object.NodeID
	receipts []namedReceipt
	bytes    int
}

type namedReceipt struct {
	name Name
	Receipt
}

func (l *largeReplies) add(name Name, r *Receipt) {
	at := slices.IndexFunc(l.queues, func(q largeQueue) bool { return q.primary == r.Primary })
	if at < 0 {
		at, l.queues = len(l.queues), append(l.queues, largeQueue{primary: r.Primary})
	}
	kept, q := namedReceipt{name, *r}, &l.queues[at]
	kept.Reply = bytes.Clone(r.Reply)
	q.receipts, q.bytes, l.bytes = append(q.receipts, kept), q.bytes+len(r.Reply), l.bytes+len(r.Reply)
	for l.bytes > largeBytes {
		slices.SortFunc(l.queues, func(a, b largeQueue) int { return cmp.Compare(b.bytes, a.bytes) })
		at = slices.IndexFunc(l.queues, func(q largeQueue) bool { return q.primary != r.Primary || len(q.receipts) > 1 })
		if at < 0 {
			return
		}
		l.dropOldest(at)
	}
}

// dropOldest drops the first receipt of a queue, and the queue with its last receipt.
func (l *largeReplies) dropOldest(at int) {
	q := &l.queues[at]
	size := len(q.receipts[0].Reply)
	q.receipts[0] = namedReceipt{}
	q.receipts, q.bytes, l.bytes = q.receipts[1:], q.bytes-size, l.bytes-size
	if len(q.receipts) == 0 {
		l.queues = slices.Delete(l.queues, at, at+1)
	}
}

// dropUpTo drops the receipts that a horizon covers.
func (l *largeReplies) dropUpTo(horizon object.HLC) {
	for {
		at := slices.IndexFunc(l.queues, func(q largeQueue) bool { return q.receipts[0].Last <= horizon })
		if at < 0 {
			return
		}
		l.dropOldest(at)
	}
}

func (l *largeReplies) find(name Name, last object.HLC) (Receipt, bool) {
	for _, q := range l.queues {
		if at := slices.IndexFunc(q.receipts, func(r namedReceipt) bool { return r.name == name && r.Last == last }); at >= 0 {
			return q.receipts[at].Receipt, true
		}
	}
	return Receipt{}, false
}
