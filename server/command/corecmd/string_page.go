package corecmd

import (
	"iter"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// docs/design/rows.md has the reasons for this file.

const (
	pageSize = object.PageSize
	pageBits = object.PageBitCount
	// namedPages is up to how many neighbouring pages are read by name. More are read as a run.
	namedPages = 4
	// maxPageSpans is how many separate ranges of pages an operation reads before it reads all pages.
	maxPageSpans = 1024
	// unknownLength stands for the length of a string until its last page is loaded. It is above every offset, so an operation asks for all pages
	// that it can need, unless it counts from the end.
	unknownLength = 1 << 40
)

// pageSpan is the pages from one index on, below another.
type pageSpan struct {
	from, to  int
	bitCounts bool // descriptions of the pages are enough: see object.BitCounts
}

func (s pageSpan) serves(other pageSpan) bool {
	return s.from <= other.from && other.to <= s.to && (other.bitCounts || !s.bitCounts)
}

// pageReads is what an operation reads of a paged string: the last page, and the pages that its evaluations have needed so far.
type pageReads struct {
	elements   []object.ElementRef
	last       object.Run
	generation object.Generation // of spans
	spans      []pageSpan
	asked      bool // an evaluation has asked for the last page

	// Most operations need one span of one page, and so no further allocation.
	twoElements [2]object.ElementRef
	oneSpan     [1]pageSpan
}

func newPageReads() *pageReads {
	r := &pageReads{last: object.LastPage()}
	r.twoElements[0].Run = &r.last
	r.elements, r.spans = r.twoElements[:1], r.oneSpan[:0]
	return r
}

// add adds pages to the read set, and reports whether it lacked them.
func (r *pageReads) add(s pageSpan) bool {
	if r.elements[0].Whole() || slices.ContainsFunc(r.spans, func(had pageSpan) bool { return had.serves(s) }) {
		return false
	}
	switch r.spans = append(r.spans, s); {
	case len(r.spans) > maxPageSpans:
		r.readAll()
	case s.bitCounts:
		r.elements = append(r.elements, object.ElementRef{Run: r.generation.BitCountsRun(s.from, s.to)})
	case s.to-s.from > namedPages:
		r.elements = append(r.elements, object.ElementRef{Run: &object.Run{From: r.generation.Sub(s.from), To: r.generation.Sub(s.to)}})
	default:
		for i := s.from; i < s.to; i++ {
			r.elements = append(r.elements, object.ElementRef{Sub: r.generation.Sub(i)})
		}
	}
	return true
}

func (r *pageReads) readAll() { r.elements = []object.ElementRef{{}} }

// pages is a paged string during one evaluation: the stored pages, or the plain string that is being cut, under the changed pages.
type pages struct {
	k          *object.KeyState
	generation object.Generation
	reads      *pageReads // nil while a plain string is cut
	plain      []byte
	last       int  // from this index on the view has all pages
	lacks      bool // the view has too little, and reads has grown
	changed    []changedPage
}

type changedPage struct {
	index int
	bytes []byte
}

// open begins the evaluation on stored pages, and returns the string's length.
func (p *pages) open(k *object.KeyState, r *pageReads) (length int) {
	p.k, p.reads = k, r
	switch {
	case r.asked && k.Reaches(&r.last):
		p.generation, length = object.PagedLen(k)
	case r.asked: // a clear on another replica has covered the page that was the last here
		r.readAll()
		fallthrough
	default:
		p.generation, length, p.lacks = object.LikelyGeneration(k), unknownLength, true
	}
	if r.asked = true; r.generation != p.generation {
		if r.generation, r.spans = p.generation, r.spans[:0]; len(r.elements) > 1 {
			r.elements = r.elements[:1:1] // the driver may still hold the longer read set
		}
	}
	p.last = (length - 1) / pageSize
	return length
}

// need asks for the pages of the bytes [from, to), and reports whether the view has all that was needed so far.
func (p *pages) need(from, to int) bool {
	s := pageSpan{from: from / pageSize, to: min((to+pageSize-1)/pageSize, p.last)}
	if p.reads != nil && from < to && s.from < s.to && p.reads.add(s) {
		p.lacks = true
	}
	return !p.lacks
}

// bitCounts describes the stored pages of a span. It yields nothing if the view has too little. REQUIRES: no page is changed.
func (p *pages) bitCounts(s pageSpan) iter.Seq[object.PageBits] {
	if p.reads.add(s) {
		p.lacks = true
	}
	if p.lacks {
		return func(func(object.PageBits) bool) {}
	}
	return p.generation.BitCounts(p.k, s.from, s.to)
}

func (p *pages) find(index int) (int, bool) {
	return slices.BinarySearchFunc(p.changed, index, func(c changedPage, index int) int { return c.index - index })
}

// page returns the bytes of a page, without the zeros that may follow them.
func (p *pages) page(index int) []byte {
	if i, ok := p.find(index); ok {
		return p.changed[i].bytes
	}
	if p.reads == nil {
		from, to := min(index*pageSize, len(p.plain)), min((index+1)*pageSize, len(p.plain))
		return p.plain[from:to:to]
	}
	return p.generation.Page(p.k, index)
}

// within returns the bytes [from, to) without a copy if one page holds them all, and else nil. REQUIRES: need has returned true for them.
func (p *pages) within(from, to int) []byte {
	start, end := from%pageSize, from%pageSize+to-from
	if page := p.page(from / pageSize); end <= len(page) {
		return page[start:end:end]
	}
	return nil
}

// pieces yields the bytes [from, to) in pieces, each with its offset. REQUIRES: need has returned true for them.
func (p *pages) pieces(from, to int) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		var zeros []byte
		for at := from; at < to; {
			start, end := at%pageSize, min(at%pageSize+to-at, pageSize)
			page := p.page(at / pageSize)
			if start >= len(page) {
				if zeros == nil {
					zeros = make([]byte, min(to-at, pageSize))
				}
				page, start, end = zeros, 0, end-start
			}
			piece := page[start:min(end, len(page))]
			if !yield(at, piece) {
				return
			}
			at += len(piece)
		}
	}
}

// write replaces bytes, and makes their pages long enough.
func (p *pages) write(at int, b []byte) {
	if !p.need(at, at+len(b)) {
		return
	}
	for len(b) > 0 {
		index, start := at/pageSize, at%pageSize
		i, ok := p.find(index)
		if !ok {
			p.changed = slices.Insert(p.changed, i, changedPage{index, slices.Clone(p.page(index))})
		}
		c, n := &p.changed[i], min(len(b), pageSize-start)
		c.bytes = append(c.bytes, make([]byte, max(start+n-len(c.bytes), 0))...)
		copy(c.bytes[start:], b[:n])
		at, b = at+n, b[n:]
	}
}

// commit adds the changed pages to a mutation. A plain string is replaced as a whole, by a new generation.
func (p *pages) commit(m *object.Mutation) {
	rest, cut := p.changed, p.reads == nil
	if cut {
		m.ClearOld(0, 0)
		n := (len(p.plain) + pageSize - 1) / pageSize
		for i := range n {
			if page := p.page(i); i == n-1 || slices.ContainsFunc(page, func(c byte) bool { return c != 0 }) {
				m.SetElement(0, p.generation.Sub(i), page)
			}
		}
		beyond, _ := p.find(n)
		rest = rest[beyond:]
	}
	for _, c := range rest {
		m.SetElement(0, p.generation.Sub(c.index), c.bytes)
	}
	// The expiry comes last, as in copyValue.
	if at := p.k.ExpireAt(); cut && at != 0 && p.k.Exists() {
		m.Expire(0, at)
	}
}
