package elementcache

import (
	"sync"

	"github.com/rondokv/rondo/engine/object"
)

// room has slices for the elements that an operation sees, which take 150 bytes each: without it reading a hundred elements is mostly the work of
// allocating them.
//
//lint:global spare memory, which nothing depends on
var room sync.Pool

// It is for what is neither few elements nor so many that idle room would matter.
const fewPooled, mostPooled = 16, 2048

// TakeRoom returns an empty slice with room.
func TakeRoom() []object.ElementState {
	if spare, ok := room.Get().(*[]object.ElementState); ok {
		return (*spare)[:0]
	}
	return make([]object.ElementState, 0, fewPooled)
}

// GiveRoom takes back the room of elements that nobody looks at any more.
func GiveRoom(es []object.ElementState) {
	if cap(es) >= fewPooled && cap(es) <= mostPooled {
		clear(es)
		spare := es // so that only here something is allocated
		room.Put(&spare)
	}
}
