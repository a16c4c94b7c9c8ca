package rows

import (
	"github.com/rondokv/rondo/cluster/elementcache"
	"github.com/rondokv/rondo/engine/object"
)

// mergeTail sorts elements of which the first n and the rest are each sorted. It touches only the elements that must move, so a view that
// is loaded run by run is not sorted again for each run.
func mergeTail(all []object.ElementState, n int) {
	if n == 0 || n == len(all) || object.BySub(&all[n-1], &all[n]) < 0 {
		return
	}
	tail := append(elementcache.TakeRoom(), all[n:]...)
	defer elementcache.GiveRoom(tail)
	for i := len(tail) - 1; i >= 0; i-- {
		at, _ := object.FindElement(all[:n], tail[i].Sub)
		copy(all[at+i+1:], all[at:n])
		all[at+i], n = tail[i], at
	}
}
