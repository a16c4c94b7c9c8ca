package command

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// elementScan is HSCAN, SSCAN and ZSCAN: https://redis.io/commands/hscan
//
// A scan keeps no state between its calls. It goes through the elements by a hash of their names, and the cursor is the hash at which
// the next call goes on. So an element that is there from the first call to the last is returned, whatever is added and removed beside
// it, and on whichever node each call runs.
type elementScan struct {
	shows  object.Type
	cursor uint64
	count  int
	match  []byte     // nil for every name
	bad    resp.Error // what is wrong with the options: told only of a key that is there
}

const (
	scanCount    = 10      // without COUNT
	scanMaxCount = 1 << 30 // COUNT is a wish
	// scanMaxCalls is about how many calls a scan takes at most where each reads all elements. With any number of calls it would cost the
	// square of them.
	scanMaxCalls = 64
)

func scanning(t object.Type) Parser {
	return func(args [][]byte, db uint8) (Op, resp.Value) {
		s := elementScan{shows: t, count: scanCount}
		var ok bool
		if s.cursor, ok = resp.ParseCursor(args[2]); !ok {
			return nil, resp.ErrInvalidCursor.Value()
		}
		s.bad = s.parseOptions(args[3:])
		return onLongKey(t, args[1], db, s.eval, s.evalLong), resp.Value{}
	}
}

func (s *elementScan) parseOptions(args [][]byte) resp.Error {
	for ; len(args) > 0; args = args[2:] {
		switch {
		case len(args) >= 2 && isWord(args[0], "count"):
			n, ok := resp.ParseInt(args[1])
			switch {
			case !ok:
				return resp.ErrNotInteger
			case n < 1:
				return resp.ErrSyntax
			}
			s.count = int(min(n, scanMaxCount))
		case len(args) >= 2 && isWord(args[0], "match"):
			s.match = args[1]
			if string(s.match) == "*" { // which resp.Match holds against the empty name
				s.match = nil
			}
		default:
			return resp.ErrSyntax
		}
	}
	return ""
}

// eval answers with the next cursor and the elements, those of a hash with their values, those of a sorted set with their scores. As in Redis a small collection comes whole,
// whatever COUNT says.
func (s *elementScan) eval(_ *object.Input, k *object.KeyState, _ *object.Mutation) resp.Value {
	all, next := liveElements(k, s.shows), uint64(0)
	if s.bad != "" && len(all) > 0 {
		return s.bad.Value()
	}
	t := typeOf(s.shows)
	packed := t.packs(all)
	if s.cursor == 0 && packed {
		t.arrange(all)
	} else {
		all, next = s.page(all)
	}
	shown := make([]resp.Value, 0, 2*len(all))
	for _, e := range all {
		if s.match != nil && !resp.Match(s.match, e.name, false) {
			continue
		}
		shown = t.scanned(append(shown, resp.Bulk(e.name)), e.value, packed)
	}
	return resp.Array(resp.BulkString(strconv.FormatUint(next, 10)), resp.Array(shown...))
}

type scannedElement struct {
	hash uint64
	element
}

// hashEnd is above every hash.
const hashEnd = 1 << object.HashBits

// page returns the elements that one call answers with and the cursor of the next call, 0 at the end. It sorts about as many elements as
// it returns.
func (s *elementScan) page(all []element) (page []element, next uint64) {
	end := uint64(hashEnd) // elements from this hash on are left to later calls
	count := max(s.count, len(all)/scanMaxCalls)
	room := 2 * max(count, scanCount)
	var first []scannedElement
	for _, e := range all {
		h := scanHash(e.name)
		if h < s.cursor || h >= end {
			continue
		}
		if first = append(first, scannedElement{h, e}); len(first) == room {
			first, end = firstByHash(first, count, end)
			room = max(room, 2*len(first))
		}
	}
	first, end = firstByHash(first, count, end)
	page = make([]element, len(first))
	for i := range first {
		page[i] = first[i].element
	}
	if end == hashEnd {
		end = 0
	}
	return page, end
}

// firstByHash returns the count elements with the least hashes, and the hash of the first that is left out; end when none is. Elements
// of one hash stay together: a cursor cannot point between them.
func firstByHash(page []scannedElement, count int, end uint64) ([]scannedElement, uint64) {
	slices.SortFunc(page, func(a, b scannedElement) int { return cmp.Compare(a.hash, b.hash) })
	for i := count; i < len(page); i++ {
		if page[i].hash != page[i-1].hash {
			return page[:i], page[i].hash
		}
	}
	return page, end
}

// scanHash is the same on every node and in every build, so that any of them can go on with a cursor: FNV-1a, mixed so that its upper
// bits are as good as the lower ones. It is never 0, with which a scan begins.
func scanHash(name []byte) uint64 {
	h := uint64(0xcbf29ce484222325)
	for _, c := range name {
		h = (h ^ uint64(c)) * 0x100000001b3
	}
	return max(draw(h, 0)>>(64-object.HashBits), 1)
}
