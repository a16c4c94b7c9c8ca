package receipt

import (
	"encoding/binary"
	"iter"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/prefetch"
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

	spare chunks // of a dropped buffer, for reuse
	read  bool   // a chain was handed out, so the chunks must never be reused
}

// successor returns an empty buffer that takes over the memory of b, unless a reader may still use that memory.
func (b *buffer) successor() buffer {
	if b.read {
		return buffer{}
	}
	return buffer{spare: b.records}
}

func (b *buffer) newChunk() *[chunkBytes]byte {
	if len(b.spare) == 0 {
		return new([chunkBytes]byte)
	}
	chunk := b.spare[0]
	b.spare = b.spare[1:]
	return chunk
}

// add appends a record. REQUIRES: the reply has at most largeReply bytes.
func (b *buffer) add(partition uint16, o wire.Origin, r *Receipt) {
	p := int(partition)
	if p >= len(b.heads) {
		b.heads = append(b.heads, make([]uint32, p+1-len(b.heads))...)
	}
	b.latest = max(b.latest, r.Last)
	size := uint32(linkLen + nameLen + fixedLen + len(r.Reply))
	if end := uint32(len(b.records) * chunkBytes); b.used+size > end {
		b.records, b.used = append(b.records, b.newChunk()), end
	}
	link := b.records.from(b.used)
	prefetch.At(&link[size-1], 3*prefetch.Line) // for the next records
	binary.BigEndian.PutUint32(link, b.heads[p])
	binary.BigEndian.PutUint64(link[4:], uint64(b.latest))
	(*Name)(link[linkLen:]).set(partition, o)
	r.Append(link[:linkLen+nameLen])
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
	b.read = true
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
