package wire

import (
	"cmp"
	"encoding/binary"

	"github.com/rondokv/rondo/datatype/object"
)

// Ballot names one attempt of a node to lead a partition's register. The zero Ballot is below all others.
type Ballot struct {
	Counter uint64
	Node    object.NodeID
	Inc     object.Incarnation
}

// Compare orders ballots.
func (b Ballot) Compare(c Ballot) int {
	return cmp.Or(cmp.Compare(b.Counter, c.Counter), cmp.Compare(b.Node, c.Node), cmp.Compare(b.Inc, c.Inc))
}

// RegisterVersion names one set of entries. Numbers count from 1 in each ballot.
type RegisterVersion struct {
	Ballot Ballot
	Number uint64
}

// Compare orders versions.
func (v RegisterVersion) Compare(w RegisterVersion) int {
	return cmp.Or(v.Ballot.Compare(w.Ballot), cmp.Compare(v.Number, w.Number))
}

// Prepare asks an owner to refuse lower ballots. With the zero Ballot it only asks for the register, as a new owner does.
type Prepare struct {
	Header
	Ballot Ballot
}

// Promise answers a Prepare with the owner's register. The owner has given the promise if Promised is the ballot that was asked for.
type Promise struct {
	Header
	Status   Status
	Promised Ballot
	Version  RegisterVersion
	Linear   bool // the register has held a LINEAR entry
	Entries  []*Entry
}

// Accept asks an owner to hold a version. A leader also repeats the last version, to confirm that it still leads.
type Accept struct {
	Header
	Version RegisterVersion
	Sync    bool           // the version must be synced before the ack, whatever the policy says
	Kept    []object.Stamp // the version's entries that the owner has acknowledged before
	Entries []*Entry       // the version's other entries
	// Decisive says that the leader's vote is durable, and is a majority together with the receiver's vote.
	Decisive bool
	Results  []Result // only with Decisive
	// Fenced says that the leader lacks the permission to write, so the owner must count for no plain operation.
	Fenced bool
}

// Result is the reply to a Forward of an Accept's receiver. It is valid once the receiver's vote is durable.
type Result struct {
	Asker object.Incarnation // of the Forward
	ID    uint64
	Body  []byte // as in a ForwardReply with StatusOK
}

// Flags in the body of an Accept.
const (
	acceptSync     = 1 << 0
	acceptDecisive = 1 << 1 // Results follow
	acceptFenced   = 1 << 2
)

const resultLen = 2 * 8 // without the body

// Accepted answers an Accept. It is an ack if Status is StatusOK and Promised is the ballot of the version. StatusUnable says that the
// owner lacks an entry in Kept.
type Accepted struct {
	Header
	Status   Status
	Promised Ballot
	Number   uint64 // of the version that the owner holds
	// Stored answers a decisive Accept: the owner has the rows of all entries that are not prepared, and has taken the Results.
	Stored bool
}

// Remind notifies the primary that an owner has held entries for long. It has no reply.
type Remind struct {
	Header
}

// Kind returns KindPrepare.
func (*Prepare) Kind() Kind { return KindPrepare }

// Kind returns KindPromise.
func (*Promise) Kind() Kind { return KindPromise }

// Kind returns KindAccept.
func (*Accept) Kind() Kind { return KindAccept }

// Kind returns KindAccepted.
func (*Accepted) Kind() Kind { return KindAccepted }

// Kind returns KindRemind.
func (*Remind) Kind() Kind { return KindRemind }

const (
	ballotLen  = 3 * 8
	versionLen = ballotLen + 8
	stampLen   = 3 * 8
)

func appendBallot(dst []byte, b Ballot) []byte {
	return appendStamp(dst, object.Stamp{HLC: object.HLC(b.Counter), Node: b.Node, Inc: b.Inc})
}

func (r *reader) ballot() Ballot {
	return Ballot{Counter: r.Uint64(), Node: object.NodeID(r.Uint64()), Inc: object.Incarnation(r.Uint64())}
}

func appendVersion(dst []byte, v RegisterVersion) []byte {
	return binary.BigEndian.AppendUint64(appendBallot(dst, v.Ballot), v.Number)
}

func (r *reader) version() RegisterVersion {
	return RegisterVersion{Ballot: r.ballot(), Number: r.Uint64()}
}

