package elementcache

import (
	"slices"
	"sync"

	"github.com/rondokv/rondo/datatype/object"
)

// room has slices for the elements that an operation sees, which take 150 bytes each: without it reading a hundred elements is mostly the work of
// allocating them.
//
//lint:global spare memory, which nothing depends on
var room sync.Pool

// It is for what is neither few elements nor so many that idle room would matter.
const fewPooled, mostPooled = 16, 2048

// unpooled is up to how many elements Grow leaves a slice to its object.Arena.
const unpooled = 2

// TakeRoom returns an empty slice with room.
func TakeRoom() []object.ElementState {
	if spare, ok := room.Get().(*[]object.ElementState); ok {
		return (*spare)[:0]
	}
	return make([]object.ElementState, 0, fewPooled)
}

// Grow returns es with room for n more elements. A slice that outgrows the first few elements moves to the result of TakeRoom.
func Grow(es []object.ElementState, n int) []object.ElementState {
	switch need := len(es) + n; {
	case need <= cap(es), need <= unpooled:
		return es
	case cap(es) < fewPooled:
		return append(slices.Grow(TakeRoom(), need), es...)
	}
	return slices.Grow(es, max(n, len(es)))
}

// GiveRoom takes back the room of elements that nobody looks at any more.
func GiveRoom(es []object.ElementState) {
	if cap(es) >= fewPooled && cap(es) <= mostPooled {
		clear(es)
		spare := es // so that only here something is allocated
		room.Put(&spare)
	}
}
