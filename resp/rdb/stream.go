package rdb

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"slices"
)

// The bytes of a stream. A number in brackets is the first version of streams that has the field.
//
//	stream   = n | node... | entries | last id | [2] first id | [2] max deleted id | [2] entries added | n | group... | [4] producers
//	node     = string: the raw base id | listpack: live entries | deleted entries | n | field... | 0 | entry...
//	entry    = flags | ms - base | sequence - base | value... or n | (field | value)... | number of items before this
//	group    = name | last id | [2] entries read | n | pending... | n | consumer... | [5] n | raw id of an entry that XNACK has released...
//	pending  = raw id | delivery time i64 | deliveries
//	consumer = name | seen time i64 | [3] active time i64 | n | raw id...
//	id       = ms | sequence, both lengths; a raw id is two u64 be
const (
	entryDeleted    = 1
	entrySameFields = 2 // the fields are those of the node
	rawIDLen        = 16
)

// Stream is a stream with its consumer groups.
type Stream struct {
	Entries      []Entry // ascending
	LastID       ID
	MaxDeletedID ID
	EntriesAdded uint64
	Groups       []Group // sorted by name
}

// ID is the id of an entry.
type ID struct{ Ms, Seq uint64 }

func (a ID) compare(b ID) int { return cmp.Or(cmp.Compare(a.Ms, b.Ms), cmp.Compare(a.Seq, b.Seq)) }

// Entry is one entry of a stream.
type Entry struct {
	ID     ID
	Fields [][]byte // names and values in turn; at least one pair
}

// Group is a consumer group.
type Group struct {
	Name        []byte
	LastID      ID
	EntriesRead int64      // -1 if it is unknown
	Consumers   []Consumer // sorted by name
	Pending     []Pending  // ascending
}

// Consumer is a consumer of a group. Its times are in ms since the Unix epoch.
type Consumer struct {
	Name   []byte
	SeenAt int64
	// ActiveAt is -1 for never. The payloads of Redis 7.0 lack it, and so do those of AppendPayload: Decode then returns SeenAt.
	ActiveAt int64
}

// Pending is an entry that was delivered and not acknowledged.
type Pending struct {
	ID          ID
	Consumer    int   // index into the group's Consumers
	DeliveredAt int64 // ms since the Unix epoch
	Deliveries  uint64
}

// streamReader is one pass over a stream. A later version of streams has a higher kind.
type streamReader struct {
	*Reader
	kind byte
}

func (r streamReader) id() ID    { return ID{r.length(), r.length()} }
func (r streamReader) rawID() ID { return ID{r.in.Uint64(), r.in.Uint64()} }

func (r streamReader) stream() *Stream {
	s, entries := new(Stream), entryReader{Reader: r.Reader}
	for range r.repeat() {
		entries.node()
	}
	r.in.Require(r.length() == entries.count)
	s.Entries, s.LastID, s.EntriesAdded = entries.all, r.id(), entries.count
	if r.kind >= stream2 {
		r.id()
		s.MaxDeletedID, s.EntriesAdded = r.id(), r.length()
	}
	r.in.Require(entries.last.compare(s.LastID) <= 0 && s.EntriesAdded >= entries.count && s.EntriesAdded <= math.MaxInt64)
	for range r.repeat() {
		if g := r.group(); !r.measuring {
			r.in.Require(len(s.Groups) == 0 || bytes.Compare(s.Groups[len(s.Groups)-1].Name, g.Name) < 0)
			s.Groups = append(s.Groups, g)
		}
	}
	if r.kind >= stream4 {
		r.skipProducers()
	}
	return s
}

// skipProducers reads the state of XADD IDMP: two settings, the recent ids of each producer, and two counters.
func (r streamReader) skipProducers() {
	r.length()
	r.length()
	for range r.repeat() {
		r.Text()
		for range r.repeat() {
			r.Text()
			r.id()
		}
	}
	r.length()
	r.length()
}

