package bulkload

import (
	"container/heap"
	"encoding/binary"
	"fmt"
	"sort"

	"github.com/rondokv/rondo/resp/rdb"
)

const (
	pendingLen   = 4 * 8 // ms | sequence | delivery time | deliveries
	pendingBlock = 64    // entries that are read at once
)

// pendingList is the pending entries of one group, a run of records in a temporary file. They ascend.
type pendingList struct {
	file         *tempFile
	start, count int64 // in records

	block   []byte // the records from blockAt on
	blockAt int64
	next    int64  // the position of a merge
	head    rdb.ID // at next
	err     error  // the first error of reading
}

func appendPending(dst []byte, p rdb.Pending) []byte {
	for _, n := range [...]uint64{p.ID.Ms, p.ID.Seq, uint64(p.DeliveredAt), p.Deliveries} {
		dst = binary.LittleEndian.AppendUint64(dst, n)
	}
	return dst
}

func (l *pendingList) cached() int64 { return int64(len(l.block) / pendingLen) }

func (l *pendingList) at(i int64) rdb.Pending {
	if i < l.blockAt || i >= l.blockAt+l.cached() {
		if l.block == nil {
			l.block = make([]byte, min(l.count, pendingBlock)*pendingLen)
		}
		l.blockAt = min(i, l.count-l.cached())
		if _, err := l.file.file.ReadAt(l.block, (l.start+l.blockAt)*pendingLen); l.err == nil {
			l.err = err
		}
	}
	b, get := l.block[(i-l.blockAt)*pendingLen:], binary.LittleEndian.Uint64
	return rdb.Pending{ID: rdb.ID{Ms: get(b), Seq: get(b[8:])}, DeliveredAt: int64(get(b[16:])), Deliveries: get(b[24:])}
}

// find returns the entry with an id. The ids of a consumer ascend, so it is often in the block of the previous one.
func (l *pendingList) find(id rdb.ID) (p rdb.Pending, err error) {
	from, n := int64(0), l.count
	if c := l.cached(); c > 0 && l.at(l.blockAt).ID.Compare(id) <= 0 && id.Compare(l.at(l.blockAt+c-1).ID) <= 0 {
		from, n = l.blockAt, c
	}
	i, found := sort.Find(int(n), func(i int) int { return id.Compare(l.at(from + int64(i)).ID) })
	if found {
		p = l.at(from + int64(i))
	}
	if !found && l.err == nil {
		return p, fmt.Errorf("%w: a consumer owns the entry %s, which is not pending", rdb.ErrMalformed, idText(id))
	}
	return p, l.err
}

// pendingIDs merges the ids of several lists. It is a heap.
type pendingIDs []*pendingList

func mergePending(lists []*pendingList) *pendingIDs {
	var h pendingIDs
	for _, l := range lists {
		if l.count > 0 {
			l.head = l.at(0).ID
			heap.Push(&h, l)
		}
	}
	return &h
}

// popThrough removes and returns the least id, unless that is above limit.
func (h *pendingIDs) popThrough(limit rdb.ID) (id rdb.ID, ok bool) {
	if len(*h) == 0 || (*h)[0].head.Compare(limit) > 0 {
		return id, false
	}
	for id = (*h)[0].head; len(*h) > 0 && (*h)[0].head == id; {
		l := (*h)[0]
		if l.next++; l.next == l.count {
			heap.Pop(h)
			continue
		}
		l.head = l.at(l.next).ID
		heap.Fix(h, 0)
	}
	return id, true
}

func (h pendingIDs) Len() int           { return len(h) }
func (h pendingIDs) Less(i, j int) bool { return h[i].head.Compare(h[j].head) < 0 }
func (h pendingIDs) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *pendingIDs) Push(l any)        { *h = append(*h, l.(*pendingList)) }

func (h *pendingIDs) Pop() any {
	l := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return l
}
