package rdb

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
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
//
// The parts of a large stream follow the file's order: all entries, and then for each group its pending entries and its consumers. A group or
// a consumer that continues in the next part is repeated there by name. The Consumer of each pending entry is Nobody, because the owners come
// later, in Consumer.Owned. ReleasedConsumer comes last.
// LastID, MaxDeletedID and EntriesAdded are set in the last part and in every part with a group.
type Stream struct {
	Entries      []Entry // ascending
	LastID       ID
	MaxDeletedID ID
	EntriesAdded uint64
	Groups       []Group // sorted by name
}

// ID is the id of an entry.
type ID struct{ Ms, Seq uint64 }

// Compare orders ids as a stream does.
func (a ID) Compare(b ID) int { return cmp.Or(cmp.Compare(a.Ms, b.Ms), cmp.Compare(a.Seq, b.Seq)) }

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
	// Owned has the ids of the consumer's pending entries. It is set only in the parts of a large stream.
	Owned []ID
}

// Pending is an entry that was delivered and not acknowledged.
type Pending struct {
	ID          ID
	Consumer    int   // index into the group's Consumers
	DeliveredAt int64 // ms since the Unix epoch
	Deliveries  uint64
}

// Nobody is the Consumer of a pending entry in a part of a stream.
const Nobody = -1

// ReleasedConsumer owns the entries that XNACK has released. In Redis such an entry has no consumer, which a Stream cannot express.
const ReleasedConsumer = "(released)"

// IsStandIn reports whether the consumer only stands for the released entries. A client's consumer of that name has been seen.
func (c *Consumer) IsStandIn() bool { return c.SeenAt == 0 && string(c.Name) == ReleasedConsumer }

// streamReader is one pass over a stream. A later version of streams has a higher kind.
type streamReader struct {
	*Reader
	out  *partReader // nil if the stream is read whole
	kind byte

	s           *Stream // the stream, or its current part
	count       uint64  // of the entries
	first, last ID      // of the entries
}

func (r *streamReader) id() ID    { return ID{r.length(), r.length()} }
func (r *streamReader) rawID() ID { return ID{r.in.bigEndian(8), r.in.bigEndian(8)} }

// keep charges an item, and reports whether to add it to r.s. If the part is full, keep begins the next part, with the names of the open
// group and consumer.
func (r *streamReader) keep(cost int, g *Group, c *Consumer) bool {
	if !r.charge(cost) || r.measuring {
		return false
	}
	if r.out != nil && r.out.full() {
		next := &Stream{LastID: r.s.LastID, MaxDeletedID: r.s.MaxDeletedID, EntriesAdded: r.s.EntriesAdded}
		if g != nil {
			next.Groups = []Group{*g}
		}
		if c != nil {
			next.Groups[0].Consumers = []Consumer{*c}
		}
		r.out.part(Value{Type: TypeStream, Stream: r.s})
		r.s = next
	}
	return true
}

func lastOf[T any](s []T) *T { return &s[len(s)-1] }

func (r *streamReader) stream() *Stream {
	r.s = new(Stream)
	for range r.repeat() {
		r.node()
	}
	length := r.length()
	s := r.s
	s.LastID, s.EntriesAdded = r.id(), r.count
	if r.kind >= stream2 {
		r.id()
		s.MaxDeletedID, s.EntriesAdded = r.id(), r.length()
	}
	if length != r.count {
		r.correctLength(length)
	}
	r.in.Require(r.last.Compare(s.LastID) <= 0 && s.EntriesAdded >= r.count && s.EntriesAdded <= math.MaxInt64)
	var previous []byte
	for i := range r.repeat() {
		name := r.group()
		r.in.Require(r.measuring || i == 0 || bytes.Compare(previous, name) < 0)
		previous = name
	}
	if r.kind >= stream4 {
		r.skipProducers()
	}
	return r.s
}

// correctLength accepts a stored length that is not the number of entries. Old streams can have one, and Redis 7.0 and Valkey load and
// save them, unless they have no entries at all.
func (r *streamReader) correctLength(stored uint64) {
	r.in.Require(r.count > 0)
	r.s.EntriesAdded = max(r.s.EntriesAdded, r.count)
	if r.out != nil {
		r.out.notice(fmt.Sprintf("The stream claims a length of %d, but has %d entries. Its length was corrected.", stored, r.count))
	}
}

// entriesThrough returns the entries-read of a group that is older than that counter. As in Redis, it is known only at the ends of the stream.
func (r *streamReader) entriesThrough(id ID) int64 {
	switch {
	case r.count == 0 || id == r.s.LastID:
		return int64(r.count)
	case id.Compare(r.first) < 0:
		return 0
	case id == r.first:
		return 1
	}
	return -1
}

// skipProducers reads the state of XADD IDMP: two settings, the recent ids of each producer, and two counters.
func (r *streamReader) skipProducers() {
	const defaultSeconds, defaultIDs = 100, 100
	seconds, ids := r.length(), r.length()
	lost := seconds != defaultSeconds || ids != defaultIDs
	for range r.repeat() {
		lost = true
		r.Text()
		for range r.repeat() {
			r.Text()
			r.id()
		}
	}
	if r.skipLengths(2); lost && r.out != nil {
		r.out.notice("The settings and producer ids of XADD IDMP were left out.")
	}
}

