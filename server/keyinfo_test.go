package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// A replica with an older value lags by the difference of the stamps, and one without a value by -1. A field that a clear covers
// is not missing.
func TestKeyInfoLag(t *testing.T) {
	stamp := func(ms int64) object.Stamp { return object.Stamp{HLC: object.HLCOf(ms), Node: 1, Inc: 1} }
	var newest fieldStamps
	newest[fieldValue], newest[fieldCleared] = stamp(1000), stamp(400)
	for _, c := range []struct {
		value, cleared object.Stamp
		want           string
	}{
		{stamp(1000), stamp(400), "{}"},
		{stamp(250), stamp(400), `{"value" :750}`},
		{object.Stamp{}, object.Stamp{}, `{"cleared" :-1 "value" :-1}`},
		{object.Stamp{}, stamp(300), `{"cleared" :100 "value" :-1}`},
		{object.Stamp{}, stamp(2000), "{}"},
	} {
		var r cluster.KeyReport
		r.Key.Row.Value.Stamp, r.Key.Row.Tombstone = c.value, c.cleared
		v := newest.lag(&r)
		if got := lagText(v); v.Kind != resp.KindMap || got != c.want {
			t.Errorf("value %v, cleared %v: %s, want %s", c.value, c.cleared, got, c.want)
		}
	}
}

// lagText formats a map of integers.
func lagText(v resp.Value) string {
	var words []string
	for pair := range slices.Chunk(v.Elems, 2) {
		words = append(words, fmt.Sprintf("%q :%d", pair[0].Str, pair[1].Int))
	}
	return "{" + strings.Join(words, " ") + "}"
}
