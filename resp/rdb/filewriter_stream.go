package rdb

import (
	"iter"
	"slices"
)

// LongStream is a stream whose entries need not be in memory together.
type LongStream struct {
	Entries      iter.Seq[Entry] // ascending
	LastID       ID
	MaxDeletedID ID
	EntriesAdded uint64
	GroupCount   int
	Groups       iter.Seq[LongGroup] // sorted by name
}

// LongGroup is a consumer group whose pending entries need not be in memory together.
type LongGroup struct {
	Name        []byte
	LastID      ID
	EntriesRead int64             // -1 if it is unknown
	Consumers   []Consumer        // sorted by name
	Pending     iter.Seq[Pending] // ascending
}

const (
	// nodeWindow is more entries, and nodeWindowBytes more bytes, than nodeLen puts into a node.
	nodeWindow, nodeWindowBytes = 128, 8 << 10
	// gatheredIDs is how many pending entries are sorted by consumer in one pass.
	gatheredIDs = 1 << 18
)

// oddText reports whether a text of a listpack has two forms, of which each server reads only one: see listpackWriter.appendBackward.
func oddText(text []byte) bool {
	const header = 5
	size := header + len(text)
	return size == 1<<14-1 || size == 1<<21-1 || size == 1<<28-1
}

// Stream writes a key that holds a stream.
func (w *FileWriter) Stream(k Key, s *LongStream) error {
	var nodes, count uint64
	var first ID
	for entries := range nodesOf(s.Entries) {
		if nodes == 0 {
			first = entries[0].ID
		}
		nodes, count = nodes+1, count+uint64(len(entries))
		if w.Target == TargetAny && slices.ContainsFunc(entries, func(e Entry) bool { return slices.ContainsFunc(e.Fields, oddText) }) {
			w.Target = TargetRedis7
		}
	}
	w.begin(k, stream2)
	w.buf = appendLength(w.buf, nodes)
	pack := listpackWriter{exact: w.Target != TargetAny && w.Target != TargetRedis7}
	for entries := range nodesOf(s.Entries) {
		pack.node(entries)
		w.buf = pack.flush(appendRawID(appendLength(w.buf, rawIDLen), entries[0].ID))
		if w.spill() != nil {
			return w.err
		}
	}
	w.buf = appendID(appendID(appendID(appendLength(w.buf, count), s.LastID), first), s.MaxDeletedID)
	w.buf = appendLength(appendLength(w.buf, s.EntriesAdded), uint64(s.GroupCount))
	for g := range s.Groups {
		if w.group(&g, s.EntriesAdded); w.spill() != nil {
			break
		}
	}
	return w.end()
}

// nodesOf yields the entries of each node. A slice is valid until the next.
func nodesOf(entries iter.Seq[Entry]) iter.Seq[[]Entry] {
	return func(yield func([]Entry) bool) {
		var window []Entry
		size := 0
		cut := func() bool {
			n := nodeLen(window)
			more := yield(window[:n])
			size -= fieldBytes(window[:n]...)
			window = slices.Delete(window, 0, n)
			return more
		}
		for e := range entries {
			window, size = append(window, e), size+fieldBytes(e)
			for len(window) >= nodeWindow || size >= nodeWindowBytes {
				if !cut() {
					return
				}
			}
		}
		for len(window) > 0 {
			if !cut() {
				return
			}
		}
	}
}

func fieldBytes(entries ...Entry) (n int) {
	for _, e := range entries {
		for _, f := range e.Fields {
			n += len(f)
		}
	}
	return n
}

func (w *FileWriter) group(g *LongGroup, entriesAdded uint64) {
	owned, all := make([]int, len(g.Consumers)), 0
	for p := range g.Pending {
		owned[p.Consumer]++
		all++
	}
	w.buf = appendLength(appendID(AppendText(w.buf, g.Name), g.LastID), uint64(PossibleRead(g.EntriesRead, entriesAdded)))
	w.buf = appendLength(w.buf, uint64(all))
	for p := range g.Pending {
		w.buf = appendRawID(w.buf, p.ID)
		w.int64(p.DeliveredAt)
		if w.buf = appendLength(w.buf, p.Deliveries); w.spill() != nil {
			return
		}
	}
	w.buf = appendLength(w.buf, uint64(len(g.Consumers)))
	for from := 0; from < len(owned) && w.err == nil; {
		to := from + 1
		for gathered := 0; to < len(owned) && gathered+owned[to] <= gatheredIDs; to++ {
			gathered += owned[to]
		}
		w.consumers(g, from, owned[from:to])
		from = to
	}
}

// consumers writes some consumers in one pass over the pending entries. The ids of the first are written at once, and those of the others are
// gathered. owned has the number of ids of each.
func (w *FileWriter) consumers(g *LongGroup, from int, owned []int) {
	begin := func(i int) {
		c := &g.Consumers[from+i]
		w.buf = AppendText(w.buf, c.Name)
		w.int64(c.SeenAt)
		w.buf = appendLength(w.buf, uint64(owned[i]))
	}
	gathered := make([][]byte, len(owned))
	begin(0)
	for p := range g.Pending {
		switch i := p.Consumer - from; {
		case i == 0:
			if w.buf = appendRawID(w.buf, p.ID); w.spill() != nil {
				return
			}
		case i > 0 && i < len(owned):
			gathered[i] = appendRawID(gathered[i], p.ID)
		}
	}
	for i := 1; i < len(owned) && w.spill() == nil; i++ {
		begin(i)
		w.buf = append(w.buf, gathered[i]...)
	}
}
