package catalog

import (
	"encoding/binary"
	"errors"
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

// decoder reads the bytes of the package comment. After an error it returns zero values, and end reports the error.
type decoder struct {
	rest []byte
	bad  bool
}

func (d *decoder) take(n uint64) []byte {
	if d.bad = d.bad || n > uint64(len(d.rest)); d.bad {
		return nil
	}
	b := d.rest[:n]
	d.rest = d.rest[n:]
	return b
}

// number reads a big-endian number of so many bytes.
func (d *decoder) number(bytes uint64) (n uint64) {
	for _, b := range d.take(bytes) {
		n = n<<8 | uint64(b)
	}
	return n
}

func (d *decoder) uvarint() uint64 {
	n, width := binary.Uvarint(d.rest)
	if d.bad = d.bad || width <= 0; d.bad {
		return 0
	}
	d.rest = d.rest[width:]
	return n
}

func (d *decoder) text() string { return string(d.take(d.uvarint())) }

func (d *decoder) header() header {
	return header{kind: Kind(d.number(1)), name: d.text(), stamp: Stamp(d.number(8)), sum: d.number(8)}
}

// index returns records without their values.
func (d *decoder) index() (all []record) {
	for n := d.uvarint(); n > 0 && !d.bad; n-- {
		all = append(all, record{header: d.header()})
	}
	return all
}

func (d *decoder) records() (all []record) {
	for n := d.uvarint(); n > 0 && !d.bad; n-- {
		r := record{d.header(), d.text()}
		tombstone := r.sum == 0 && r.value == ""
		if !tombstone && (r.name == "" || r.sum != sumOf(r.value)) {
			d.bad = true
		}
		all = append(all, r)
	}
	return all
}

func (d *decoder) end() error {
	if d.bad || len(d.rest) > 0 {
		return ErrMalformed
	}
	return nil
}
