package hlc

import "github.com/rondokv/rondo/engine/object"

// Set moves the present to the time that to returns, in at least the given era.
//
// Deprecated: Use Steer.
func (c *Clock) Set(era object.Era, to func(Times) (ms int64, ok bool)) bool {
	return c.Steer(func(t Times) (Target, bool) {
		ms, ok := to(t)
		return Target{Time: ms, Era: era.ID(), Confirmed: true}, ok
	})
}

// Lead returns by how many ms the readings must still go back.
//
// Deprecated: Use Times.
func (c *Clock) Lead() int64 { return c.Times().Lead }
