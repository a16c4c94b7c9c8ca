package crash

import (
	"bytes"
	"strconv"
)

// Value is what operation seq writes into a key: it names both, and every byte
// of it follows from them.
func Value(key string, seq uint64) []byte {
	x := seq*0x9E3779B97F4A7C15 + uint64(len(key))
	size := 20 + int(x>>40%1500)
	b := make([]byte, 0, size+len(key)+24)
	b = strconv.AppendUint(b, seq, 10)
	b = append(append(append(b, ' '), key...), ' ')
	for len(b) < size {
		x ^= x << 13
		x ^= x >> 7
		x ^= x << 17
		b = append(b, 'a'+byte(x%26))
	}
	return b
}

// Parse returns the operation that wrote a value, false for bytes that no
// operation wrote into this key.
func Parse(key string, value []byte) (seq uint64, ok bool) {
	digits, _, found := bytes.Cut(value, []byte(" "))
	if !found {
		return 0, false
	}
	seq, err := strconv.ParseUint(string(digits), 10, 64)
	if err != nil || !bytes.Equal(value, Value(key, seq)) {
		return 0, false
	}
	return seq, true
}
