package wire

import (
	"cmp"
	"encoding/binary"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// The messages of a log name it by Header.Partition, which is its first partition.

// Position names an entry of a log by the ballot that has created it, and its index. Indexes count from 1.
type Position struct {
	Ballot Ballot
	Index  uint64
}

// Compare orders the ends of two logs. The higher log has every committed entry that the lower log has.
func (p Position) Compare(q Position) int {
	return cmp.Or(p.Ballot.Compare(q.Ballot), cmp.Compare(p.Index, q.Index))
}

// NoPartition is LogEntry.Partition of the first entry of a ballot.
const NoPartition = 1<<16 - 1

// LogEntry is an entry of a log. It never changes.
type LogEntry struct {
	Partition uint16
	Sync      bool       // the entry must be synced before it counts as stored, and its rows before they count as merged
	Eager     bool       // the leader merges it before the commit
	Time      object.HLC // the leader's clock at the append, which is not below any stamp in the entry
	Data      []byte     // as Entry.Append makes it; empty if the entry only marks a place
}

// Flags of a LogEntry.
const (
	logEntrySync = 1 << iota
	logEntryEager
)

// LogEntryOverhead is the least size of an encoded LogEntry.
const LogEntryOverhead = 2 + 1 + 8 + 1

// Segment is consecutive entries of one ballot.
type Segment struct {
	After   Position // of the entry before the first
	Ballot  Ballot   // that has created the entries
	Entries []LogEntry
}

// Append is a frame: it brings a follower entries, or only the leader's progress. A candidate gets the same message for a Poll with Fetch.
type Append struct {
	Header
	Leader Ballot
	Segment

	Commit  uint64 // the entries up to this index are committed
	Voted   uint64 // the leader has durably stored the entries up to this index
	Base    uint64 // a majority has merged the entries up to this index, and the sender has dropped them
	Watched uint64 // the leader wants a Report as soon as the entries up to this index are merged

	// Probe asks for a Report, even if the frame has no entries or leaves a gap.
	Probe bool
	// Yield asks the usual primary to take the log back.
	Yield bool
	// Skip says that the sender lacks the position Anchor. If that is still the receiver's anchor, its log must begin anew at After.
	Skip   bool
	Anchor Position
}

// Poll asks a replica for a Report. With a Ballot, it also asks for a promise. Otherwise it confirms reads, and its ID numbers the question.
type Poll struct {
	Header
	Ballot Ballot
	// Fetch asks a replica that has promised Ballot for the entries after Anchor, in place of a Report.
	Fetch  bool
	Anchor Position
}

// Report is the state of a replica. It answers a Poll, or with the ID 0 any number of frames.
type Report struct {
	Header
	// Life and Number order the reports of one node.
	Life   object.Incarnation
	Number uint64

	Promised Ballot   // durably
	Last     Position // the end of its log. A leader leaves out the entries that it has not sent yet
	Anchor   Position // the latest entry that it expects the leader to have

	Matched uint64 // it has durably stored the entries of the leader Promised up to this index
	Merged  uint64 // it has durably merged these entries up to this index, except those up to Skipped
	Skipped uint64
	Base    uint64 // its tail begins after this index
	// Restarted is the latest time at which it, or a replica whose log it has relied on, may have lost entries.
	Restarted object.HLC

	Gap  bool // it lacks the entries before the latest frame, and wants those after Anchor
	Lost bool // its stored log was damaged, so it counts for nothing
	// Incomplete has a bit for each partition of the log, in ascending order. It is empty if no bit is set.
	Incomplete []byte
}

// Kind returns KindAppend.
func (*Append) Kind() Kind { return KindAppend }

// Kind returns KindPoll.
func (*Poll) Kind() Kind { return KindPoll }

// Kind returns KindReport.
func (*Report) Kind() Kind { return KindReport }

// IsOfLog reports whether a message is for a log, and not for the partition that its header names.
func IsOfLog(m Message) bool {
	k := m.Kind()
	return KindAppend <= k && k <= KindReport
}

// Flags in the bodies of the messages.
const (
	appendProbe, appendYield = 1, 2
	appendSkip               = 4
	pollFetch                = 1
	reportGap, reportLost    = 1, 2
)

const positionLen = ballotLen + 8

// AppendPosition appends a position as it is sent and stored.
func AppendPosition(dst []byte, p Position) []byte {
	return binary.BigEndian.AppendUint64(appendBallot(dst, p.Ballot), p.Index)
}

// ReadPosition reads the bytes of AppendPosition.
func ReadPosition(r *codec.Reader) Position {
	ballot := Ballot{Counter: r.Uint64(), Node: object.NodeID(r.Uint64()), Inc: object.Incarnation(r.Uint64())}
	return Position{Ballot: ballot, Index: r.Uint64()}
}

// Size returns the length of the bytes that AppendTo appends.
func (s *Segment) Size() int {
	n := positionLen + ballotLen + uvarintLen(len(s.Entries))
	for i := range s.Entries {
		n += LogEntryOverhead - 1 + bytesLen(s.Entries[i].Data)
	}
	return n
}

// AppendTo appends the segment as it is sent and stored.
func (s *Segment) AppendTo(dst []byte) []byte {
	dst = appendBallot(AppendPosition(dst, s.After), s.Ballot)
	dst = binary.AppendUvarint(dst, uint64(len(s.Entries)))
	for i := range s.Entries {
		e := &s.Entries[i]
		dst = append(binary.BigEndian.AppendUint16(dst, e.Partition), bit(e.Sync, logEntrySync)|bit(e.Eager, logEntryEager))
		dst = appendBytes(binary.BigEndian.AppendUint64(dst, uint64(e.Time)), e.Data)
	}
	return dst
}

// DecodeSegment reads the bytes of AppendTo. The entries point into b.
func DecodeSegment(b []byte) (Segment, error) {
	r := reader{Reader: codec.NewReader(b, ErrMalformed)}
	s := r.segment()
	return s, r.End()
}

func (r *reader) segment() Segment {
	s := Segment{After: ReadPosition(&r.Reader), Ballot: r.ballot()}
	s.Entries = sliceOf[LogEntry](r.Count(LogEntryOverhead, MaxEntries))
	for i := range s.Entries {
		partition, flags := r.Uint16(), r.flags(logEntrySync|logEntryEager)
		s.Entries[i] = LogEntry{
			Partition: partition, Sync: flags&logEntrySync != 0, Eager: flags&logEntryEager != 0, Time: object.HLC(r.Uint64()), Data: r.Bytes(),
		}
	}
	return s
}

func appendWords(dst []byte, words ...uint64) []byte {
	for _, w := range words {
		dst = binary.BigEndian.AppendUint64(dst, w)
	}
	return dst
}

func (m *Append) bodySize() (s sizer) {
	s.bound(len(m.Entries), MaxEntries)
	s.add(1 + ballotLen + 4*8 + m.Size())
	if m.Skip {
		s.add(positionLen)
	}
	return s
}

func (m *Append) appendBody(dst []byte) []byte {
	dst = append(dst, bit(m.Probe, appendProbe)|bit(m.Yield, appendYield)|bit(m.Skip, appendSkip))
	dst = appendWords(appendBallot(dst, m.Leader), m.Commit, m.Voted, m.Base, m.Watched)
	if m.Skip {
		dst = AppendPosition(dst, m.Anchor)
	}
	return m.AppendTo(dst)
}

func decodeAppend(r reader, h Header) (Message, error) {
	f := r.flags(appendProbe | appendYield | appendSkip)
	m := &Append{
		Header: h, Probe: f&appendProbe != 0, Yield: f&appendYield != 0, Skip: f&appendSkip != 0,
		Leader: r.ballot(), Commit: r.Uint64(), Voted: r.Uint64(), Base: r.Uint64(), Watched: r.Uint64(),
	}
	if m.Skip {
		m.Anchor = ReadPosition(&r.Reader)
	}
	m.Segment = r.segment()
	return m, r.End()
}

func (m *Poll) bodySize() sizer {
	if m.Fetch {
		return sizer{n: 1 + ballotLen + positionLen}
	}
	return sizer{n: 1 + ballotLen}
}

func (m *Poll) appendBody(dst []byte) []byte {
	dst = appendBallot(append(dst, bit(m.Fetch, pollFetch)), m.Ballot)
	if m.Fetch {
		dst = AppendPosition(dst, m.Anchor)
	}
	return dst
}

func decodePoll(r reader, h Header) (Message, error) {
	m := &Poll{Header: h, Fetch: r.flags(pollFetch) != 0, Ballot: r.ballot()}
	if m.Fetch {
		m.Anchor = ReadPosition(&r.Reader)
	}
	return m, r.End()
}

func (m *Report) bodySize() sizer {
	return sizer{n: 1 + 7*8 + ballotLen + 2*positionLen + bytesLen(m.Incomplete)}
}

func (m *Report) appendBody(dst []byte) []byte {
	dst = append(dst, bit(m.Gap, reportGap)|bit(m.Lost, reportLost))
	dst = appendWords(dst, uint64(m.Life), m.Number, m.Matched, m.Merged, m.Skipped, m.Base, uint64(m.Restarted))
	dst = AppendPosition(AppendPosition(appendBallot(dst, m.Promised), m.Last), m.Anchor)
	return appendBytes(dst, m.Incomplete)
}

func decodeReport(r reader, h Header) (Message, error) {
	f := r.flags(reportGap | reportLost)
	m := &Report{
		Header: h, Gap: f&reportGap != 0, Lost: f&reportLost != 0,
		Life: object.Incarnation(r.Uint64()), Number: r.Uint64(),
		Matched: r.Uint64(), Merged: r.Uint64(), Skipped: r.Uint64(), Base: r.Uint64(), Restarted: object.HLC(r.Uint64()),
		Promised: r.ballot(), Last: ReadPosition(&r.Reader), Anchor: ReadPosition(&r.Reader), Incomplete: r.Bytes(),
	}
	return m, r.End()
}

// refuseOfLog answers for a replica that takes no part in the log.
func refuseOfLog(_ Message, h Header, _ Status) Message { return &Report{Header: h, Lost: true} }
