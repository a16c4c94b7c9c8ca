package receipt

import (
	"encoding/binary"
	"iter"

	"github.com/rondokv/rondo/engine/object"
)

const (
	// linkLen is the size of the link in front of each record.
	linkLen = 4 + 8
	// chunkBytes is the size of the pieces of a buffer. A single slice would be copied again and again as it grows.
	chunkBytes = 32 << 10
)

// chunks is the memory of a buffer. A record and its link lie within one chunk.
type chunks []*[chunkBytes]byte

// from returns the bytes from an offset to the end of its chunk.
func (c chunks) from(at uint32) []byte { return c[at/chunkBytes][at%chunkBytes:] }

// buffer holds records in their order of arrival. The records of one partition form a chain, from the newest to the oldest.
type buffer struct {
	records       chunks
	used          uint32   // the offset behind the newest record
	heads         []uint32 // by partition: the offset of the newest record; 0: none
	first, latest object.HLC
}

// add appends a record. REQUIRES: the reply has at most largeReply bytes.
func (b *buffer) add(name Name, r *Receipt) {
	p := int(name.Partition())
	if p >= len(b.heads) {
		b.heads = append(b.heads, make([]uint32, p+1-len(b.heads))...)
	}
	b.latest = max(b.latest, r.Last)
	size := uint32(linkLen + nameLen + fixedLen + len(r.Reply))
	if end := uint32(len(b.records) * chunkBytes); b.used+size > end {
		b.records, b.used = append(b.records, new([chunkBytes]byte)), end
	}
	link := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(b.records.from(b.used)[:0], b.heads[p]), uint64(b.latest))
	r.Append(append(link, name[:]...))
	b.heads[p], b.used = b.used+linkLen, b.used+size
}

// chain is the records of one partition in a buffer. Records never change, so a chain is read without the log's mutex.
type chain struct {
	records chunks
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
			link := c.records.from(at - linkLen)
			r, _, _ := Parse(link[linkLen+nameLen:])
			if object.HLC(binary.BigEndian.Uint64(link[4:])) <= after || !yield(Name(link[linkLen:]), r) {
				return
			}
			at = binary.BigEndian.Uint32(link)
		}
	}
}
