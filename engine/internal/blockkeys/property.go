package blockkeys

import (
	"bytes"
	"encoding/binary"
)

// Name is the name of the property. Tables store it, so other bytes need another name.
const Name = "rondo.BlockKeys1"

// subBytes is enough for the id of a stream entry, and for the position of a pushed list element.
const subBytes = 24

// shorten keeps the order of subs, but may make them equal.
func shorten(sub []byte) []byte { return sub[:min(len(sub), subBytes)] }

// run stands for consecutive elements of one key and one kind.
type run struct {
	hash        uint32
	first, last []byte // shortened
}

func (r *run) append(dst []byte) []byte {
	dst = appendSub(binary.BigEndian.AppendUint32(dst, r.hash), r.first)
	if bytes.Equal(r.first, r.last) {
		return appendSub(dst, nil)
	}
	return appendSub(dst, r.last)
}

func appendSub(dst, sub []byte) []byte { return append(append(dst, byte(len(sub))), sub...) }

// cutRun decodes the first run of b.
func cutRun(b []byte) (r run, rest []byte, ok bool) {
	if len(b) < 4 {
		return r, nil, false
	}
	r.hash = binary.BigEndian.Uint32(b)
	r.first, rest, ok = cutCounted(b[4:], 1)
	if ok {
		r.last, rest, ok = cutCounted(rest, 1)
	}
	if len(r.last) == 0 {
		r.last = r.first
	}
	return r, rest, ok
}

// cutCounted decodes a uvarint, and returns that many items.
func cutCounted(b []byte, itemBytes int) (items, rest []byte, ok bool) {
	count, start := binary.Uvarint(b)
	if start <= 0 || count > uint64((len(b)-start)/itemBytes) {
		return nil, nil, false
	}
	end := start + int(count)*itemBytes
	return b[start:end], b[end:], true
}
