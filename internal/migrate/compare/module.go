package compare

import (
	"bytes"

	"github.com/rondokv/rondo/internal/jsonvalue"
	"github.com/rondokv/rondo/internal/migrate/fetch"
)

// diffDocuments compares JSON texts as values, since servers differ in how they order members and write numbers.
func diffDocuments(a, b []byte) string {
	if bytes.Equal(a, b) {
		return ""
	}
	x, errX := jsonvalue.ParseDocument(a)
	y, errY := jsonvalue.ParseDocument(b)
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

// whole compares a value that one command returns.
func (l *large) whole(command string, diff func(a, b []byte) string) string {
	x, y := l.both(fetch.On(command, l.key))
	a, b := []byte(fetch.Text(x)), []byte(fetch.Text(y))
	l.lengths = [2]int64{int64(len(a)), int64(len(b))}
	return diff(a, b)
}