func (r *reader) stamp() object.Stamp {
	return object.Stamp{HLC: object.HLC(r.Uint64()), Node: object.NodeID(r.Uint64()), Inc: object.Incarnation(r.Uint64())}
}

func (*Prepare) bodySize() sizer { return sizer{n: ballotLen} }

func (m *Prepare) appendBody(dst []byte) []byte { return appendBallot(dst, m.Ballot) }

func decodePrepare(r reader, h Header) (Message, error) {
	m := &Prepare{Header: h, Ballot: r.ballot()}
	return m, r.End()
}

func (m *Promise) bodySize() (s sizer) {
	s.add(2 + ballotLen + versionLen)
	s.entries(m.Entries)
	return s
}

func (m *Promise) appendBody(dst []byte) []byte {
	dst = appendBallot(append(dst, byte(m.Status), bit(m.Linear, 1)), m.Promised)
	return appendEntries(appendVersion(dst, m.Version), m.Entries)
}

func decodePromise(r reader, h Header) (Message, error) {
	m := &Promise{Header: h, Status: r.status(), Linear: r.flags(1) != 0, Promised: r.ballot(), Version: r.version(), Entries: r.entries()}
	return m, r.End()
}

func (m *Accept) bodySize() (s sizer) {
	s.bound(len(m.Kept), MaxEntries)
	s.add(1 + versionLen + uvarintLen(len(m.Kept)) + len(m.Kept)*stampLen)
	s.entries(m.Entries)
	if m.Decisive {
		s.bound(len(m.Results), MaxEntries)
		s.add(uvarintLen(len(m.Results)))
		for i := range m.Results {
			s.add(resultLen + bytesLen(m.Results[i].Body))
		}
	}
	return s
}

func (m *Accept) appendBody(dst []byte) []byte {
	dst = append(dst, bit(m.Sync, acceptSync)|bit(m.Decisive, acceptDecisive)|bit(m.Fenced, acceptFenced))
	dst = binary.AppendUvarint(appendVersion(dst, m.Version), uint64(len(m.Kept)))
	for _, s := range m.Kept {
		dst = appendStamp(dst, s)
	}
	dst = appendEntries(dst, m.Entries)
	if m.Decisive {
		dst = binary.AppendUvarint(dst, uint64(len(m.Results)))
		for _, r := range m.Results {
			dst = binary.BigEndian.AppendUint64(dst, uint64(r.Asker))
			dst = appendBytes(binary.BigEndian.AppendUint64(dst, r.ID), r.Body)
		}
	}
	return dst
}

func decodeAccept(r reader, h Header) (Message, error) {
	f := r.flags(acceptSync | acceptDecisive | acceptFenced)
	m := &Accept{Header: h, Sync: f&acceptSync != 0, Decisive: f&acceptDecisive != 0, Fenced: f&acceptFenced != 0, Version: r.version()}
	m.Kept = sliceOf[object.Stamp](r.Count(stampLen, MaxEntries))
	for i := range m.Kept {
		m.Kept[i] = r.stamp()
	}
	m.Entries = r.entries()
	if m.Decisive {
		m.Results = sliceOf[Result](r.Count(resultLen+1, MaxEntries))
		for i := range m.Results {
			m.Results[i] = Result{Asker: object.Incarnation(r.Uint64()), ID: r.Uint64(), Body: r.Bytes()}
		}
	}
	return m, r.End()
}

// acceptedStored is the flag in the number of an Accepted.
const acceptedStored = 1 << 63

func (*Accepted) bodySize() sizer { return sizer{n: 1 + ballotLen + 8} }

func (m *Accepted) appendBody(dst []byte) []byte {
	number := m.Number
	if m.Stored {
		number |= acceptedStored
	}
	return binary.BigEndian.AppendUint64(appendBallot(append(dst, byte(m.Status)), m.Promised), number)
}

func decodeAccepted(r reader, h Header) (Message, error) {
	m := &Accepted{Header: h, Status: r.status(), Promised: r.ballot(), Number: r.Uint64()}
	m.Number, m.Stored = m.Number&^acceptedStored, m.Number&acceptedStored != 0
	return m, r.End()
}

func (*Remind) bodySize() sizer { return sizer{n: 1} }

func (*Remind) appendBody(dst []byte) []byte { return append(dst, reserved) }

func decodeRemind(r reader, h Header) (Message, error) {
	r.flags(reserved)
	return &Remind{Header: h}, r.End()
}