// group reads a group, and returns its name.
func (r *streamReader) group() []byte {
	g := Group{Name: r.Text(), LastID: r.id()}
	if r.kind >= stream2 {
		g.EntriesRead = max(int64(r.length()), -1)
	} else {
		g.EntriesRead = r.entriesThrough(g.LastID)
	}
	if r.keep(ElementCost, nil, nil) {
		r.s.Groups = append(r.s.Groups, g)
	}
	unowned := r.pending(&g)
	var previous []byte
	for i := range r.repeat() {
		c := r.consumer(&g, &unowned)
		r.in.Require(r.measuring || i == 0 || bytes.Compare(previous, c) < 0)
		previous = c
	}
	if r.kind >= stream5 {
		r.released(&g, &unowned)
	}
	r.in.Require(r.measuring || unowned == 0)
	return g.Name
}

// pending reads the pending entries of a group, and returns their number.
func (r *streamReader) pending(g *Group) (n int64) {
	var previous ID
	for i := range r.repeat() {
		p := Pending{ID: r.rawID(), Consumer: Nobody, DeliveredAt: r.int64(), Deliveries: r.length()}
		if r.keep(ElementCost, g, nil) {
			r.in.Require(i == 0 || previous.Compare(p.ID) < 0)
			open := lastOf(r.s.Groups)
			open.Pending = append(open.Pending, p)
		}
		n, previous = n+1, p.ID
	}
	return n
}

// consumer reads a consumer, counts its entries off unowned, and returns its name.
func (r *streamReader) consumer(g *Group, unowned *int64) []byte {
	c := Consumer{Name: r.Text(), SeenAt: r.int64()}
	if c.ActiveAt = c.SeenAt; r.kind >= stream3 {
		c.ActiveAt = r.int64()
	}
	r.addConsumer(g, c)
	for range r.repeat() {
		r.owned(g, &c, unowned)
	}
	return c.Name
}

// released reads the entries that XNACK has released, and gives them to ReleasedConsumer.
func (r *streamReader) released(g *Group, unowned *int64) {
	c := Consumer{Name: []byte(ReleasedConsumer), ActiveAt: -1}
	for i := range r.repeat() {
		if i == 0 {
			r.addConsumer(g, c)
		}
		r.owned(g, &c, unowned)
	}
}

func (r *streamReader) addConsumer(g *Group, c Consumer) {
	if r.keep(ElementCost, g, nil) {
		open := lastOf(r.s.Groups)
		open.Consumers = append(open.Consumers, c)
	}
}

// owned reads the id of an entry that the open consumer owns, and counts it off unowned.
func (r *streamReader) owned(g *Group, c *Consumer, unowned *int64) {
	cost := 0 // in a whole stream the id was charged with its pending entry
	if r.out != nil {
		cost = ElementCost
	}
	if id := r.rawID(); r.keep(cost, g, c) {
		*unowned--
		r.in.Require(*unowned >= 0)
		open := lastOf(lastOf(r.s.Groups).Consumers)
		open.Owned = append(open.Owned, id)
	}
}

// sortReleased moves a last ReleasedConsumer to its place by name. If the group already has a consumer of that name, the two are joined.
func (g *Group) sortReleased() {
	last := len(g.Consumers) - 1
	if last < 1 || string(g.Consumers[last].Name) != ReleasedConsumer {
		return
	}
	released := g.Consumers[last]
	g.Consumers = g.Consumers[:last]
	at, found := slices.BinarySearchFunc(g.Consumers, released.Name, func(c Consumer, name []byte) int { return bytes.Compare(c.Name, name) })
	if found {
		g.Consumers[at].Owned = append(g.Consumers[at].Owned, released.Owned...)
	} else {
		g.Consumers = slices.Insert(g.Consumers, at, released)
	}
}

// assignPending moves what the consumers own into the pending entries. It reports whether each id was pending and had no other owner.
func (s *Stream) assignPending() bool {
	for n := range s.Groups {
		g := &s.Groups[n]
		g.sortReleased()
		for i := range g.Consumers {
			for _, id := range g.Consumers[i].Owned {
				at, found := slices.BinarySearchFunc(g.Pending, id, func(p Pending, id ID) int { return p.ID.Compare(id) })
				if !found || g.Pending[at].Consumer != Nobody {
					return false
				}
				g.Pending[at].Consumer = i
			}
			g.Consumers[i].Owned = nil
		}
	}
	return true
}

func (r *streamReader) node() {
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
func (r *streamReader) entry(id ID, n int64, names, values *packed) {
	const fieldCost = 2 * 24 // two slices
	r.in.Require(r.last.Compare(id) < 0)
	if r.count == 0 {
		r.first = id
	}
	r.count, r.last = r.count+1, id
	e := Entry{ID: id}
	if !r.measuring {
		e.Fields = make([][]byte, 0, 2*max(0, min(n, int64(values.in.Len()/2)))) // a value takes two bytes or more
	}
	for ; n > 0 && r.charge(fieldCost); n-- {
		if name, value := names.text(), values.text(); !r.measuring {
			e.Fields = append(e.Fields, name, value)
		}
	}
	if r.keep(ElementCost, nil, nil) {
		r.s.Entries = append(r.s.Entries, e)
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
		dst = s.Groups[i].append(dst, s.EntriesAdded)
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

// PossibleRead returns a group's entries-read as it is written: -1, for unknown, if it is above the stream's entries-added.
// XGROUP takes any number, but newer servers refuse to load a stream with such a number.
func PossibleRead(entriesRead int64, entriesAdded uint64) int64 {
	if entriesRead > 0 && uint64(entriesRead) > entriesAdded {
		return -1
	}
	return entriesRead
}

func (g *Group) append(dst []byte, entriesAdded uint64) []byte {
	dst = appendLength(appendID(AppendText(dst, g.Name), g.LastID), uint64(PossibleRead(g.EntriesRead, entriesAdded)))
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