func (r streamReader) group() Group {
	const nobody = -1
	g := Group{Name: r.Text(), LastID: r.id(), EntriesRead: -1}
	if r.charge(ElementCost); r.kind >= stream2 {
		g.EntriesRead = max(int64(r.length()), -1)
	}
	for range r.repeat() {
		p := Pending{ID: r.rawID(), Consumer: nobody, DeliveredAt: r.int64(), Deliveries: r.length()}
		if r.charge(ElementCost) && !r.measuring {
			r.in.Require(len(g.Pending) == 0 || g.Pending[len(g.Pending)-1].ID.compare(p.ID) < 0)
			g.Pending = append(g.Pending, p)
		}
	}
	for i := range r.repeat() {
		if c := r.consumer(); r.charge(ElementCost) && !r.measuring {
			r.in.Require(i == 0 || bytes.Compare(g.Consumers[i-1].Name, c.Name) < 0)
			g.Consumers = append(g.Consumers, c)
		}
		for range r.repeat() {
			at, found := slices.BinarySearchFunc(g.Pending, r.rawID(), func(p Pending, id ID) int { return p.ID.compare(id) })
			if r.in.Require(r.measuring || found && g.Pending[at].Consumer == nobody); found {
				g.Pending[at].Consumer = i
			}
		}
	}
	if r.kind >= stream5 && r.length() > 0 {
		r.in.Fail(UnsupportedError("a stream with entries that XNACK has released"))
	}
	r.in.Require(!slices.ContainsFunc(g.Pending, func(p Pending) bool { return p.Consumer == nobody }))
	return g
}

func (r streamReader) consumer() Consumer {
	c := Consumer{Name: r.Text(), SeenAt: r.int64()}
	if c.ActiveAt = c.SeenAt; r.kind >= stream3 {
		c.ActiveAt = r.int64()
	}
	return c
}

// entryReader reads the nodes of a stream.
type entryReader struct {
	*Reader
	all   []Entry
	count uint64
	last  ID
}

func (r *entryReader) node() {
	raw := r.structure()
	if r.in.Require(len(raw) == rawIDLen); r.Err() != nil {
		return
	}
	base := ID{binary.BigEndian.Uint64(raw), binary.BigEndian.Uint64(raw[8:])}
	p := r.listpack()
	live, deleted, shared := p.integer(), p.integer(), p.integer()
	names := p // each entry with the node's fields reads them from here again
	for i := int64(0); i < shared && r.Err() == nil; i++ {
		p.next()
	}
	r.in.Require(p.integer() == 0)
	for p.more() {
		first := p.taken
		flags := p.integer()
		id := ID{base.Ms + uint64(p.integer()), base.Seq + uint64(p.integer())}
		n, from, again := shared, &p, names
		if flags&entrySameFields != 0 {
			from = &again
		} else {
			n = p.integer()
		}
		if r.in.Require(n > 0); flags&entryDeleted != 0 {
			deleted--
			for ; n > 0 && r.Err() == nil; n-- {
				from.next()
				p.next()
			}
		} else {
			live--
			r.entry(id, n, from, &p)
		}
		items := int64(p.taken - first)
		r.in.Require(p.integer() == items)
	}
	r.in.Require(live == 0 && deleted == 0)
}

// entry reads the n fields of a live entry.
func (r *entryReader) entry(id ID, n int64, names, values *packed) {
	const fieldCost = 2 * 24 // two slices
	r.in.Require(r.last.compare(id) < 0)
	r.count, r.last = r.count+1, id
	e := Entry{ID: id}
	if !r.measuring {
		e.Fields = make([][]byte, 0, 2*n) // the first pass has found that many
	}
	for ; n > 0 && r.charge(fieldCost); n-- {
		if name, value := names.text(), values.text(); !r.measuring {
			e.Fields = append(e.Fields, name, value)
		}
	}
	if r.charge(ElementCost) && !r.measuring {
		r.all = append(r.all, e)
	}
}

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
