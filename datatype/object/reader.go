package object

import "encoding/binary"

// reader takes fields off the front of b; once it ran short, or met what no encoder makes, it gives zeros.
type reader struct {
	b     []byte
	short bool
}

// take reads a field of n bytes. REQUIRES: n is below 64 KiB, or there are so many bytes.
func (d *reader) take(n int) []byte {
	if len(d.b) < n {
		d.short, d.b = true, make([]byte, n)
	}
	b := d.b[:n:n]
	d.b = d.b[n:]
	return b
}

func (d *reader) byte() byte     { return d.take(1)[0] }
func (d *reader) uint16() uint16 { return binary.BigEndian.Uint16(d.take(2)) }
func (d *reader) uint32() uint32 { return binary.BigEndian.Uint32(d.take(4)) }
func (d *reader) uint64() uint64 { return binary.BigEndian.Uint64(d.take(8)) }
func (d *reader) stamp() Stamp   { return stampAt(d.take(stampLen)) }

// sized reads a length and so many bytes, which are not copied.
func (d *reader) sized() []byte {
	n, w := binary.Uvarint(d.b)
	if w <= 0 || n > uint64(len(d.b)-w) {
		d.short, d.b = true, nil
		return nil
	}
	return d.take(w + int(n))[w:]
}

func stampAt(b []byte) Stamp {
	_ = b[stampLen-1]
	return Stamp{
		HLC:  HLC(binary.BigEndian.Uint64(b)),
		Node: NodeID(binary.BigEndian.Uint64(b[8:])),
		Inc:  Incarnation(binary.BigEndian.Uint64(b[16:])),
	}
}

// count reads how many entries of size bytes follow, never more than there are bytes for.
func (d *reader) count(size int) int {
	n := int(d.uint32())
	if n > len(d.b)/size {
		d.short, d.b = true, nil
		return 0
	}
	return n
}

// require refuses bytes that no encoder makes.
func (d *reader) require(ok bool) {
	if !ok {
		d.short = true
	}
}
