package wire

import (
	"encoding/binary"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// Read asks a replica for its rows of some keys of one slot.
type Read struct {
	Header
	Slot object.Slot
	// Compare: the digests say what the asker has; keys that digest alike are not sent.
	Compare bool
	// Hints: asks a fallback for what it holds for replicas.
	Hints bool
	// Few: of a key with Count, if it has many elements, only those are wanted that have changed lately, else StatusMany.
	// A node of level 5 also answers StatusMany in place of thousands of elements of a Whole key, or of Runs.
	Few    bool
	Guard  Guard
	Ballot Ballot // with GuardBallot
	Keys   []KeyRead
}

// Guard says when a replica answers StatusLocked.
type Guard uint8

// The guards.
const (
	// GuardNone: never.
	GuardNone Guard = iota
	// GuardEntries: its rows of a key may lack a committed transaction.
	GuardEntries
	// GuardLeases: as GuardEntries, and whenever the partition has had a LINEAR write. It is for expiry and eviction.
	GuardLeases
	// GuardBallot: it has promised a higher ballot.
	GuardBallot
)

// Kind returns KindRead.
func (*Read) Kind() Kind { return KindRead }

// KeyRead is one key of a Read.
type KeyRead struct {
	Ref      object.KeyRef
	Digest   uint64   // of what the asker has, when Read.Compare
	Whole    bool     // all elements of the key
	Elements [][]byte // subs of single elements
	Count    bool     // the exact number of elements: Digest speaks of all of them
	Runs     []Run    // all elements of some ranges
	// Rest is, with Count, the sum of the hashes of all elements that Elements does not name; 0 when it is not told. See ReadReply.Same.
	Rest uint64
	// String is the stamp of a large string that the asker has; zero for none. See ReadReply.Same.
	String object.Stamp
	// Sum stands for all elements of the asker; 0: they are not compared. A replica with another sum adds a Dissent.
	Sum uint64
	// Witness is, with Sum, the sub that a Dissent should name if that element is alive; empty for none.
	Witness []byte
}

func (m *Read) hasSums() bool {
	for i := range m.Keys {
		if m.Keys[i].Sum != 0 {
			return true
		}
	}
	return false
}

// Run is a range of subs: those from From on that are below To.
type Run struct {
	From, To []byte
	// Before Low and from High on only what lives is asked for; empty: nowhere.
	Low, High []byte
}

// Bare reports whether a run has Low or High.
func (k *KeyRead) Bare() bool {
	return slices.ContainsFunc(k.Runs, func(r Run) bool { return len(r.Low)+len(r.High) > 0 })
}

// Flags in the body of a Read.
const (
	readCompare = 1 << 0
	readHints   = 1 << 1
	readFew     = 1 << 2
	guardShift  = 3
	readGuard   = 3 << guardShift
	readSums    = 1 << 5 // each key begins with Sum and Witness

	keyWhole    = 1 << 0
	keyElements = 1 << 1 // single elements follow
	keyDigest   = 1 << 2 // the digest follows; without it the digest is 0
	keyCount    = 1 << 3
	keyRuns     = 1 << 4 // runs of elements follow
	keyBare     = 1 << 5 // each run has Low and High
	keyRest     = 1 << 6 // Rest follows; without it Rest is 0
	keyString   = 1 << 7 // String follows
)

func (m *Read) bodySize() (s sizer) {
	s.bound(len(m.Keys), MaxKeys)
	s.add(3 + uvarintLen(len(m.Keys)))
	if m.Guard == GuardBallot {
		s.add(ballotLen)
	}
	elements, sums := 0, m.hasSums()
	for i := range m.Keys {
		k := &m.Keys[i]
		if sums {
			s.add(8 + bytesLen(k.Witness))
		}
		s.add(2 + bytesLen(k.Ref.Name))
		if k.Digest != 0 {
			s.add(8)
		}
		if k.Rest != 0 {
			s.add(8)
		}
		if !k.String.IsZero() {
			s.add(stampLen)
		}
		if len(k.Elements) > 0 {
			elements += len(k.Elements)
			s.bound(elements, MaxElements)
			s.add(uvarintLen(len(k.Elements)))
			for _, sub := range k.Elements {
				s.add(bytesLen(sub))
			}
		}
		if len(k.Runs) > 0 {
			elements += len(k.Runs)
			s.bound(elements, MaxElements)
			s.add(uvarintLen(len(k.Runs)))
			bare := k.Bare()
			for _, r := range k.Runs {
				s.add(bytesLen(r.From) + bytesLen(r.To))
				if bare {
					s.add(bytesLen(r.Low) + bytesLen(r.High))
				}
			}
		}
	}
	return s
}

func (m *Read) appendBody(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint16(dst, uint16(m.Slot))
	sums := m.hasSums()
	dst = append(dst, bit(m.Compare, readCompare)|bit(m.Hints, readHints)|bit(m.Few, readFew)|byte(m.Guard)<<guardShift|bit(sums, readSums))
	if m.Guard == GuardBallot {
		dst = appendBallot(dst, m.Ballot)
	}
	dst = binary.AppendUvarint(dst, uint64(len(m.Keys)))
	for i := range m.Keys {
		k := &m.Keys[i]
		if sums {
			dst = appendBytes(binary.BigEndian.AppendUint64(dst, k.Sum), k.Witness)
		}
		shape := bit(k.Whole, keyWhole) | bit(len(k.Elements) > 0, keyElements) | bit(k.Digest != 0, keyDigest) | bit(k.Count, keyCount) |
			bit(len(k.Runs) > 0, keyRuns) | bit(k.Bare(), keyBare) | bit(k.Rest != 0, keyRest) | bit(!k.String.IsZero(), keyString)
		dst = append(dst, shape, k.Ref.DB)
		dst = appendBytes(dst, k.Ref.Name)
		if k.Digest != 0 {
			dst = binary.BigEndian.AppendUint64(dst, k.Digest)
		}
		if k.Rest != 0 {
			dst = binary.BigEndian.AppendUint64(dst, k.Rest)
		}
		if !k.String.IsZero() {
			dst = appendStamp(dst, k.String)
		}
		if len(k.Elements) > 0 {
			dst = binary.AppendUvarint(dst, uint64(len(k.Elements)))
			for _, sub := range k.Elements {
				dst = appendBytes(dst, sub)
			}
		}
		if len(k.Runs) > 0 {
			dst = binary.AppendUvarint(dst, uint64(len(k.Runs)))
			bare := k.Bare()
			for _, r := range k.Runs {
				dst = appendBytes(appendBytes(dst, r.From), r.To)
				if bare {
					dst = appendBytes(appendBytes(dst, r.Low), r.High)
				}
			}
		}
	}
	return dst
}

// readMemory is a Read and its usual single key in one piece of memory.
type readMemory struct {
	Read
	keys [1]KeyRead
}

func decodeRead(r reader, h Header) (Message, error) {
	return r.read(&readMemory{Read: Read{Header: h}}), r.End()
}

func (r *reader) read(one *readMemory) *Read {
	m := &one.Read
	m.Slot = r.slot()
	f := r.flags(readCompare | readHints | readFew | readGuard | readSums)
	m.Compare, m.Hints, m.Few = f&readCompare != 0, f&readHints != 0, f&readFew != 0
	if m.Guard = Guard(f & readGuard >> guardShift); m.Guard == GuardBallot {
		m.Ballot = r.ballot()
	}
	const minKey = 3 // shape, database, length of the name
	n := r.Count(minKey, MaxKeys)
	switch {
	case n == 1:
		m.Keys = one.keys[:]
	case n > 1:
		m.Keys = make([]KeyRead, n)
	}
	for i := range m.Keys {
		if f&readSums != 0 {
			m.Keys[i].Sum, m.Keys[i].Witness = r.Uint64(), r.Bytes()
		}
		r.key(&m.Keys[i])
	}
	r.Require(m.hasSums() == (f&readSums != 0))
	return m
}

func (r *reader) key(k *KeyRead) {
	f := r.flags(keyWhole | keyElements | keyDigest | keyCount | keyRuns | keyBare | keyRest | keyString)
	k.Whole, k.Count = f&keyWhole != 0, f&keyCount != 0
	k.Ref.DB = r.database()
	k.Ref.Name = r.Bytes()
	if f&keyDigest != 0 {
		k.Digest = r.Uint64()
		r.Require(k.Digest != 0)
	}
	if f&keyRest != 0 {
		k.Rest = r.Uint64()
		r.Require(k.Rest != 0)
	}
	if f&keyString != 0 {
		k.String = r.stamp()
		r.Require(!k.String.IsZero())
	}
	if f&keyElements != 0 {
		k.Elements = make([][]byte, r.some(1))
		for i := range k.Elements {
			k.Elements[i] = r.Bytes()
		}
	}
	if f&keyRuns != 0 {
		k.Runs = make([]Run, r.some(2))
		for i := range k.Runs {
			k.Runs[i] = Run{From: r.Bytes(), To: r.Bytes()}
			if f&keyBare != 0 {
				k.Runs[i].Low, k.Runs[i].High = r.Bytes(), r.Bytes()
			}
		}
	}
	r.Require(k.Bare() == (f&keyBare != 0))
}

// some reads how many elements or runs of them follow, at least one, each of so many bytes at least.
func (r *reader) some(size int) int {
	n := r.Count(size, MaxElements-r.elements)
	r.Require(n > 0)
	r.elements += n
	return n
}

// ReadReply answers a Read.
type ReadReply struct {
	Header
	Status Status
	// Same has bit i%8 of byte i/8 set when key i digests as the asker's does; nothing is sent of it then.
	// As many bits behind these say that key i differs in no other elements than KeyRead.Elements, told with KeyRead.Rest, and Rows.
	// A third such group says that key i has the value that KeyRead.String names, and that its key row is sent without the value.
	// With StatusMany, bit i says that key i needs no sync. A node below level 5 neither sets nor reads the bits then.
	Same []byte
	// Rows are those of the other keys: the key row, the elements that were asked for and exist, and the database rows
	// of their databases where there are any.
	Rows []Row
	// Dissents are sorted by key.
	Dissents []Dissent
}

// Dissent says that a replica's elements of a key do not have KeyRead.Sum.
type Dissent struct {
	Key     int    // its index in Read.Keys
	Empty   bool   // no element is alive
	Witness []byte // the sub of a live element; empty if the replica has found none
}

// replyDissents is a flag in the status byte of a ReadReply: Dissents follow the rows.
const replyDissents = 1 << 7

// Kind returns KindReadReply.
func (*ReadReply) Kind() Kind { return KindReadReply }

func (m *ReadReply) bodySize() (s sizer) {
	s.add(1 + bytesLen(m.Same))
	s.rows(m.Rows)
	if len(m.Dissents) > 0 {
		s.bound(len(m.Dissents), MaxKeys)
		s.add(uvarintLen(len(m.Dissents)))
	}
	for _, d := range m.Dissents {
		s.add(uvarintLen(d.Key) + 1 + bytesLen(d.Witness))
	}
	return s
}

func (m *ReadReply) appendBody(dst []byte) []byte {
	dst = append(dst, byte(m.Status)|bit(len(m.Dissents) > 0, replyDissents))
	dst = appendRows(appendBytes(dst, m.Same), m.Rows)
	if len(m.Dissents) > 0 {
		dst = binary.AppendUvarint(dst, uint64(len(m.Dissents)))
	}
	for _, d := range m.Dissents {
		dst = appendBytes(append(binary.AppendUvarint(dst, uint64(d.Key)), bit(d.Empty, 1)), d.Witness)
	}
	return dst
}

func decodeReadReply(r reader, h Header) (Message, error) {
	one := &struct {
		ReadReply
		rows [1]Row
	}{}
	one.Header = h
	return r.readReply(&one.ReadReply, &one.rows), r.End()
}

func (r *reader) readReply(m *ReadReply, oneRow *[1]Row) *ReadReply {
	status := r.Uint8()
	m.Status = r.statusOf(status &^ replyDissents)
	m.Same = r.Bytes()
	m.Rows = r.rows(oneRow)
	if status&replyDissents != 0 {
		m.Dissents = r.dissents()
	}
	return m
}

func (r *reader) dissents() []Dissent {
	const minDissent = 3 // key, flags, length of the witness
	all := make([]Dissent, r.Count(minDissent, MaxKeys))
	r.Require(len(all) > 0)
	for i := range all {
		all[i] = Dissent{Key: int(r.Uvarint(MaxKeys)), Empty: r.flags(1) != 0, Witness: r.Bytes()}
	}
	return all
}
