package evict

import (
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

func noDatabases() object.DBSet { return object.DBSet{} }

// Without a limit new keys do not wake the evictor.
func TestNoLimitNoWake(t *testing.T) {
	e := New(Options{Exempt: noDatabases})
	e.setThresholds(0, 0)
	for i := range int64(1000) {
		e.Resized(i)
	}
	if len(e.wake) > 0 {
		t.Error("the evictor is woken")
	}
}
