package script

import (
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/lua"
)

// random is the generator of math.random. After math.randomseed it is drand48 of POSIX, so that a seed gives the numbers that it gives in Redis.
// Until then it has a state of 64 bits: with the 32 bits of a seed, two of 100,000 scripts would probably draw the same sequence.
type random struct {
	x      uint64
	seeded bool
}

func (r *random) seed(seed uint32) { r.x, r.seeded = uint64(seed)<<16|0x330e, true }

// next returns 31 random bits.
func (r *random) next() uint32 {
	if !r.seeded {
		r.x = object.Draw(r.x, 0)
		return uint32(r.x >> 33)
	}
	r.x = (r.x*0x5deece66d + 0xb) & (1<<48 - 1)
	return uint32(r.x >> 17)
}

// open adds the generator to the table math.
func (r *random) open(s *lua.State) {
	s.SetFuncs(s.Globals().Field("math").Table(), []lua.Func{{Name: "random", Fn: r.random}, {Name: "randomseed", Fn: r.randomSeed}})
}

func (r *random) random(s *lua.State) int {
	const most = 1<<31 - 1
	fraction := float64(r.next()%most) / most
	low, high := 1, 0
	switch s.NArgs() {
	case 0:
		return s.Return(lua.Number(fraction))
	case 1:
		high = s.CheckInt(1)
	case 2:
		low, high = s.CheckInt(1), s.CheckInt(2)
	default:
		s.Errorf("wrong number of arguments")
	}
	if low > high {
		s.ArgError(s.NArgs(), "interval is empty")
	}
	span := float64(high) - float64(low) + 1
	return s.Return(lua.Number(float64(lua.Truncate(fraction*span)) + float64(low)))
}

func (r *random) randomSeed(s *lua.State) int {
	r.seed(uint32(s.CheckInt(1)))
	return 0
}
