package archive

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"sort"

	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// Segment is the name of a file of records. A listing of the names is enough to choose the files of a restore, and to prune.
// A repeated upload can leave two segments with one number.
type Segment struct {
	Node    object.NodeID
	Number  uint64     // from 1
	Earlier object.HLC // no segment of the node with a lower number has a later cut
	Until   object.HLC // a restore up to this time needs neither this segment nor a later segment of the node
	Sum     string     // of the stored file, in hex

	Bytes, StoredMillis int64 // from a listing; the time is by the storage's clock
}

// Compare orders segments by node and number.
func Compare(a, b Segment) int {
	return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Number, b.Number), cmp.Compare(a.Until, b.Until), cmp.Compare(a.Sum, b.Sum))
}

// ByNode yields the segments of each node. REQUIRES: sorted is in the order of Compare.
func ByNode(sorted []Segment) iter.Seq[[]Segment] {
	return func(yield func([]Segment) bool) {
		for rest := sorted; len(rest) > 0; {
			ofNode := segmentsOf(rest, rest[0].Node)
			if rest = rest[len(ofNode):]; !yield(ofNode) {
				return
			}
		}
	}
}

func segmentsOf(sorted []Segment, node object.NodeID) []Segment {
	sorted = sorted[sort.Search(len(sorted), func(i int) bool { return sorted[i].Node >= node }):]
	return sorted[:sort.Search(len(sorted), func(i int) bool { return sorted[i].Node > node })]
}

const nameFormat = "%012d-%016x-%016x-%s"

// Name returns the name of the file in its node's directory.
func (s Segment) Name() string {
	return fmt.Sprintf(nameFormat, s.Number, uint64(s.Earlier), uint64(s.Until), s.Sum)
}

// ParseName reads the result of Name. It does not check Sum.
func ParseName(node object.NodeID, name string) (Segment, bool) {
	s := Segment{Node: node}
	_, err := fmt.Sscanf(name, nameFormat, &s.Number, &s.Earlier, &s.Until, &s.Sum)
	return s, err == nil && s.Name() == name
}

// Summary is what a report keeps of a segment.
type Summary struct {
	Latest  object.HLC
	Flushes []Flush
}

const segmentVersion = 1

// Encode returns the content of a segment.
func Encode(records []outbox.Record) (content []byte, s Summary, _ error) {
	size := 1
	for _, r := range records {
		size += 16 + binary.MaxVarintLen32 + len(r.Payload)
	}
	content = append(object.Room(size), segmentVersion)
	for _, r := range records {
		rows, err := outbox.ParseRows(r.Payload)
		if err != nil {
			return nil, s, err
		}
		if dbs := rows.Flushed(); !dbs.Empty() {
			s.Flushes = append(s.Flushes, Flush{Period{rows.Cut, rows.Cut}, dbs})
		}
		s.Latest = max(s.Latest, rows.Cut)
		content = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(content, uint64(r.HLC)), uint64(r.Node))
		content = append(binary.AppendUvarint(content, uint64(len(r.Payload))), r.Payload...)
	}
	return content, s, nil
}

var errSegment = errors.New("the segment is malformed, or needs a newer rondo")

// Each calls fn with the records of a segment's content, until fn fails. The rows point into content.
func Each(content []byte, fn func(outbox.ID, outbox.Rows) error) error {
	if len(content) == 0 || content[0] != segmentVersion {
		return errSegment
	}
	for content = content[1:]; len(content) > 0; {
		r := codec.NewReader(content, errSegment)
		id := outbox.ID{HLC: object.HLC(r.Uint64()), Node: object.NodeID(r.Uint64())}
		rows, err := outbox.ParseRows(r.Bytes())
		if content = r.Rest(); err != nil {
			return errSegment
		}
		if err := fn(id, rows); err != nil {
			return err
		}
	}
	return nil
}
