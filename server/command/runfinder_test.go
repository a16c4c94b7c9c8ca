package command

import (
	"bytes"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/testseed"
)

// Among many runs, a search offers exactly those that touch its start, however they are nested.
func TestRunFinderOffersTheRunsAtItsStart(t *testing.T) {
	rnd := testseed.Rand()
	var k object.KeyState
	for range 2 * ManyLoads {
		from := rnd.IntN(190)
		k.Runs = append(k.Runs, object.Run{From: []byte{byte(from)}, To: []byte{byte(from + rnd.IntN(1<<rnd.IntN(7)))}})
	}
	var f runFinder
	for at := range 256 {
		start := []byte{byte(at)}
		for i := range k.Runs {
			run := &k.Runs[i]
			touches := bytes.Compare(run.From, start) <= 0 && bytes.Compare(start, run.To) <= 0
			for _, wanted := range []object.Run{{From: start}, {To: start, Last: true}} {
				if found := f.find(&k, &wanted, func(have *object.Run) bool { return have == run }); (found != nil) != touches {
					t.Fatalf("the search for %v from %d finds %v", run, at, found)
				}
			}
		}
	}
}
