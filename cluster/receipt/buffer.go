package receipt

import (
	"encoding/binary"
	"iter"

	"github.com/rondokv/rondo/engine/object"
)

// linkLen is the size of the link in front of each record.
const linkLen = 4 + 8

// buffer holds records in their order of arrival. The records of one partition form a chain, from the newest to the oldest.
type buffer struct {
	records       []byte
	heads         []uint32 // by partition: the offset of the newest record; 0: none
	first, latest object.HLC
}

func (b *buffer) add(name Name, r *Receipt) {
	p := int(name.Partition())
	if p >= len(b.heads) {
		b.heads = append(b.heads, make([]uint32, p+1-len(b.heads))...)
	}
	b.latest = max(b.latest, r.Last)
	b.records = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(b.records, b.heads[p]), uint64(b.latest))
	b.heads[p] = uint32(len(b.records))
	b.records = r.Append(append(b.records, name[:]...))
}

// chain is the records of one partition in a buffer. Records never change, so a chain is read without the log's mutex.
type chain struct {
	records []byte
	head    uint32
}

func (b *buffer) chain(partition uint16) chain {
	if int(partition) >= len(b.heads) {
		return chain{}
	}
	return chain{records: b.records, head: b.heads[partition]}
}

// since yields records, the newest first, until all remaining stamps are at most after.
func (c chain) since(after object.HLC) iter.Seq2[Name, Receipt] {
	return func(yield func(Name, Receipt) bool) {
		for at := c.head; at != 0; {
			link := c.records[at-linkLen:]
			r, _, _ := Parse(c.records[at+nameLen:])
			if object.HLC(binary.BigEndian.Uint64(link[4:])) <= after || !yield(Name(c.records[at:]), r) {
				return
			}
			at = binary.BigEndian.Uint32(link)
		}
	}
}
