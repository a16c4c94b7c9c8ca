package cluster

import (
	"errors"

	"github.com/rondokv/rondo/datatype/object"
)

// skimFunc is Engine.Skim.
type skimFunc = func(lo, hi []byte, fn func(key, row []byte, size int) bool) error

// holdsNone reports whether the store holds no row in a space; false if that cannot be determined.
func holdsNone(skim skimFunc, space byte) bool {
	none := true
	// A store sorts the latest writes of all that a scan may reach. Where there are many, a short range mostly has one.
	for _, hi := range [][]byte{{space, 1}, {space + 1}} {
		err := skim([]byte{space}, hi, func(_, _ []byte, _ int) bool {
			none = false
			return false
		})
		if err != nil || !none {
			return false
		}
	}
	return true
}

// untilDamage returns a skim that repeats its first error of damage. Each read of a damaged block can take seconds, and all partitions
// would meet the same block. The result is not safe for concurrent use.
func untilDamage(skim skimFunc) skimFunc {
	var last error
	return func(lo, hi []byte, fn func(key, row []byte, size int) bool) error {
		if !errors.Is(last, object.ErrCorrupt) {
			last = skim(lo, hi, fn)
		}
		return last
	}
}
