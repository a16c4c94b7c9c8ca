package catalog

import (
	"encoding/binary"
	"errors"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/internal/codec"
)

// ErrMalformed reports a stored catalog or a message that cannot be decoded.
var ErrMalformed = errors.New("catalog: malformed records")

const (
	storedFormat   = 1
	minHeaderBytes = 1 + 1 + 8 + 8
)

func appendText(dst []byte, text string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(text))), text...)
}

func appendTicket(dst []byte, t ticket) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, uint64(t.node)), uint64(t.stamp))
}

func appendVerdict(dst []byte, v verdict, floor Stamp) []byte {
	return binary.BigEndian.AppendUint64(append(dst, byte(v)), uint64(floor))
}

func appendHeader(dst []byte, h header) []byte {
	dst = appendText(append(dst, byte(h.kind)), h.name)
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, uint64(h.stamp)), h.sum)
}

func appendIndex(dst []byte, all []record) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(all)))
	for _, r := range all {
		dst = appendHeader(dst, r.header)
	}
	return dst
}

func appendRecords(dst []byte, all []record) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(all)))
	for _, r := range all {
		dst = appendText(appendHeader(dst, r.header), r.value)
	}
	return dst
}

// decoder reads the bytes of the package comment.
type decoder struct{ codec.Reader }

func newDecoder(b []byte) decoder { return decoder{codec.NewReader(b, ErrMalformed)} }

func (d *decoder) text() string { return string(d.Bytes()) }

func (d *decoder) ticket() ticket { return ticket{ring.NodeID(d.Uint64()), Stamp(d.Uint64())} }

func (d *decoder) header() header {
	return header{kind: Kind(d.Uint8()), name: d.text(), stamp: Stamp(d.Uint64()), sum: d.Uint64()}
}

// index returns records without their values.
func (d *decoder) index() (all []record) {
	for n := d.Count(1, d.Len()); n > 0 && d.Err() == nil; n-- {
		all = append(all, record{header: d.header()})
	}
	return all
}

func (d *decoder) records() (all []record) {
	for n := d.Count(1, d.Len()); n > 0 && d.Err() == nil; n-- {
		r := record{d.header(), d.text()}
		tombstone := r.sum == 0 && r.value == ""
		d.Require(tombstone || r.name != "" && r.sum == sumOf(r.value))
		all = append(all, r)
	}
	return all
}
