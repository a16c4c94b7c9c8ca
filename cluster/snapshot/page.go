package snapshot

import (
	"bytes"
	"encoding/binary"
	"math"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// pageBytes is how many bytes a node reads for one answer. The last row may be of any size.
const pageBytes = 1 << 20

// spanOf returns the engine keys of a partition.
func spanOf(r *ring.Ring, p ring.Partition) object.Span {
	first := int(p) * r.SlotsPerPartition()
	return object.Span{Lo: object.AppendSlotKey(nil, uint16(first)), Hi: object.AppendSlotKey(nil, uint16(first+r.SlotsPerPartition()))}
}

// appendPage appends the rows of one partition from an engine key on. It leaves out the rows of databases and of indexes.
func (c *Copy) appendPage(dst, from []byte, yield func()) ([]byte, error) {
	if len(from) < 3 || from[0] != object.SpaceData || binary.BigEndian.Uint16(from[1:]) >= object.SlotCount {
		return nil, ask.ErrMalformed
	}
	p := c.Ring.PartitionOf(ring.Slot(binary.BigEndian.Uint16(from[1:])))
	if err := c.Partitions[p].Unreadable; err != nil {
		return nil, err
	}
	dst = appendTombstones(dst, c.Partitions[p].Tombstones)
	next, read := spanOf(c.Ring, p).Hi, 0
	err := c.Rows.Scan(from, next, func(key, row []byte) bool {
		if read >= pageBytes {
			next = bytes.Clone(key)
			return false
		}
		read += len(key) + len(row)
		if len(key) >= object.ScanKeyLen && !object.InIndex(key) {
			dst = appendBytes(appendBytes(dst, key), row)
		}
		yield()
		return true
	})
	if err != nil {
		return nil, err
	}
	return appendBytes(appendBytes(dst, nil), next), nil
}

func appendBytes(dst, b []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
}

func readBytes(in *codec.Reader) []byte { return in.Take(in.Count(1, math.MaxInt32)) }

func appendTombstones(dst []byte, all object.DBStamps) []byte {
	count := len(dst)
	dst = append(dst, 0)
	for db, s := range all {
		if !s.IsZero() {
			put := binary.BigEndian.AppendUint64
			dst = put(put(put(append(dst, byte(db)), uint64(s.HLC)), uint64(s.Node)), uint64(s.Inc))
			dst[count]++
		}
	}
	return dst
}

// page is a decoded answer to stepRead. It points into the answer.
type page struct {
	tombstones object.DBStamps
	rows       []object.Write
	next       []byte // the engine key behind the page
}

func decodePage(answer []byte) (p page, err error) {
	in := codec.NewReader(answer, ask.ErrMalformed)
	for range in.Count(1, object.DBCount) {
		db := in.Uint8() % object.DBCount
		p.tombstones.Set(db, object.Stamp{HLC: object.HLC(in.Uint64()), Node: object.NodeID(in.Uint64()), Inc: object.Incarnation(in.Uint64())})
	}
	for key := readBytes(&in); len(key) > 0; key = readBytes(&in) {
		p.rows = append(p.rows, object.Write{Key: key, Row: readBytes(&in)})
	}
	p.next = readBytes(&in)
	return p, in.End()
}
