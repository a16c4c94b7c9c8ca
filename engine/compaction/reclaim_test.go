package compaction

import (
	"reflect"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/layout"
)

func TestSplitAtTables(t *testing.T) {
	var tables []layout.Table
	for _, last := range []byte("gfedcba") {
		tables = append(tables, layout.Table{Size: TableMax / 2, Last: []byte{last}})
	}
	span := func(lo, hi byte) object.Span { return object.Span{Lo: []byte{lo}, Hi: []byte{hi}} }
	if got := splitAtTables(span('b', 'g'), tables, TableMax); !reflect.DeepEqual(got, []object.Span{span('b', 'c'), span('c', 'e'), span('e', 'g')}) {
		t.Errorf("pieces: %s", got)
	}
}
