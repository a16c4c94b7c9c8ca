package rdb

import (
	"bytes"
	"encoding/binary"
)

func appendID(dst []byte, id ID) []byte { return appendLength(appendLength(dst, id.Ms), id.Seq) }

func appendRawID(dst []byte, id ID) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, id.Ms), id.Seq)
}

// append appends the second version of streams.
func (s *Stream) append(dst []byte) []byte {
	var nodes [][]Entry
	for rest := s.Entries; len(rest) > 0; {
		n := nodeLen(rest)
		nodes, rest = append(nodes, rest[:n]), rest[n:]
	}
	dst = appendLength(dst, uint64(len(nodes)))
	var w listpackWriter
	for _, entries := range nodes {
		w.node(entries)
		dst = w.flush(appendRawID(appendLength(dst, rawIDLen), entries[0].ID))
	}
	var first ID
	if len(s.Entries) > 0 {
		first = s.Entries[0].ID
	}
	dst = appendLength(dst, uint64(len(s.Entries)))
	dst = appendID(appendID(appendID(dst, s.LastID), first), s.MaxDeletedID)
	dst = appendLength(appendLength(dst, s.EntriesAdded), uint64(len(s.Groups)))
	for i := range s.Groups {
		dst = s.Groups[i].append(dst)
	}
	return dst
}

// nodeLen returns how many entries go into the next node. Redis keeps the nodes of a payload, so they follow its default limits.
func nodeLen(entries []Entry) int {
	const maxEntries, maxBytes = 100, 4096
	size := 0
	for i, e := range entries {
		for _, f := range e.Fields {
			size += len(f) + 2
		}
		if i == maxEntries || i > 0 && size > maxBytes {
			return i
		}
	}
	return len(entries)
}

func (w *listpackWriter) node(entries []Entry) {
	base := entries[0]
	w.integer(int64(len(entries)))
	w.integer(0)
	w.integer(int64(len(base.Fields) / 2))
	for i := 0; i < len(base.Fields); i += 2 {
		w.text(base.Fields[i])
	}
	w.integer(0)
	for _, e := range entries {
		first, flags := w.count, int64(0)
		if sameNames(e.Fields, base.Fields) {
			flags = entrySameFields
		}
		w.integer(flags)
		w.integer(int64(e.ID.Ms - base.ID.Ms))
		w.integer(int64(e.ID.Seq - base.ID.Seq))
		if flags == 0 {
			w.integer(int64(len(e.Fields) / 2))
		}
		for i, f := range e.Fields {
			if flags == 0 || i%2 == 1 {
				w.text(f)
			}
		}
		w.integer(int64(w.count - first))
	}
}

func sameNames(a, b [][]byte) bool {
	same := len(a) == len(b)
	for i := 0; same && i < len(a); i += 2 {
		same = bytes.Equal(a[i], b[i])
	}
	return same
}

func (g *Group) append(dst []byte) []byte {
	dst = appendLength(appendID(AppendText(dst, g.Name), g.LastID), uint64(g.EntriesRead))
	dst = appendLength(dst, uint64(len(g.Pending)))
	owned := make([][]ID, len(g.Consumers))
	for _, p := range g.Pending {
		dst = appendLength(binary.LittleEndian.AppendUint64(appendRawID(dst, p.ID), uint64(p.DeliveredAt)), p.Deliveries)
		owned[p.Consumer] = append(owned[p.Consumer], p.ID)
	}
	dst = appendLength(dst, uint64(len(g.Consumers)))
	for i, c := range g.Consumers {
		dst = binary.LittleEndian.AppendUint64(AppendText(dst, c.Name), uint64(c.SeenAt))
		dst = appendLength(dst, uint64(len(owned[i])))
		for _, id := range owned[i] {
			dst = appendRawID(dst, id)
		}
	}
	return dst
}
