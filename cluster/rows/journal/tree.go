package journal

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/rondokv/rondo/datatype/object"
)

const (
	// fanOut is the number of leaves below a root.
	fanOut = 32
	// entryBytes is how many bytes of a key count as one more entry, so that long keys shorten a run.
	entryBytes = 128
)

// Store is the part of a node's store that entries are read from.
type Store interface {
	Scan(lo, hi []byte, fn func(key, row []byte) bool) error
	ScanBack(lo, hi []byte, fn func(key, row []byte) bool) error
}

// Reader reads the section Changes of one partition.
type Reader struct {
	Keys
	Store Store
	// Run is the number of entries below a root. No call reads more than twice as many.
	Run int
	// Count grows by the number of entries that are read.
	Count *uint64
}

// End returns the key after the last entry.
func (r Reader) End() ([]byte, error) {
	section := r.Span(Changes)
	end := section.Lo
	err := r.Store.ScanBack(section.Lo, section.Hi, func(key, _ []byte) bool {
		end = After(key)
		return false
	})
	return end, err
}

// each calls fn with the entries in the spans of Question.Keys. It stops after limit entries, and returns how far it has read.
func (r Reader) each(spans [][]byte, limit int, fn func(key []byte, hash uint64)) (end []byte, err error) {
	var bad error
	for i := 0; i < len(spans) && end == nil && err == nil && bad == nil; i += 2 {
		err = r.Store.Scan(spans[i], spans[i+1], func(key, value []byte) bool {
			switch {
			case limit <= 0:
				end = bytes.Clone(key)
				return false
			case len(value) != hashLen:
				bad = ErrMalformed
				return false
			}
			limit -= 1 + len(key)/entryBytes
			*r.Count++
			fn(key, binary.BigEndian.Uint64(value))
			return true
		})
	}
	if end == nil {
		end = spans[len(spans)-1]
	}
	return end, errors.Join(err, bad)
}

// Tree answers a question of the kind Tree.
func (r Reader) Tree(q *Question) (a Answer, err error) {
	count := 0
	a.End, err = r.each(q.Keys, r.Run, func(key []byte, hash uint64) {
		if count%q.Size == 0 {
			a.Nodes = append(a.Nodes, Node{})
		}
		count++
		n := &a.Nodes[len(a.Nodes)-1]
		n.Last, n.Sum = append(n.Last[:0], key...), n.Sum+hash
	})
	return a, err
}

// sums returns this node's sum for each node of an answer. A sum that the limit cuts short differs, which only costs a closer look.
func (r Reader) sums(q *Question, a *Answer) ([]uint64, error) {
	if len(a.Nodes) == 0 {
		return nil, nil
	}
	var spans [][]byte
	for i := 0; i < len(q.Keys) && bytes.Compare(q.Keys[i], a.End) < 0; i += 2 {
		spans = append(spans, q.Keys[i], least(q.Keys[i+1], a.End))
	}
	sums, at := make([]uint64, len(a.Nodes)), 0
	_, err := r.each(spans, 2*r.Run, func(key []byte, hash uint64) {
		for at < len(sums) && bytes.Compare(key, a.Nodes[at].Last) > 0 {
			at++
		}
		if at < len(sums) && (q.Size > 1 || bytes.Equal(key, a.Nodes[at].Last)) {
			sums[at] += hash
		}
	})
	return sums, err
}

func least(a, b []byte) []byte {
	if bytes.Compare(a, b) < 0 {
		return a
	}
	return b
}

// Walk finds the entries of a source that the asker lacks, one run after the other.
type Walk struct {
	// Left are the entries that are not compared yet.
	Left object.Span

	below  *Question // about the nodes of this run that differ; nil at the root
	runEnd []byte
}

// Ended reports whether all entries are compared.
func (w *Walk) Ended() bool { return bytes.Compare(w.Left.Lo, w.Left.Hi) >= 0 }

// Question returns the next question. REQUIRES: the walk has not ended.
func (w *Walk) Question() Question {
	if w.below != nil {
		return *w.below
	}
	return Question{Kind: Tree, Size: maxItems, Keys: [][]byte{w.Left.Lo, w.Left.Hi}}
}

// Fits reports whether a can be the answer to Question.
func (w *Walk) Fits(a *Answer) bool {
	keys := w.Question().Keys
	return bytes.Compare(keys[0], a.End) < 0 && bytes.Compare(a.End, keys[len(keys)-1]) <= 0 &&
		(len(a.Nodes) == 0 || bytes.Compare(keys[0], a.Nodes[0].Last) <= 0)
}

// Step compares an answer that Fits with this node's entries. At the lowest level it returns the entries that this node lacks.
func (w *Walk) Step(r Reader, a *Answer) (lacks []Node, err error) {
	q := w.Question()
	sums, err := r.sums(&q, a)
	if err != nil {
		return nil, err
	}
	if w.below == nil || bytes.Compare(a.End, q.Keys[len(q.Keys)-1]) < 0 { // new entries can shorten a run
		w.runEnd = a.End
	}
	next, from := Question{Kind: Tree, Size: 1}, q.Keys[0]
	for i, n := range a.Nodes {
		switch {
		case n.Sum == sums[i]:
		case q.Size == 1:
			lacks = append(lacks, n)
		case i > 0 && a.Nodes[i-1].Sum != sums[i-1]:
			next.Keys[len(next.Keys)-1] = After(n.Last)
		case i > 0:
			next.Keys = append(next.Keys, After(a.Nodes[i-1].Last), After(n.Last))
		default:
			next.Keys = append(next.Keys, from, After(n.Last))
		}
	}
	if len(next.Keys) == 0 {
		w.Left.Lo, w.below = w.runEnd, nil
		return lacks, nil
	}
	if w.below == nil && sums[0] != 0 { // an asker without entries skips the leaves
		next.Size = max(r.Run/fanOut, 2)
	}
	w.below = &next
	return nil, nil
}
