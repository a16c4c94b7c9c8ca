package bulkload

import (
	"bytes"
	"container/heap"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"sort"
	"strconv"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/resp/rdb"
)

// An entry can stay pending after it was deleted or trimmed, but XCLAIM makes only existing entries pending. So such an entry is added as a
// placeholder, claimed, and removed. XADD needs the ids in ascending order, and a file has the pending entries after all entries.
// That is why the parts of a stream are first collected in temporary files.

// streamBatch is the most commands of one transaction or pipeline.
const streamBatch = 1000

// spooledStream is a large stream on its way. Its memory grows only with the number of groups.
type spooledStream struct {
	files        []*tempFile
	entries      spool[[]rdb.Entry]
	groups       spool[rdb.Group] // pieces, without their pending entries
	placeholders spool[rdb.ID]    // those after the first entry
	pending      *tempFile
	lists        []*pendingList // one for each group
	names        [][]byte       // of the groups

	first   rdb.ID // of the entries; zero if there is none
	leading int64  // placeholders before the first entry
	added   int64  // all placeholders
}

func newSpooledStream(dir string) (*spooledStream, error) {
	s := new(spooledStream)
	for range 4 {
		f, err := newTempFile(dir)
		if err != nil {
			s.close()
			return nil, tempError(err)
		}
		s.files = append(s.files, f)
	}
	s.entries, s.groups = newSpool[[]rdb.Entry](s.files[0]), newSpool[rdb.Group](s.files[1])
	s.placeholders, s.pending = newSpool[rdb.ID](s.files[2]), s.files[3]
	return s, nil
}

func (s *spooledStream) close() {
	if s == nil {
		return
	}
	for _, f := range s.files {
		f.close()
	}
	s.files = nil
}

// lostInParts returns a notice if a value, of which this is the last part, holds something that no ordinary command can set.
func lostInParts(last *rdb.Value) string {
	if last.Stream == nil || len(last.Stream.Groups) == 0 {
		return ""
	}
	return "The stream is large, so the idle times of its consumers start again at 0."
}

func (s *spooledStream) put(part *rdb.Stream) error {
	if len(part.Entries) > 0 {
		if s.first == (rdb.ID{}) {
			s.first = part.Entries[0].ID
		}
		if err := s.entries.put(part.Entries); err != nil {
			return err
		}
	}
	for _, g := range part.Groups {
		if n := len(s.lists); n == 0 || !bytes.Equal(s.names[n-1], g.Name) {
			list := &pendingList{file: s.pending}
			if n > 0 {
				list.start = s.lists[n-1].start + s.lists[n-1].count
			}
			s.lists, s.names = append(s.lists, list), append(s.names, g.Name)
		}
		for _, p := range g.Pending {
			_, _ = s.pending.Write(appendPending(s.pending.AvailableBuffer(), p)) // Flush returns the error
		}
		s.lists[len(s.lists)-1].count += int64(len(g.Pending))
		g.Pending = nil
		if err := s.groups.put(g); err != nil {
			return err
		}
	}
	return tempError(s.pending.Flush())
}

func (k *largeKey) writeStream(part *rdb.Stream, last bool) (err error) {
	if k.spooled == nil {
		if k.spooled, err = newSpooledStream(k.tempDir); err != nil {
			return err
		}
	}
	if err := k.spooled.put(part); err != nil || !last {
		return err
	}
	defer k.spooled.close()
	w := streamWriter{largeKey: k, spooledStream: k.spooled}
	for _, step := range []func() error{w.writeEntries, w.writeGroups, w.removePlaceholders, w.checkGroups} {
		if err := step(); err != nil {
			return err
		}
	}
	return k.send(command{"XSETID", k.key, idText(part.LastID), "ENTRIESADDED", part.EntriesAdded, "MAXDELETEDID", idText(part.MaxDeletedID)})
}

func idText(id rdb.ID) string {
	return strconv.FormatUint(id.Ms, 10) + "-" + strconv.FormatUint(id.Seq, 10)
}

// streamWriter sends a spooled stream.
type streamWriter struct {
	*largeKey
	*spooledStream
	queued []command
}

// queue adds a command, and calls flush for a full batch.
func (w *streamWriter) queue(args command, flush func() error) error {
	if w.queued = append(w.queued, args); len(w.queued) < streamBatch {
		return nil
	}
	return flush()
}

func (w *streamWriter) take() []command {
	commands := w.queued
	w.queued = nil
	return commands
}

func (w *streamWriter) flushEntries() error {
	if len(w.queued) == 0 {
		return nil
	}
	commands := w.take()
	return w.append(len(commands), commands...)
}

func (w *streamWriter) flush() error { return w.send(w.take()...) }

