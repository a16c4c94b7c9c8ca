package object

import (
	"encoding/binary"
	"iter"
	"math"
	"math/bits"
	"slices"
	"sort"
)

// BitCounts makes a Run ask only for the bits of its pages. A load describes each page in a few bytes, and keeps no page. A page in the view
// replaces its description, so pending writes and the pages of other replicas need no second load.
//
// Replicas compare the digest of all pages.
type BitCounts struct {
	Pages []PageBits // in KeyState.Runs: the stored pages that were alive, ascending
}

// PageBits describes the bits of one page. Bit 0 is the most significant bit of the page's first byte.
type PageBits struct {
	Index uint32
	Ones  uint16 // how many bits are set
	// FirstOne and FirstZero are PageBitCount if the page has no such bit. Zeros follow a short page.
	FirstOne, FirstZero uint16
}

// PageBitCount is the number of bits in a page.
const PageBitCount = 8 * PageSize

func describePage(index int, page []byte) PageBits {
	p := PageBits{Index: uint32(index), Ones: uint16(CountOnes(page)), FirstOne: PageBitCount}
	if p.Ones > 0 {
		p.FirstOne = uint16(FirstBit(page, true))
	}
	p.FirstZero = p.Ones
	if int(p.Ones) < 8*len(page) {
		p.FirstZero = uint16(FirstBit(page, false))
	}
	return p
}

// Add describes the next live page of a load.
func (c *BitCounts) Add(sub, page []byte) {
	if len(sub) == pageSubLen {
		c.Pages = append(c.Pages, describePage(pageIndex(sub), page))
	}
}

// BitCountsRun returns the run that Generation.BitCounts needs.
func (g Generation) BitCountsRun(from, to int) *Run {
	return &Run{From: g.Sub(from), To: g.Sub(to), BitCounts: new(BitCounts)}
}

// BitCounts describes the stored pages from one index on and below another, in that order. REQUIRES: the view was loaded for a BitCountsRun
// that has these pages, or has the pages themselves.
func (g Generation) BitCounts(k *KeyState, from, to int) iter.Seq[PageBits] {
	return func(yield func(PageBits) bool) {
		loaded := g.loadedBitCounts(k, from, to)
		for index, page := range g.Pages(k, from, to) {
			for ; len(loaded) > 0 && int(loaded[0].Index) <= index; loaded = loaded[1:] {
				if int(loaded[0].Index) < index && !yield(loaded[0]) {
					return
				}
			}
			if !yield(describePage(index, page)) {
				return
			}
		}
		slices.Values(loaded)(yield)
	}
}

// loadedBitCounts returns the descriptions of a range of pages, as they were loaded. A view with all pages may have another clear than
// that load had, and needs no descriptions.
func (g Generation) loadedBitCounts(k *KeyState, from, to int) []PageBits {
	r := FindBitCounts(k.Runs, &Run{From: g.Sub(from), To: g.Sub(to)})
	if r == nil || k.AllElements {
		return nil
	}
	all := r.BitCounts.Pages
	all = all[sort.Search(len(all), func(i int) bool { return int(all[i].Index) >= from }):]
	return all[:sort.Search(len(all), func(i int) bool { return int(all[i].Index) >= to })]
}

// FindBitCounts returns a loaded run whose BitCounts have all pages of another run; nil for none.
func FindBitCounts(loaded []Run, of *Run) *Run {
	for i := range loaded {
		if r := &loaded[i]; r.BitCounts != nil && of.within(Span{Lo: r.From, Hi: r.To}) {
			return r
		}
	}
	return nil
}

// appendBitCounts appends the BitCounts of a lent run: count | index, ones, first one, first zero ...
func appendBitCounts(dst []byte, c *BitCounts) []byte {
	dst = appendNumbers(dst, uint64(len(c.Pages)))
	for _, p := range c.Pages {
		dst = appendNumbers(dst, uint64(p.Index), uint64(p.Ones), uint64(p.FirstOne), uint64(p.FirstZero))
	}
	return dst
}

func (d *reader) bitCounts(c *BitCounts) {
	for n := d.number(); n > 0 && !d.short; n-- {
		c.Pages = append(c.Pages, PageBits{Index: uint32(d.number()), Ones: uint16(d.number()), FirstOne: uint16(d.number()), FirstZero: uint16(d.number())})
	}
}

// CountOnes returns how many bits of b are set.
func CountOnes(b []byte) (n int) {
	for ; len(b) >= 32; b = b[32:] {
		n += bits.OnesCount64(binary.LittleEndian.Uint64(b)) + bits.OnesCount64(binary.LittleEndian.Uint64(b[8:])) +
			bits.OnesCount64(binary.LittleEndian.Uint64(b[16:])) + bits.OnesCount64(binary.LittleEndian.Uint64(b[24:]))
	}
	for _, c := range b {
		n += bits.OnesCount8(c)
	}
	return n
}

// FirstBit returns the offset of the first 1 or 0 in b, or the number of bits in b if there is none.
func FirstBit(b []byte, one bool) int {
	skipped := uint64(math.MaxUint64)
	if one {
		skipped = 0
	}
	rest := b
	for len(rest) >= 8 && binary.LittleEndian.Uint64(rest) == skipped {
		rest = rest[8:]
	}
	for i, c := range rest {
		if c != byte(skipped) {
			return 8*(len(b)-len(rest)+i) + bits.LeadingZeros8(c^byte(skipped))
		}
	}
	return 8 * len(b)
}
