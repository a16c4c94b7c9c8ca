package compare

import (
	"bytes"
	"math"

	"github.com/rondokv/rondo/datatype/jsonvalue"
	"github.com/rondokv/rondo/migrate/fetch"
	"github.com/rondokv/rondo/resp/rdb"
)

// diffDocuments compares JSON texts as values, since servers differ in how they order members and write numbers.
func diffDocuments(a, b []byte) string {
	if bytes.Equal(a, b) {
		return ""
	}
	x, errX := jsonvalue.Parse(a)
	y, errY := jsonvalue.Parse(b)
	if errX == nil && errY == nil && x.Equal(&y) {
		return ""
	}
	return diffBytes(0, a, b)
}

// diffFilters compares two dumps of Rondo.
func diffFilters(a, b []byte) string {
	if bytes.Equal(a, b) {
		return ""
	}
	return "the Bloom filters differ"
}

// document compares a large JSON document. Redis prints arrays of narrow floats with fewer digits than it stores, so the texts may differ
// although the payloads are equal.
func (l *large) document() string {
	found := l.whole("JSON.GET", diffDocuments)
	if found == "" {
		return ""
	}
	var texts [2][]byte
	for side, s := range l.sides {
		if l.err != nil || s.lacksDatabase {
			return found
		}
		replies, err := s.Pipeline(l.ctx, s.db, []fetch.Command{fetch.On("DUMP", l.key)})
		if err != nil {
			l.err = s.blame(err)
			return found
		}
		v, err := rdb.Decode([]byte(fetch.Text(replies[0])), math.MaxInt)
		if err != nil || v.Type != rdb.TypeJSON { // some servers cannot dump a document
			return found
		}
		texts[side] = v.String
	}
	return diffDocuments(texts[0], texts[1])
}

// whole compares a value that one command returns.
func (l *large) whole(command string, diff func(a, b []byte) string) string {
	x, y := l.both(fetch.On(command, l.key))
	a, b := []byte(fetch.Text(x)), []byte(fetch.Text(y))
	l.lengths = [2]int64{int64(len(a)), int64(len(b))}
	return diff(a, b)
}
