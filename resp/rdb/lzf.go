package rdb

import "slices"

// LZF is a sequence of steps. A first byte below 32 is followed by that many literal bytes and one more. Any other step repeats earlier
// output: 3 bits of its length less 2, where 7 says that the next byte adds to it, and 13 bits of its distance less 1.

// lzfStep reads the step at the start of in, which takes size bytes and yields n. A distance of 0 means literal bytes, which end the step.
// size is above len(in) if the step is cut short.
func lzfStep(in []byte) (size, n, distance int) {
	first := int(in[0])
	if first < 32 {
		return first + 2, first + 1, 0
	}
	size, n = 2, first>>5+2
	if first>>5 == 7 {
		size = 3
	}
	if size > len(in) {
		return size, 0, 0
	}
	if size == 3 {
		n += int(in[1])
	}
	return size, n, first&31<<8 + int(in[size-1]) + 1
}

// expandedLen returns how many bytes LZF yields, and whether it is valid.
func expandedLen(in []byte) (total int, ok bool) {
	for len(in) > 0 {
		size, n, distance := lzfStep(in)
		if size > len(in) || distance > total {
			return 0, false
		}
		in, total = in[size:], total+n
	}
	return total, true
}

// expand appends what LZF yields. REQUIRES: expandedLen has found it valid.
func expand(dst, in []byte) []byte {
	for len(in) > 0 {
		size, n, distance := lzfStep(in)
		if distance == 0 {
			dst = append(dst, in[1:size]...)
		}
		for from := len(dst) - distance; distance > 0 && n > 0; { // a step may repeat its own output
			part := min(n, len(dst)-from)
			dst, n = append(dst, dst[from:from+part]...), n-part
		}
		in = in[size:]
	}
	return dst
}

// lzfWindow is the greatest distance.
const lzfWindow = 1 << 13

// lzfLengths are what a compressed string claims.
type lzfLengths struct{ packed, expanded uint64 }

// expandPieces expands LZF step by step as it arrives. It returns pieces as Reader.pieces does.
func (r *Reader) expandPieces(left lzfLengths, size int, each func([]byte)) []byte {
	const longestStep = 264
	var out []byte
	start := 0 // of the piece in out. The bytes before it repeat the end of the previous piece, for steps to refer to.
	for left.packed > 0 && r.in.ready() {
		var step [33]byte
		step[0] = r.Byte()
		length, _, _ := lzfStep(step[:1])
		copy(step[1:], r.in.borrow(uint64(length-1)))
		_, n, distance := lzfStep(step[:length])
		if r.in.Require(uint64(length) <= left.packed && uint64(n) <= left.expanded && distance <= len(out)); r.Err() != nil {
			return nil
		}
		if len(out)-start >= size {
			piece := out[start:]
			out = slices.Clone(out[max(0, len(out)-lzfWindow):])
			start = len(out)
			each(piece)
		}
		final := uint64(len(out)) + min(left.expanded, uint64(size+longestStep-(len(out)-start)))
		out = expand(grown(out, n, final), step[:length])
		left.packed, left.expanded = left.packed-uint64(length), left.expanded-uint64(n)
	}
	r.in.Require(left.expanded == 0)
	return out[start:]
}
