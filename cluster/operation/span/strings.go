package span

import (
	"cmp"
	"maps"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// A key is lent without its detached string, unless the lock asks for it. So reading such a string costs a further round trip.

// lacksString reports whether the key was lent without its string.
func (l *loan) lacksString() bool {
	var k object.KeyState
	if l.sampled { // it decodes only with its references
		return !l.text
	}
	return object.DecodeLent(&k, nil, l.bytes) == nil && k.Row.Value.Unloaded != 0
}

// askOtherStrings is called for a round trip that fetches strings. From the second such round trip on, it adds the strings of all other
// loans. Otherwise a script that reads many strings would wait for each of them.
func (ls *loans) askOtherStrings(calls []*Call, wants []want) []*Call {
	if ls.stringTrips++; ls.stringTrips == 1 {
		return calls
	}
	others := maps.Clone(ls.keys)
	for i := range wants {
		if l := others[nameOf(wants[i].ref)]; !l.serves(&wants[i]) {
			delete(others, nameOf(wants[i].ref))
		}
	}
	byName := func(a, b keyName) int { return cmp.Or(cmp.Compare(a.db, b.db), cmp.Compare(a.name, b.name)) }
	for _, name := range slices.SortedFunc(maps.Keys(others), byName) {
		if l := others[name]; len(l.asked) == 0 && l.lacksString() {
			ref := object.KeyRef{DB: name.db, Name: []byte(name.name)}
			calls = ls.ask(calls, &want{ref: ref, asked: object.AppendRef(nil, new(object.StringOf(0))), text: true, optional: true, ends: l.ends})
		}
	}
	return calls
}
