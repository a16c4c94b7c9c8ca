package command

import (
	"slices"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/stream"
)

// withEntries lets the operation call keyRows.open and keyRows.entries.
func (s *seeking) withEntries() *seeking {
	s.readers = make([]rowReader, len(s.keys))
	for key := range s.readers {
		s.readers[key] = new(stream.Reader)
	}
	s.reads = s.appendReaders(s.reads)
	return s
}

// entryReader returns the Reader of a key. REQUIRES: withEntries was called.
func (s *seeking) entryReader(key int) *stream.Reader { return s.readers[key].(*stream.Reader) }

func (r keyRows) open() *stream.Stream { return stream.Open(r.in, r.v, r.key) }

// entries runs read, which returns false if the view lacks something for the key's Reader.
func (r keyRows) entries(read func(*stream.Reader) bool) {
	reader := r.entryReader(r.key)
	before := *reader
	if read(reader) {
		return
	}
	runs := func(of *stream.Reader) []object.ElementRef { // a Reader only appends runs
		return slices.DeleteFunc(of.Reads(nil, r.key), func(e object.ElementRef) bool { return e.Run == nil })
	}
	r.lacks = append(r.lacks, runs(reader)[len(runs(&before)):]...)
}
