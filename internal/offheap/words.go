package offheap

import "unsafe"

// fewWords is how many words are not worth a mapping of their own.
const fewWords = 8 << 10

// Words is Allocate for n numbers.
func Words(n int) []uint64 {
	if n <= fewWords {
		return make([]uint64, n)
	}
	return unsafe.Slice((*uint64)(unsafe.Pointer(&Allocate(8 * n)[0])), n)
}

// ReleaseWords is Release for what Words has returned.
func ReleaseWords(w []uint64) {
	if len(w) > fewWords {
		Release(unsafe.Slice((*byte)(unsafe.Pointer(&w[0])), 8*len(w)))
	}
}
