package receipt

import (
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Receipt says that a primary has stored a write.
type Receipt struct {
	Primary object.NodeID
	// Last is the write's latest stamp. For a write in a transaction, it is that of the whole batch.
	Last  object.HLC
	Reply []byte
}

// Name names a forwarded write in the whole ring.
type Name [nameLen]byte

const (
	nameLen  = 2 + 3*8
	fixedLen = 2*8 + 4 // of a receipt, without its reply

	// bufferBytes is the usual size from which a buffer is full, however recent its receipts are.
	bufferBytes = 16 << 20
	// exportBytes limits the receipts that a new owner gets for one partition.
	exportBytes = 192 << 10
)

// NameOf returns the name of a write that was forwarded within a partition.
func NameOf(partition uint16, o wire.Origin) (name Name) {
	name.set(partition, o)
	return name
}

func (n *Name) set(partition uint16, o wire.Origin) {
	binary.BigEndian.PutUint16(n[:], partition)
	binary.BigEndian.PutUint64(n[2:], uint64(o.Node))
	binary.BigEndian.PutUint64(n[10:], uint64(o.Inc))
	binary.BigEndian.PutUint64(n[18:], o.ID)
}

func (n *Name) origin() wire.Origin {
	return wire.Origin{
		Node: object.NodeID(binary.BigEndian.Uint64(n[2:])), Inc: object.Incarnation(binary.BigEndian.Uint64(n[10:])), ID: binary.BigEndian.Uint64(n[18:]),
	}
}

// Partition returns the partition of the write.
func (n *Name) Partition() uint16 { return binary.BigEndian.Uint16(n[:]) }

// Append appends the bytes of a receipt.
func (r *Receipt) Append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(dst, uint64(r.Primary))
	dst = binary.BigEndian.AppendUint64(dst, uint64(r.Last))
	return append(binary.BigEndian.AppendUint32(dst, uint32(len(r.Reply))), r.Reply...)
}

// Parse reads the receipt at the front of b, and returns what follows it. The reply points into b.
func Parse(b []byte) (r Receipt, rest []byte, ok bool) {
	if len(b) < fixedLen || uint64(binary.BigEndian.Uint32(b[16:])) > uint64(len(b)-fixedLen) {
		return Receipt{}, nil, false
	}
	end := fixedLen + int(binary.BigEndian.Uint32(b[16:]))
	return Receipt{
		Primary: object.NodeID(binary.BigEndian.Uint64(b)),
		Last:    object.HLC(binary.BigEndian.Uint64(b[8:])),
		Reply:   b[fixedLen:end],
	}, b[end:], true
}

// Verdict is what a node knows of a forwarded write. Values are sent to other nodes: append only.
type Verdict uint8

// The verdicts.
const (
	// Unknown means that the node has restarted since the write was sent, or has had to drop receipts of that time.
	Unknown Verdict = iota
	// Absent means that the rows of the write have not reached the node.
	Absent
	// Found means that the node has the receipt.
	Found
)

// Log holds the receipts that a node has seen lately. Any goroutine may call its methods.
type Log struct {
	keepMs      int64
	bufferBytes int

	mu           sync.Mutex
	older, newer buffer
	large        largeReplies
	horizon      object.HLC
}

// NewLog returns a log for a node whose clock reads now. It keeps each receipt for at least keep, as far as its size allows.
func NewLog(now object.HLC, keep time.Duration) *Log { return NewSizedLog(now, keep, 2*bufferBytes) }

// NewSizedLog is NewLog for a log that holds about so many bytes of receipts.
func NewSizedLog(now object.HLC, keep time.Duration, bytes int) *Log {
	return &Log{keepMs: keep.Milliseconds(), bufferBytes: bytes / 2, horizon: now}
}

// Keep copies the receipts of a write into the log.
func (l *Log) Keep(m *wire.Write) {
	if m.Receipt != nil {
		l.keep(m, m.Receipt)
	}
	if m.Commit != nil {
		for i := range m.Commit.Receipts {
			l.keep(m, &m.Commit.Receipts[i])
		}
	}
}

func (l *Log) keep(m *wire.Write, of *wire.Receipt) {
	l.add(m.Partition, of.Origin, &Receipt{Primary: m.Stamp.Node, Last: m.Last, Reply: of.Reply})
}

