package command

import (
	"bytes"
	"slices"
	"sort"

	"github.com/rondokv/rondo/datatype/object"
)

// runFinder searches the runs of a view, which must not change meanwhile. It sorts the runs of a key that has many, so that a search does not
// cost their number. The zero value is ready.
type runFinder struct {
	sorted map[*object.KeyState][]sortedRun
}

// sortedRun is an element of a list of runs that is sorted by From.
type sortedRun struct {
	*object.Run
	outer int // the index of the nearest earlier run that ends later; -1 for none
}

// find returns a run of a key that matches, or nil. It may skip the runs that do not touch the bound at which wanted starts.
func (f *runFinder) find(k *object.KeyState, wanted *object.Run, matches func(have *object.Run) bool) *object.Run {
	if len(k.Runs) <= ManyLoads {
		for i := range k.Runs {
			if matches(&k.Runs[i]) {
				return &k.Runs[i]
			}
		}
		return nil
	}
	runs, start := f.runsOf(k), wanted.From
	if wanted.Last {
		start = wanted.To
	}
	for i := sort.Search(len(runs), func(i int) bool { return bytes.Compare(runs[i].From, start) > 0 }) - 1; i >= 0; {
		switch have := runs[i]; {
		case bytes.Compare(have.To, start) < 0:
			i = have.outer
		case matches(have.Run):
			return have.Run
		default:
			i--
		}
	}
	return nil
}

func (f *runFinder) runsOf(k *object.KeyState) []sortedRun {
	if runs, ok := f.sorted[k]; ok {
		return runs
	}
	runs := make([]sortedRun, len(k.Runs))
	for i := range runs {
		runs[i].Run = &k.Runs[i]
	}
	slices.SortFunc(runs, func(a, b sortedRun) int { return bytes.Compare(a.From, b.From) })
	for i := range runs {
		outer := i - 1
		for outer >= 0 && bytes.Compare(runs[outer].To, runs[i].To) <= 0 {
			outer = runs[outer].outer
		}
		runs[i].outer = outer
	}
	if f.sorted == nil {
		f.sorted = make(map[*object.KeyState][]sortedRun)
	}
	f.sorted[k] = runs
	return runs
}
