package dynamo

import (
	"github.com/rondokv/rondo/cluster/elementcache"
	"github.com/rondokv/rondo/engine/object"
)

// execution is the state of one operation's step at the primary. It may be used again after Begin.
type execution struct {
	// View holds the rows that the operation sees; the driver fills Row and Database of each key between Begin and Step.
	// After Step the keys that are Dirty hold the whole rows to store.
	View     object.View
	mutation object.Mutation
	budget   object.Budget
	in       object.Input        // its Load is set for the next Step only
	arena    *object.Arena       // may be nil
	lacking  []object.ElementRef // the pages of the strings that the last Step could not read
	void     bool                // the next Step has to run again, whatever it finds
	written  []bool              // by key, if the last Step made many changes; else nil
	released bool                // all that View.Keys has room for is zero
}

// Begin makes room for n keys, all without rows.
func (x *execution) Begin(n int) {
	if !x.released {
		x.clear() // what is behind them is clear
		x.arena.Reset()
	}
	x.released = false
	x.budget.Reset()
	if cap(x.View.Keys) < n {
		x.View.Keys = make([]object.KeyState, n)
	}
	x.View.Keys = x.View.Keys[:n]
	for i := range x.View.Keys {
		x.View.Keys[i].Arena = x.arena
	}
}

// Step evaluates op at stamp and applies what it changes to the rows of the view. It reports whether any row changed.
// REQUIRES: stamp and the ticks that op takes above it are after every stamp in the rows; a read's stamp has no node.
func (x *execution) Step(op Op, stamp object.Stamp, random uint64) bool {
	for i := range x.View.Keys {
		x.View.Keys[i].Look(stamp.HLC)
	}
	x.mutation.Reset()
	x.budget.Evaluating()
	x.in.Stamp, x.in.Rand, x.mutation.Budget = stamp, random, &x.budget
	op.Eval(&x.in, &x.View, &x.mutation)
	x.written = nil
	if x.lacking = object.LackingPages(nil, x.View.Keys); x.lacking != nil || x.void {
		x.void = false
		x.mutation.ReadMore()
	}
	if !x.mutation.Applied {
		x.budget.Take(len(x.mutation.Changes) * appliedCost)
	}
	if x.mutation.WantsMore() || x.budget.Err() != nil {
		x.mutation.Changes = x.mutation.Changes[:0]
		return false
	}
	if len(x.mutation.Changes) > fewKeys && len(x.View.Keys) > fewKeys {
		x.written = make([]bool, len(x.View.Keys))
		for i := range x.mutation.Changes {
			x.written[x.mutation.Changes[i].Key] = true
		}
	}
	if x.mutation.Applied {
		return len(x.mutation.Changes) > 0
	}
	object.PrepareChanges(x.mutation.Changes, func(key int) *object.KeyState { return &x.View.Keys[key] })
	x.apply(stamp, func(int) bool { return true })
	return len(x.mutation.Changes) > 0
}

// Release lets go of the rows, so that an idle execution keeps no values alive.
func (x *execution) Release() {
	x.clear()
	x.arena.Reset()
	x.released, x.in.Load, x.in.Keyspace, x.written = true, nil, nil, nil
	x.mutation.Reset()
	if cap(x.View.Keys) > maxIdleKeys {
		x.View.Keys = nil
	}
	if cap(x.mutation.Changes) > 2*maxIdleKeys {
		x.mutation = object.Mutation{}
	}
}

// maxIdleKeys is for how many keys an idle buffer keeps its capacity.
const maxIdleKeys = 16

func (x *execution) clear() {
	for i := range x.View.Keys {
		elementcache.GiveRoom(x.View.Keys[i].Elements)
	}
	clear(x.View.Keys)
}

// apply applies the mutation of the last Step at stamp, to the keys that which names.
func (x *execution) apply(stamp object.Stamp, which func(key int) bool) {
	for i := range x.mutation.Changes {
		c := &x.mutation.Changes[i]
		if which(c.Key) {
			k := &x.View.Keys[c.Key]
			at := stamp.Tick(c.Tick)
			k.Look(at.HLC)
			k.Apply(c, at)
		}
	}
}

// wrote reports whether the last Step changed a key.
func (x *execution) wrote(key int) bool {
	if x.written != nil {
		return x.written[key]
	}
	for i := range x.mutation.Changes {
		if x.mutation.Changes[i].Key == key {
			return true
		}
	}
	return false
}

// latest returns the latest reading in the view.
func (x *execution) latest() (h object.HLC) {
	for i := range x.View.Keys {
		h = max(h, x.View.Keys[i].Latest().HLC)
	}
	return h
}