func (w *streamWriter) writeEntries() error {
	pending := mergePending(w.lists)
	err := w.entries.each(func(entries []rdb.Entry) error {
		for _, e := range entries {
			for id, ok := pending.popThrough(e.ID); ok && id != e.ID; id, ok = pending.popThrough(e.ID) {
				if err := w.addPlaceholder(id); err != nil {
					return err
				}
			}
			args := append(make(command, 0, 3+len(e.Fields)), "XADD", w.key, idText(e.ID))
			for _, f := range e.Fields {
				args = append(args, f)
			}
			if err := w.queue(args, w.flushEntries); err != nil {
				return err
			}
		}
		return w.flushEntries() // a batch is at most one part
	})
	for err == nil {
		id, ok := pending.popThrough(rdb.ID{Ms: math.MaxUint64, Seq: math.MaxUint64})
		if !ok {
			return w.flushEntries()
		}
		err = w.addPlaceholder(id)
	}
	return err
}

func (w *streamWriter) addPlaceholder(id rdb.ID) error {
	if w.added++; w.first == (rdb.ID{}) || id.Compare(w.first) < 0 {
		w.leading++
	} else if err := w.placeholders.put(id); err != nil {
		return err
	}
	return w.queue(command{"XADD", w.key, idText(id), "", ""}, w.flushEntries)
}

func (w *streamWriter) writeGroups() error {
	i := -1
	return w.groups.each(func(g rdb.Group) error {
		if i < 0 || !bytes.Equal(w.names[i], g.Name) {
			i++
			err := w.send(command{"XGROUP", "CREATE", w.key, g.Name, idText(g.LastID), "MKSTREAM", "ENTRIESREAD", g.EntriesRead})
			if err != nil && endpoint.Code(err) != "BUSYGROUP" { // an earlier try has created it
				return err
			}
		}
		for _, c := range g.Consumers {
			if err := w.writeConsumer(g.Name, c, w.lists[i]); err != nil {
				return err
			}
		}
		return w.flush()
	})
}

// writeConsumer creates a consumer with its pending entries. Another server than Rondo may lack XNACK, so it gets the stand-in as a consumer.
func (w *streamWriter) writeConsumer(group []byte, c rdb.Consumer, list *pendingList) error {
	releases := c.IsStandIn() && w.toRondo
	if !releases {
		if err := w.queue(command{"XGROUP", "CREATECONSUMER", w.key, group, c.Name}, w.flush); err != nil {
			return err
		}
	}
	pending := make([]rdb.Pending, len(c.Owned))
	for i, id := range c.Owned {
		var err error
		if pending[i], err = list.find(id); err != nil {
			return err
		}
	}
	for len(pending) > 0 { // entries that were delivered together are claimed together
		first, ids := pending[0], command{}
		for ; len(pending) > 0 && pending[0].DeliveredAt == first.DeliveredAt && pending[0].Deliveries == first.Deliveries; pending = pending[1:] {
			ids = append(ids, idText(pending[0].ID))
		}
		head, options := command{"XCLAIM", w.key, group, c.Name, 0}, command{"TIME", first.DeliveredAt, "JUSTID"}
		if releases {
			head, options = command{"XNACK", w.key, group, "FAIL", "IDS", len(ids)}, nil
		}
		if err := w.queue(slices.Concat(head, ids, options, command{"RETRYCOUNT", first.Deliveries, "FORCE"}), w.flush); err != nil {
			return err
		}
	}
	return nil
}

// removePlaceholders trims where it can, because XDEL sets the max deleted id, and XSETID cannot set that back to 0-0.
func (w *streamWriter) removePlaceholders() error {
	w.length -= w.added
	switch {
	case w.leading > 0 && w.first == rdb.ID{}:
		w.queued = append(w.queued, command{"XTRIM", w.key, "MAXLEN", 0})
	case w.leading > 0:
		w.queued = append(w.queued, command{"XTRIM", w.key, "MINID", idText(w.first)})
	}
	if err := w.placeholders.each(func(id rdb.ID) error { return w.queue(command{"XDEL", w.key, idText(id)}, w.flush) }); err != nil {
		return err
	}
	return w.flush()
}

// checkGroups counts the pending entries, since XCLAIM does not fail for an entry that it cannot claim.
func (w *streamWriter) checkGroups() error {
	if len(w.lists) == 0 {
		return nil
	}
	return endpoint.Retry(w.ctx, func() error {
		groups, err := w.client.XInfoGroups(w.ctx, string(w.key)).Result()
		if err != nil {
			return err
		}
		pending := map[string]int64{}
		for _, g := range groups {
			pending[g.Name] = g.Pending
		}
		for i, list := range w.lists {
			if list.err != nil {
				return list.err
			}
			if n, found := pending[string(w.names[i])]; !found || n != list.count {
				return fmt.Errorf("%w: the group %.100q has %d pending entries instead of %d", errChanged, w.names[i], n, list.count)
			}
		}
		return nil
	})
}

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
