package inventory

import (
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

func TestStateKeepsAllDatabases(t *testing.T) {
	for _, dbs := range []object.DBSet{{}, object.FirstDBs(16), object.DBSetOf(16), object.DBSetOf(3, 64, 127), object.AllDBs()} {
		want := state{flags: indexing, dbs: dbs, end: 7, next: "next", deferred: 3}
		if got, err := parseState(want.row()); got != want || err != nil {
			t.Errorf("%+v is read as %+v, %v", want, got, err)
		}
	}
}
