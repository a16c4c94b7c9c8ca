package dynamo

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// storyLetter is for how many bytes a letter of a paged string stands: a page has two letters.
const storyLetter = object.PageSize / 2

// evalPages runs the verbs of paged strings. PAGES is GET, and shows zeros as 0. SETRANGE reads the last page and the pages that it changes, as
// the command does, and converts a plain string if it may.
func (op *storyOp) evalPages(f []string, in *object.Input, k *object.KeyState, key int, m *object.Mutation) string {
	paged := object.Paged(k)
	if f[0] == "PAGES" {
		text, found := k.Text()
		if !paged {
			return orNil(string(text.Bytes), found)
		}
		var letters []byte
		for letter := range slices.Chunk(text.Bytes, storyLetter) {
			letters = append(letters, max(letter[0], '0'))
		}
		return string(letters)
	}
	at, patch := int(number(f[2])), []byte(f[3])
	g := object.GenerationOf(in.Stamp)
	if paged {
		last := object.LastPage()
		if !k.Reaches(&last) {
			op.reads.Elements = append(op.reads.Elements, object.ElementRef{Key: key, Run: &last})
			m.ReadMore()
			return ""
		}
		g, _ = object.PagedLen(k)
	} else {
		text, _ := k.Text()
		at, patch = 0, overwritten(text.Bytes, at, patch)
		if in.NoPages {
			m.Write(key, patch)
			return "plain"
		}
		m.ClearOld(key, 0)
	}
	for len(patch) > 0 {
		sub, n := g.Sub(at/2), min(2-at%2, len(patch))
		if paged && !slices.ContainsFunc(op.reads.Elements, func(e object.ElementRef) bool { return bytes.Equal(e.Sub, sub) }) {
			op.reads.Elements = append(op.reads.Elements, object.ElementRef{Key: key, Sub: sub})
			m.ReadMore()
		}
		page, _ := k.Element(sub)
		for i, c := range patch[:n] {
			page = overwritten(page, (at%2+i)*storyLetter, bytes.Repeat([]byte{c}, storyLetter))
		}
		m.SetElement(key, sub, page)
		at, patch = at+n, patch[n:]
	}
	return "paged"
}

func overwritten(old []byte, at int, patch []byte) []byte {
	b := make([]byte, max(len(old), at+len(patch)))
	copy(b, old)
	copy(b[at:], patch)
	return b
}
