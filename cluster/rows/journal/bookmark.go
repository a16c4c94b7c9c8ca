package journal

import (
	"math"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// Bookmark is how far an asker has copied a source's journal. The next comparison skips these entries, so an interrupted comparison resumes,
// and a journal that cannot be trimmed is not read again. The zero Bookmark skips nothing.
type Bookmark struct {
	Token uint64
	// Next says that the asker has merged the rows of all earlier entries that existed when the source issued Token.
	Next []byte
}

// Begin moves the bookmark back to the earliest entry that the source has filed since, and returns the walk from there.
func (b *Bookmark) Begin(k Keys, opened *Answer) Walk {
	known := k.Before(Changes, opened.Since)
	if b.Next == nil {
		b.Next = known.Lo
	}
	b.Token, b.Next = opened.Token, least(b.Next, known.Hi)
	return Walk{Left: object.Span{Lo: b.Next, Hi: opened.End}}
}

// maxTokens is how many tokens a source remembers. An asker with an older token compares the whole journal.
const maxTokens = 16

// Tokens is the source's side of the bookmarks. The zero value is ready for use.
type Tokens struct {
	earliest object.HLC // of the entries since the last Issue
	issued   []token
}

type token struct {
	id       uint64
	earliest object.HLC
}

// Filed notes the time of a new entry.
func (t *Tokens) Filed(at object.HLC) { t.earliest = min(t.earliest, at) }

// Issue remembers a new token, and returns Answer.Since for a former token.
func (t *Tokens) Issue(id, former uint64) (since object.HLC) {
	for i := range t.issued {
		old := &t.issued[i]
		old.earliest = min(old.earliest, t.earliest)
		if old.id == former {
			since = old.earliest
		}
	}
	if len(t.issued) == maxTokens {
		t.issued = slices.Delete(t.issued, 0, 1)
	}
	t.earliest, t.issued = math.MaxUint64, append(t.issued, token{id, math.MaxUint64})
	return since
}