func (l *Log) add(partition uint16, o wire.Origin, r *Receipt) {
	l.mu.Lock()
	defer l.mu.Unlock()
	b := &l.newer
	if int(b.used) >= l.bufferBytes || b.used > 0 && r.Last.Sub(b.first) > l.keepMs {
		l.horizon = max(l.horizon, l.older.latest)
		l.older, l.newer = l.newer, l.older.successor()
		l.older.spare = nil
		l.large.dropUpTo(l.horizon)
	}
	if b.used == 0 {
		b.first = max(r.Last, l.older.latest) // the receipt of an adopted entry may be old
	}
	if len(r.Reply) > largeReply {
		l.large.add(NameOf(partition, o), r)
		r = &Receipt{Last: r.Last}
	}
	b.add(partition, o, r)
}

// chains returns the records of a partition, the newer chain first.
func (l *Log) chains(partition uint16) (_ [2]chain, horizon object.HLC) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return [2]chain{l.newer.chain(partition), l.older.chain(partition)}, l.horizon
}

// complete returns the receipt of a record. It returns false if the record stands for a large reply that was dropped.
func (l *Log) complete(name Name, record Receipt) (Receipt, bool) {
	if record.Primary != 0 {
		return record, true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.large.find(name, record.Last)
}

func (l *Log) search(name Name, after object.HLC) (_ Receipt, found bool, horizon object.HLC) {
	chains, horizon := l.chains(name.Partition())
	for _, c := range chains {
		for n, r := range c.since(after) {
			if n != name {
				continue
			}
			if whole, ok := l.complete(name, r); ok {
				return whole, true, horizon
			}
			return Receipt{}, false, max(horizon, r.Last)
		}
	}
	return Receipt{}, false, horizon
}

// Find looks for the receipt of a write that was forwarded when its node's clock read after. Of a write that was stamped more than once it returns
// the latest receipt.
func (l *Log) Find(name Name, after object.HLC) (Receipt, Verdict) {
	r, found, horizon := l.search(name, after)
	switch {
	case found:
		return r, Found
	case horizon > after:
		return r, Unknown
	}
	return r, Absent
}

// Has reports whether the log has the receipt of this very run of a tentative write. REQUIRES: the write has a receipt.
func (l *Log) Has(m *wire.Write) bool {
	r, found, _ := l.search(NameOf(m.Partition, m.Receipt.Origin), m.Born)
	return found && r.Primary == m.Stamp.Node && r.Last == m.Last
}

// Recall returns the answer to a question for one receipt, or for all receipts of a partition. The answer has no header.
func (l *Log) Recall(m *wire.Recall) *wire.Recalled {
	if m.Origin == (wire.Origin{}) {
		return l.export(m.Partition)
	}
	r, found, horizon := l.search(NameOf(m.Partition, m.Origin), m.Born)
	return &wire.Recalled{Found: found, Horizon: horizon, Body: r.Reply}
}

// export returns the newest records of a partition, the newest first. The horizon covers the records that do not fit.
func (l *Log) export(partition uint16) *wire.Recalled {
	chains, horizon := l.chains(partition)
	m := &wire.Recalled{Horizon: horizon}
	for _, c := range chains {
		for name, r := range c.since(0) {
			whole, ok := l.complete(name, r)
			if !ok || len(m.Body)+nameLen+fixedLen+len(whole.Reply) > exportBytes {
				m.Horizon = max(m.Horizon, r.Last)
				continue
			}
			m.Body = whole.Append(append(m.Body, name[:]...))
		}
	}
	return m
}

// Import adds the records with which another node has answered a question for all receipts. It returns false if they are malformed.
func (l *Log) Import(records []byte) bool {
	var names []Name
	var receipts []Receipt
	for len(records) > 0 {
		r, rest, ok := Parse(records[min(nameLen, len(records)):])
		if !ok {
			return false
		}
		names, receipts, records = append(names, Name(records)), append(receipts, r), rest
	}
	for i, name := range slices.Backward(names) {
		l.add(name.Partition(), name.origin(), &receipts[i])
	}
	return true
}
