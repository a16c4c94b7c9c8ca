package compare

import (
	"slices"

	"github.com/rondokv/rondo/datatype/hll"
	"github.com/rondokv/rondo/migrate/fetch"
)

// siblings compares the older values of a string, which only GETCTX shows.
func (l *large) siblings() string {
	a, b := l.olderValues(0), l.olderValues(1)
	switch {
	case len(a) != len(b):
		return contrast("the number of siblings", len(a)+1, len(b)+1)
	case !slices.Equal(a, b):
		return "the older siblings differ"
	}
	return ""
}

// olderValues returns the sorted values that GET does not show at one side, except HyperLogLogs, which need no merging.
func (l *large) olderValues(side int) (older []string) {
	if !l.mayHaveSiblings(side) {
		return nil
	}
	reply := fetch.Array(l.ask(side, fetch.On("GETCTX", l.key))[0])
	if len(reply) != 2 {
		return nil
	}
	for i, value := range fetch.Array(reply[1]) {
		if _, merges := hll.Parse([]byte(fetch.Text(value))); i > 0 && !merges {
			older = append(older, fetch.Text(value))
		}
	}
	slices.Sort(older)
	return older
}

// mayHaveSiblings spares a long string with one value the GETCTX, which would read it whole.
func (l *large) mayHaveSiblings(side int) bool {
	if !l.sides[side].IsRondo() {
		return false
	}
	if l.lengths[side] <= pageBytes {
		return true
	}
	replicas := fetch.Array(fetch.Fields(l.ask(side, fetch.On("KEYINFO", l.key))[0])["home_replicas"])
	return slices.ContainsFunc(replicas, func(replica any) bool { return fetch.Int(fetch.Fields(replica)["siblings"]) > 0 })
}
