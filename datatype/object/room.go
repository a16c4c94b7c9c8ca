package object

import "slices"

const (
	// touchAbove is from how many bytes on Room touches the pages of what it returns.
	touchAbove = 1 << 20
	pageSize   = 4 << 10
)

// Room returns an empty slice with room for n bytes, for something long to be copied into.
//
// Go cannot interrupt a copy, and when a garbage collection begins meanwhile all other goroutines stand still until it is over. Copying
// tens of megabytes takes milliseconds where the pages are there, and ten to fifty times as long where the kernel has to find each: so that is
// done here, by a loop that can be interrupted.
func Room(n int) []byte {
	b := make([]byte, 0, n)
	Touch(b)
	return b
}

// Touch does for the spare room of b what Room does for its own.
func Touch(b []byte) {
	if room := b[len(b):cap(b)]; len(room) >= touchAbove {
		for i := 0; i < len(room); i += pageSize {
			room[i] = 0
		}
	}
}

// Grow is slices.Grow with Room's memory.
func Grow(b []byte, n int) []byte {
	if n < touchAbove || cap(b)-len(b) >= n {
		return slices.Grow(b, n)
	}
	return append(Room(len(b)+n), b...)
}
