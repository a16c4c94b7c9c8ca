package rdb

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
