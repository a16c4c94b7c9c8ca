package object

import (
	"encoding/binary"
	"iter"
)

// A large string that is changed in parts is stored as pages: docs/design/rows.md. A page is an element with this sub:
//
//	SubStringPage | generation: HLC u64, node u64 | index u32
//
// The last live page of a key names the generation that shows, and ends the string. Absent pages, and the missing ends of short pages, are zeros.

// PageSize is how many bytes of a string one page holds. It is part of the stored format.
const PageSize = 1024

const pageSubLen = 1 + 8 + 8 + 4

// Generation names the write that cut a string into pages. Pages of two generations never show in one value.
type Generation struct {
	hlc  HLC
	node NodeID
}

// GenerationOf returns the generation that a write begins.
func GenerationOf(s Stamp) Generation { return Generation{s.HLC, s.Node} }

// Sub returns the sub of a page.
func (g Generation) Sub(index int) []byte { return g.appendSub(make([]byte, 0, pageSubLen), index) }

// Page returns the bytes of a live page in the view; nil for none.
func (g Generation) Page(k *KeyState, index int) []byte {
	var room [pageSubLen]byte
	page, _ := k.Element(g.appendSub(room[:0], index))
	return page
}

func (g Generation) appendSub(dst []byte, index int) []byte {
	sub := binary.BigEndian.AppendUint64(append(dst, SubStringPage), uint64(g.hlc))
	sub = binary.BigEndian.AppendUint64(sub, uint64(g.node))
	return binary.BigEndian.AppendUint32(sub, uint32(index))
}

// Pages yields the index and the bytes of each page that the view has, from one index on and below another.
func (g Generation) Pages(k *KeyState, from, to int) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		for sub, page := range k.InRun(&Run{From: g.Sub(from), To: g.Sub(to)}) {
			if len(sub) == pageSubLen && !yield(pageIndex(sub), page) {
				return
			}
		}
	}
}

func pageIndex(sub []byte) int { return int(binary.BigEndian.Uint32(sub[pageSubLen-4:])) }

// Paged reports whether a key shows a string that is stored as pages. A plain value hides all pages: it is later than their generation, which
// would have cleared it otherwise.
func Paged(k *KeyState) bool {
	if !k.Row.HasElements && len(k.Elements) == 0 || !k.textStamp().IsZero() {
		return false
	}
	shown, _ := k.elementType()
	return shown == TypeString
}

// hasPages reports whether the summaries count a page above a clear. Pages are never packed: only the summary of element rows keeps the
// length that Size needs.
func (r *KeyRow) hasPages(clear Stamp) bool {
	for i := range r.Summaries {
		if s := &r.Summaries[i]; s.Kind == SubStringPage {
			return s.living(clear) > 0
		}
	}
	return false
}

// LastPage returns the run that PagedLen needs.
func LastPage() Run {
	const bounds = string(rune(SubStringPage)) + string(rune(SubStringPage+1))
	b := []byte(bounds)
	return Run{From: b[:1:1], To: b[1:], Most: 1, Last: true}
}

// PagedLen returns the generation and the length of a paged string. REQUIRES: the view reaches LastPage.
func PagedLen(k *KeyState) (Generation, int) {
	last := LastPage()
	for sub, page := range k.InRun(&last) {
		if len(sub) == pageSubLen {
			g := Generation{HLC(binary.BigEndian.Uint64(sub[1:])), NodeID(binary.BigEndian.Uint64(sub[9:]))}
			return g, pageIndex(sub)*PageSize + len(page)
		}
	}
	return Generation{}, 0
}

// LikelyGeneration guesses the generation from the key row alone: the oldest page was usually written by the generation's own write.
func LikelyGeneration(k *KeyState) Generation {
	for i := range k.Row.Summaries {
		if s := &k.Row.Summaries[i]; s.Kind == SubStringPage {
			return GenerationOf(s.Oldest)
		}
	}
	return Generation{}
}

// HasConversion reports whether a replica has received the write that cut its string into pages. REQUIRES: the view reaches LastPage.
func HasConversion(k *KeyState) bool {
	g, _ := PagedLen(k)
	return g == LikelyGeneration(k)
}

// Gapless reports whether every byte of a paged string is in a stored page. REQUIRES: the view has all pages.
func Gapless(k *KeyState) bool {
	g, n := PagedLen(k)
	for _, page := range g.Pages(k, 0, (n+PageSize-1)/PageSize) {
		n -= len(page)
	}
	return n == 0
}

// AllPages is PagedLen for an operation that reads all pages. It returns false if the view lacks some, and LackingPages then asks for them.
// REQUIRES: the key is Paged.
func AllPages(k *KeyState) (g Generation, length int, ok bool) {
	if !k.AllElements {
		k.lacksPages = true
		return Generation{}, 0, false
	}
	g, length = PagedLen(k)
	return g, length, true
}

// pagedText is Text for a key that shows no plain value.
func (k *KeyState) pagedText() (Text, bool) {
	if !Paged(k) {
		return Text{}, false
	}
	g, n, ok := AllPages(k)
	if !ok {
		return Text{}, true
	}
	b := make([]byte, n)
	for i, page := range g.Pages(k, 0, (n+PageSize-1)/PageSize) {
		copy(b[i*PageSize:], page)
	}
	return Text{Bytes: b}, true
}

// LackingPages appends a reference to all elements of each key whose Text was asked for while the view lacked its pages, and forgets these
// calls. Whoever evaluates an operation calls it afterwards. If it appends anything, the evaluation does not count, and the operation has to run
// again with these elements added to its read set. So no operation needs to know of pages to read a string. For a detached string that
// was not loaded, the reference is StringOf.
func LackingPages(dst []ElementRef, keys []KeyState) []ElementRef {
	for i := range keys {
		if k := &keys[i]; k.lacksPages {
			k.lacksPages, dst = false, append(dst, ElementRef{Key: i})
		}
		if k := &keys[i]; k.lacksString {
			k.lacksString, dst = false, append(dst, StringOf(i))
		}
	}
	return dst
}
